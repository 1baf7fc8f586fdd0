// What the plugins that rewrite imports have in common. An edit is `[start, end, text]`.

export const importsOf = (program) => program.body.filter(({ type }) => type === 'ImportDeclaration');

/** Returns code that declares the names of an import, with their values from an expression. The default is the whole value. */
export function bindings({ specifiers }, expression) {
  const member = ({ imported, local }) =>
    imported.name === local.name ? local.name : `${imported.name}: ${local.name}`;
  const members = specifiers.filter(({ imported }) => imported).map(member);
  const targets = specifiers.filter(({ imported }) => !imported).map(({ local }) => local.name);
  if (members.length > 0) targets.push(`{ ${members.join(', ')} }`);
  return targets.map((target) => `const ${target} = ${expression};`).join(' ') || `${expression};`;
}

/** The edits must be in the order of the code. */
export const applyEdits = (code, edits) =>
  edits.reduceRight((text, [start, end, replacement]) => text.slice(0, start) + replacement + text.slice(end), code);
