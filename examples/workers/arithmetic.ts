export default (n: number) => n * n;

export const add = (a: number, b: number) => a + b;
