// Tables of options and other members, made from their doc comments.
// The meaning is the first sentence of a comment. The default is what follows the word "Default" in a later sentence,
// up to a colon or a full stop.
import { DeclarationReflection, JSX, ReflectionKind, ReflectionType, UnionType } from 'typedoc';
import { commentOf, isOptions } from './reference-groups.mjs';

const h = JSX.createElement;

const FIRST_SENTENCE = /^(?:`[^`]*`|[^`])*?(?=\.(?:\s|$)|:\n- |$)/;
const DEFAULT = /(?:^|\s)Default(?: and [\w ]+)?:?\s((?:`[^`]*`|[^`])*?)(?=[.:](?:\s|$))/;

/** The summary of a member as Markdown. */
function textOf(context, member) {
  const markdownOf = ({ kind, text, target }) => {
    if (kind !== 'inline-tag') return text;
    return target instanceof DeclarationReflection ? `[\`${text}\`](${context.urlTo(target)})` : `\`${text}\``;
  };
  return (commentOf(member)?.summary ?? []).map(markdownOf).join('');
}

function meaningOf(context, member) {
  const [sentence] = FIRST_SENTENCE.exec(textOf(context, member));
  return sentence && `${sentence}.`;
}

function defaultOf(context, member) {
  if (!member.flags.isOptional) return '**required**';
  return DEFAULT.exec(textOf(context, member).replace(FIRST_SENTENCE, ''))?.[1];
}

function functionType({ signatures, parent }) {
  const literal = new DeclarationReflection('__type', ReflectionKind.TypeLiteral, parent);
  // That of an optional method would begin with a question mark.
  literal.signatures = signatures.map((each) => Object.create(each, { parent: { value: literal } }));
  return new ReflectionType(literal);
}

/** `{ f(): void }['f']` is how the sources write a function that is checked like a method. `W` is shown as its default. */
function plain(type) {
  if (type.type === 'union') return new UnionType(type.types.map(plain));
  if (type.reflection?.default?.typeArguments) return type.reflection.default;
  const method = type.type === 'indexedAccess' && type.objectType.declaration?.children?.[0];
  return method?.signatures ? functionType(method) : type;
}

const typeOf = (member) => (member.signatures ? functionType(member) : plain(member.type ?? member.getSignature.type));

const markdown = (context, text) => text && h(JSX.Raw, { html: context.markdown(text) });
const name = (context, member) => h('a', { href: context.urlTo(member) }, h('code', null, member.name));

const COLUMNS = {
  Type: (context, member) => context.type(typeOf(member)),
  Default: (context, member) => markdown(context, defaultOf(context, member)),
  Meaning: (context, member) => markdown(context, meaningOf(context, member)),
  'Entry point': (context, { parent }) => h('a', { href: context.urlTo(parent) }, parent.name),
};

/** One row for each member, under the title of its section if there are several. The name leads to the whole comment. */
export function table(context, sections, first, columns) {
  const row = (member) =>
    h(
      'tr',
      null,
      h('th', { scope: 'row' }, name(context, member)),
      columns.map((column) => h('td', { 'data-column': column }, COLUMNS[column](context, member))),
    );
  const body = ({ title, children }) =>
    h(
      'tbody',
      null,
      sections.length > 1 && h('tr', null, h('th', { scope: 'rowgroup', colspan: columns.length + 1 }, title)),
      children.map(row),
    );
  const head = [first, ...columns].map((column) => h('th', { scope: 'col' }, column));
  return h('table', { class: 'members' }, h('thead', null, h('tr', null, head)), sections.map(body));
}

export const optionTable = (context, sections) => table(context, sections, 'Option', ['Type', 'Default', 'Meaning']);

/** The types of methods are too long for a table. */
export function memberTable(context, page) {
  if (isOptions(page)) return optionTable(context, page.groups);
  const hasMethods = page.groups.some(({ children }) => children.some((member) => member.signatures));
  return table(context, page.groups, 'Member', hasMethods ? ['Meaning'] : ['Type', 'Meaning']);
}

/** The interfaces of options that a type is made of, through aliases, intersections and wrappers such as `NoInfer`. */
export function interfacesIn(type, seen = new Set()) {
  if (!type || seen.has(type)) return [];
  seen.add(type);
  const target = type.reflection;
  if (target?.children) return isOptions(target) ? [target] : [];
  const parts = [target?.type, target?.default, type.trueType, type.falseType, type.types, type.typeArguments];
  return parts.flat().flatMap((part) => interfacesIn(part, seen));
}

/** The options that a function takes. For a variable, such as `bundleWorkers`, those of the functions in it. */
export function optionsOf(callable) {
  const object = callable.kindOf(ReflectionKind.Variable) && callable.type.reflection;
  const functions = object ? [object, ...(object.children ?? [])] : [callable];
  const parameters = functions.flatMap((each) => each.signatures ?? []).flatMap((each) => each.parameters ?? []);
  const members = parameters.flatMap(({ type }) => interfacesIn(type)).flatMap(({ children }) => children);
  return members.filter((member, at) => members.findIndex(({ name }) => name === member.name) === at);
}
