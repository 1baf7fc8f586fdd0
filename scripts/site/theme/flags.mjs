// Marks flags such as `--output`, so that the styles can keep each on one line. A browser would break it after any dash.
import { MarkdownEvent } from 'typedoc';

/** A tag, whose attributes must stay as they are, or a flag. */
const TAG_OR_FLAG = /<(?:"[^"]*"|[^">])*>|(?<![\w-])(--?[a-z][\w-]*)/gi;

export function keepFlagsWhole(app) {
  // Only the flag is marked, because a whole command would be too wide for a phone.
  const mark = (event) => {
    event.parsedText = event.parsedText.replace(TAG_OR_FLAG, (whole, flag) =>
      flag ? `<span class="flag">${flag}</span>` : whole,
    );
  };
  // After `name-links.mjs`, which looks for code without tags in it.
  app.renderer.on(MarkdownEvent.PARSE, mark, -200);
}
