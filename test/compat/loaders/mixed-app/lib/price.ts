export const price: number = 21;
