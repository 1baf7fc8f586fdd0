export default async (text: string): Promise<number> => text.length;
export const add = (a: number, b: number): number => a + b;
export const negate = (n: number): number => -n;
export const later = Promise.resolve((flag: boolean): string => `${flag}`);
export const limit = 3;
