// The key space as one ribbon that wraps like text. A region's length is its weight.

import { keyText, storeColor } from "./render.js";

/**
 * @typedef {object} Cell
 * @property {import("./render.js").Region} region
 * @property {import("./render.js").Health} health
 * @property {number} weight
 * @property {boolean} dimmed
 *
 * @typedef {{left: number, top: number, right: number, bottom: number}} Box
 */

/** This share of the ribbon is divided evenly, so that empty and idle regions can be seen and clicked. */
const EVEN_SHARE = 0.3;
const ROWS_MAX = 32;
const ZOOM_STEP = 4;
const FEWEST_CELLS = 8;
const DIMMED_ALPHA = 0.18;
/** In CSS pixels: the column of keys on the left, the height of a line of text, and room for the selection's outline. */
const AXIS_WIDTH = 150;
const LINE_HEIGHT = 15;
const MARGIN = 2;

/** @param {string} a @param {string} b */
function sharedLength(a, b) {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

/**
 * At most `room` characters of `text`, among them the first one that is not `shared` with the text above it.
 * @param {string} text @param {number} room @param {number} [shared]
 */
function shorten(text, room, shared = 0) {
  if (text.length <= room) return text;
  const skipped = shared < room - 2 ? 0 : Math.min(shared - (room >> 2), text.length - room + 1);
  const rest = skipped > 0 ? `…${text.slice(skipped)}` : text;
  return rest.length > room ? `${rest.slice(0, room - 1)}…` : rest;
}

/**
 * Makes the boxes of one cell the current path: one shape wherever a box touches the next, as in selected text.
 * @param {CanvasRenderingContext2D} context @param {Box[]} boxes @param {number} [lift] Raises the lower edges.
 */
function trace(context, boxes, lift = 0) {
  context.beginPath();
  const [first, last] = [boxes[0], boxes[boxes.length - 1]];
  if (boxes.length < 2 || (boxes.length === 2 && last.right <= first.left)) {
    for (const { left, top, right, bottom } of boxes) context.rect(left, top, right - left, bottom - top - lift);
    return;
  }
  const [second, above] = [boxes[1].top, boxes[boxes.length - 2].bottom - lift];
  const right = Math.max(first.right, last.right);
  const corners = [[first.left, first.top], [right, first.top], [right, above], [last.right, above],
    [last.right, last.bottom - lift], [last.left, last.bottom - lift], [last.left, second], [first.left, second]];
  for (const [x, y] of corners) context.lineTo(x, y);
  context.closePath();
}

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
  /** In CSS pixels, as last drawn. */
  #rowWidth = 1;
  #rowHeight = 1;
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
      canvas.title = cell ? `Region ${cell.region.id}, from ${keyText(cell.region.start)}\n${this.#label(cell.weight)}` : "";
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

  /**
   * Moves the selection by as many cells as are in view.
   * @param {1 | -1} direction
   */
  turnPage(direction) {
    const { first, count } = this.view;
    const index = (this.#selected >= 0 ? this.#selected : first + (count >> 1)) + direction * count;
    this.#first += direction * count;
    this.#choose(Math.max(0, Math.min(index, this.#cells.length - 1)));
  }

  draw() {
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    const context = this.#canvas.getContext("2d");
    if (!context || width <= AXIS_WIDTH) return;
    this.#canvas.width = Math.round(width * devicePixelRatio);
    this.#canvas.height = Math.round(height * devicePixelRatio);
    context.scale(devicePixelRatio, devicePixelRatio);
    this.#rowWidth = width - AXIS_WIDTH - MARGIN;
    this.#rowHeight = (height - MARGIN) / this.#rows;
    const style = getComputedStyle(this.#canvas);
    /** @type {Record<string, string>} */
    const colors = {};
    /** @param {string} name */
    const color = (name) => (colors[name] ??= style.getPropertyValue(name));
    context.font = `11px ${style.getPropertyValue("--mono")}`;
    context.textBaseline = "middle";
    for (let i = 0; i < this.view.count; i++) this.#drawCell(context, i, color);
    context.globalAlpha = 1;
    this.#drawAxis(context, color("--muted"));
    if (this.#selected < 0) return;
    trace(context, this.#boxes(this.#selected - this.#first));
    Object.assign(context, { strokeStyle: color("--surface"), lineWidth: 5 }).stroke();
    Object.assign(context, { strokeStyle: color("--text"), lineWidth: 2.5 }).stroke();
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
   * The part of a cell in its first row, in the rows that it fills, and in its last row; fewer if it is short.
   * @param {number} position Among those in view.
   */
  #boxes(position) {
    const [begin, end] = [this.#offsets[position], this.#offsets[position + 1]];
    const firstEnd = Math.min(Math.ceil(begin), end);
    const cuts = [begin, firstEnd, Math.max(Math.floor(end), firstEnd), end];
    const gap = Math.min(2, ((end - begin) * this.#rowWidth) / 6);
    /** @type {Box[]} */
    const boxes = [];
    for (let i = 0; i < 3; i++) {
      const [from, to] = [cuts[i], cuts[i + 1]];
      if ((to - from) * this.#rowWidth <= gap) continue;
      const [row, lastRow] = [Math.floor(from), Math.ceil(to) - 1];
      boxes.push({
        left: AXIS_WIDTH + (from - row) * this.#rowWidth,
        top: MARGIN + row * this.#rowHeight,
        right: AXIS_WIDTH + (to - lastRow) * this.#rowWidth - gap,
        bottom: MARGIN + (lastRow + 1) * this.#rowHeight - Math.min(3, this.#rowHeight / 6),
      });
    }
    return boxes;
  }

  /** @param {CanvasRenderingContext2D} context @param {number} position @param {(name: string) => string} color */
  #drawCell(context, position, color) {
    const cell = this.#cells[this.#first + position];
    const boxes = this.#boxes(position);
    /** @param {string} name @param {number} lift */
    const fill = (name, lift) => {
      trace(context, boxes, lift);
      Object.assign(context, { fillStyle: color(name) }).fill();
    };
    context.globalAlpha = 1;
    const stripe = cell.health === "degraded" ? Math.min(6, this.#rowHeight / 3) : 0;
    if (stripe > 0) {
      fill("--warn", 0);
      fill("--surface", stripe - 1);
    }
    context.globalAlpha = cell.dimmed ? DIMMED_ALPHA : 1;
    fill(cell.health === "unavailable" ? "--bad" : storeColor(cell.region.leader), stripe);
    if (cell.dimmed || boxes.length === 0) return;
    /** @param {Box} box */
    const area = (box) => (box.right - box.left) * (box.bottom - box.top);
    context.fillStyle = color("--on-color");
    this.#drawLabel(context, cell, boxes.reduce((a, b) => (area(b) > area(a) ? b : a)));
  }

  /**
   * As much of its id, weight and first key as fits.
   * @param {CanvasRenderingContext2D} context @param {Cell} cell @param {Box} box
   */
  #drawLabel(context, { region, weight }, { left, top, right, bottom }) {
    const lines = Math.floor((bottom - top) / LINE_HEIGHT);
    if (lines === 0) return;
    const room = Math.floor((right - left - 8) / context.measureText("x").width);
    if (room < region.id.length) return;
    const key = room >= 12 ? shorten(keyText(region.start), room) : "";
    const texts = [region.id, this.#label(weight), key].filter((text) => text && text.length <= room).slice(0, lines);
    const firstLine = top + Math.min((bottom - top - (texts.length - 1) * LINE_HEIGHT) / 2, 12);
    texts.forEach((text, line) => context.fillText(text, left + 5, firstLine + line * LINE_HEIGHT));
  }

  /**
   * Names the first key of the region with which a row begins.
   * @param {CanvasRenderingContext2D} context
   * @param {string} color
   */
  #drawAxis(context, color) {
    /** @type {{index: number, row: number, text: string}[]} */
    const labels = [];
    for (let row = 0; row < this.#rows && this.view.count > 0; row += Math.ceil(LINE_HEIGHT / this.#rowHeight)) {
      const index = this.#indexAtOffset(row + 1e-6);
      if (index !== labels.at(-1)?.index) labels.push({ index, row, text: keyText(this.#cells[index].region.start) });
    }
    const room = Math.floor((AXIS_WIDTH - 10) / context.measureText("x").width);
    context.fillStyle = color;
    labels.forEach(({ row, text }, i) => {
      const shared = sharedLength(text, labels[i - 1]?.text ?? "");
      context.fillText(shorten(text, room, shared), 0, MARGIN + row * this.#rowHeight + Math.min(this.#rowHeight / 2, 12));
    });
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
    const row = Math.max(0, Math.floor((offsetY - MARGIN) / this.#rowHeight));
    return this.#indexAtOffset(row + Math.min((offsetX - AXIS_WIDTH) / this.#rowWidth, 1 - 1e-6));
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
      PageUp: () => this.turnPage(-1),
      PageDown: () => this.turnPage(1),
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
