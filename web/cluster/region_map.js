// The key space as one ribbon that wraps like text. A region's length is its weight.

import { storeColor } from "./render.js";

/**
 * @typedef {object} Cell
 * @property {import("./render.js").Region} region
 * @property {import("./render.js").Health} health
 * @property {number} weight
 */

/** This share of the ribbon is divided evenly, so that empty and idle regions can be seen and clicked. */
const EVEN_SHARE = 0.3;
const ROWS_MAX = 32;
const ZOOM_STEP = 4;
const FEWEST_CELLS = 8;
/** In CSS pixels: the column of keys on the left, and the least height that text needs. */
const AXIS_WIDTH = 130;
const LINE_HEIGHT = 16;

export class RegionMap {
  /** @type {Cell[]} */
  #cells = [];
  #selected = -1;
  /** @type {(weight: number) => string} */
  #label = String;
  /** The cells in view: at most `#capacity`, from `#first` on. */
  #first = 0;
  #capacity = Infinity;
  /**
   * Where each cell in view begins, in rows, and where the last one ends.
   * @type {number[]}
   */
  #offsets = [0];
  #rows = 1;
  #canvas;
  #listener;

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {{select: (index: number) => void, zoomed: () => void}} listener
   */
  constructor(canvas, listener) {
    this.#canvas = canvas;
    this.#listener = listener;
    canvas.addEventListener("click", (event) => this.#choose(this.#indexAt(event)));
    canvas.addEventListener("mousemove", (event) => {
      const cell = this.#cells[this.#indexAt(event)];
      canvas.title = cell ? `Region ${cell.region.id}\n${this.#label(cell.weight)}` : "";
    });
    canvas.addEventListener("keydown", (event) => this.#onKey(event));
    new ResizeObserver(() => this.draw()).observe(canvas);
  }

  /** The index of the first cell in view, and how many there are. */
  get view() {
    const count = this.#offsets.length - 1;
    return { first: this.#first, count, canZoomIn: count > FEWEST_CELLS };
  }

  /**
   * @param {Cell[]} cells By key.
   * @param {number} selected Its index, or -1. The view follows it.
   * @param {(weight: number) => string} label
   */
  show(cells, selected, label) {
    this.#label = label;
    this.#cells = cells;
    this.#selected = selected;
    if (selected < this.#first || selected >= this.#first + this.#capacity) this.#center(selected);
    this.#layOut();
  }

  /**
   * Around the selection.
   * @param {1 | -1} direction 1 zooms in.
   */
  zoom(direction) {
    const { first, count } = this.view;
    const capacity = Math.max(FEWEST_CELLS, Math.ceil(count / ZOOM_STEP ** direction));
    this.#capacity = capacity < this.#cells.length ? capacity : Infinity;
    this.#center(this.#selected >= 0 ? this.#selected : first + (count >> 1));
    this.#layOut();
    this.#listener.zoomed();
  }

  draw() {
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    const context = this.#canvas.getContext("2d");
    if (!context || width <= AXIS_WIDTH) return;
    this.#canvas.width = Math.round(width * devicePixelRatio);
    this.#canvas.height = Math.round(height * devicePixelRatio);
    context.scale(devicePixelRatio, devicePixelRatio);
    const style = getComputedStyle(this.#canvas);
    /** @type {Record<string, string>} */
    const colors = {};
    /** @param {string} name */
    const color = (name) => (colors[name] ??= style.getPropertyValue(name));
    context.font = `11px ${style.getPropertyValue("--mono")}`;
    context.textBaseline = "middle";
    for (let i = 0; i < this.view.count; i++) this.#drawCell(context, i, color);
    this.#drawAxis(context, color("--muted"));
    if (this.#selected < 0) return;
    for (const [x, y, w, h] of this.#boxes(this.#selected - this.#first)) {
      for (const [name, lineWidth] of /** @type {const} */ ([["--surface", 5], ["--text", 2.5]])) {
        Object.assign(context, { strokeStyle: color(name), lineWidth }).strokeRect(x + 1, y + 1, Math.max(w - 2, 2), h - 2);
      }
    }
  }

  /** @param {number} index */
  #center(index) {
    if (index >= 0) this.#first = index - Math.floor(this.#capacity / 2);
  }

  #layOut() {
    const count = Math.min(this.#capacity, this.#cells.length);
    this.#first = Math.max(0, Math.min(this.#first, this.#cells.length - count));
    const weights = this.#cells.slice(this.#first, this.#first + count).map((cell) => cell.weight);
    const sum = weights.reduce((a, b) => a + b, 0);
    this.#rows = Math.min(ROWS_MAX, Math.max(1, Math.ceil(Math.sqrt(count / 2))));
    let offset = 0;
    const ends = weights.map((weight) => {
      offset += this.#rows * (sum > 0 ? EVEN_SHARE / count + ((1 - EVEN_SHARE) * weight) / sum : 1 / count);
      return offset;
    });
    this.#offsets = [0, ...ends];
    this.draw();
  }

  /**
   * One [x, y, width, height] for each row that a cell touches.
   * @param {number} position Among those in view.
   */
  #boxes(position) {
    const rowWidth = this.#canvas.clientWidth - AXIS_WIDTH;
    const rowHeight = this.#canvas.clientHeight / this.#rows;
    const [begin, end] = [this.#offsets[position], this.#offsets[position + 1]];
    const boxes = [];
    for (let row = Math.floor(begin); row < end; row++) {
      const from = Math.max(begin, row);
      const width = (Math.min(end, row + 1) - from) * rowWidth;
      if (width < 0.01) continue;
      const gap = Math.min(2, width / 6);
      boxes.push([AXIS_WIDTH + (from - row) * rowWidth, row * rowHeight, width - gap, rowHeight - Math.min(4, rowHeight / 6)]);
    }
    return boxes;
  }

  /** @param {CanvasRenderingContext2D} context @param {number} position @param {(name: string) => string} color */
  #drawCell(context, position, color) {
    const { region, health, weight } = this.#cells[this.#first + position];
    for (const [x, y, w, h] of this.#boxes(position)) {
      context.fillStyle = color(health === "unavailable" ? "--bad" : storeColor(region.leader));
      context.fillRect(x, y, w, h);
      if (health === "degraded") {
        const stripe = Math.min(6, h / 3);
        context.fillStyle = color("--warn");
        context.fillRect(x, y + h - stripe, w, stripe);
        context.clearRect(x, y + h - stripe - 1, w, 1);
      }
      if (h < LINE_HEIGHT) continue;
      context.fillStyle = color("--on-color");
      [region.id, this.#label(weight)].forEach((text, line) => {
        const fits = h >= (line + 1) * LINE_HEIGHT && context.measureText(text).width + 10 <= w;
        if (fits) context.fillText(text, x + 6, y + Math.min(h / 2, 12) + line * (LINE_HEIGHT - 2));
      });
    }
  }

  /**
   * Names the first key of the region with which a row begins.
   * @param {CanvasRenderingContext2D} context
   * @param {string} color
   */
  #drawAxis(context, color) {
    const rowHeight = this.#canvas.clientHeight / this.#rows;
    const room = Math.floor((AXIS_WIDTH - 10) / context.measureText("x").width);
    context.fillStyle = color;
    let previous = -1;
    for (let row = 0; row < this.#rows && this.view.count > 0; row += Math.ceil(LINE_HEIGHT / rowHeight)) {
      const index = this.#indexAtOffset(row + 1e-6);
      const start = this.#cells[index].region.start;
      const text = start ? `${start.kind} ${start.key}` : "first key";
      const y = row * rowHeight + Math.max(6, Math.min(rowHeight / 2, 12));
      if (index !== previous) context.fillText(text.length > room ? `${text.slice(0, room - 1)}…` : text, 0, y);
      previous = index;
    }
  }

  /** @param {number} offset In rows. */
  #indexAtOffset(offset) {
    const behind = this.#offsets.findIndex((begin) => begin > offset);
    return this.#first + (behind < 0 ? this.view.count : Math.max(behind, 1)) - 1;
  }

  /**
   * -1 beside the ribbon.
   * @param {MouseEvent} event
   */
  #indexAt({ offsetX, offsetY }) {
    if (offsetX < AXIS_WIDTH) return -1;
    const row = Math.floor((offsetY / this.#canvas.clientHeight) * this.#rows);
    return this.#indexAtOffset(row + (offsetX - AXIS_WIDTH) / (this.#canvas.clientWidth - AXIS_WIDTH));
  }

  /** @param {number} index */
  #choose(index) {
    if (index >= 0 && index < this.#cells.length) this.#listener.select(index);
  }

  /**
   * The cell in the row above or below the selection.
   * @param {1 | -1} direction
   */
  #neighbor(direction) {
    if (this.#selected < 0) return this.#first;
    const position = this.#selected - this.#first;
    const index = this.#indexAtOffset((this.#offsets[position] + this.#offsets[position + 1]) / 2 + direction);
    return index === this.#selected ? index + direction : index;
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    /** @type {Record<string, (() => void) | undefined>} */
    const actions = {
      ArrowLeft: () => this.#choose(this.#selected < 0 ? this.#first : this.#selected - 1),
      ArrowRight: () => this.#choose(this.#selected < 0 ? this.#first : this.#selected + 1),
      ArrowUp: () => this.#choose(this.#neighbor(-1)),
      ArrowDown: () => this.#choose(this.#neighbor(1)),
      Home: () => this.#choose(0),
      End: () => this.#choose(this.#cells.length - 1),
      "+": () => this.zoom(1),
      "=": () => this.zoom(1),
      "-": () => this.zoom(-1),
    };
    const action = actions[event.key];
    if (!action || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    action();
  }
}
