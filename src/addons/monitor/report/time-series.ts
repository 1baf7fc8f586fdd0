/** Maximum number of buckets in a series. As the run gets longer, adjacent buckets are merged. */
const MAX_BUCKETS = 512;

/** Time series of sums, in bounded memory however long the run is. All series of an instance use the same buckets. */
export class TimeSeries {
  /** Length of a bucket in ms. */
  bucketMs = 1;
  private readonly series = new Map<string, Float64Array>();

  /** Adds an amount at one moment. */
  add(name: string, at: number, amount: number): void {
    const bucket = this.bucketOf(at);
    const sums = this.sumsOf(name);
    sums[bucket] = (sums[bucket] ?? 0) + amount;
  }

  /** Distributes the length of an interval over the buckets that it overlaps. */
  addTime(name: string, from: number, to: number): void {
    const last = this.bucketOf(to);
    const sums = this.sumsOf(name);
    for (let bucket = this.bucketOf(from); bucket <= last; bucket++) {
      const begin = Math.max(from, bucket * this.bucketMs);
      const end = Math.min(to, (bucket + 1) * this.bucketMs);
      sums[bucket] = (sums[bucket] ?? 0) + Math.max(0, end - begin);
    }
  }

  /** The sums of the buckets up to a moment. */
  upTo(name: string, at: number): number[] {
    return [...this.sumsOf(name).subarray(0, this.bucketOf(at) + 1)];
  }

  private bucketOf(at: number): number {
    while (at >= this.bucketMs * MAX_BUCKETS) this.merge();
    return Math.max(0, Math.floor(at / this.bucketMs));
  }

  private sumsOf(name: string): Float64Array {
    const known = this.series.get(name);
    if (known) return known;
    const sums = new Float64Array(MAX_BUCKETS);
    this.series.set(name, sums);
    return sums;
  }

  private merge(): void {
    this.bucketMs *= 2;
    for (const sums of this.series.values()) {
      for (let i = 0; i < MAX_BUCKETS; i++) sums[i] = (sums[2 * i] ?? 0) + (sums[2 * i + 1] ?? 0);
    }
  }
}
