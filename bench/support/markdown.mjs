/** Formats a table. `alignment` applies to every column except the first. */
export function markdownTable(head, rows, alignment = '---') {
  const rule = head.map((_, index) => (index === 0 ? '---' : alignment));
  return [head, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** Replaces the text between the comments `NAME: begin` and `NAME: end`. */
export function replaceBlock(text, name, content) {
  const block = new RegExp(`(<!-- ${name}: begin[^\\n]*-->\\n).*?(<!-- ${name}: end -->)`, 's');
  if (!block.test(text)) throw new Error(`The markers <!-- ${name}: begin --> and <!-- ${name}: end --> are missing`);
  return text.replace(block, (_, begin, end) => `${begin}\n${content}\n\n${end}`);
}
