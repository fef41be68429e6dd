"use strict";
// Helpers for elements, canvases and numbers. Text from a run enters the page only as text nodes or on a canvas.

/** @param {string} id */
function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {string} tag @param {string} className @param {(Node | string)[]} children */
function element(tag, className, ...children) {
  const made = document.createElement(tag);
  made.className = className;
  made.append(...children);
  return made;
}

/** @param {string} className @param {string} label @param {() => void} onClick */
function button(className, label, onClick) {
  const made = element("button", className, label);
  made.addEventListener("click", onClick);
  return made;
}

/**
 * Puts a square of a theme's colour before the element's text.
 * @param {HTMLElement} target @param {string} color
 */
function withSwatch(target, color) {
  target.classList.add("swatch");
  target.style.setProperty("--swatch", `var(--${color})`);
  return target;
}

/**
 * Clears a canvas and returns its context, in CSS pixels.
 * @param {string} id
 */
function freshCanvas(id) {
  const canvas = /** @type {HTMLCanvasElement} */ (byId(id));
  canvas.width = Math.round(canvas.clientWidth * devicePixelRatio);
  canvas.height = Math.round(canvas.clientHeight * devicePixelRatio);
  const context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  context.scale(devicePixelRatio, devicePixelRatio);
  context.font = `11px ${getComputedStyle(document.body).fontFamily}`;
  context.textBaseline = "middle";
  return context;
}

/** Returns a function from a name in style.css, such as "bad", to its colour in the current theme. */
function themeColors() {
  const style = getComputedStyle(document.documentElement);
  /** @type {Record<string, string>} */
  const known = {};
  return (/** @type {string} */ name) => (known[name] ??= style.getPropertyValue(`--${name}`));
}

/** @param {number} value @param {number} low @param {number} high */
function clamp(value, low, high) {
  return Math.max(low, Math.min(high, value));
}

/**
 * The first index below `length` at which `holds` is true, or `length`.
 * @param {number} length @param {(index: number) => boolean} holds False up to some index, true from there on.
 */
function firstWhere(length, holds) {
  let low = 0;
  for (let high = length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** @param {number} nanos */
function formatSeconds(nanos, decimals = 9) {
  return (nanos / 1e9).toFixed(decimals);
}

/** @param {number} nanos */
function formatDuration(nanos) {
  const unit = clamp(Math.floor(Math.log10(nanos) / 3), 0, 3);
  return `${Number((nanos / 1000 ** unit).toPrecision(3))} ${["ns", "µs", "ms", "s"][unit]}`;
}

/** @param {number} count */
function formatNumber(count) {
  return count.toLocaleString("en-US");
}

/** @param {number} count @param {string} noun */
function formatCount(count, noun) {
  return `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/**
 * Runs the action of a key, if it has one and is no shortcut of the browser.
 * @param {KeyboardEvent} key @param {Record<string, () => unknown>} actions
 */
function dispatchKey(key, actions) {
  if (key.ctrlKey || key.metaKey || key.altKey || !Object.hasOwn(actions, key.key)) return;
  key.preventDefault();
  actions[key.key]();
}
