// A TypeDoc plugin for `npm run docs`. It puts the pages in order, names them after their first heading, and draws the marble diagrams in doc comments.
// It points links to source files, and names in doc comments, at their reference pages.
// It also shows linked source files as text, because a server would offer them for download or take .ts for a video.
import { readFileSync, renameSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Application, Converter, DefaultTheme, JSX, MarkdownEvent, PageEvent, RendererEvent } from 'typedoc';
import { drawMarbles } from '../draw-marbles.mjs';
import { hideOpaqueDefinitions } from './opaque-types.mjs';
import { linkOptions } from './option-links.mjs';
import { GROUPS, PAGES } from './page-order.mjs';
import { documented, pagesByUse, regroup } from './reference-groups.mjs';
import { ReferenceContext } from './reference-pages.mjs';
import { indexTopics } from './search-topics.mjs';

const docs = fileURLToPath(new URL('../../../docs', import.meta.url));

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

/** A link to a source file with a name as its title: `[text](../../src/pool/pool.ts "Pool.run")`. */
const TO_REFERENCE = /\]\([^\s)]+\.ts "([\w$.]+)"\)/g;

function linked(project, name) {
  const found = documented(project, name);
  if (!found) throw new Error(`a page links to ${name}, which is not in the reference`);
  return found;
}

/** A link, or a name with a capital in it, such as `createPool` or `PoolOptions.gracePeriod`. Options are linked by `option-links.mjs`. */
const NAME_IN_COMMENT = /<a\b.*?<\/a>|<code>([a-z]*[A-Z][\w$.]*)<\/code>/gs;

/** A link to a file that is shown as text. Text has no anchors, so the link loses its own. */
const AS_TEXT =
  /(media\/[^"/]+\.(?:tsx?|mjs|cjs|js|json|sh|yaml|html|vue|svelte|astro|conf|ndjson|csv|md)|media\/LICENSE)(?:#[^"]*)?(?=")/g;

const SAMPLE = readFileSync(join(docs, '../examples/getting-started/main.ts'), 'utf8');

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
  if (!model.isDocument()) return JSX.createElement(JSX.Fragment, null);
  const pages = project.groups.flatMap((group) => group.children).filter((each) => each.isDocument());
  const at = pages.indexOf(model);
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
      [...PAGES.keys()].map((page) => join(docs, page)),
    );
    app.options.setValue('groupOrder', [...Object.keys(GROUPS), '*']);
  });

  app.converter.on(Converter.EVENT_CREATE_DOCUMENT, (_context, page) => {
    const text = page.content.map((part) => part.text).join('');
    page.name = /^# (.+)$/m.exec(text)?.[1] ?? page.name;
    const file = page.project.files.getReflectionPath(page);
    page.frontmatter.group = PAGES.get(relative(docs, file).replaceAll('\\', '/'));
  });

  hideOpaqueDefinitions(app);
  app.converter.on(Converter.EVENT_END, ({ project }) => regroup(project));
  app.converter.on(Converter.EVENT_END, ({ project }) => linkOptions(project));

  indexTopics(app);
  app.renderer.defineTheme('site', SiteTheme);
  app.renderer.hooks.on('content.end', neighbours);

  app.renderer.on(
    MarkdownEvent.PARSE,
    (event) => {
      const { model, project } = event.page;
      event.parsedText = event.parsedText
        .replace(MARBLES, (_, text) => drawn(text))
        .replace(TO_REFERENCE, (_, name) => `](${app.renderer.router.relativeUrl(model, linked(project, name))})`);
    },
    100,
  );
  // After TypeDoc has made HTML of it. `browser.js` makes the frames of wide tables scroll.
  app.renderer.on(
    MarkdownEvent.PARSE,
    (event) => {
      event.parsedText = event.parsedText
        .replaceAll('<table>', '<div class="table"><div class="scroller"><table>')
        .replaceAll('</table>', '</table></div></div>');
      const { model, project } = event.page;
      if (!model.isDeclaration()) return;
      event.parsedText = event.parsedText.replace(NAME_IN_COMMENT, (whole, name) => {
        const target = name && (model.parent.getChildByName(name) ?? documented(project, name));
        if (!target || target === model) return whole;
        const page = target.isReference() ? target.getTargetReflectionDeep() : target;
        return `<a href="${app.renderer.router.relativeUrl(model, page)}">${whole}</a>`;
      });
    },
    -100,
  );

  const shown = new Set();
  app.renderer.on(PageEvent.END, (page) => {
    page.contents = page.contents?.replaceAll(LINK_IN_SUMMARY, '$1').replaceAll(AS_TEXT, (_, file) => {
      shown.add(file);
      return `${file}.txt`;
    });
  });
  app.renderer.on(RendererEvent.END, ({ outputDirectory }) => {
    for (const file of shown) renameSync(join(outputDirectory, file), join(outputDirectory, `${file}.txt`));
    console.log(`Open ${pathToFileURL(join(outputDirectory, 'index.html'))}`);
  });
}
