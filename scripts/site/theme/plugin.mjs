// A TypeDoc plugin for `npm run docs`. It puts the pages in order, names them after their first heading, and draws the marble diagrams in doc comments.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Application, Converter, DefaultTheme, JSX, MarkdownEvent, PageEvent, RendererEvent } from 'typedoc';
import { drawMarbles } from '../draw-marbles.mjs';
import { showDetails } from './details-tag.mjs';
import { anchorErrorCodes } from './error-anchors.mjs';
import { keepFlagsWhole } from './flags.mjs';
import { showLinkedFiles } from './linked-files.mjs';
import { linkNames } from './name-links.mjs';
import { hideOpaqueDefinitions } from './opaque-types.mjs';
import { linkOptions } from './option-links.mjs';
import { DOCS, GROUPS, PAGES, pathOf } from './page-order.mjs';
import { pagesByUse, regroup } from './reference-groups.mjs';
import { ReferenceContext } from './reference-pages.mjs';
import { indexTopics } from './search-topics.mjs';
import { keepCodeInHeadings, SectionRouter } from './sections.mjs';

/** Marble diagrams in doc comments. An editor shows their text; the site shows a drawing, with the text as its alternative text. */
const MARBLES = /^```marbles\n([\s\S]*?)^```$/gm;
const drawn = (text) => {
  const source = Buffer.from(drawMarbles(text)).toString('base64');
  const said = text
    .replaceAll('&', '&amp;')
    .replaceAll('"', '&quot;')
    .replaceAll('<', '&lt;')
    .replaceAll('\n', '&#10;');
  return `<p><img alt="${said}" src="data:image/svg+xml;base64,${source}"></p>`;
};

const CELL = /<td>(.*?)<\/td>/g;
const isLong = (html) => html.replaceAll(/<[^>]*>/g, '').length > 150;

const SAMPLE = readFileSync(join(DOCS, '../examples/getting-started/main.ts'), 'utf8');

/** A link within what opens and closes a section. Keyboards and screen readers cannot tell the two apart. */
const LINK_IN_SUMMARY = /(<summary\b(?:(?!<\/summary>).)*?)<a href="#[^"]*" aria-label="Permalink".*?<\/a>/gs;

class SiteTheme extends DefaultTheme {
  ContextClass = ReferenceContext;

  /** Warms up the highlighter, which abandons a line after 500 ms and can take that long to compile its grammar. */
  async preRender(event) {
    await super.preRender(event);
    for (const language of ['js', 'ts']) {
      let before;
      let now = '';
      while (now !== before) {
        before = now;
        now = this.markedPlugin.getHighlighted(SAMPLE, language);
      }
    }
  }

  /** The reference is listed by use, not by entry point. A group of one page is only that page. */
  buildNavigation(project) {
    const entry = (page) => ({ text: page.name, path: this.router.getFullUrl(page) });
    const uses = pagesByUse(project).map(({ title, children }) => ({ text: title, children: children.map(entry) }));
    return project.groups.map(({ title, children }) => {
      if (title === 'Reference') return { text: title, children: [{ ...entry(project), text: 'Overview' }, ...uses] };
      return children.length === 1 ? entry(children[0]) : { text: title, children: children.map(entry) };
    });
  }
}

/** Links to the pages before and after this one in the menu. */
function neighbours(context) {
  const { model, project } = context.page;
  const pages = project.groups.flatMap((group) => group.children).filter((each) => each.isDocument());
  const at = pages.indexOf(model);
  if (at < 0) return JSX.createElement(JSX.Fragment, null);
  const link = (page, rel, label) =>
    page &&
    JSX.createElement('a', { href: context.urlTo(page), rel }, JSX.createElement('span', null, label), page.name);
  return JSX.createElement(
    'nav',
    { class: 'neighbours', 'aria-label': 'Previous and next page' },
    link(pages[at - 1], 'prev', 'Previous'),
    link(pages[at + 1], 'next', 'Next'),
  );
}

export function load(app) {
  app.on(Application.EVENT_BOOTSTRAP_END, () => {
    app.options.setValue(
      'projectDocuments',
      [...PAGES.keys()].map((page) => join(DOCS, page)),
    );
    app.options.setValue('groupOrder', [...Object.keys(GROUPS), '*']);
    app.options.setValue('markdownItLoader', keepCodeInHeadings);
  });

  app.converter.on(Converter.EVENT_CREATE_DOCUMENT, (_context, page) => {
    const text = page.content.map((part) => part.text).join('');
    page.name = /^# (.+)$/m.exec(text)?.[1] ?? page.name;
    page.frontmatter.group = PAGES.get(pathOf(page));
  });

  hideOpaqueDefinitions(app);
  showDetails(app);
  app.converter.on(Converter.EVENT_END, ({ project }) => regroup(project));
  app.converter.on(Converter.EVENT_END, ({ project }) => linkOptions(project));

  linkNames(app);
  anchorErrorCodes(app);
  keepFlagsWhole(app);
  showLinkedFiles(app);
  indexTopics(app);
  app.renderer.defineRouter('site', SectionRouter);
  app.renderer.defineTheme('site', SiteTheme);
  app.renderer.hooks.on('content.end', neighbours);

  app.renderer.on(
    MarkdownEvent.PARSE,
    (event) => {
      event.parsedText = event.parsedText.replace(MARBLES, (_, text) => drawn(text));
    },
    100,
  );
  // After TypeDoc has made HTML of it. `browser.js` makes the frames of wide tables scroll.
  app.renderer.on(
    MarkdownEvent.PARSE,
    (event) => {
      event.parsedText = event.parsedText
        .replaceAll('<table>', '<div class="table"><div class="scroller"><table>')
        .replaceAll('</table>', '</table></div></div>')
        .replaceAll(CELL, (whole, html) => (isLong(html) ? `<td class="long">${html}</td>` : whole));
    },
    -100,
  );

  app.renderer.on(PageEvent.END, (page) => {
    page.contents = page.contents?.replaceAll(LINK_IN_SUMMARY, '$1');
  });
  app.renderer.on(RendererEvent.END, ({ outputDirectory }) => {
    console.log(`Open ${pathToFileURL(join(outputDirectory, 'index.html'))}`);
  });
}
