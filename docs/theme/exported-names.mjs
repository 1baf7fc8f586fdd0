// The entry points export few names. `typedoc-plugin-missing-exports` gives a page to each other type that these refer to.
import { Converter, makeRecursiveVisitor, ReflectionKind } from 'typedoc';

const pagesOf = (project) => project.children.flatMap((module) => module.children);

let exported;

export const isExported = (page) => exported.has(page);

/** An alias that nobody can import and that has no comment is a step in computing a type. */
const isStep = (each) => each.kindOf(ReflectionKind.TypeAlias) && !each.comment && !isExported(each);

/** The plugin also follows members that are `@internal`, into all of the sources. */
function removeUnreachable({ project }) {
  const reached = new Set();
  const types = makeRecursiveVisitor({
    reference: ({ reflection }) => reach(reflection),
    reflection: ({ declaration }) => reach(declaration),
  });
  function reach(each) {
    if (!each || reached.has(each) || isStep(each)) return;
    reached.add(each);
    for (const type of [each.type, each.default, each.extendedTypes].flat()) type?.visit(types);
    each.traverse(reach);
  }
  for (const page of exported) reach(page);
  for (const page of pagesOf(project)) if (!reached.has(page)) project.removeReflection(page);
}

export function trackExports(converter) {
  const noteExports = ({ project }) => {
    exported = new Set(pagesOf(project));
  };
  // Before the plugin, and after TypeDoc has removed what is internal.
  converter.on(Converter.EVENT_RESOLVE_BEGIN, noteExports, Number.MAX_SAFE_INTEGER);
  converter.on(Converter.EVENT_RESOLVE_BEGIN, removeUnreachable, -1000);
}
