// Links names in code font to the reference, in the HTML of doc comments and pages.
import { MarkdownEvent } from 'typedoc';
import { optionsOf } from './member-table.mjs';
import { optionsByName } from './option-links.mjs';
import { documented } from './reference-groups.mjs';

/** What gets no link, which is a link, a block of code or a heading, and then code within a sentence. */
const CODE = /<(a|pre|h\d)\b.*?<\/\1>|<code>([^<]+)<\/code>/gs;
const PARAGRAPH = /<(?:p|li|tr)>/;

/** A name with a capital in it, such as `createPool` or `PoolOptions.gracePeriod`. */
const NAME_IN_COMMENT = /^[a-z]*[A-Z][\w$.]*$/;
/** A name alone, with arguments or with a value: `pool.run`, `batch({ count })`, `ordered: true`. */
const NAME_IN_PAGE = /^([\w$.]+)(?:\([^()]*\)|: .+)?$/;

/** In these groups of pages, a name can also stand for the option of another library, or for a folder. */
const UNLINKED_GROUPS = ['Other libraries', 'Internals'];
const POOLS = { pool: 'Pool', pool$: 'PoolObservable' };
const SEVERAL_WORDS = /[a-z][A-Z]/;
/** A plain word such as `retry` or `size` has other meanings too. After these words, it is an option. */
const BEFORE_OPTION = /\b(?:set|option|pool's) (?:an? )?$/i;

/** The options in a comment are already linked, by `option-links.mjs`. */
function inComment({ model, project }) {
  return (code) => NAME_IN_COMMENT.test(code) && (model.parent.getChildByName(code) ?? documented(project, code));
}

/** Whether the paragraph names a function with its own option of that name, as `mapAsync` has its own `retry`. */
function hasRival(option, paragraph, project) {
  const named = [...paragraph.matchAll(/(?<=<code>)\w+/g)].flatMap(([name]) => documented(project, name) ?? []);
  return named.flatMap(optionsOf).some((other) => other.name === option.name && originOf(other) !== option);
}

const originOf = (member) => (member.inheritedFrom?.reflection ? originOf(member.inheritedFrom.reflection) : member);

function inPage({ project }) {
  const options = optionsByName(project);
  return (code, before, after) => {
    const name = NAME_IN_PAGE.exec(code)?.[1];
    if (!name) return undefined;
    const [owner, member] = name.split('.');
    if (member) return documented(project, `${POOLS[owner] ?? owner}.${member}`);
    const option = (SEVERAL_WORDS.test(name) || BEFORE_OPTION.test(before)) && options.get(name);
    if (option) return !hasRival(option, before + after, project) && option;
    // A type of one word, such as `Pool`, may be that of another library.
    return !/^[A-Z][a-z]+$/.test(name) && documented(project, name);
  };
}

function withLinks(html, targetOf, { model }, router) {
  return html.replace(CODE, (whole, _tag, code, at) => {
    if (!code) return whole;
    const target = targetOf(code, html.slice(0, at).split(PARAGRAPH).at(-1), html.slice(at).split(PARAGRAPH, 1)[0]);
    if (!target || target === model) return whole;
    const page = target.isReference() ? target.getTargetReflectionDeep() : target;
    return `<a href="${router.relativeUrl(model, page)}">${whole}</a>`;
  });
}

/** Finds each target only the first time. */
function once(targetOf) {
  const found = new Set();
  return (...given) => {
    const target = targetOf(...given);
    if (found.has(target)) return undefined;
    found.add(target);
    return target;
  };
}

export function linkNames(app) {
  const link = (event) => {
    const { page, parsedText } = event;
    const { router } = app.renderer;
    const isPage = page.model.isDocument() || page.url === 'index.html';
    if (page.model.isDeclaration()) {
      event.parsedText = withLinks(parsedText, inComment(page), page, router);
    } else if (isPage && !UNLINKED_GROUPS.includes(page.model.frontmatter?.group)) {
      const targetOf = inPage(page);
      const sections = parsedText.split(/(?=<h\d)/);
      event.parsedText = sections.map((section) => withLinks(section, once(targetOf), page, router)).join('');
    }
  };
  // After TypeDoc has made HTML of the text.
  app.renderer.on(MarkdownEvent.PARSE, link, -100);
}
