// Ranks the section that explains a subject above the sections that only mention it, and keeps options and methods in view.
import { IndexEvent, ReflectionKind } from 'typedoc';
import { isOptions } from './reference-groups.mjs';
import { sectionsOf } from './sections.mjs';

/** Between the weights that TypeDoc gives to the title of a page (10) and to its text (1). */
const TOPIC_WEIGHT = 8;

/** A heading, or a module of Node. */
const TOPIC = /(?<=^#{2,} ).+|(?<=`node:)\w+/gm;

/** Ranks a page above its sections if the query is in its title. */
const PAGE_BOOST = 4;
/** Ranks an option or a method beside the guides. */
const MEMBER_BOOST = 35;
/** If several types have a member of one name, only the first is ranked up, and these come first. */
const MAIN_TYPES = ['Pool', 'PoolObservable', 'SolveOptions', 'PoolOptions', 'WorkerPoolOptions', 'CreatePoolOptions'];

const isOptionOrMethod = (each) => each.kindOf(ReflectionKind.Method) || isOptions(each.parent);

/**
 * Lunr trims the punctuation of `run$` or `[asyncIterator]` in its index, but not in a query. Underscores protect it.
 * They also turn a common word such as `worker` into a rare term, which Lunr ranks higher.
 * For TypeDoc 0.28.20, see test/upstream/typedoc-search-misses-dollar-names.sh.
 */
const exactTerm = (name) => `_${name}_`;

/**
 * Lunr 2.3.9 can confuse two words with digits when it loads an index, and a search that meets them then throws: see
 * test/upstream/lunr-confuses-words-with-digits.sh. So the index has full-width digits, and `browser.js` puts the same
 * into the query. Lunr would trim them like punctuation.
 */
const withWideDigits = (text) =>
  text.replace(/[^\s-]+/g, (word) =>
    /\d/.test(word) ? exactTerm(word.replace(/\d/g, (digit) => '０１２３４５６７８９'[digit])) : word,
  );

/** Returns one entry for each name of an option or a method. */
function mainMembers(entries) {
  const own = entries.filter((each) => !each.inheritedFrom);
  const main = MAIN_TYPES.flatMap((type) => own.filter(({ parent }) => parent.name === type));
  const members = [...main, ...entries.filter(isOptionOrMethod)];
  return new Set(new Map(members.toReversed().map((each) => [each.name, each])).values());
}

function topicsOf(text) {
  const observables = [...new Set(text.match(/(?<=\.)\w+\$/g))];
  return [...(text.match(TOPIC) ?? []), ...observables.map(exactTerm)].join('\n');
}

/** Returns what the search lists for a page or a name of the reference, and what it knows about each entry. */
function entriesOf(reflection, isMainMember) {
  const { name } = reflection;
  if (!reflection.isDocument()) return [[reflection, { name, topics: isMainMember ? exactTerm(name) : '' }]];
  return sectionsOf(reflection).map(({ entry, text }) => [
    entry,
    { name: entry === reflection ? name : '', document: text, topics: topicsOf(text) },
  ]);
}

/** Puts the sections of each page and their topics into the search index, and ranks options and methods up. */
export function indexTopics(app) {
  app.renderer.on(IndexEvent.PREPARE_INDEX, (event) => {
    event.searchFieldWeights.topics = TOPIC_WEIGHT;
    const members = mainMembers(event.searchResults);
    for (const member of members) member.relevanceBoost = MEMBER_BOOST;
    for (const page of event.searchResults.filter((each) => each.isDocument())) page.relevanceBoost = PAGE_BOOST;
    const entries = event.searchResults.flatMap((each) => entriesOf(each, members.has(each)));
    event.searchResults = entries.map(([entry]) => entry);
    event.searchFields = entries.map(([, fields]) =>
      Object.fromEntries(Object.entries(fields).map(([field, text]) => [field, withWideDigits(text)])),
    );
  });
}
