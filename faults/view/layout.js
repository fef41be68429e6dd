// Arranges the lanes from top to bottom. Lengths are CSS pixels.

/**
 * Spans of one type in a lane. `rows[i]` is the row of `spans[i]`; `top` is relative to the lane.
 * @typedef {{spans: Span[], rows: number[], top: number, height: number}} Band
 */
/**
 * A lane, or the heading of a section. `events` are drawn as ticks in the first LINE pixels.
 * @typedef {{name: string, heading: boolean, top: number, height: number, events: number[], bands: Band[], downs: Span[],
 *   witness: boolean}} Lane
 */

const LINE = 19;
const BAR = 15;
const SECTIONS = ["Cluster", "Stores", "Transactions", "Clients", "Other machines"];

/** @param {string} lane */
function sectionOf(lane) {
  if (TRANSACTION_LANES.includes(lane)) return "Transactions";
  if (/^node\d+$/.test(lane)) return "Stores";
  if (lane.includes("/")) return "Clients";
  return /^(client\d+|stranger|program)$/.test(lane) ? "Other machines" : "Cluster";
}

/**
 * Gives each span the first row that is free.
 * @param {Span[]} spans In the order of their beginnings.
 */
function packRows(spans) {
  /** @type {number[]} */
  const ends = [];
  const rows = spans.map((span) => {
    const free = ends.findIndex((end) => end <= span.from);
    const row = free < 0 ? ends.length : free;
    ends[row] = span.to;
    return row;
  });
  return {rows, count: ends.length};
}

/** @param {string} name @param {Run} run @param {number[]} events @param {Span[]} spans @returns {Lane} */
function makeLane(name, run, events, spans) {
  const byType = groupBy(spans, (span) => span.type);
  const operations = byType.get("operation") ?? [];
  /** @type {Band[]} */
  const bands = [{spans: operations, rows: packRows(operations).rows, top: 2, height: BAR}];
  let height = TRANSACTION_LANES.includes(name) ? 3 : LINE;
  for (const [type, rowsMax] of Object.entries({fault: 2, leader: 2, transaction: 4})) {
    const ofType = byType.get(type);
    if (!ofType) continue;
    const {rows, count} = packRows(ofType);
    bands.push({spans: ofType, rows, top: height - 1, height: Math.min(count, rowsMax) * BAR});
    height += Math.min(count, rowsMax) * BAR + 1;
  }
  const barEnds = new Set(operations.flatMap(({first, last}) => [first, last]));
  const ticks = events.filter((event) => run.isEvidence[event] || !barEnds.has(event));
  return {name, heading: false, top: 0, height, events: ticks, bands, downs: byType.get("down") ?? [],
          witness: name === TRANSACTION_LANES[0] || events.some((event) => run.isEvidence[event])};
}

/**
 * The lanes that have something to show, by section. Except among stores, those in the witness come first.
 * @param {Run} run @param {Filtered} filtered
 */
function lanesBySection(run, filtered) {
  const events = groupBy(filtered.events, (event) => run.lane(event));
  const spans = groupBy(filtered.spans, (span) => span.lane);
  const busy = [...spans].filter(([, ofLane]) => ofLane.some((span) => span.type !== "down")).map(([name]) => name);
  const stores = run.data.lanes.names.filter((name) => sectionOf(name) === "Stores");
  const lanes = [...new Set([...events.keys(), ...busy, ...stores])].map((name) =>
    makeLane(name, run, events.get(name) ?? [], spans.get(name) ?? []));
  const byName = new Intl.Collator("en", {numeric: true});
  const rank = (/** @type {Lane} */ lane) => (lane.witness && sectionOf(lane.name) !== "Stores" ? 0 : 1);
  lanes.sort((a, b) => rank(a) - rank(b) || byName.compare(a.name, b.name));
  return groupBy(lanes, (lane) => sectionOf(lane.name));
}

/**
 * Headings and the lanes of unfolded sections, each with its `top`.
 * @param {Map<string, Lane[]>} sections @param {Set<string>} folded
 */
function stackLanes(sections, folded) {
  /** @type {Lane[]} */
  const stack = SECTIONS.filter((name) => sections.has(name)).flatMap((name) => [
    {name, heading: true, top: 0, height: LINE, events: [], bands: [], downs: [], witness: false},
    ...(folded.has(name) ? [] : sections.get(name) ?? []),
  ]);
  let top = 0;
  for (const lane of stack) {
    lane.top = top;
    top += lane.height;
  }
  return stack;
}
