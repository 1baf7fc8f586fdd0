import { useEffect, useState } from 'react';
import type { Pool } from 'rearguard';

export function useTask<T, R>(pool: Pool<T, R>, task: T) {
  const [outcome, setOutcome] = useState<{ task: T; result?: R; error?: Error }>();

  useEffect(() => {
    const subscription = pool.run$(task).subscribe({
      next: (result) => setOutcome({ task, result }),
      error: (error) => setOutcome({ task, error }),
    });
    return () => subscription.unsubscribe();
  }, [pool, task]);

  return Object.is(outcome?.task, task) ? outcome : undefined;
}
