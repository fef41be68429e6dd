// Paints one frame. A lane gets at most one tick per pixel, so the cost of drawing does not grow with the run.

/**
 * An event, or a span with its first event.
 * @typedef {{event: number, span?: Span}} Target
 */
/** @typedef {Target & {left: number, right: number, top: number, bottom: number}} HitBox */
/**
 * A stretch of virtual time.
 * @typedef {{from: number, to: number}} TimeRange
 */

/** @type {Map<string, string>} */
const GLYPHS = new Map([["split", "▲"], ["merge", "▼"], ["crash", "✕"], ["exit", "✕"], ["anomaly", "◆"]]);
const TRAIL_MAX = 400;
/** In a lane with more ticks, minor events get no label. */
const SPARSE_TICKS = 12;

/** Draws on a canvas whose width stands for a range of time. */
class Painter {
  /** @param {string} id @param {Run} run @param {TimeRange} range */
  constructor(id, run, range) {
    this.run = run;
    this.range = range;
    this.context = freshCanvas(id);
    this.width = byId(id).clientWidth;
    this.height = byId(id).clientHeight;
    this.color = themeColors();
  }

  /**
   * Kept near the canvas, because huge coordinates are drawn inexactly.
   * @param {number} time
   */
  x(time) {
    return clamp(((time - this.range.from) / (this.range.to - this.range.from)) * this.width, -1e5, 1e5);
  }

  /** @param {string} color @param {number} x @param {number} y @param {number} width @param {number} height */
  fill(color, x, y, width, height, alpha = 1) {
    this.context.fillStyle = this.color(color);
    this.context.globalAlpha = alpha;
    this.context.fillRect(x, y, width, height);
    this.context.globalAlpha = 1;
  }

  /**
   * Shortens the text to `room` pixels.
   * @param {string} color @param {string} text @param {number} x @param {number} y
   */
  write(color, text, x, y, room = 200) {
    let fitted = text.slice(0, room / 4);
    const width = this.context.measureText(fitted).width;
    if (width > room || fitted !== text) fitted = `${fitted.slice(0, fitted.length * Math.min(1, room / width) - 2)}…`;
    this.context.fillStyle = this.color(color);
    this.context.fillText(fitted, x, y);
  }

  /** Round times about 110 pixels apart, with the decimals that tell them apart. */
  gridLines() {
    const least = Math.max(1, ((this.range.to - this.range.from) * 110) / Math.max(this.width, 1));
    const power = 10 ** Math.floor(Math.log10(least));
    const step = power * ([1, 2, 5].find((factor) => factor * power >= least) ?? 10);
    const decimals = clamp(9 - Math.floor(Math.log10(step)), 0, 9);
    const lines = [];
    for (let time = Math.max(0, Math.ceil(this.range.from / step)) * step; time <= this.range.to; time += step) {
      lines.push({x: Math.floor(this.x(time)), label: `${formatSeconds(time, decimals)} s`});
    }
    return lines;
  }

  /** A solid line at the violation, and a dashed one at the first anomaly. */
  failureLines() {
    const {violation, anomaly, times} = this.run;
    if (violation !== null) this.fill("bad", this.x(times[violation]) - 1, 0, 2, this.height);
    if (anomaly === null) return;
    for (let y = 0; y < this.height; y += 8) this.fill("bad", this.x(times[anomaly]) - 1, y, 2, 4);
  }

  /** Names those lines, each on the side that has room. The violation's name wins where both do not fit. */
  failureFlags() {
    let limit = Infinity;
    for (const name of /** @type {const} */ (["violation", "anomaly"])) {
      const event = this.run[name];
      const x = event === null ? -1 : this.x(this.run.times[event]);
      if (x < 0 || x > this.width) continue;
      const width = this.context.measureText(name).width + 12;
      const left = x + width > Math.min(this.width, limit) ? x - width : x;
      if (left < 0 || left + width > limit) continue;
      this.fill("bad", left, 2, width, this.height - 4);
      this.write("on-color", name, left + 6, this.height / 2 + 1);
      limit = left;
    }
  }

  /** @param {TimeRange} range @param {string} color */
  shade(range, color) {
    const left = this.x(range.from);
    const width = Math.max(1, this.x(range.to) - left);
    this.fill(color, left, 0, width, this.height, 0.12);
    for (const edge of [left, left + width - 1]) this.fill(color, edge, 0, 1, this.height, 0.7);
  }

  axis() {
    for (const {x, label} of this.gridLines()) {
      this.fill("border", x, 0, 1, this.height);
      this.write("muted", label, x + 4, this.height / 2 + 1);
    }
    this.failureLines();
    this.failureFlags();
  }

  /**
   * The density of events, with faults above and the witness below.
   * @param {Filtered} filtered
   */
  overview(filtered) {
    const counts = new Uint32Array(Math.ceil(this.width / 2) + 1);
    for (const event of filtered.events) ++counts[Math.floor(this.x(this.run.times[event]) / 2)];
    const most = Math.max(1, ...counts);
    counts.forEach((count, column) => {
      const height = count && 2 + Math.sqrt(count / most) * (this.height - 9);
      this.fill("muted", column * 2, this.height - height, 2, height, 0.45);
    });
    for (const {type, from, to} of filtered.spans) {
      if (type === "fault" || type === "down") this.fill("warn", this.x(from), 2, this.x(to) - this.x(from), 3);
    }
    for (const x of new Set(this.run.evidence.map((event) => Math.floor(this.x(this.run.times[event]))))) {
      this.fill("bad", x - 1, this.height - 5, 2, 5);
    }
    this.fill("border", 0, this.height - 1, this.width, 1);
    this.failureLines();
  }
}

class LanePainter extends Painter {
  /** @param {Run} run @param {TimeRange} range @param {number} scrollTop @param {Target | null} selected */
  constructor(run, range, scrollTop, selected) {
    super("plot", run, range);
    this.scrollTop = scrollTop;
    this.selected = selected;
    /**
     * What was drawn, bottom first.
     * @type {HitBox[]}
     */
    this.boxes = [];
  }

  /** @param {Lane[]} lanes @param {number[]} trail Events to connect by a line. */
  paint(lanes, trail) {
    for (const {x} of this.gridLines()) this.fill("surface-2", x, 0, 1, this.height);
    if (this.selected?.span) this.shade(this.selected.span, "accent");
    for (const lane of lanes) {
      const top = lane.top - this.scrollTop;
      if (top + lane.height < 0 || top > this.height) continue;
      this.fill("surface-2", 0, lane.heading ? top : top + lane.height - 1, this.width, lane.heading ? lane.height : 1);
      for (const span of lane.downs.filter((down) => this.isVisible(down))) this.downTime(span, top, lane.height - 1);
      for (const band of lane.bands) this.band(band, top);
      this.ticks(lane, top);
    }
    this.failureLines();
    this.selection(new Map(lanes.map((lane) => [lane.name, lane.top - this.scrollTop + LINE / 2])), trail);
  }

  /** @param {Span} span */
  isVisible(span) {
    return span.to >= this.range.from && span.from <= this.range.to;
  }

  /**
   * Records where a span is.
   * @param {Span} span @param {number} top @param {number} height
   */
  place(span, top, height) {
    const left = Math.max(0, this.x(span.from));
    const width = Math.max(1, Math.min(this.width, this.x(span.to)) - left);
    this.boxes.push({event: span.first, span, left, right: left + width, top, bottom: top + height});
    return {left, width};
  }

  /** @param {Span} span @param {number} top @param {number} height */
  downTime(span, top, height) {
    const {left, width} = this.place(span, top, height);
    const context = this.context;
    this.fill("muted", left, top, width, height, 0.1);
    context.save();
    context.beginPath();
    context.rect(left, top, width, height);
    context.clip();
    context.beginPath();
    for (let x = left - height; x < left + width; x += 7) {
      context.moveTo(x, top + height);
      context.lineTo(x + height, top);
    }
    context.strokeStyle = this.color("border");
    context.stroke();
    context.restore();
    if (width > 50 && height > LINE) this.write("muted", span.label, left + 6, top + height - BAR / 2, width - 10);
  }

  /**
   * The rows in use within the window share the band's height.
   * @param {Band} band @param {number} laneTop
   */
  band(band, laneTop) {
    const visible = [...band.spans.keys()].filter((i) => this.isVisible(band.spans[i]));
    const rows = [...new Set(visible.map((i) => band.rows[i]))].sort((a, b) => a - b);
    const pitch = Math.min(BAR, band.height / rows.length);
    const height = pitch >= 3 ? pitch - 1 : pitch;
    const tops = new Map(rows.map((row, rank) => [row, laneTop + band.top + rank * pitch]));
    /**
     * The last span drawn in each row.
     * @type {{right: number, color: string}[]}
     */
    const previous = [];
    for (const i of visible) {
      const [span, row] = [band.spans[i], band.rows[i]];
      const right = Math.floor(this.x(span.to));
      const inWitness = span.type === "operation" && span.last !== null && this.run.isEvidence[span.last];
      if (previous[row]?.right === right && previous[row].color === span.color && !inWitness) continue;
      previous[row] = {right, color: span.color};
      const top = tops.get(row) ?? 0;
      const {left, width} = this.place(span, top, height);
      const labelled = width > 36 && height >= 9;
      this.fill(span.color, left, top, width, height, labelled ? 0.24 : 0.55);
      if (width > 4) this.fill(span.color, this.x(span.from), top, 2, height);
      if (inWitness) this.fill("bad", left, top + height - 2, width, 2);
      if (labelled) this.write("text", span.label, left + 6, top + height / 2 + 0.5, width - 9);
    }
  }

  /** @param {Lane} lane @param {number} top */
  ticks(lane, top) {
    const run = this.run;
    const weight = (/** @type {number} */ event) => run.category(event) + (GLYPHS.has(run.kind(event)) ? 20 : 0) +
      run.isEvidence[event] * 40 + (event === run.violation ? 80 : 0);
    /**
     * The weightiest event of each pixel.
     * @type {{x: number, event: number, weight: number}[]}
     */
    const ticks = [];
    for (const event of run.between(lane.events, this.range.from, this.range.to)) {
      const tick = {x: Math.floor(this.x(run.times[event])), event, weight: weight(event)};
      const last = ticks.at(-1);
      if (last?.x !== tick.x) ticks.push(tick);
      else if (tick.weight > last.weight) ticks[ticks.length - 1] = tick;
    }
    const hasOperations = lane.bands.some((band) => band.spans[0]?.type === "operation");
    ticks.forEach(({x, event}, i) => {
      const room = Math.min(420, (ticks[i + 1]?.x ?? this.width) - x - 16);
      const kind = run.kind(event);
      const minor = run.category(event) < MINOR_CATEGORIES && ticks.length > SPARSE_TICKS;
      if (room < 50 || hasOperations || minor || kind === "boot") return;
      const text = run.text(event);
      this.write("muted", kind === "fault" || text.startsWith(kind) ? text : `${kind} ${text}`, x + 9, top + LINE / 2, room);
    });
    for (const {x, event} of ticks.sort((a, b) => a.weight - b.weight)) this.tick(event, x, top, hasOperations);
  }

  /** @param {number} event @param {number} x @param {number} top @param {boolean} low Leaves room for a bar's label. */
  tick(event, x, top, low) {
    const run = this.run;
    const glyph = GLYPHS.get(run.kind(event));
    const minor = run.category(event) < MINOR_CATEGORIES;
    const [offset, height] = low ? [LINE - 6, 4] : minor ? [6, 7] : [3, LINE - 6];
    if (glyph) this.write("✕◆".includes(glyph) ? "bad" : "text", glyph, x - this.context.measureText(glyph).width / 2, top + LINE / 2);
    else this.fill(run.color(event), x, top + offset, minor ? 1 : 2, height, minor ? 0.7 : 1);
    if (run.isEvidence[event]) this.ring("bad", x + 1, top + LINE / 2, 5.5);
    const tall = !low || run.isEvidence[event];
    this.boxes.push({event, left: x, right: x + 2, top: tall ? top : top + offset, bottom: top + LINE});
  }

  /** @param {string} color @param {number} x @param {number} y @param {number} radius */
  ring(color, x, y, radius) {
    this.context.beginPath();
    this.context.arc(x, y, radius, 0, 2 * Math.PI);
    this.context.strokeStyle = this.color(color);
    this.context.lineWidth = 1.5;
    this.context.stroke();
    this.context.lineWidth = 1;
  }

  /** @param {Map<string, number>} middles Of the lanes' ticks. @param {number[]} trail */
  selection(middles, trail) {
    if (!this.selected) return;
    const {run, context} = this;
    const pointsOf = (/** @type {number[]} */ events) => events.flatMap((event) => {
      const y = middles.get(run.lane(event));
      return y === undefined ? [] : [{x: this.x(run.times[event]) + 0.5, y}];
    });
    context.strokeStyle = this.color("accent");
    context.beginPath();
    for (const {x, y} of pointsOf(trail.slice(0, TRAIL_MAX))) context.lineTo(x, y);
    context.globalAlpha = 0.6;
    context.stroke();
    context.globalAlpha = 1;
    const {event, span} = this.selected;
    const box = span && this.boxes.find((drawn) => drawn.span === span);
    if (box) context.strokeRect(box.left, box.top, box.right - box.left, box.bottom - box.top);
    if (span) return;
    if (event !== run.violation) this.fill("accent", this.x(run.times[event]), 0, 1, this.height, 0.5);
    for (const {x, y} of pointsOf([event])) this.ring("accent", x, y, 8.5);
  }
}
