/**
 * Streams tasks through a pool that returns a promise for each. Up to `width` calls are in progress; each one that settles makes room for the next.
 *
 * @param {(task: object) => PromiseLike<unknown>} call
 * @param {number} width
 * @param {(result: unknown) => object | undefined} [childOf] returns a task to submit in place of the one that has ended
 */
export const runConcurrently = (call, width, tasks, take, childOf) =>
  new Promise((resolve, reject) => {
    const source = tasks[Symbol.iterator]();
    let underWay = 0;
    let isOver = false;
    const settled = (value) => {
      take(value);
      const child = childOf?.(value);
      if (child) {
        call(child).then(settled, reject);
        return;
      }
      underWay--;
      fill();
    };
    const fill = () => {
      while (!isOver && underWay < width) {
        const { done, value } = source.next();
        if (done) {
          isOver = true;
          break;
        }
        underWay++;
        call(value).then(settled, reject);
      }
      if (isOver && underWay === 0) resolve();
    };
    fill();
  });
