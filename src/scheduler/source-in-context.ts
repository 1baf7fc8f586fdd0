import type { MemberState } from '../base/contract/quorum.js';
import type { OpenSource, Source } from '../base/contract/source.js';
import type { InContext } from '../results/result-sink.js';

/**
 * Calls a source in the async context in which it was opened, because credits and the end of a stream come from other
 * contexts. The context changes once per call, not once per task.
 */
class BoundSource implements Source {
  readonly watch: ((report: (state: MemberState) => void) => void) | undefined;
  private readonly source: Source;
  private readonly inContext: InContext;

  constructor(source: Source, inContext: InContext) {
    this.source = source;
    this.inContext = inContext;
    this.watch = source.watch && ((report) => source.watch?.(report));
  }

  get dropped(): number {
    return this.source.dropped;
  }

  get revokeCredits(): Source['revokeCredits'] {
    return this.source.revokeCredits?.bind(this.source);
  }

  get isPushed(): boolean | undefined {
    return this.source.isPushed;
  }

  get upstream(): Source['upstream'] {
    return this.source.upstream;
  }

  get isPaged(): boolean | undefined {
    return this.source.isPaged;
  }

  get released(): Promise<void> | undefined {
    return this.source.released;
  }

  request(count: number): void {
    this.inContext(() => this.source.request(count));
  }

  drain(): boolean {
    return this.inContext(() => this.source.drain?.() ?? false);
  }

  close(): void {
    this.inContext(() => this.source.close());
  }

  isSpent(): boolean {
    return this.inContext(() => this.source.isSpent?.() ?? false);
  }
}

/** Opens a source in an async context, and makes all later calls to it in the same context. */
export function sourceInContext(open: OpenSource<unknown>, inContext: InContext): OpenSource<unknown> {
  return (sink, sourceOptions, from) => {
    const source = inContext(() => open(sink, sourceOptions, from));
    return new BoundSource(source, inContext);
  };
}
