// The data of /ui/cluster and /ui/regions, and its tables. Text reaches the document only as text nodes.

/**
 * Ids are decimal strings; "0" means none. Keys are printable ASCII with \xNN.
 * @typedef {{kind: string, key: string, keyspace?: number, database?: number}} Key
 * @typedef {{reads: number, writes: number}} Rate Requests a second.
 *
 * @typedef {object} Store
 * @property {string} id
 * @property {string} address
 * @property {string} state The placement driver's view; may be empty.
 * @property {string} error Why the serving store could not reach it; empty if it could.
 * @property {number} replicas
 * @property {number} leaders
 * @property {number} capacity_bytes
 * @property {number} free_bytes
 * @property {string} [version]
 * @property {number} [uptime_ms]
 * @property {boolean} [disk_slow]
 * @property {Record<string, {works: boolean, relay: string, round_trip_us: number} | undefined>} [links] By the other store.
 * @property {number} [space_level] Absent for a store that does not report its slow requests either.
 *
 * @typedef {object} Region
 * @property {string} id
 * @property {?Key} start Null: the start of the key space.
 * @property {?Key} [end] Absent: the start of the next region. Null: the end of the key space.
 * @property {number} version
 * @property {number} conf_version
 * @property {string} leader
 * @property {string[]} voters
 * @property {string[]} [learners]
 * @property {number} bytes
 * @property {string} [doing]
 *
 * @typedef {object} Survey
 * @property {string} cluster
 * @property {string} self
 * @property {?{leader: string, error: string}} pd Null in a cluster without a placement driver.
 * @property {string} regions_version
 * @property {?number} regions_age_ms
 * @property {{severity: string, kind: string, text: string, remedy: string}[]} problems The worst first.
 * @property {Store[]} stores
 * @property {{region: string, reason: string, state: string, detail: string, age_ms: number}[]} operators
 * @property {(Rate & {key: Key, region: string, limit: number})[]} hot_keys
 * @property {Record<string, Rate | undefined>} region_loads
 * @property {{store: string, request: string, stages: string, took_ms: number, age_ms: number}[]} slow_requests
 *
 * @typedef {"ok" | "degraded" | "unavailable"} Health
 * @typedef {import("./region_map.js").Cell} Cell
 * @typedef {Node | string} Content
 */

const CATEGORY_COLORS = 8;
const NOTABLE_MAX = 5;
const SPACE_LEVELS = ["", "space low", "space critical", "space exhausted"];
/** @type {Record<string, string | undefined>} */
const TONES = { up: "ok", draining: "warn", silent: "bad", down: "bad", "under way": "warn", finished: "ok", "timed out": "bad",
  warning: "warn", critical: "bad" };

/** @param {string} tag @param {string} className @param {...Content} children */
export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children);
  return made;
}

/** @param {HTMLElement} to @param {HTMLElement} from */
function copyAttributes(to, from) {
  for (const name of new Set([...to.getAttributeNames(), ...from.getAttributeNames()])) {
    const value = from.getAttribute(name);
    if (value === to.getAttribute(name)) continue;
    if (value === null) to.removeAttribute(name);
    else if (name === "style") to.style.cssText = value; // The Content-Security-Policy forbids setting the attribute.
    else to.setAttribute(name, value);
  }
}

/**
 * Gives `parent` these children. Nodes that can stay do, so that focus, selected text and scrolling survive a refresh.
 * @param {Element} parent @param {Node[]} children
 */
export function update(parent, children) {
  while (parent.childNodes.length > children.length) parent.lastChild?.remove();
  children.forEach((fresh, index) => {
    const old = parent.childNodes[index];
    if (!old) {
      parent.append(fresh);
    } else if (old instanceof HTMLElement && fresh instanceof HTMLElement && old.tagName === fresh.tagName) {
      copyAttributes(old, fresh);
      update(old, [...fresh.childNodes]);
    } else if (!old.isEqualNode(fresh)) {
      old.replaceWith(fresh);
    }
  });
}

/** @param {number} value */
export function formatNumber(value) {
  return value.toLocaleString("en", { maximumFractionDigits: value < 100 ? 1 : 0 });
}

/** @param {number} bytes */
export function formatBytes(bytes) {
  let power = 0;
  while (power < 5 && bytes / 1024 ** power >= 999.5) power++;
  return `${formatNumber(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

/** @param {number} micros */
export function formatMicros(micros) {
  return micros < 1e6 ? `${formatNumber(micros / 1e3)} ms` : `${formatNumber(micros / 1e6)} s`;
}

/** @param {number} ms */
export function formatSpan(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}

/**
 * The CSS variable of a store's colour.
 * @param {string} id
 */
export function storeColor(id) {
  return id === "0" ? "--muted" : `--cat-${(Number(id.slice(-3)) + CATEGORY_COLORS - 1) % CATEGORY_COLORS}`;
}

/** @param {Rate | undefined} rate */
export function total(rate) {
  return rate ? rate.reads + rate.writes : 0;
}

/**
 * The ids of stores that do not answer, or that the placement driver does not hear.
 * @param {Survey} survey
 */
export function lostStores(survey) {
  const unheard = survey.pd?.error ? [] : ["silent", "down"];
  return new Set(survey.stores.filter((store) => store.error || unheard.includes(store.state)).map((store) => store.id));
}

/** @param {Region} region @param {Set<string>} lost @returns {Health} */
export function healthOf(region, lost) {
  const missing = region.voters.filter((store) => lost.has(store)).length;
  if (missing === 0) return "ok";
  return 2 * missing < region.voters.length ? "degraded" : "unavailable";
}

/** @param {string} className @param {string} color A CSS variable. */
function colored(className, color) {
  const made = element("span", className);
  made.style.setProperty("--color", `var(${color})`);
  return made;
}

/** @param {number} share From 0 to 1. @param {string} color */
function bar(share, color) {
  const made = colored("bar", color);
  made.style.setProperty("--share", `${Math.round(100 * share)}%`);
  return made;
}

/** @param {string} text @param {string} [tone] */
function badge(text, tone = TONES[text] ?? "") {
  return element("span", `badge ${tone}`, text);
}

/** @param {string} id @param {string} [text] */
function storeName(id, text = id) {
  return element("span", "store", colored("swatch", storeColor(id)), text);
}

/** @param {Key} key */
function placeOf(key) {
  return key.kind + (key.keyspace ? ` keyspace ${key.keyspace}` : key.database ? ` database ${key.database}` : "");
}

/**
 * The start of a region, as plain text.
 * @param {?Key} key
 */
export function keyText(key) {
  return key ? `${placeOf(key)} ${key.key || "(first key)"}` : "first key";
}

/** @param {Key} key @param {string} empty What to call the key without bytes. */
function keyName(key, empty) {
  const text = key.key ? element("span", "key", key.key) : element("i", "muted", empty);
  return element("span", "", element("span", "kind", placeOf(key)), text);
}

/** @param {string} id */
function regionLink(id) {
  if (id === "0") return "";
  const link = element("button", "link", id);
  link.dataset.region = id;
  link.setAttribute("aria-label", `Show region ${id}`);
  return link;
}

/**
 * @param {string[]} titles A leading "#" marks a column of numbers.
 * @param {(Content | Content[])[][]} rows
 * @param {string} empty Shown instead of a table without rows.
 */
function table(titles, rows, empty) {
  if (rows.length === 0) return element("p", "muted", empty);
  const classes = titles.map((title) => (title.startsWith("#") ? "number" : ""));
  const head = element("tr", "", ...titles.map((title, column) => element("th", classes[column], title.replace("#", ""))));
  const body = rows.map((row) => element("tr", "", ...row.map((cell, column) => element("td", classes[column], ...[cell].flat()))));
  return element("table", "", element("thead", "", head), element("tbody", "", ...body));
}

/** @param {Store} store @param {Survey} survey */
function storeHealth(store, survey) {
  const state = survey.pd?.error ? "" : store.state;
  const badges = [];
  if (store.error) badges.push(Object.assign(badge("unreachable", "bad"), { title: store.error }));
  if (state && (state !== "up" || !store.error)) badges.push(badge(state));
  if (badges.length === 0) badges.push(badge("answers", "ok"));
  if (store.disk_slow) badges.push(badge("slow disk", "warn"));
  if (store.space_level) badges.push(badge(SPACE_LEVELS[store.space_level] ?? "space", store.space_level > 1 ? "bad" : "warn"));
  if (survey.pd?.leader === store.id) badges.push(badge("PD leader"));
  return badges;
}

/** @param {Store} store */
function storeSpace(store) {
  if (store.capacity_bytes === 0) return "";
  // The placement driver's capacity is older than its free bytes, so their difference is not what the store uses.
  if (store.space_level === undefined) return element("span", "nowrap muted", `${formatBytes(store.free_bytes)} free when last reported`);
  const used = store.capacity_bytes - store.free_bytes;
  return element("span", "nowrap", bar(used / store.capacity_bytes, store.space_level ? "--bad" : "--accent"),
    `${formatBytes(used)} used, ${formatBytes(store.free_bytes)} free`);
}

/** @param {Survey} survey */
export function storesTable(survey) {
  const rows = survey.stores.map((store) => [
    storeName(store.id), storeHealth(store, survey), element("span", "mono", store.address), storeSpace(store),
    ...[store.replicas, store.leaders].map((count) => (survey.regions_age_ms === null ? "" : formatNumber(count))),
    store.uptime_ms === undefined ? "" : formatSpan(store.uptime_ms), store.version ?? ""]);
  return table(["Store", "Health", "Address", "Space", "#Replicas", "#Leaders", "#Uptime", "Version"], rows, "No store is known.");
}

/** @param {Survey} survey */
export function problemsTable(survey) {
  const rows = survey.problems.map((problem) => [badge(problem.severity), problem.text, element("span", "muted", problem.remedy)]);
  return table(["Severity", "Problem", "Remedy"], rows, "No problems.");
}

/** @param {Survey} survey */
export function linksTable(survey) {
  /** @param {Store} from @param {Store} to */
  const cell = (from, to) => {
    const link = from.links?.[to.id];
    if (!link) return "";
    if (link.works) return link.round_trip_us ? formatMicros(link.round_trip_us) : "";
    return link.relay === "0" ? badge("broken", "bad") : badge(`via ${link.relay}`, "warn");
  };
  const rows = survey.stores.filter((from) => from.links).map((from) => [storeName(from.id), ...survey.stores.map((to) => cell(from, to))]);
  return table(["From", ...survey.stores.map((to) => `#to ${to.id}`)], rows, "No store has measured a link.");
}

/** @param {Survey} survey */
export function hotKeysTable(survey) {
  const rows = survey.hot_keys.map((hot) => [
    keyName(hot.key, "the empty key"), regionLink(hot.region), formatNumber(hot.reads), formatNumber(hot.writes),
    hot.limit ? badge(formatNumber(hot.limit), "warn") : ""]);
  return table(["Key", "#Region", "#Reads", "#Writes", "#Limit"], rows, "No requests were sampled.");
}

/** @param {Survey} survey */
export function operatorsTable(survey) {
  const rows = survey.operators.map((operator) => [
    regionLink(operator.region), badge(operator.state), [operator.reason, element("div", "muted", operator.detail)],
    `${formatSpan(operator.age_ms)} ago`]);
  const empty = !survey.pd ? "This cluster has no placement driver."
    : survey.pd.error ? "Unknown while the placement driver is unreachable." : "None since the placement driver elected its leader.";
  return table(["Region", "State", "Change", "#Began"], rows, empty);
}

/** @param {Survey} survey */
export function slowRequestsTable(survey) {
  const rows = survey.slow_requests.map((slow) => [
    storeName(slow.store), slow.request, `${formatNumber(slow.took_ms)} ms`, element("span", "muted", slow.stages),
    `${formatSpan(slow.age_ms)} ago`]);
  const omitted = survey.stores.filter((store) => store.space_level === undefined).map((store) => store.id);
  const notes = omitted.length > 0 ? [element("p", "muted", `Stores that did not report theirs: ${omitted.join(", ")}.`)] : [];
  return [...notes, table(["Store", "Request", "#Took", "Stages", "#Ended"], rows, "None reported.")];
}

/**
 * A new leader of the placement driver knows a region's size only once that region's leader has reported to it.
 * @param {Region[]} regions
 */
function sizeOf(regions) {
  const bytes = regions.reduce((sum, region) => sum + region.bytes, 0);
  if (!regions.some((region) => region.leader === "0" && region.bytes === 0)) return formatBytes(bytes);
  return bytes === 0 ? "not known" : `at least ${formatBytes(bytes)}`;
}

/** @param {Survey} survey @param {Region[]} regions */
export function totals(survey, regions) {
  const known = survey.regions_age_ms !== null;
  const figures = {
    "Stores up": `${survey.stores.length - lostStores(survey).size} of ${survey.stores.length}`,
    "Regions": known ? formatNumber(regions.length) : "not known",
    "Data, one replica": known && survey.pd ? sizeOf(regions) : "not known",
    "Requests a second in hot regions": formatNumber(Object.values(survey.region_loads).reduce((sum, rate) => sum + total(rate), 0)),
  };
  return Object.entries(figures).map(([name, value]) => element("div", "panel", element("dt", "", name), element("dd", "", value)));
}

/**
 * The colours that occur on the map.
 * @param {Survey} survey @param {Cell[]} cells
 * @param {string} highlighted The store whose leaders stand out; may be empty.
 */
export function legend(survey, cells, highlighted) {
  const entries = [element("span", "", "Leader on store")];
  for (const { id } of survey.stores) {
    const button = element("button", "", storeName(id));
    button.dataset.store = id;
    button.title = `Highlight the regions that store ${id} leads`;
    button.setAttribute("aria-pressed", String(id === highlighted));
    entries.push(button);
  }
  if (cells.some((cell) => cell.region.leader === "0")) entries.push(storeName("0", "not known"));
  if (cells.some((cell) => cell.health === "degraded")) {
    entries.push(element("span", "store", colored("swatch degraded", "--surface-2"), "a voter is unreachable"));
  }
  if (cells.some((cell) => cell.health === "unavailable")) entries.push(element("span", "store", colored("swatch", "--bad"), "no majority"));
  return entries;
}

/**
 * Links to the heaviest regions and to the first ones without a majority, which may be too thin to see on the map.
 * @param {Cell[]} cells @param {string} title Of the heaviest. @param {(weight: number) => string} label
 */
export function notableRegions(cells, title, label) {
  /** @param {string} name @param {Cell[]} chosen */
  const line = (name, chosen) => (chosen.length === 0 ? [] : [element("div", "toolbar", name,
    ...chosen.slice(0, NOTABLE_MAX).map((cell) => element("span", "store", regionLink(cell.region.id),
      cell.weight > 0 ? ` (${label(cell.weight)})` : "")))]);
  return [...line(title, cells.filter((cell) => cell.weight > 0).sort((a, b) => b.weight - a.weight)),
    ...line("Without a majority", cells.filter((cell) => cell.health === "unavailable"))];
}

/** @param {Survey} survey @param {Region[]} regions @param {number} index */
export function regionFacts(survey, regions, index) {
  const region = regions[index];
  const lost = lostStores(survey);
  const end = region.end === undefined ? regions[index + 1].start : region.end;
  const load = survey.region_loads[region.id];
  /** @param {string[]} ids */
  const stores = (ids) => ids.map((id) => storeName(id, lost.has(id) ? `${id} (unreachable)` : id));
  /** @type {Record<string, Content[]>} */
  const facts = {
    From: [region.start ? keyName(region.start, "the first key") : "the first key"],
    Before: [end ? keyName(end, "the first key") : "the end of all keys"],
    Leader: healthOf(region, lost) === "unavailable" ? [badge("no majority", "bad")]
      : region.leader === "0" ? ["not known"] : stores([region.leader]),
    Voters: stores(region.voters),
    Learners: stores(region.learners ?? []),
    Epoch: [`version ${region.version}, conf_ver ${region.conf_version}`],
    Size: survey.pd ? [sizeOf([region])] : [],
    Load: [load ? `${formatNumber(load.reads)} reads/s, ${formatNumber(load.writes)} writes/s` : "not among the hottest"],
    Operator: region.doing ? [region.doing] : [],
  };
  const rows = Object.entries(facts).filter(([, value]) => value.length > 0);
  return [element("h3", "", `Region ${region.id}`),
    element("dl", "facts", ...rows.flatMap(([name, value]) => [element("dt", "", name), element("dd", "", ...value)]))];
}
