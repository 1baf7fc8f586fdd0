// The pages of the reference. Each opens with what it does, a marble diagram, an example and the options. Signatures come after.
import { Comment, DefaultThemeRenderContext, JSX, PageKind, ReflectionKind } from 'typedoc';
import { memberTable, optionsOf, optionTable, table } from './member-table.mjs';
import { optionSections, pagesByUse } from './reference-groups.mjs';

const h = JSX.createElement;
const all = (...children) => h(JSX.Fragment, null, children);
const prose = (content) => h('div', { class: 'tsd-typography' }, content);

const TERMS = { '@returns': 'Returns', '@throws': 'Throws', '@deprecated': 'Deprecated', '@see': 'See' };

/** A paragraph such as "**Backpressure** …". The details of a comment begin with the first one. */
const DETAIL = /(?<=\n\n)\*\*/;

/** The parts of a summary before its details, and those from there on. */
function split(parts = []) {
  const at = parts.findIndex(({ kind, text }) => kind === 'text' && DETAIL.test(text));
  if (at < 0) return [parts, []];
  const { text } = parts[at];
  const cut = text.search(DETAIL);
  return [
    [...parts.slice(0, at), { kind: 'text', text: text.slice(0, cut) }],
    [{ kind: 'text', text: text.slice(cut) }, ...parts.slice(at + 1)],
  ];
}

/** What opens the description of a comment, and its details. A diagram at the start of `@remarks` joins the opening. */
function leadAndDetails(comment) {
  const [lead, details] = split(comment?.summary);
  const remarks = comment?.getTag('@remarks')?.content ?? [];
  const diagrams = remarks[0]?.text.startsWith('```marbles') ? 1 : 0;
  return [paragraphs(lead, remarks.slice(0, diagrams)), paragraphs(details, remarks.slice(diagrams))];
}

const paragraphs = (first, second) =>
  second.length > 0 ? [...first, { kind: 'text', text: '\n\n' }, ...second] : first;

/** A reflection as it is, but without what the opening of its page has shown. */
function withoutOpening(reflection) {
  const tags = reflection.comment?.blockTags.filter(({ tag }) => tag !== '@example' && tag !== '@remarks');
  return Object.create(reflection, { comment: { value: new Comment([], tags) }, typeParameters: { value: undefined } });
}

export class ReferenceContext extends DefaultThemeRenderContext {
  /** The method whose table has these options, by their names, so that a page has each table once. */
  #tables = new Map();

  constructor(...given) {
    super(...given);
    const { header } = this;
    this.header = (page) => (page.pageKind === PageKind.Reflection ? all() : header(page));
    // Without the link to the project, which is the overview in the menu.
    this.navigation = () =>
      h('nav', { class: 'tsd-navigation' }, h('ul', { class: 'tsd-small-nested-navigation', id: 'tsd-nav-container' }));
    // "Optional" and "Readonly" before nearly every name.
    this.reflectionFlags = () => all();
    this.memberSignatures = (method) => this.#callable(method, 'h4');
    this.memberGetterSetter = ({ getSignature: getter }) =>
      all(this.#opening(getter.comment, 'h4'), this.#signature(getter));
    this.reflectionTemplate = ({ model }) => {
      // First, because the title links to its headings.
      const content = this.#content(model);
      return all(this.#title(), content);
    };
  }

  #content(model) {
    if (model.isProject()) return prose(table(this, pagesByUse(model), 'Name', ['Meaning', 'Entry point']));
    if (model.kindOf(ReflectionKind.SomeModule)) return this.#entryPoint(model);
    if (model.kindOf(ReflectionKind.Function)) return this.#callable(model, 'h2');
    return model.type ? this.#withType(model) : this.#withMembers(model);
  }

  #title() {
    const { model, page } = this;
    const parts = page.pageSections[0].headings.map(({ link, text }) => h('a', { href: link }, text));
    return h(
      'div',
      { class: 'tsd-page-title' },
      h('h1', null, model.isProject() ? 'Reference' : model.name),
      h('p', { class: 'place' }, h('span', null, this.#place()), parts.length > 2 && parts),
    );
  }

  #place() {
    const { model } = this;
    const { parent } = model;
    if (model.isProject()) return 'The functions, classes and main types of all entry points, by use';
    if (parent.isProject()) return 'Entry point';
    const link = h('a', { href: this.urlTo(parent) }, parent.name);
    return [ReflectionKind.singularString(model.kind), ' in ', link];
  }

  #entryPoint(module) {
    const page = (each) => (each.isReference() ? each.getTargetReflectionDeep() : each);
    const sections = module.groups.map(({ title, children }) => ({ title, children: children.map(page) }));
    const summary = this.commentSummary(module);
    if (module.name !== 'rearguard') return all(summary, prose(table(this, sections, 'Name', ['Meaning'])));
    // A newcomer starts here, and also needs the essentials that a worker file imports from its own entry point.
    const [essentials] = pagesByUse(module.project);
    return all(summary, prose(table(this, sections.with(0, essentials), 'Name', ['Meaning', 'Entry point'])));
  }

  /** A heading and what follows it, or nothing if nothing follows. Those of a page are listed beside it. */
  #section(level, title, content) {
    if (!content) return undefined;
    const id = this.slugger.slug(title);
    if (level === 'h2') this.page.pageHeadings.push({ link: `#${id}`, text: title });
    return all(h(level, { id, class: 'part' }, title), content);
  }

  /** `tables` makes what stands between the example and the details. */
  #opening(comment, level, tables = () => undefined) {
    const [lead, details] = leadAndDetails(comment);
    const examples = comment?.getTags('@example').map(({ content }) => this.displayParts(content)) ?? [];
    return all(
      this.displayParts(lead),
      this.#section(level, 'Example', examples.length > 0 && examples),
      tables(),
      this.#section(level, 'Behaviour', this.displayParts(details)),
    );
  }

  #callable(callable, level) {
    const { signatures } = callable;
    const body = (signature, at) => all(at > 0 && this.commentSummary(signature), this.#signature(signature));
    return all(
      this.#opening(signatures[0].comment ?? callable.comment, level, () => this.#options(callable, level)),
      this.#section(level, 'Signature', signatures.map(body)),
    );
  }

  /** In words first, and then in types, most of which serve the compiler. */
  #signature(signature) {
    const described = signature.parameters?.filter(({ comment }) => comment) ?? [];
    const terms = [
      ...described.map(({ name, comment }) => [h('code', null, name), comment.summary]),
      ...(signature.comment?.blockTags ?? [])
        .filter(({ tag }) => tag in TERMS)
        .map(({ tag, content }) => [TERMS[tag], content]),
    ];
    const entry = ([term, parts]) => [h('dt', null, term), h('dd', null, this.displayParts(parts))];
    return all(
      terms.length > 0 && h('dl', { class: 'terms' }, terms.map(entry)),
      h('div', { class: 'tsd-signature', id: this.getAnchor(signature) }, this.memberSignatureTitle(signature)),
      this.#typeParameters(signature),
    );
  }

  #options(callable, level) {
    const options = optionsOf(callable);
    if (options.length === 0) return undefined;
    const names = String(options.map(({ name }) => name));
    const earlier = this.#tables.get(names);
    if (!earlier) this.#tables.set(names, callable);
    const content = earlier
      ? h('p', null, 'Those of ', h('a', { href: this.urlTo(earlier) }, h('code', null, earlier.name)), '.')
      : optionTable(this, optionSections(options));
    return this.#section(level, 'Options', prose(content));
  }

  /** A type alias or a variable. An interface with the name of a variable describes what that makes. */
  #withType(model) {
    const made = model.parent.children.find(
      (each) => each.name === model.name && each.kindOf(ReflectionKind.Interface),
    );
    return all(
      this.#opening(model.comment, 'h2', () => this.#options(model, 'h2')),
      this.#section('h2', 'Methods', made && all(this.commentSummary(made), prose(memberTable(this, made)))),
      this.#section('h2', 'Type', this.memberDeclaration(withoutOpening(model))),
      this.#typeParameters(model),
    );
  }

  #withMembers(model) {
    const members = () => model.groups?.length > 0 && prose(memberTable(this, model));
    const opening = this.#opening(model.comment, 'h2', () => this.#section('h2', 'At a glance', members()));
    return all(
      opening,
      this.commentTags(withoutOpening(model)),
      model.signatures && this.#callable(model, 'h2'),
      model.groups?.length > 0 && this.members(model),
      this.#typeParameters(model),
      this.hierarchy(model.typeHierarchy),
    );
  }

  #typeParameters({ typeParameters }) {
    if (!typeParameters?.length) return undefined;
    const summary = h('summary', null, 'Type parameters');
    return h('details', { class: 'type-parameters' }, summary, this.typeParameters(typeParameters));
  }
}
