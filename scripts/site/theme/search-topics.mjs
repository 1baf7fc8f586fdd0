// Ranks the page that explains a subject above the pages that only mention it, and keeps options and methods in view.
import { IndexEvent, ReflectionKind } from 'typedoc';
import { isOptions } from './reference-groups.mjs';

/** Between the weights that TypeDoc gives to the title of a page (10) and to its text (1). */
const TOPIC_WEIGHT = 8;

/** A heading, the title of a link to the reference, such as `CreatePoolOptions.maxQueue`, or a module of Node. */
const TOPIC = /(?<=^#{2,} ).+|(?<=\.ts "(?:\w+\.)?)[\w$]+(?="\))|(?<=`node:)\w+/gm;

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

/** Lunr 2.3.9 can confuse two words with digits when it loads an index, and a search that meets them then throws. */
const withoutNumberedWords = (text) => text.replace(/[^\s-]+/g, (word) => (/\d/.test(word) ? '' : word));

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

/** Returns what the search knows about a page or a name of the reference. */
function fieldsOf(entry, isMainMember) {
  if (!entry.isDocument()) return { name: entry.name, topics: isMainMember ? exactTerm(entry.name) : '' };
  const parts = entry.content.map((part) => part.text);
  return { name: entry.name, document: parts.join('\n'), topics: topicsOf(parts.join('')) };
}

/** Adds the topics of each page to the search index, and ranks options and methods up. */
export function indexTopics(app) {
  app.renderer.on(IndexEvent.PREPARE_INDEX, ({ searchResults, searchFields, searchFieldWeights }) => {
    searchFieldWeights.topics = TOPIC_WEIGHT;
    const members = mainMembers(searchResults);
    for (const [at, entry] of searchResults.entries()) {
      for (const [field, text] of Object.entries(fieldsOf(entry, members.has(entry)))) {
        searchFields[at][field] = withoutNumberedWords(text);
      }
      if (members.has(entry)) entry.relevanceBoost = MEMBER_BOOST;
    }
  });
}
