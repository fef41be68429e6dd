// Derives what lasts from the events that begin and end it.

/**
 * @typedef {object} Span
 * @property {"leader" | "down" | "fault" | "operation" | "transaction"} type
 * @property {string} lane
 * @property {string} label
 * @property {string} color
 * @property {number} first The event that begins it.
 * @property {number | null} last The event that ends it; null if it lasts to the end of the run.
 * @property {number} from
 * @property {number} to
 * @property {string} subject The region of a leader, the start timestamp of a transaction.
 * @property {string} outcome Of an operation or a transaction, if it has one.
 */

/** The lanes of transactions: those that the witness names, and the rest. No lane of a trace has a blank in its name. */
const TRANSACTION_LANES = ["in the witness", "by start time"];

/** Kinds of event that a transaction's bar covers. Others, such as "collect", may name it long after its end. */
const TRANSACTION_STEPS = new Set(["request", "lock", "unlock", "commit", "rollback", "client"]);

/** Faults of one machine: the text that begins each, and the text that ends it. */
const MACHINE_FAULTS = [
  {name: "pause", begins: /^pause\b/, ends: /^resume\b/},
  {name: "stuck", begins: /^disk stuck/, ends: /^disk free/},
  {name: "slow", begins: /^disk slower by (?!1$)/, ends: /^disk slower by/},
];

/** An operation may have several steps. The first match counts. */
const OPERATION_OUTCOMES = [
  {outcome: "unknown", pattern: /(:|;|, then) outcome unknown/},
  {outcome: "failed", pattern: /(:|;|, then) failed/},
  {outcome: "acknowledged", pattern: /: (ok|acknowledged)/},
];

const COMMAND_OUTCOMES = [
  {outcome: "unknown", pattern: /^ -> (no reply|error UNKNOWN)/},
  {outcome: "failed", pattern: /^ -> error/},
  {outcome: "acknowledged", pattern: /^ -> /},
];

/** @type {Record<string, string>} */
const OUTCOME_COLORS = {
  "acknowledged": "cat-0", "failed": "cat-3", "unknown": "cat-2", "committed": "ok", "rolled back": "cat-3",
};

/**
 * What the reply to a served program's command repeats of it: the name and the keys.
 * @param {string} request
 */
function nameAndKeys(request) {
  const [name, ...words] = request.match(/key "[^"]*"|"[^"]*"|\S+/g) ?? [];
  return [name, ...words.filter((word) => word.startsWith('key "'))].join(" ");
}

class SpanFinder {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    /**
     * In the order of their beginnings.
     * @type {Span[]}
     */
    this.spans = [];
    /**
     * Spans that have not ended, by a name that their end can be matched with.
     * @type {Map<string, Span>}
     */
    this.open = new Map();
    /**
     * By transaction id.
     * @type {Span[]}
     */
    this.transactions = [];
    /**
     * The highest term of each region.
     * @type {Map<string, number>}
     */
    this.terms = new Map();
    /**
     * The commands that each connection of a served program waits for.
     * @type {Map<string, Span[]>}
     */
    this.commands = new Map();
    this.networkRules = 0;
    for (let event = 0; event < run.length; ++event) {
      this.take(event, run.kind(event), run.lane(event));
      if (TRANSACTION_STEPS.has(run.kind(event))) for (const id of run.txns.idsOf(event)) this.extendTransaction(event, id);
    }
  }

  /** @param {Span["type"]} type @param {number} event @param {string} label @param {string} color */
  add(type, event, label, color) {
    const run = this.run;
    /** @type {Span} */
    const span = {type, lane: run.lane(event), label, color, first: event, last: null, from: run.times[event],
                  to: run.duration, subject: "", outcome: ""};
    this.spans.push(span);
    return span;
  }

  /** @param {string} name @param {number} event */
  end(name, event) {
    const span = this.open.get(name);
    if (!span) return;
    this.open.delete(name);
    span.last = event;
    span.to = this.run.times[event];
  }

  /** @param {number} event @param {string} kind @param {string} lane */
  take(event, kind, lane) {
    const run = this.run;
    if (lane === "nemesis") return;  // It announces faults that other lanes record.
    switch (kind) {
      case "begin":
      case "client": return this.takeOperation(event, kind, lane, run.text(event));
      case "request":
      case "reply": return lane.startsWith("program/") ? this.takeCommand(event, kind, lane, run.text(event)) : undefined;
      case "leader": return this.takeLeader(event, run.text(event));
      case "merge": return this.end(`leader ${/^region (\d+)/.exec(run.text(event))?.[1]}`, event);
      case "fault":
        return lane === "network" ? this.takeNetworkFault(event, run.text(event)) : this.takeMachineFault(event, lane, run.text(event));
      case "crash":
      case "exit": return this.takeStop(event, lane, run.text(event));
      case "boot": return this.end(`down ${lane}`, event);
    }
  }

  /** @param {number} event @param {string} kind @param {string} lane @param {string} text */
  takeOperation(event, kind, lane, text) {
    const name = `operation ${lane} ${/#\d+/.exec(text)?.[0]}`;
    const span = this.open.get(name);
    this.end(name, event);
    if (kind === "begin") {
      this.open.set(name, this.add("operation", event, text, "muted"));
    } else if (span) {
      this.conclude(span, text, OPERATION_OUTCOMES, text);
    }
  }

  /**
   * A Redis command of a program under `serve`. Replies come in order and repeat its name and keys; pushed messages do not.
   * @param {number} event @param {string} kind @param {string} lane @param {string} text
   */
  takeCommand(event, kind, lane, text) {
    const unanswered = this.commands.get(lane) ?? [];
    this.commands.set(lane, unanswered);
    if (kind === "request") {
      unanswered.push(this.add("operation", event, text, "muted"));
      return;
    }
    const [, command, answer] = /^((?:[^"]|"[^"]*")*?)( -> .*)/.exec(text) ?? [];
    const index = command ? unanswered.findIndex(({label}) => nameAndKeys(label) === command) : -1;
    if (index < 0) return;
    const [span] = unanswered.splice(index, 1);
    Object.assign(span, {last: event, to: this.run.times[event]});
    this.conclude(span, span.label + answer, COMMAND_OUTCOMES, answer);
  }

  /** @param {Span} span @param {string} label @param {typeof OPERATION_OUTCOMES} outcomes @param {string} answer */
  conclude(span, label, outcomes, answer) {
    span.label = label;
    span.outcome = outcomes.find(({pattern}) => pattern.test(answer))?.outcome ?? "";
    span.color = OUTCOME_COLORS[span.outcome] ?? span.color;
  }

  /** @param {number} event @param {string} text */
  takeLeader(event, text) {
    const [label, region, term] = /^region (\d+) term (\d+)/.exec(text) ?? [];
    if (!label || Number(term) < (this.terms.get(region) ?? 0)) return;
    this.terms.set(region, Number(term));
    this.end(`leader ${region}`, event);
    const span = this.add("leader", event, label, `cat-${Number(region) % 8}`);
    span.subject = region;
    this.open.set(`leader ${region}`, span);
  }

  /**
   * The network numbers its rules from 1, in the order in which they begin.
   * @param {number} event @param {string} text
   */
  takeNetworkFault(event, text) {
    if (/^(clog|partition|slow_link|thin_link|message_filter)/.test(text)) {
      this.open.set(`rule ${++this.networkRules}`, this.add("fault", event, text, "warn"));
    } else if (text.startsWith("heal rule ")) {
      this.end(text.slice("heal ".length), event);
    } else if (text === "heal the network") {
      for (let rule = 1; rule <= this.networkRules; ++rule) this.end(`rule ${rule}`, event);
    }
  }

  /** @param {number} event @param {string} lane @param {string} text */
  takeMachineFault(event, lane, text) {
    for (const {name, begins, ends} of MACHINE_FAULTS) {
      if (begins.test(text) || ends.test(text)) this.end(`${name} ${lane}`, event);
      if (begins.test(text)) this.open.set(`${name} ${lane}`, this.add("fault", event, text.trim(), "warn"));
    }
  }

  /**
   * A process ends, and with it what it led or did. Faults of its disk last.
   * @param {number} event @param {string} lane @param {string} text
   */
  takeStop(event, lane, text) {
    if (this.open.has(`down ${lane}`)) return;
    for (const [name, span] of this.open) {
      if (span.lane === lane && (span.type !== "fault" || name.startsWith("pause "))) this.end(name, event);
    }
    this.open.set(`down ${lane}`, this.add("down", event, `down: ${text}`, "muted"));
  }

  /** @param {number} event @param {number} id */
  extendTransaction(event, id) {
    const run = this.run;
    const subject = run.txns.names[id];
    const span = (this.transactions[id] ??= Object.assign(this.add("transaction", event, `start_ts ${subject}`, "muted"),
      {lane: TRANSACTION_LANES[run.data.suspects.txn.includes(subject) ? 0 : 1], subject}));
    span.last = event;
    span.to = run.times[event];
    const outcome = run.kind(event) === "commit" ? "committed" : run.kind(event) === "rollback" ? "rolled back" : "";
    if (!outcome || run.txns.idsOf(event)[0] !== id || span.outcome.includes(outcome)) return;
    span.outcome = span.outcome ? `${span.outcome}, and ${outcome}` : outcome;
    span.color = OUTCOME_COLORS[span.outcome] ?? OUTCOME_COLORS.committed;
  }
}
