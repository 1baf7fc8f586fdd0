// Links the names of options in doc comments. Comments write them as plain code, which is what reads best in an editor.
// To keep another thing of the same name from being linked, write it differently: `retry()` for the operator of RxJS.
import { ReflectionKind } from 'typedoc';
import { interfacesIn, optionsOf } from './member-table.mjs';
import { documented, isOptions } from './reference-groups.mjs';

/** Any comment may name the options of these interfaces. If several have a name, the first is meant. */
const WELL_KNOWN = [
  'PoolOptions',
  'SolveOptions',
  'CreatePoolOptions',
  'TaskOptions',
  'WorkerPoolOptions',
  'PullFromOptions',
  'CloseOptions',
  'SolverHooks',
];

/** Code such as `size`, `size.min` or `size: 1`. */
const NAME = /^`([a-z]\w*)(?:\.\w+|: [^`]+)?`$/;

const isOption = (reflection) => reflection.parent.kindOf(ReflectionKind.Interface) && isOptions(reflection.parent);

/**
 * What a comment can name without qualification, nearest first: parameters, their properties, options and members.
 * The fields of classes are left out, because a field such as `TaskTimeoutError.timeout` only repeats an option.
 */
function inScope(reflection) {
  if (reflection.kindOf(ReflectionKind.SomeModule | ReflectionKind.Project)) return [];
  const signatures = reflection.signatures ?? reflection.type?.declaration?.signatures ?? [];
  const parameters = signatures.flatMap((signature) => signature.parameters ?? []);
  return [
    ...parameters,
    ...parameters.flatMap(({ type }) => type?.declaration?.children ?? []),
    ...optionsOf(reflection),
    ...(reflection.kindOf(ReflectionKind.Class) ? [] : (reflection.children ?? [])),
    ...inScope(reflection.parent),
    ...interfacesIn(reflection.type).flatMap(({ children }) => children),
  ];
}

/** Solvers and schedulers receive a `signal` too, so that name is linked only where the option is in scope. */
const wellKnownOptions = (project) =>
  WELL_KNOWN.flatMap((name) => documented(project, name).children).filter(({ name }) => name !== 'signal');

const allOptions = (project) => project.getReflectionsByKind(ReflectionKind.SomeMember).filter(isOption);

/** The options that a page can name: the well-known ones, and those that share their name with no other. */
export function optionsByName(project) {
  const own = allOptions(project).filter(({ inheritedFrom }) => !inheritedFrom);
  const unique = own.filter((option) => !own.some((other) => other !== option && other.name === option.name));
  const wellKnown = wellKnownOptions(project).filter((option) => own.includes(option));
  return new Map([...wellKnown, ...unique].toReversed().map((option) => [option.name, option]));
}

export function linkOptions(project) {
  const wellKnown = wellKnownOptions(project);
  // Unlike `id` or `limit`, a name of several words means the same everywhere.
  const distinctive = allOptions(project).filter(({ name }) => /[A-Z]/.test(name));

  for (const owner of Object.values(project.reflections)) {
    if (!owner.comment) continue;
    const candidates = [...inScope(owner), ...wellKnown, ...distinctive];
    const linked = (part) => {
      const name = part.kind === 'code' && NAME.exec(part.text)?.[1];
      const target = candidates.find((each) => each.name === name);
      if (!target || !isOption(target) || target === owner || target === owner.parent) return part;
      return { kind: 'inline-tag', tag: '@linkcode', text: part.text.slice(1, -1), target };
    };
    owner.comment.summary = owner.comment.summary.map(linked);
    for (const tag of owner.comment.blockTags) tag.content = tag.content.map(linked);
  }
}
