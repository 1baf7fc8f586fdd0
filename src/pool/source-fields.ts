// The type through which a task of `solveWith` keeps the fields that its solver does not name.

/**
 * What the source of `solveWith` adds to the type of a task. If the source's values have fields that the solver does
 * not name, such as an `id`, it is their type. Otherwise it adds nothing. So a source that is merely narrower than `T`
 * does not narrow the tasks, because a child task can be any `T`.
 *
 * The compiler cannot see child tasks. If your solver adds some, give them the further fields too.
 *
 * @typeParam T - the task type of the solver.
 * @typeParam V - the value type of the source.
 * @opaque
 */
// In a generic caller, `T extends V` would stay undecided. A comparison of two functions is decided at once.
export type SourceFields<T, V> = (() => T) extends () => V
  ? unknown
  : [V] extends [never]
    ? unknown
    : keyof V extends (T extends unknown ? keyof T : never)
      ? unknown
      : V;
