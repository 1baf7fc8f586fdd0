declare const load: () => unknown;
export = load;
