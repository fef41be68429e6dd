// Chooses the events and spans to show.

/** @typedef {"key" | "region" | "txn" | "text"} Field */
/**
 * `hidden` holds indices into CATEGORIES.
 * @typedef {Record<Field, string> & {witnessOnly: boolean, context: boolean, hidden: Set<number>}} Filter
 */

/** @type {Field[]} */
const FIELDS = ["key", "region", "txn", "text"];

/** Traces cut longer keys. */
const KEY_BYTES_SHOWN = 200;

/**
 * As traces write a key: printable ASCII, and \xNN for other bytes, quotes and backslashes. `text` may have \xNN already.
 * @param {string} text
 */
function escapeKey(text) {
  const bytes = text.split(/\\x([0-9a-f]{2})/i).flatMap((piece, index) =>
    (index % 2 ? [parseInt(piece, 16)] : [...new TextEncoder().encode(piece)]));
  const shown = String.fromCharCode(...bytes.slice(0, KEY_BYTES_SHOWN))
    .replace(/[^ -~]|["\\]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
  return bytes.length > KEY_BYTES_SHOWN ? `${shown}...(${bytes.length} bytes)` : shown;
}

/**
 * The key itself if the run has it, else every key that contains it.
 * @param {string[]} names @param {string} query
 */
function chooseKeys(names, query) {
  const escaped = escapeKey(query);
  const unquoted = query.replace(/^"(.*)"$/, "$1");
  const exact = [query, escaped, unquoted, escapeKey(unquoted)].find((key) => names.includes(key));
  return names.map((name) => (exact === undefined ? name.includes(query) || name.includes(escaped) : name === exact));
}

/**
 * The numbers in a query such as "4, 9" or "start_ts 4711".
 * @param {string[]} names @param {string} query
 */
function chooseNumbers(names, query) {
  const wanted = new Set(query.match(/\d+/g));
  return names.map((name) => wanted.has(name));
}

/**
 * What an event must pass, apart from its category.
 * @param {Run} run @param {Filter} filter
 */
function conditionsOf(run, filter) {
  /** @type {((event: number) => boolean)[]} */
  const conditions = [];
  /** @param {Subjects} subjects @param {string} query @param {typeof chooseKeys} choose */
  const require = (subjects, query, choose) => {
    if (!query) return;
    const chosen = choose(subjects.names, query);
    conditions.push((event) => subjects.namesAny(event, chosen));
  };
  require(run.keys, filter.key, chooseKeys);
  require(run.regions, filter.region.trim(), chooseNumbers);
  require(run.txns, filter.txn.trim(), chooseNumbers);
  if (filter.witnessOnly) conditions.push((event) => run.isEvidence[event] === 1);
  if (filter.text) {
    const query = filter.text.replace(/[^ -~]+/g, escapeKey).toLowerCase();
    const columns = [run.data.actors, run.data.kinds].map(({names, ids}) =>
      ({ids, chosen: names.map((name) => name.toLowerCase().includes(query))}));
    const texts = run.lowerTexts();
    conditions.push((event) => texts[event].includes(query) || columns.some(({ids, chosen}) => chosen[ids[event]]));
  }
  return conditions;
}

/** The part of a run that passes a filter. Faults and down times always do: they explain what is left. */
class Filtered {
  /** @param {Run} run @param {Span[]} spans @param {Filter} filter */
  constructor(run, spans, filter) {
    const conditions = conditionsOf(run, filter);
    const matches = conditions.reduce((events, holds) => events.filter(holds), run.all);
    const narrowed = conditions.length > 0;
    const regions = new Set(narrowed ? matches.flatMap((event) => run.regions.namesOf(event)) : []);
    const shown = narrowed && filter.context ? Filtered.withContext(run, matches, regions) : matches;
    /** In order. */
    this.events = shown.filter((event) => !filter.hidden.has(run.category(event)));
    /** In the order of their beginnings. */
    this.spans = (narrowed ? Filtered.touchedSpans(run, spans, matches, regions) : spans).filter((span) =>
      span.type !== "operation" || !filter.hidden.has(run.category(span.first)));
  }

  /** @param {Run} run @param {number[]} matches @param {Set<string>} regions */
  static withContext(run, matches, regions) {
    const matching = new Set(matches);
    const inCluster = (/** @type {string} */ lane) => ["Cluster", "Stores"].includes(sectionOf(lane));
    const involved = run.regions.names.map((name) => regions.has(name));
    return run.all.filter((event) => {
      const category = CATEGORIES[run.category(event)].name;
      return matching.has(event) || category === "checks" || (category === "faults" && inCluster(run.lane(event))) ||
        (category === "regions" && run.regions.namesAny(event, involved));
    });
  }

  /** @param {Run} run @param {Span[]} spans @param {number[]} matches @param {Set<string>} regions */
  static touchedSpans(run, spans, matches, regions) {
    const txns = new Set(matches.flatMap((event) => run.txns.namesOf(event)));
    const byLane = groupBy(matches, (event) => run.lane(event));
    return spans.filter((span) => {
      if (span.type === "leader") return regions.has(span.subject);
      if (span.type === "transaction") return txns.has(span.subject);
      if (span.type !== "operation") return true;
      const events = byLane.get(span.lane) ?? [];
      return events[firstWhere(events.length, (i) => events[i] >= span.first)] <= (span.last ?? run.length);
    });
  }
}

/** @template T @param {T[]} items @param {(item: T) => string} nameOf */
function groupBy(items, nameOf) {
  /** @type {Map<string, T[]>} */
  const groups = new Map();
  for (const item of items) {
    const name = nameOf(item);
    const group = groups.get(name);
    if (group) group.push(item);
    else groups.set(name, [item]);
  }
  return groups;
}
