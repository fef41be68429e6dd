// The filtered events within the window. Only the rows in view exist as elements.

const ROW = 22;
/** Browsers limit an element's height. Beyond this, a scrolled pixel stands for more than a pixel of rows. */
const EXTENT_MAX = 8e6;

class EventList {
  /** @param {Viewer} viewer */
  constructor(viewer) {
    this.viewer = viewer;
    this.scroller = byId("list");
    /** @type {number[]} */
    this.events = [];
    /** What the rows show, so that they are replaced only when it changes. */
    this.painted = "";
    this.scroller.addEventListener("scroll", () => this.paint());
    new ResizeObserver(() => this.update()).observe(this.scroller);
    this.scroller.addEventListener("keydown", (key) => this.onKey(key));
  }

  get pageRows() {
    return Math.max(1, Math.floor(this.scroller.clientHeight / ROW));
  }

  /** How far the list scrolls for each row. */
  get pixelsPerRow() {
    return Math.min(ROW, EXTENT_MAX / this.events.length);
  }

  /** Call when the window or the filter has changed. */
  update() {
    const {run, filtered, range} = this.viewer;
    this.events = run.between(filtered.events, range.from, range.to);
    const hiddenRows = Math.max(0, this.events.length - this.pageRows);
    byId("extent").style.height = `calc(100% + ${hiddenRows * this.pixelsPerRow}px)`;
    const elsewhere = filtered.events.length - this.events.length;
    byId("count").textContent = formatCount(this.events.length, "event") +
      (elsewhere ? `, and ${formatNumber(elsewhere)} outside the window` : "");
    this.revealSelection();
  }

  revealSelection() {
    const index = this.events.indexOf(this.viewer.selected?.event ?? -1);
    const first = this.firstRow();
    if (index >= 0 && (index < first || index >= first + this.pageRows)) {
      this.scroller.scrollTop = (index - Math.floor(this.pageRows / 2)) * this.pixelsPerRow;
    }
    this.paint();
  }

  firstRow() {
    return Math.round(this.scroller.scrollTop / this.pixelsPerRow);
  }

  paint() {
    const first = this.firstRow();
    const events = this.events.slice(first, first + this.pageRows);
    const selected = this.viewer.selected?.event ?? -1;
    const content = `${events} ${selected} ${this.events.length} ${this.viewer.filtered.events.length}`;
    if (content === this.painted) return;
    this.painted = content;
    const rows = events.map((event, i) => this.row(event, first + i, event === selected));
    const nothing = this.viewer.filtered.events.length ? "No events in this window. Press f to find them." : "No event passes the filter.";
    byId("rows").replaceChildren(...(rows.length ? rows : [element("p", "muted", nothing)]));
    this.scroller.setAttribute("aria-activedescendant", events.includes(selected) ? `event-${selected}` : "");
  }

  /** @param {number} event @param {number} index @param {boolean} selected */
  row(event, index, selected) {
    const run = this.viewer.run;
    const row = element("div", "row", element("span", "", formatSeconds(run.times[event])),
      element("span", "", run.lane(event)), withSwatch(element("span", "", run.kind(event)), run.color(event)),
      element("span", "", run.text(event)));
    row.id = `event-${event}`;
    row.classList.toggle("witness", run.isEvidence[event] === 1);
    row.classList.toggle("alarm", event === run.violation || run.kind(event) === "anomaly");
    row.setAttribute("role", "option");
    row.setAttribute("aria-selected", String(selected));
    row.setAttribute("aria-posinset", String(index + 1));
    row.setAttribute("aria-setsize", String(this.events.length));
    row.addEventListener("click", () => this.viewer.goTo({event}));
    return row;
  }

  /** @param {KeyboardEvent} key */
  onKey(key) {
    const viewer = this.viewer;
    const step = (/** @type {number} */ count) => () => viewer.step(viewer.filtered.events, count);
    const jump = (/** @type {number | undefined} */ event) => () => event === undefined || viewer.goTo({event});
    dispatchKey(key, {
      ArrowDown: step(1), ArrowUp: step(-1), PageDown: step(this.pageRows), PageUp: step(-this.pageRows),
      Home: jump(this.events[0]), End: jump(this.events.at(-1)), Enter: () => byId("details").focus(),
    });
  }
}
