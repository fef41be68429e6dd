// The panel that describes the selection, or the whole run if there is none.

const LINKS_MAX = 60;

/** @param {string} word */
function quoteForShell(word) {
  return /^[\w/.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/**
 * Leaves out names without a value.
 * @param {Record<string, Node | string | null>} values
 */
function factList(values) {
  return element("dl", "facts", ...Object.entries(values).flatMap(([name, value]) =>
    (value ? [element("dt", "", name), element("dd", "key", value)] : [])));
}

/**
 * Null for no items.
 * @template T @param {T[]} items @param {(item: T) => HTMLElement} linkTo
 */
function linkList(items, linkTo) {
  if (items.length === 0) return null;
  const more = items.length > LINKS_MAX ? [`and ${items.length - LINKS_MAX} more`] : [];
  return element("div", "links", ...items.slice(0, LINKS_MAX).map(linkTo), ...more);
}

/** @param {string} command */
function commandLine(command) {
  const code = element("code", "key", ...command.split(/( )/).map((word) => (word === " " ? word : element("span", "word", word))));
  const copy = button("", "Copy", async () => {
    getSelection()?.selectAllChildren(code);
    try {
      await navigator.clipboard.writeText(command);
      copy.textContent = "Copied";
    } catch {
      copy.textContent = "Selected";  // A page from plain HTTP has no clipboard.
    }
  });
  return element("div", "command", code, copy);
}

/**
 * Explains the faults that the simulator adds on its own. Empty for others.
 * @param {string} text
 */
function faultNote(text) {
  if (!text.startsWith("fresh_jump")) return "";
  return "The process stalled for this long just before it read the clock. The simulator adds such stalls to some runs, " +
    "whatever the scenario asks for, to test leases and deadlines.";
}

class Details {
  /** @param {Viewer} viewer */
  constructor(viewer) {
    this.viewer = viewer;
    this.run = viewer.run;
  }

  show() {
    const panel = byId("details");
    const selected = this.viewer.selected;
    const hadFocus = panel.contains(document.activeElement);
    panel.replaceChildren(...(!selected ? this.ofRun() : selected.span ? this.ofSpan(selected.span) : this.ofEvent(selected.event)));
    if (hadFocus) panel.focus();
  }

  /** Fills in where to begin with a failure: the first anomaly, and what it or the witness names. */
  showSuspects() {
    const {anomaly, suspects} = this.run.data;
    byId("suspects").append(factList({
      "first anomaly": anomaly === null ? null : button("link", this.run.text(anomaly), () => this.viewer.goTo({event: anomaly})),
      "keys": this.filterLinks("key", suspects.key),
      "transactions": this.filterLinks("txn", suspects.txn),
      "regions": this.filterLinks("region", suspects.region),
    }));
  }

  ofRun() {
    const run = this.run;
    const kinds = groupBy(run.all, (event) => run.kind(event));
    return [
      element("h2", "", "This run"),
      element("p", "muted", "Click a tick, a bar or a row for its details, or press j. Press ? for all keys."),
      factList({transactions: formatNumber(run.txns.names.length), keys: formatNumber(run.keys.names.length),
                regions: this.filterLinks("region", run.regions.names)}),
      element("h3", "", "Repeat and explain"), commandLine(run.data.repro), commandLine(run.data.explain),
      element("h3", "", "Events"),
      factList(Object.fromEntries([...kinds].map(([kind, events]) => [kind, formatNumber(events.length)]))),
    ];
  }

  /** @param {number} event */
  ofEvent(event) {
    const run = this.run;
    const role = event === run.violation ? "violation" : run.isEvidence[event] ? "witness" : "";
    const [keys, txns, regions] = [run.keys, run.txns, run.regions].map((subjects) => subjects.namesOf(event));
    const around = this.viewer.spans.filter((span) => span.first <= event && event <= (span.last ?? run.length));
    /** @param {(span: Span) => boolean} holds */
    const links = (holds) => linkList(around.filter(holds), (span) => this.spanLink(span));
    const lane = run.lane(event);
    const note = run.kind(event) === "fault" ? faultNote(run.text(event)) : "";
    return [
      element("h2", "", withSwatch(element("span", "", `${run.kind(event)} `), run.color(event)),
              role && role !== run.kind(event) ? element("span", "badge bad", role) : ""),
      element("p", "key", run.text(event)),
      ...(note ? [element("p", "muted", note)] : []),
      factList({
        "time": `${formatSeconds(run.times[event])} s`,
        "actor": run.cell("actors", event),
        "keys": this.filterLinks("key", keys),
        "transactions": this.filterLinks("txn", txns),
        "regions": this.filterLinks("region", regions),
        "part of": links((span) => (span.type === "operation" && span.lane === lane) ||
                                   (span.type === "transaction" && txns.includes(span.subject))),
        "leaders": links((span) => span.type === "leader" && regions.includes(span.subject)),
        "faults now": links((span) => span.type === "fault" || (span.type === "down" && sectionOf(span.lane) === "Stores")),
      }),
      ...this.commands(event, keys.length === 1 ? `--key ${quoteForShell(keys[0])}` : ""),
    ];
  }

  /** @param {Span} span */
  ofSpan(span) {
    const run = this.run;
    const isTransaction = span.type === "transaction";
    const events = isTransaction ? this.viewer.trail : [span.first];
    const named = (/** @type {Subjects} */ subjects) => [...new Set(events.flatMap((event) => subjects.namesOf(event)))];
    const eventLink = (/** @type {number} */ event) =>
      button("link", `${formatSeconds(run.times[event])} s, ${run.kind(event)}`, () => this.viewer.goTo({event}));
    const option = isTransaction ? `--txn ${span.subject}` : span.type === "leader" ? `--region ${span.subject}` : "";
    return [
      withSwatch(element("h2", "", span.type), span.color),
      element("p", "key", isTransaction ? this.filterLink("txn", span.subject) : span.label),
      factList({
        lane: isTransaction ? null : span.lane,
        outcome: span.outcome,
        from: eventLink(span.first),
        to: span.last === null ? "the end of the run" : eventLink(span.last),
        lasts: button("link", formatDuration(span.to - span.from), () => this.viewer.zoomToSelection()),
        keys: this.filterLinks("key", named(run.keys)),
        regions: this.filterLinks("region", named(run.regions)),
      }),
      ...this.commands(span.first, option),
    ];
  }

  /** @param {number} event @param {string} option What to ask `explain` about, if anything. */
  commands(event, option) {
    const {data, numbers} = this.run;
    return [
      ...(numbers[event] ? [element("h3", "", "Stop here under gdb"), commandLine(`${data.explain} --break-at ${numbers[event]}`)] : []),
      ...(option ? [element("h3", "", "Its history as text"), commandLine(`${data.explain} ${option}`)] : []),
    ];
  }

  /** @param {Span} span */
  spanLink(span) {
    const label = span.type === "transaction" ? `transaction${span.outcome && `, ${span.outcome}`}`
      : span.type === "operation" ? span.label : `${span.lane}: ${span.label}`;
    return button("link", label, () => this.viewer.select({event: span.first, span}));
  }

  /** @param {Field} field @param {string} value */
  filterLink(field, value) {
    const link = button("link key", value || '""', () => this.viewer.showOnly(field, value || '""'));
    link.title = "Show only its events";
    link.dataset.field = field;
    return link;
  }

  /** @param {Field} field @param {string[]} values */
  filterLinks(field, values) {
    return linkList(values, (value) => this.filterLink(field, value));
  }
}
