import { fromDemand } from 'rearguard';
import { Observable } from 'rxjs';

interface Publisher<T> {
  subscribe(subscriber: {
    onSubscribe(subscription: { request(count: number): void; cancel(): void }): void;
    onNext(task: T): void;
    onError(error: unknown): void;
    onComplete(): void;
  }): void;
}

export const fromPublisher = <T>(publisher: Publisher<T>) =>
  fromDemand(
    (demand$) =>
      new Observable<T>((out) => {
        publisher.subscribe({
          onSubscribe(subscription) {
            out.add(() => subscription.cancel());
            out.add(demand$.subscribe((count) => subscription.request(count)));
          },
          onNext: (task) => out.next(task),
          onError: (error) => out.error(error),
          onComplete: () => out.complete(),
        });
      }),
  );
