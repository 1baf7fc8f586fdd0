// The sections of a page, which the search lists one by one.
import { DocumentReflection, KindRouter, Slugger } from 'typedoc';

/** A block of code, in which a comment can look like a heading, or a heading. */
const HEADING = /^ *(`{3,})[\s\S]*?^ *\1$|^#+ (.+)/gm;

/** TypeDoc's search lists only reflections. This one is not part of the project, so it gets no page. */
class Section extends DocumentReflection {
  constructor(page, heading, anchor) {
    super(`${page.name} › ${heading}`, page.project, [], page.frontmatter);
    Object.assign(this, { page, anchor });
  }
}

export class SectionRouter extends KindRouter {
  getFullUrl(target) {
    return target instanceof Section ? `${super.getFullUrl(target.page)}#${target.anchor}` : super.getFullUrl(target);
  }
}

/** Splits a page at its headings. The page itself is the entry for its title and introduction. */
export function sectionsOf(page) {
  const markdown = page.content.map(({ kind, text }) => (kind === 'relative-link' ? '' : text)).join('');
  const headings = [...markdown.matchAll(HEADING)].filter(([, fence]) => !fence);
  const slugger = new Slugger({ lowercase: true });
  return headings.map((match, at) => {
    const heading = match[2].replaceAll('`', '');
    const anchor = slugger.slug(heading);
    const text = markdown.slice(match.index, headings[at + 1]?.index);
    return { entry: at === 0 ? page : new Section(page, heading, anchor), text };
  });
}

/** A plugin for markdown-it. TypeDoc leaves the code in a heading out of its anchor and its label, so make it text. */
export function keepCodeInHeadings(parser) {
  parser.core.ruler.push('code-in-headings', ({ tokens, Token }) => {
    const token = (type, content) => Object.assign(new Token(type, '', 0), { content });
    const asText = ({ content }) => [
      token('html_inline', '<code>'),
      token('text', content),
      token('html_inline', '</code>'),
    ];
    for (const heading of tokens.filter((_, at) => tokens[at - 1]?.type === 'heading_open')) {
      heading.children = heading.children.flatMap((child) => (child.type === 'code_inline' ? asText(child) : child));
    }
  });
}
