export default async ({ data }) => data.n;
