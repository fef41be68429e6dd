// The overview, the axis and the lanes, and what the mouse does to them.

const CLICK_SLACK = 4;

class Chart {
  /** @param {Viewer} viewer */
  constructor(viewer) {
    this.viewer = viewer;
    this.scroller = byId("lanes");
    this.plot = byId("plot");
    /** @type {Map<string, Lane[]>} */
    this.sections = new Map();
    this.folded = new Set(["Other machines"]);
    /** @type {Lane[]} */
    this.lanes = [];
    /** @type {HitBox[]} */
    this.boxes = [];
    /**
     * The range being dragged out.
     * @type {TimeRange | null}
     */
    this.brush = null;
    this.scroller.addEventListener("scroll", () => viewer.repaint());
    new ResizeObserver(() => viewer.repaint()).observe(this.scroller);
    this.plot.addEventListener("wheel", (wheel) => this.onWheel(wheel), {passive: false});
    this.plot.addEventListener("pointerdown", (press) => this.onPlotPress(press));
    this.plot.addEventListener("pointermove", (move) => this.showTooltip(move));
    this.plot.addEventListener("pointerleave", () => (byId("tooltip").hidden = true));
    this.plot.addEventListener("dblclick", () => viewer.zoomToSelection());
    byId("overview").addEventListener("pointerdown", (press) => this.dragRange(press, viewer.whole));
  }

  /** Call when the filter has changed. */
  arrange() {
    this.sections = lanesBySection(this.viewer.run, this.viewer.filtered);
    this.stack();
  }

  stack() {
    this.lanes = stackLanes(this.sections, this.folded);
    byId("labels").replaceChildren(...this.lanes.map((lane) => {
      const label = lane.heading ? this.heading(lane.name) : element("div", lane.witness ? "witness" : "", lane.name);
      label.title = lane.name;
      label.style.height = `${lane.height}px`;
      return label;
    }));
    this.viewer.repaint();
  }

  /** @param {string} name */
  heading(name) {
    const made = button("", name, () => {
      if (!this.folded.delete(name)) this.folded.add(name);
      this.stack();
      [...byId("labels").querySelectorAll("button")].find((heading) => heading.title === name)?.focus();
    });
    made.setAttribute("aria-expanded", String(!this.folded.has(name)));
    return made;
  }

  /**
   * Scrolls a lane into view, unless it is folded away.
   * @param {string} name
   */
  reveal(name) {
    const lane = this.lanes.find((candidate) => !candidate.heading && candidate.name === name);
    const {scrollTop, clientHeight} = this.scroller;
    if (lane) this.scroller.scrollTop = clamp(scrollTop, lane.top + lane.height - clientHeight, lane.top);
  }

  paint() {
    const {run, range, whole, filtered, selected, trail} = this.viewer;
    this.plot.style.height = `${this.scroller.clientHeight}px`;
    const overview = new Painter("overview", run, whole);
    overview.overview(filtered);
    overview.shade(this.brush ?? range, "accent");
    new Painter("axis", run, range).axis();
    const lanes = new LanePainter(run, range, this.scroller.scrollTop, selected);
    lanes.paint(this.lanes, trail);
    if (this.brush) lanes.shade(this.brush, "accent");
    this.boxes = lanes.boxes;
  }

  /** @param {MouseEvent} mouse @param {TimeRange} range What the width of the canvases stands for. */
  timeAt(mouse, range) {
    const {left, width} = this.plot.getBoundingClientRect();
    return range.from + ((mouse.clientX - left) / width) * (range.to - range.from);
  }

  /**
   * The nearest tick, else the nearest bar.
   * @param {MouseEvent} mouse
   */
  targetAt({offsetX: x, offsetY: y}) {
    /** @type {Target | null} */
    let best = null;
    let least = Infinity;
    for (const {event, span, left, right, top, bottom} of this.boxes) {
      const distance = Math.max(left - x, x - right, 0);
      const cost = distance + (span ? CLICK_SLACK + 1 : 0);
      if (y < top || y > bottom || distance > CLICK_SLACK || cost > least) continue;
      [best, least] = [{event, span}, cost];
    }
    return best;
  }

  /** @param {PointerEvent} move */
  showTooltip(move) {
    const run = this.viewer.run;
    const target = move.buttons ? null : this.targetAt(move);
    const tooltip = byId("tooltip");
    tooltip.hidden = !target;
    this.plot.style.cursor = target ? "pointer" : "grab";
    if (!target) return;
    const {event, span} = target;
    tooltip.textContent = span ? `${span.type}, ${formatDuration(span.to - span.from)}\n${span.label}`
      : `${run.kind(event)} at ${formatSeconds(run.times[event], 6)} s\n${run.text(event)}`;
    tooltip.style.left = "0";  // Measures its width where nothing squeezes it.
    tooltip.style.left = `${clamp(move.clientX + 12, 0, innerWidth - tooltip.offsetWidth - 20)}px`;
    tooltip.style.top = `${move.clientY + 16}px`;
  }

  /** @param {WheelEvent} wheel */
  onWheel(wheel) {
    wheel.preventDefault();
    byId("tooltip").hidden = true;
    const pixels = wheel.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : 30;
    if (wheel.shiftKey || Math.abs(wheel.deltaX) > Math.abs(wheel.deltaY)) {
      this.viewer.pan(((wheel.deltaX || wheel.deltaY) * pixels) / this.plot.clientWidth);
    } else {
      this.viewer.zoom(2 ** ((wheel.deltaY * pixels) / 200), this.timeAt(wheel, this.viewer.range));
    }
  }

  /**
   * Follows a press until it ends, and tells a drag from a click.
   * @param {PointerEvent} press @param {(move: PointerEvent) => void} onMove @param {(dragged: boolean) => void} onEnd
   */
  follow(press, onMove, onEnd) {
    if (press.button !== 0) return;
    const canvas = /** @type {HTMLElement} */ (press.target);
    const listening = new AbortController();
    let dragged = false;
    canvas.setPointerCapture(press.pointerId);
    canvas.addEventListener("pointermove", (move) => {
      dragged ||= Math.hypot(move.clientX - press.clientX, move.clientY - press.clientY) > CLICK_SLACK;
      if (dragged) onMove(move);
    }, {signal: listening.signal});
    for (const ending of ["pointerup", "pointercancel"]) {
      canvas.addEventListener(ending, () => {
        listening.abort();
        onEnd(dragged);
      }, {signal: listening.signal});
    }
  }

  /** @param {PointerEvent} press */
  onPlotPress(press) {
    const viewer = this.viewer;
    const range = viewer.range;
    if (press.shiftKey) return this.dragRange(press, range);
    const scrollTop = this.scroller.scrollTop;
    const target = this.targetAt(press);
    this.follow(press, (move) => {
      const shift = this.timeAt(press, range) - this.timeAt(move, range);
      viewer.setRange(range.from + shift, range.to + shift);
      this.scroller.scrollTop = scrollTop + press.clientY - move.clientY;
    }, (dragged) => {
      if (!dragged) viewer.select(target);
    });
  }

  /**
   * A drag chooses the window; a click centres it.
   * @param {PointerEvent} press @param {TimeRange} range
   */
  dragRange(press, range) {
    const viewer = this.viewer;
    const start = this.timeAt(press, range);
    this.follow(press, (move) => {
      const end = this.timeAt(move, range);
      this.brush = {from: Math.min(start, end), to: Math.max(start, end)};
      viewer.repaint();
    }, () => {
      if (this.brush) viewer.setRange(this.brush.from, this.brush.to);
      else viewer.centre(start);
      this.brush = null;
    });
  }
}
