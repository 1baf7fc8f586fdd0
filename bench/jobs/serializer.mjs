/** What the pool and its workers are both given: nothing, or msgpackr if `BENCH_SERIALIZER` asks for it. */
export const options =
  process.env.BENCH_SERIALIZER === 'msgpackr'
    ? { serializer: new (await import('msgpackr')).Packr({ moreTypes: true }) }
    : {};
