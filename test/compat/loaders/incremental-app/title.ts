export const title: string = 'old';
