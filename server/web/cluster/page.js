// Polls the store that serves the page, and connects the controls.

import { charts } from "./charts.js";
import { RegionMap } from "./region_map.js";
import * as render from "./render.js";

const POLL_MS = 2000;
/** As often as the stores take a sample. */
const HISTORY_POLL_MS = 10000;
/** Longer than the store's own patience with the placement driver and the other stores. */
const TIMEOUT_MS = 10000;
const STALE_AFTER_MS = 10000;
/** In hexadecimal, with the browser's headers, this fits into the 8 KiB that the store reads of a request. */
const FIND_BYTES_MAX = 3000;

/** The store has answered with an error. */
class Refusal extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

const state = {
  /** @type {?render.Survey} */
  survey: null,
  /** By Date.now(), which also advances while the computer sleeps. */
  surveyedAt: 0,
  /** @type {render.Region[]} */
  regions: [],
  /** When the history was last asked for, by Date.now(). */
  historyAt: 0,
  /** Why the last poll failed; empty if it did not. */
  failure: "",
  denied: false,
  paused: false,
  polling: false,
  metric: "size",
  /** The id of the selected region. */
  selected: linkedRegion(),
  /** The id of the store whose leaders stand out on the map; may be empty. */
  highlighted: "",
};

function linkedRegion() {
  return new URLSearchParams(location.hash.slice(1)).get("region") ?? "";
}

/** @param {string} id */
function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {string} id An input, select or button. */
function control(id) {
  return /** @type {HTMLInputElement} */ (byId(id));
}

const map = new RegionMap(/** @type {HTMLCanvasElement} */ (byId("map")), {
  select: (index) => select(state.regions[index].id),
  zoomed: showZoom,
});

/** @param {string} target Below /ui/. @returns {Promise<any>} */
async function get(target) {
  const patience = new AbortController();
  setTimeout(() => patience.abort(), TIMEOUT_MS);
  // Not a relative URL, which would inherit a user and password from the address bar; fetch() refuses those.
  const response = await fetch(`${location.origin}${location.pathname}/${target}`, { signal: patience.signal });
  if (!response.ok) throw new Refusal(response.status, (await response.text()).trim() || `HTTP ${response.status}`);
  return response.json();
}

/** @param {unknown} error */
function describe(error) {
  return error instanceof Refusal ? error.message : `${location.host} does not answer`;
}

/** A failure leaves the charts as they are; the next poll reports it. */
async function showHistory() {
  state.historyAt = Date.now();
  const samples = await get("history").catch(() => null);
  if (samples && !state.paused) render.update(byId("charts"), charts(samples));
}

async function poll() {
  if (state.polling) return;
  state.polling = true;
  try {
    /** @type {{age_ms: number, survey: render.Survey}} */
    const { age_ms, survey } = await get("cluster");
    const surveyedAt = Date.now() - age_ms;
    const regions = survey.regions_version === state.survey?.regions_version ? state.regions : await get("regions");
    if (!state.paused || !state.survey) Object.assign(state, { survey, surveyedAt, regions, failure: "" });
    if (Date.now() - state.historyAt >= HISTORY_POLL_MS) showHistory();
  } catch (error) {
    state.failure = describe(error);
    // Asking again would only fill the audit log.
    state.denied = error instanceof Refusal && [401, 403].includes(error.status);
    if (state.denied) Object.assign(state, { survey: null, regions: [] });
  }
  state.polling = false;
  showData();
}

function tick() {
  if (!state.paused && !state.denied && !document.hidden) poll();
  showFreshness();
}

/** @param {render.Survey} survey @returns {[string, string][]} A tone and a sentence for each. */
function clusterProblems(survey) {
  /** @type {[string, string][]} */
  const problems = [];
  if (survey.pd?.error) {
    const age = survey.regions_age_ms;
    const consequence = age === null ? "Regions are not known." : `Regions are shown as they were ${render.formatSpan(age)} earlier.`;
    problems.push(["bad", `The placement driver is unreachable from store ${survey.self}. ${consequence} (${survey.pd.error})`]);
  }
  const lost = render.lostStores(survey);
  if (lost.size > 0) {
    const stores = `${lost.size === 1 ? "Store" : "Stores"} ${[...lost].join(", ")} ${lost.size === 1 ? "is" : "are"} unreachable.`;
    const unavailable = state.regions.filter((region) => render.healthOf(region, lost) === "unavailable").length;
    const regions = unavailable > 0 ? ` Regions without a reachable majority: ${render.formatNumber(unavailable)}.` : "";
    problems.push([unavailable > 0 ? "bad" : "warn", `${stores}${regions} Load and slow requests cover only the stores that answer.`]);
  }
  return problems;
}

function showFreshness() {
  const { survey, failure, paused, denied } = state;
  const age = Date.now() - state.surveyedAt;
  const stale = survey !== null && (failure !== "" || age > STALE_AFTER_MS);
  const problems = survey ? clusterProblems(survey) : [];
  const ago = `${render.formatSpan(age)} ago`;
  let [tone, text] = ["ok", "Live"];
  if (!survey) {
    [tone, text] = failure ? ["bad", denied ? "Access denied" : "No data"] : ["", "Loading"];
    if (failure) problems.push(["bad", `${failure}. ${denied ? "Reload the page to try again." : "Trying again."}`]);
  } else if (paused) {
    [tone, text] = ["warn", `Paused: data from ${ago}`];
  } else if (stale) {
    [tone, text] = ["bad", `Stale: data from ${ago}`];
    problems.unshift(["bad", `This data is stale: ${failure || `still waiting for ${location.host}`}. Any other store serves the same page.`]);
  } else if (survey.pd?.error) {
    [tone, text] = ["warn", "Partly stale"];
  }
  Object.assign(byId("freshness"), { className: `badge ${tone}`, textContent: text });
  byId("data").classList.toggle("stale", stale && !paused);
  render.update(byId("problems"), problems.map(([level, sentence]) => render.element("p", `banner ${level}`, sentence)));
}

function showZoom() {
  const { first, count, canZoomIn } = map.view;
  const all = state.regions.length;
  const age = state.survey?.regions_age_ms ?? 0;
  const range = count < all ? `${render.formatNumber(first + 1)} to ${render.formatNumber(first + count)} of ` : "";
  byId("shown").textContent = `${range}${render.formatNumber(all)} ${all === 1 ? "region" : "regions"}` +
    (age > 2 * POLL_MS ? `, listed ${render.formatSpan(age)} ago` : "");
  control("zoom-in").disabled = !canZoomIn;
  control("zoom-out").disabled = count === all;
  control("earlier").disabled = first === 0;
  control("later").disabled = first + count === all;
}

/** @param {render.Survey} survey */
function showRegions(survey) {
  const lost = render.lostStores(survey);
  const bySize = state.metric === "size";
  const index = state.regions.findIndex((region) => region.id === state.selected);
  const highlighted = survey.stores.some((store) => store.id === state.highlighted) ? state.highlighted : "";
  const cells = state.regions.map((region) => ({
    region,
    health: render.healthOf(region, lost),
    weight: bySize ? region.bytes : render.total(survey.region_loads[region.id]),
    dimmed: highlighted !== "" && region.leader !== highlighted,
  }));
  render.update(byId("legend"), render.legend(survey, cells, highlighted));
  /** @param {number} weight */
  const label = (weight) => (weight === 0 ? "" : bySize ? render.formatBytes(weight) : `${render.formatNumber(weight)}/s`);
  render.update(byId("notable"), render.notableRegions(cells, bySize ? "Largest regions" : "Busiest regions", label));
  map.show(cells, index, label);
  showZoom();
  const hint = state.selected ? `Region ${state.selected} is not on the map. It may be new, or merged.` : "Select a region, or find a key.";
  render.update(byId("region"), index < 0 ? [render.element("p", "muted", hint)] : render.regionFacts(survey, state.regions, index));
}

function showData() {
  const survey = state.survey;
  byId("data").hidden = !survey;
  showFreshness();
  if (!survey) return;
  document.title = `Orrery cluster ${survey.cluster}`;
  byId("identity").textContent = `cluster ${survey.cluster}, as seen from store ${survey.self}`;
  render.update(byId("totals"), render.totals(survey, state.regions));
  render.update(byId("health"), [render.problemsTable(survey)]);
  render.update(byId("links"), [render.linksTable(survey)]);
  render.update(byId("stores"), [render.storesTable(survey)]);
  render.update(byId("hot"), [render.hotKeysTable(survey)]);
  render.update(byId("operators"), [render.operatorsTable(survey)]);
  render.update(byId("slow"), render.slowRequestsTable(survey));
  showRegions(survey);
}

/** @param {string} problem Empty: none. */
function showFindProblem(problem) {
  Object.assign(byId("find-error"), { textContent: problem, hidden: !problem });
}

/** @param {string} id */
function select(id) {
  showFindProblem("");
  state.selected = id;
  if (state.survey) showRegions(state.survey);
  history.replaceState(null, "", `#${new URLSearchParams({ region: id })}`);
}

/**
 * The UTF-8 of `text` in hexadecimal, with each \xNN as one byte.
 * @param {string} text
 */
function keyToHex(text) {
  /** @param {string} plain */
  const hex = (plain) => Array.from(new TextEncoder().encode(plain), (byte) => byte.toString(16).padStart(2, "0")).join("");
  return text.split(/\\x([0-9a-fA-F]{2})/).map((piece, index) => (index % 2 ? piece : hex(piece))).join("");
}

/** @param {Event} event */
async function findKey(event) {
  event.preventDefault();
  const hex = keyToHex(control("key").value);
  const key = hex.slice(0, 2 * FIND_BYTES_MAX);
  const query = new URLSearchParams({ kind: control("kind").value, number: control("number").value, key });
  try {
    select((await get(`locate?${query}`)).region);
    if (key !== hex) showFindProblem(`This is the region of the key's first ${render.formatNumber(FIND_BYTES_MAX)} bytes.`);
  } catch (error) {
    showFindProblem(describe(error));
  }
}

/** @param {MouseEvent} event */
function onClick({ target }) {
  const button = target instanceof Element ? target.closest("button") : null;
  if (!button) return;
  const { region, metric, store } = button.dataset;
  if (region) {
    select(region);
    byId("map").focus();
  } else if (metric) {
    state.metric = metric;
    for (const each of document.querySelectorAll("[data-metric]")) each.setAttribute("aria-pressed", String(each === button));
    showData();
  } else if (store) {
    state.highlighted = store === state.highlighted ? "" : store;
    showData();
  }
}

document.addEventListener("click", onClick);
document.addEventListener("visibilitychange", tick);
window.addEventListener("hashchange", () => select(linkedRegion()));
byId("find").addEventListener("submit", findKey);
byId("kind").addEventListener("change", () => {
  byId("number-name").textContent = control("kind").value === "redis" ? "database" : "keyspace";
});
byId("zoom-in").addEventListener("click", () => map.zoom(1));
byId("zoom-out").addEventListener("click", () => map.zoom(-1));
byId("earlier").addEventListener("click", () => map.turnPage(-1));
byId("later").addEventListener("click", () => map.turnPage(1));
byId("pause").addEventListener("click", () => {
  state.paused = !state.paused;
  byId("pause").setAttribute("aria-pressed", String(state.paused));
  tick();
});
byId("theme").addEventListener("change", () => {
  document.documentElement.dataset.theme = control("theme").value;
  map.draw();
});
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => map.draw());
setInterval(tick, POLL_MS);
poll();
