// The page's state (filter, window and selection), its controls, and its start.

const WINDOW_MIN = 1000;
const LEAD_UP_EVENTS = 300;
const SUGGESTIONS_MAX = 500;

class Viewer {
  /** @param {Run} run */
  constructor(run) {
    this.run = run;
    this.spans = new SpanFinder(run).spans;
    /** @type {Filter} */
    this.filter = {key: "", region: "", txn: "", text: "", witnessOnly: false, context: false, hidden: new Set()};
    this.filtered = new Filtered(run, this.spans, this.filter);
    /**
     * The run with a margin, so that its first and last events are drawn whole.
     * @type {TimeRange}
     */
    this.whole = {from: -0.01 * run.duration, to: 1.01 * run.duration};
    this.range = this.whole;
    /** @type {Target | null} */
    this.selected = null;
    /**
     * The events of the selection's transaction.
     * @type {number[]}
     */
    this.trail = [];
    this.frame = 0;
    this.chart = new Chart(this);
    this.list = new EventList(this);
    this.details = new Details(this);
  }

  repaint() {
    this.frame ||= requestAnimationFrame(() => {
      this.frame = 0;
      this.chart.paint();
    });
  }

  /**
   * Keeps the window's length where it can, and the window within the run.
   * @param {number} from @param {number} to
   */
  setRange(from, to) {
    const length = clamp(to - from, WINDOW_MIN, this.whole.to - this.whole.from);
    const start = clamp((from + to - length) / 2, this.whole.from, this.whole.to - length);
    this.range = {from: start, to: start + length};
    const [first, last] = [start, start + length].map((time) => clamp(time, 0, this.run.duration));
    byId("window").textContent = `${formatDuration(last - first)}\nfrom ${formatSeconds(first, 6)} s`;
    this.list.update();
    this.repaint();
  }

  /**
   * Shows a stretch of time with a margin.
   * @param {number} from @param {number} to
   */
  frameRange(from, to) {
    const margin = to > from ? (to - from) * 0.06 : 1e6;
    this.setRange(Math.max(from - margin, this.whole.from), Math.min(to + margin, this.whole.to));
  }

  /** @param {number[]} events In order. */
  frameEvents(events) {
    if (events.length > 0) this.frameRange(this.run.times[events[0]], this.run.times[events[events.length - 1]]);
  }

  /** @param {number} time */
  centre(time) {
    const half = (this.range.to - this.range.from) / 2;
    this.setRange(time - half, time + half);
  }

  /** @param {number} time */
  inWindow(time) {
    return this.range.from <= time && time <= this.range.to;
  }

  /** @param {number} factor Of the window's length. @param {number} [pivot] Stays put: by default the selection or the middle. */
  zoom(factor, pivot) {
    const {from, to} = this.range;
    const selection = this.selected ? this.run.times[this.selected.event] : NaN;
    const time = pivot ?? (this.inWindow(selection) ? selection : (from + to) / 2);
    const limited = Math.max(factor, WINDOW_MIN / (to - from));
    this.setRange(time + (from - time) * limited, time + (to - time) * limited);
  }

  /** @param {number} share Of the window's length. */
  pan(share) {
    const {from, to} = this.range;
    this.centre((from + to) / 2 + (to - from) * share);
  }

  /** To the selected span, else to the selected event's transaction, else to the event. */
  zoomToSelection() {
    if (this.selected?.span) this.frameRange(this.selected.span.from, this.selected.span.to);
    else if (this.selected) this.frameEvents(this.trail.length > 0 ? this.trail : [this.selected.event]);
  }

  /** @param {Target | null} target */
  select(target) {
    const {txns, all} = this.run;
    this.selected = target;
    const txn = target?.span ? target.span.type === "transaction" && target.span.subject : target && txns.namesOf(target.event)[0];
    const chosen = txns.names.map((name) => name === txn);
    const bar = this.spans.find((span) => span.type === "transaction" && span.subject === txn);
    this.trail = bar ? all.slice(bar.first, (bar.last ?? bar.first) + 1).filter((event) => txns.namesAny(event, chosen)) : [];
    this.details.show();
    this.list.revealSelection();
    this.repaint();
  }

  /**
   * Selects an event and brings it into view.
   * @param {Target} target
   */
  goTo(target) {
    const time = this.run.times[target.event];
    if (!this.inWindow(time)) this.centre(time);
    this.select(target);
    this.chart.reveal(this.run.lane(target.event));
  }

  /**
   * Moves the selection through `events`, or starts at the window's edge.
   * @param {number[]} events @param {number} count
   */
  step(events, count) {
    if (events.length === 0) return;
    const current = this.selected?.event;
    const edge = count > 0 ? this.range.from : this.range.to;
    const next = firstWhere(events.length, (i) => (current === undefined ? this.run.times[events[i]] >= edge : events[i] >= current));
    const index = next + count - (count > 0 && events[next] !== current ? 1 : 0);
    this.goTo({event: events[clamp(index, 0, events.length - 1)]});
  }

  /** Shows the violation with its witness and the events that led up to it. */
  showViolation() {
    const {violation, evidence} = this.run;
    if (violation === null) return;
    if (!this.filtered.events.includes(violation)) this.clearFilter();
    this.frameEvents([clamp(violation - LEAD_UP_EVENTS, 0, evidence[0]), ...evidence]);
    this.goTo({event: violation});
  }

  /**
   * Moves the window if nothing in it passes.
   * @param {Partial<Filter>} change
   */
  setFilter(change) {
    const filter = Object.assign(this.filter, change);
    for (const field of FIELDS) /** @type {HTMLInputElement} */ (byId(field)).value = filter[field];
    byId("witness-only").setAttribute("aria-pressed", String(filter.witnessOnly));
    byId("context").setAttribute("aria-pressed", String(filter.context));
    for (const toggle of byId("categories").querySelectorAll("button")) {
      toggle.setAttribute("aria-pressed", String(!filter.hidden.has(Number(toggle.value))));
    }
    this.filtered = new Filtered(this.run, this.spans, filter);
    this.chart.arrange();
    this.list.update();
    if (this.list.events.length === 0) this.frameEvents(this.filtered.events);
  }

  clearFilter() {
    this.setFilter({key: "", region: "", txn: "", text: "", witnessOnly: false, context: false, hidden: new Set()});
  }

  /**
   * Shows all events of one key, region or transaction.
   * @param {Field} field @param {string} value
   */
  showOnly(field, value) {
    this.setFilter({key: "", region: "", txn: "", text: "", witnessOnly: false, [field]: value});
    this.frameEvents(this.filtered.events);
  }
}

/** @param {Run} run */
function describeRun({data, length, duration, keys, regions, violation}) {
  const passed = data.outcome === "ok";
  document.title = `${data.title}: ${data.outcome}`;
  byId("title").textContent = data.title;
  byId("outcome").textContent = data.outcome;
  byId("outcome").classList.add(passed ? "ok" : "bad");
  byId("totals").textContent = `${formatCount(length, "event")} in ${formatDuration(duration)} of virtual time`;
  byId("words").textContent = data.words;
  byId("failure").hidden = byId("witness-only").hidden = passed;
  for (const control of byId("failure").querySelectorAll("button")) control.disabled = violation === null;
  byId("key-names").append(...keys.names.slice(0, SUGGESTIONS_MAX).map((name) => new Option("", name)));
  byId("region-names").append(...regions.names.slice(0, SUGGESTIONS_MAX).map((name) => new Option("", name)));
}

/** @param {Viewer} viewer */
function addCategoryToggles(viewer) {
  for (const index of [...new Set(viewer.run.kindCategories)].sort((a, b) => b - a)) {
    const toggle = button("", CATEGORIES[index].name, () => {
      const hidden = new Set(viewer.filter.hidden);
      if (!hidden.delete(index)) hidden.add(index);
      viewer.setFilter({hidden});
    });
    toggle.setAttribute("value", String(index));
    toggle.setAttribute("aria-pressed", "true");
    toggle.title = viewer.run.data.kinds.names.filter((_, id) => viewer.run.kindCategories[id] === index).join(", ");
    byId("categories").append(withSwatch(toggle, CATEGORIES[index].color));
  }
}

/** @param {Viewer} viewer */
function connectControls(viewer) {
  const help = /** @type {HTMLDialogElement} */ (byId("help"));
  const prefersDark = matchMedia("(prefers-color-scheme: dark)");
  const switchTheme = () => {
    const root = document.documentElement.dataset;
    root.theme = (root.theme ? root.theme === "dark" : prefersDark.matches) ? "light" : "dark";
    viewer.repaint();
  };
  /**
   * The id of its button, its keys, and what it does.
   * @type {[string, string[], () => void][]}
   */
  const commands = [
    ["zoom-in", ["+", "=", "w"], () => viewer.zoom(0.5)],
    ["zoom-out", ["-", "s"], () => viewer.zoom(2)],
    ["zoom-fit", ["f"], () => viewer.frameEvents(viewer.filtered.events)],
    ["zoom-all", ["0"], () => viewer.setRange(viewer.whole.from, viewer.whole.to)],
    ["", ["z"], () => viewer.zoomToSelection()],
    ["", ["ArrowLeft", "a"], () => viewer.pan(-0.2)],
    ["", ["ArrowRight", "d"], () => viewer.pan(0.2)],
    ["", ["j"], () => viewer.step(viewer.filtered.events, 1)],
    ["", ["k"], () => viewer.step(viewer.filtered.events, -1)],
    ["show-violation", ["v"], () => viewer.showViolation()],
    ["next-witness", ["n"], () => viewer.step(viewer.run.evidence, 1)],
    ["previous-witness", ["p"], () => viewer.step(viewer.run.evidence, -1)],
    ["witness-only", ["o"], () => viewer.setFilter({witnessOnly: !viewer.filter.witnessOnly && !byId("witness-only").hidden})],
    ["context", ["c"], () => viewer.setFilter({context: !viewer.filter.context})],
    ["clear", ["x"], () => viewer.clearFilter()],
    ["", ["/"], () => byId("key").focus()],
    ["", ["Escape"], () => byId("list").focus()],
    ["theme", ["t"], switchTheme],
    ["show-help", ["?"], () => help.showModal()],
  ];
  for (const [id, , action] of commands) if (id) byId(id).addEventListener("click", action);
  const actions = Object.fromEntries(commands.flatMap(([, keys, action]) => keys.map((key) => [key, action])));
  document.addEventListener("keydown", (key) => {
    if (help.open) return;
    dispatchKey(key, key.target instanceof HTMLInputElement ? {Enter: actions.Escape, Escape: actions.Escape} : actions);
  });
  for (const field of FIELDS) {
    const input = /** @type {HTMLInputElement} */ (byId(field));
    input.addEventListener("input", () => viewer.setFilter({[field]: input.value}));
  }
  prefersDark.addEventListener("change", () => viewer.repaint());
}

function start() {
  const viewer = new Viewer(new Run(JSON.parse(byId("data").textContent ?? "")));
  describeRun(viewer.run);
  viewer.details.showSuspects();
  addCategoryToggles(viewer);
  connectControls(viewer);
  viewer.chart.arrange();
  viewer.setRange(viewer.whole.from, viewer.whole.to);
  if (viewer.run.violation === null) viewer.select(null);
  else viewer.showViolation();
  requestAnimationFrame(() => requestAnimationFrame(() => performance.mark("painted")));  // After the first frame, for ci/bench.
}

start();
