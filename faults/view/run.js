// The events of a run, in columns. An event is an index into them; times are virtual nanoseconds.

/** @typedef {{names: string[], ids: number[]}} NameColumn */
/**
 * What page.cc writes. `times` and `numbers` hold differences.
 * @typedef {{title: string, outcome: string, words: string, repro: string, explain: string, violation: number | null,
 *   anomaly: number | null, suspects: Record<"key" | "txn" | "region", string[]>, witness: number[],
 *   times: number[], numbers: number[], texts: {pieces: string[], codes: string[]}}
 *   & Record<"actors" | "lanes" | "kinds", NameColumn>
 *   & Record<"keys" | "txns" | "regions", NameColumn & {counts: number[]}>} RunData
 */

/** Kinds of event that share a colour and a switch. Later ones are painted on top; the first takes unknown kinds. */
const CATEGORIES = [
  {name: "other", color: "cat-7", kinds: []},
  {name: "requests", color: "muted", kinds: ["request", "reply", "no_reply"]},
  {name: "replicas", color: "cat-1", kinds: ["replica", "raft"]},
  {name: "operations", color: "cat-0", kinds: ["begin", "client", "final"]},
  {name: "locks", color: "cat-2", kinds: ["lock", "unlock"]},
  {name: "writes", color: "ok", kinds: ["commit", "write"]},
  {name: "rollbacks", color: "cat-3", kinds: ["rollback"]},
  {name: "GC", color: "cat-4", kinds: ["collect", "safe_point"]},
  {name: "regions", color: "cat-6", kinds: ["leader", "region", "split", "merge", "snapshot", "fence"]},
  {name: "faults", color: "warn", kinds: ["fault", "crash", "exit", "boot", "lost", "dropped", "disk_error", "disk"]},
  {name: "checks", color: "bad", kinds: ["anomaly", "violation", "verdict"]},
];
/** So many of the first categories are drawn small. */
const MINOR_CATEGORIES = 3;

/** @param {number[]} values */
function runningSums(values) {
  const sums = new Float64Array(values.length);
  for (let i = 0, sum = 0; i < values.length; ++i) sums[i] = sum += values[i];
  return sums;
}

/** The keys, transactions or regions that each event names. */
class Subjects {
  /** @param {NameColumn & {counts: number[]}} column */
  constructor(column) {
    this.names = column.names;
    this.ids = column.ids;
    this.ends = runningSums(column.counts);
  }

  /**
   * Indices into `names`.
   * @param {number} event
   */
  idsOf(event) {
    return this.ids.slice(event === 0 ? 0 : this.ends[event - 1], this.ends[event]);
  }

  /** @param {number} event */
  namesOf(event) {
    return this.idsOf(event).map((id) => this.names[id]);
  }

  /** @param {number} event @param {boolean[]} chosen By index into `names`. */
  namesAny(event, chosen) {
    for (let i = event === 0 ? 0 : this.ends[event - 1]; i < this.ends[event]; ++i) {
      if (chosen[this.ids[i]]) return true;
    }
    return false;
  }
}

class Run {
  /** @param {RunData} data */
  constructor(data) {
    this.data = data;
    this.times = runningSums(data.times);
    this.numbers = runningSums(data.numbers);
    this.length = this.times.length;
    this.all = data.times.map((_, event) => event);
    this.duration = Math.max(this.times.at(-1) ?? 0, 1000);
    this.keys = new Subjects(data.keys);
    this.txns = new Subjects(data.txns);
    this.regions = new Subjects(data.regions);
    this.violation = data.violation;
    this.anomaly = data.anomaly;
    /** The witness, the first anomaly and the violation, in order. */
    this.evidence = [...new Set(data.witness.concat(data.anomaly ?? [], data.violation ?? []))].sort((a, b) => a - b);
    this.isEvidence = new Uint8Array(this.length);
    for (const event of this.evidence) this.isEvidence[event] = 1;
    /** @type {string[] | null} */
    this.lowered = null;
    this.kindCategories = data.kinds.names.map((kind) =>
      Math.max(0, CATEGORIES.findIndex((category) => category.kinds.some((known) => known === kind))));
  }

  /** @param {"actors" | "lanes" | "kinds"} column @param {number} event */
  cell(column, event) {
    const {names, ids} = this.data[column];
    return names[ids[event]];
  }

  /** @param {number} event */
  kind(event) {
    return this.cell("kinds", event);
  }

  /**
   * Decodes what TextColumn in page.cc wrote.
   * @param {number} event
   */
  text(event) {
    const {pieces, codes} = this.data.texts;
    const code = codes[event];
    let text = "";
    for (let i = 0, id = 0, shift = 0; i < code.length; ++i) {
      const digit = code.charCodeAt(i) - 63;
      id |= (digit & 31) << shift;
      shift += 5;
      if (digit >= 32) continue;
      text += pieces[id];
      id = shift = 0;
    }
    return text;
  }

  /** The texts of all events in lower case, for searches. Decoded on first use. */
  lowerTexts() {
    return (this.lowered ??= this.data.texts.codes.map((_, event) => this.text(event).toLowerCase()));
  }

  /** @param {number} event */
  lane(event) {
    return this.cell("lanes", event);
  }

  /**
   * An index into CATEGORIES.
   * @param {number} event
   */
  category(event) {
    return this.kindCategories[this.data.kinds.ids[event]];
  }

  /** @param {number} event */
  color(event) {
    return CATEGORIES[this.category(event)].color;
  }

  /**
   * Those of `events`, which are in order, that lie between two times.
   * @param {number[]} events @param {number} from @param {number} to
   */
  between(events, from, to) {
    return events.slice(firstWhere(events.length, (i) => this.times[events[i]] >= from),
                        firstWhere(events.length, (i) => this.times[events[i]] > to));
  }
}
