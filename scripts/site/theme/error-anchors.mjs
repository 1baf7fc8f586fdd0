// Gives each code on the page of errors an anchor, such as `#REARGUARD_TASK_ERROR`, and makes the code a link to it.
import { MarkdownEvent } from 'typedoc';
import { pathOf } from './page-order.mjs';

/** The start of a list item that explains a code. If a list has blank lines, its items have paragraphs. */
const ENTRY = /<li>(\s*<p>)?(<code>(REARGUARD_\w+)<\/code>)/g;

export function anchorErrorCodes(app) {
  const anchor = (event) => {
    const { model } = event.page;
    if (!model.isDocument() || pathOf(model) !== 'errors.md') return;
    event.parsedText = event.parsedText.replace(ENTRY, '<li id="$3" class="error-code">$1<a href="#$3">$2</a>');
  };
  // After TypeDoc has made HTML of the text.
  app.renderer.on(MarkdownEvent.PARSE, anchor, -100);
}
