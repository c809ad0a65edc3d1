"use strict";
const $ = (id) => document.getElementById(id);
const css = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
function tell(v) {
  if (v === null || v === undefined || Number.isNaN(v)) return "unknown";
  const size = Math.abs(v);
  return v === 0 || (size >= 1e-3 && size < 1e5) ? String(Number(Number(v).toPrecision(3))) : v.toExponential(2).replace(/\.?0+e/, "e");
}
const tellTime = (v) => Number(v.toPrecision(7)).toLocaleString("en", { maximumFractionDigits: 3 });
const timeWithUnit = (v) => (tellTime(v) === "1" ? data.oneUnit : `${tellTime(v)} ${data.unit}`);
let data, N, T, measures, bands, story;
const CIVIDIS = [[0, 32, 76], [60, 77, 110], [124, 123, 120], [188, 174, 108], [255, 234, 70]];

/* Decodes a player metric into one row of numbers per time, with NaN for unknown values. */
function unpack(m) {
  const text = atob(m.codes), bytes = new Uint8Array(text.length), rows = [], values = new Float64Array(65536);
  for (let k = 0; k < text.length; k++) bytes[k] = text.charCodeAt(k);
  const codes = new Uint16Array(bytes.buffer);
  values[0] = NaN;
  for (let code = 1; code < 65536; code++) values[code] = m.low * (m.high / m.low) ** ((code - 1) / 65534);
  for (let t = 0; t < m.times; t++) {
    const row = new Float64Array(N);
    for (let k = 0; k < N; k++) row[k] = values[codes[t * N + k]];
    rows.push(row);
  }
  return { label: m.label, low: m.low, high: m.high, rows };
}
function take(page) {
  data = JSON.parse(page.getElementById("data").textContent);
  [N, T] = [data.names.length, data.times.length];
  bands = data.bands && Object.fromEntries(Object.entries(data.bands.players).map(([k, m]) => [k, unpack(m)]));
  measures = Object.fromEntries(Object.entries(data.measures).map(([k, m]) => [k, unpack(m)]));
  story = data.story.map((sheet) => Object.assign(new Image(), { src: sheet.url, onload: () => drawGraph() }));
}
const STORY = "story"; // the choice that shows what players generate
take(document);
const valueOf = (m, t, k) => m.rows[Math.min(t, m.rows.length - 1)][k];
const share = ([low, high], v) => (v > 0 && high > low ? Math.log(v / low) / Math.log(high / low) : 0);
function rangeOf(m) {
  if ($("span").value === "run" || !m.rows.length) return [m.low, m.high];
  const seen = [...m.rows[Math.min(now, m.rows.length - 1)]].filter((v) => v > 0);
  return seen.length ? [seen.reduce((a, b) => Math.min(a, b)), seen.reduce((a, b) => Math.max(a, b))] : [m.low, m.high];
}
const firstChoice = () => (data.story.length && data.graph ? STORY : Object.keys(measures)[0]);
let now = Math.max(0, T - 1), chosen = firstChoice(), picked = -1;

function colour(x) {
  const y = Math.max(0, Math.min(1, x)) * 4, i = Math.min(3, Math.floor(y)), f = y - i;
  return `rgb(${CIVIDIS[i].map((c, k) => Math.round(c + f * (CIVIDIS[i + 1][k] - c))).join(",")})`;
}

/* The graph. Edges are drawn once on a separate canvas, and players are redrawn whenever the slider moves. */
const canvas = $("graph");
let edges = null;
const place = (k, w, h) => [18 + data.graph.x[k] * (w - 36), 18 + data.graph.y[k] * (h - 36)];
const radius = () => Math.max(2.5, Math.min(11, 60 / Math.sqrt(N)));
function sized(target, w, h, scale) { target.width = w * scale; target.height = h * scale; const c = target.getContext("2d"); c.scale(scale, scale); return c; }
function drawEdges(w, h, scale) {
  edges = document.createElement("canvas");
  const c = sized(edges, w, h, scale);
  c.strokeStyle = css("--quiet");
  c.globalAlpha = Math.max(0.12, Math.min(0.6, 6 / Math.sqrt(data.graph.edges.length + 1)));
  for (const [i, j, alpha] of data.graph.edges) {
    const [x, y] = place(i, w, h), [u, v] = place(j, w, h);
    c.lineWidth = 0.5 + 3 * alpha;
    c.beginPath(); c.moveTo(x, y); c.lineTo(u, v); c.stroke();
  }
}
function drawGraph() {
  canvas.hidden = $("scale").hidden = !data.graph;
  if (!data.graph) return;
  const w = canvas.clientWidth, h = canvas.clientHeight, scale = window.devicePixelRatio || 1;
  if (!w) return;
  if (!edges || edges.width !== Math.floor(w * scale)) drawEdges(w, h, scale);
  const c = sized(canvas, w, h, scale), m = measures[chosen], range = m && rangeOf(m), r = radius();
  c.drawImage(edges, 0, 0, w, h);
  const order = [...Array(N).keys()];
  if (picked >= 0) order.push(picked);
  if (chosen === STORY) return drawStory(c, w, h, order);
  for (const k of order) {
    const [x, y] = place(k, w, h), v = m && m.rows.length ? valueOf(m, now, k) : NaN;
    c.beginPath(); c.arc(x, y, r, 0, 7);
    c.fillStyle = Number.isNaN(v) ? css("--card") : colour(share(range, v));
    c.fill(); c.strokeStyle = css("--ink"); c.lineWidth = k === picked ? 4 : 1; c.stroke();
  }
  if (N > 40) return;
  c.font = "12px system-ui"; c.lineJoin = "round"; c.lineWidth = 3; c.strokeStyle = css("--card"); c.fillStyle = css("--ink");
  for (let k = 0; k < N; k++) {
    const [x, y] = place(k, w, h), left = x > w - 60, text = data.names[k].slice(0, 12), u = left ? x - r - 3 : x + r + 3;
    c.textAlign = left ? "right" : "left";
    c.strokeText(text, u, y + 4); c.fillText(text, u, y + 4);
  }
}
/* Draws each player as its latest frame of the animation at the selected time. */
function lastOf(sheets) { const seen = sheets.filter((s) => s.time <= (T ? data.times[now] : 0) + 1e-9).length; return Math.max(0, seen - 1); }
function drawStory(c, w, h, order) {
  const at = lastOf(data.story), lines = data.story[at].players, image = story[at];
  if (!image.complete || !image.naturalWidth) return;
  const wide = image.naturalWidth, high = image.naturalHeight / lines.length;
  const tallest = Math.max(20, h / 2 - 26); // Two players and their names fit above each other.
  const scale = Math.min(Math.sqrt((w * h) / N / 5 / wide / high), tallest / high);
  const [u, v] = [wide * scale, high * scale];
  c.imageSmoothingEnabled = scale < 1;
  c.font = "12px system-ui"; c.textAlign = "center";
  for (const k of order) {
    const line = lines.indexOf(data.names[k]), [px, py] = place(k, w, h);
    const x = Math.max(5, Math.min(w - u - 5, px - u / 2)), y = Math.max(5, Math.min(h - v - 18, py - v / 2));
    c.fillStyle = "#fff"; c.strokeStyle = css("--ink"); c.lineWidth = k === picked ? 4 : 1;
    c.beginPath(); c.rect(x - 3, y - 3, u + 6, v + 6); c.fill(); c.stroke();
    if (line >= 0) c.drawImage(image, 0, line * high, wide, high, x, y, u, v);
    c.fillStyle = css("--ink"); c.fillText(data.names[k].slice(0, 12), x + u / 2, y + v + 15);
  }
}
function pick(event) {
  if (!data.graph) return;
  const box = canvas.getBoundingClientRect();
  let best = 400; picked = -1;
  for (let k = 0; k < N; k++) {
    const [x, y] = place(k, box.width, box.height), d = (x - event.clientX + box.left) ** 2 + (y - event.clientY + box.top) ** 2;
    if (d < best) { best = d; picked = k; }
  }
  $("player").value = picked;
  redraw();
}

/* A chart on a logarithmic axis. */
const NS = "http://www.w3.org/2000/svg";
function add(svg, kind, attributes, text) {
  const e = document.createElementNS(NS, kind);
  for (const [k, v] of Object.entries(attributes)) e.setAttribute(k, v);
  if (text !== undefined) e.textContent = text;
  svg.append(e);
  return e;
}
function ticksOf(low, high) {
  const wanted = high - low > 3 ? [1] : high - low > 1.2 ? [1, 3] : high - low > 0.5 ? [1, 2, 5] : [1, 1.5, 2, 2.5, 3, 4, 5, 6, 7, 8, 9], found = [];
  const step = Math.max(1, Math.ceil((high - low) / 7));
  for (let e = Math.floor(low); e <= high; e += step) for (const m of wanted) if (Math.log10(m * 10 ** e) >= low && Math.log10(m * 10 ** e) <= high) found.push(m * 10 ** e);
  return found.length > 1 ? found : [0, 1, 2].map((k) => 10 ** (low + (high - low) * (0.1 + 0.4 * k)));
}
/* The next number of 1, 2, 5, 10, 20, …, so that a time axis has round ticks. */
function roundStep(least) {
  const power = 10 ** Math.floor(Math.log10(least));
  return least > 0 ? power * [1, 2, 5, 10].find((k) => k * power >= least * 0.999) : 0;
}
const MARKS = { partition: "partition", down: "failure or leave", up: "return or join", fork: "fork" };
/* Draws a partition or a fork between the heights `top` and `bottom`, or an event of a player at the top. */
function mark(svg, kind, left, right, top, bottom) {
  const base = kind === "down" ? top : top + 7, tip = kind === "down" ? top + 7 : top;
  const shape = kind === "partition" ? { d: `M${left} ${top}H${right}V${bottom}H${left}Z`, fill: "#e69f00", "fill-opacity": 0.2 }
    : kind === "fork" ? { d: `M${left} ${top}V${bottom}`, stroke: "var(--quiet)" }
    : { d: `M${left - 4} ${base}h8L${left} ${tip}Z`, fill: "var(--quiet)" };
  add(svg, "path", { ...shape, class: kind });
}
function chart(svg, lines, unit) {
  svg.replaceChildren();
  const kinds = Object.keys(MARKS).filter((kind) => data.axis.marks.some((m) => m[0] === kind));
  const w = svg.clientWidth || 320, h = svg.clientHeight || 320, L = 68, R = 12, B = 42, P = 14 + 17 * (lines.length + Math.ceil(kinds.length / 2));
  svg.setAttribute("viewBox", `0 0 ${w} ${h}`);
  const values = lines.filter((l) => !l.guide).flatMap((l) => l.points.map((p) => p[1])).filter((v) => v > 0);
  if (!values.length || T < 1) { add(svg, "text", { x: 20, y: 30 }, "no data"); return null; }
  const low = Math.log10(values.reduce((a, b) => Math.min(a, b))) - 0.1, high = Math.log10(values.reduce((a, b) => Math.max(a, b))) + 0.1;
  const { label, positions } = data.axis, t0 = positions[0], t1 = positions[T - 1], positionOf = new Map(data.times.map((t, k) => [t, positions[k]]));
  const pixel = (x) => L + (w - L - R) * (t1 > t0 ? (x - t0) / (t1 - t0) : 0.5);
  const X = (t) => pixel(positionOf.get(t)), Y = (v) => P + (h - P - B) * (high - Math.log10(v)) / (high - low);
  for (const v of ticksOf(low, high)) {
    add(svg, "line", { x1: L, x2: w - R, y1: Y(v), y2: Y(v), class: "axis" });
    add(svg, "text", { x: L - 5, y: Y(v) + 4, "text-anchor": "end" }, tell(v));
  }
  const step = roundStep((t1 - t0) / 5);
  for (let t = Math.ceil(t0 / step) * step; t <= t1 && step; t += step) add(svg, "text", { x: pixel(t), y: h - B + 16, "text-anchor": "middle" }, t1 < 1e5 ? tellTime(t) : tell(t));
  add(svg, "text", { x: (L + w) / 2, y: h - 6, "text-anchor": "middle" }, label);
  add(svg, "text", { x: 13, y: (P + h - B) / 2, transform: `rotate(-90 13 ${(P + h - B) / 2})`, "text-anchor": "middle" }, unit);
  for (const [kind, start, end] of data.axis.marks) mark(svg, kind, pixel(start), pixel(end), P, h - B);
  kinds.forEach((kind, k) => {
    const x = L + 130 * (k % 2), y = 8 + 17 * (lines.length + Math.floor(k / 2));
    mark(svg, kind, kind === "partition" ? x : x + 11, x + 22, y, y + 10);
    add(svg, "text", { x: x + 28, y: y + 8 }, MARKS[kind]);
  });
  lines.forEach((l, k) => {
    const within = (l.band || []).map(([t, a, b]) => [X(t), ...[a, b].map((v) => Math.min(h - B, Y(Math.max(v, 10 ** low))))]);
    if (within.length) add(svg, "path", { d: `M${[...within.map(([x, a]) => `${x.toFixed(1)} ${a.toFixed(1)}`), ...within.reverse().map(([x, , b]) => `${x.toFixed(1)} ${b.toFixed(1)}`)].join("L")}Z`, fill: `var(${l.colour})`, "fill-opacity": 0.16 });
    let d = "", pen = false;
    for (const [t, v] of l.points) {
      const fits = v > 0 && Math.log10(v) >= low - 1e-9;
      if (fits) d += `${pen ? "L" : "M"}${X(t).toFixed(1)} ${Y(v).toFixed(1)}`;
      pen = fits;
    }
    const style = { stroke: `var(${l.colour})`, "stroke-width": 1.8, "stroke-dasharray": l.dash || "none", fill: "none" };
    add(svg, "path", { d, ...style });
    add(svg, "line", { x1: L, x2: L + 22, y1: 12 + 17 * k, y2: 12 + 17 * k, ...style });
    add(svg, "text", { x: L + 28, y: 16 + 17 * k }, l.name);
  });
  const cursor = add(svg, "line", { y1: P, y2: h - B, class: "cursor", visibility: "hidden" });
  return () => { const x = X(data.times[now]); cursor.setAttribute("x1", x); cursor.setAttribute("x2", x); cursor.removeAttribute("visibility"); };
}
const series = (name) => (data.curves[name] || []).map((v, k) => [data.times[k], v]);
let cursors = [];
/* The curve of the first screen. It does not follow the slider. */
function drawConvergence(lines) {
  const box = $("convergence");
  box.hidden = !lines[0].points.some((p) => p[1] > 0);
  box.querySelector("b").textContent = `Distance to the ${data.reference}`;
  box.querySelector("figcaption").hidden = !bands;
  if (!box.hidden) chart(box.querySelector("svg"), lines, "distance");
}
function drawCurves() {
  const { floor, rate, since } = data.predicted, mode = series("amplitude").filter((p) => p[1] > 0), lines = [];
  const band = (lows, highs) => data.times.map((t, k) => [t, lows[k] || 0, highs[k] || 0]).filter((_, k) => data.bands.mean[k] !== null);
  const errors = measures.error;
  $("errors").parentElement.querySelector("figcaption").textContent = `Distance to the ${data.reference}${bands ? "; grey band: predicted mean ± 2 standard deviations" : ""}`;
  lines.push({ name: "distance, all players", points: series("error_rms"), colour: "--blue" });
  if (bands) lines.push({ name: "predicted", points: data.times.map((t, k) => [t, data.bands.mean[k]]), colour: "--ink", dash: "6 4", band: band(data.bands.low, data.bands.high) });
  if (floor) lines.push({ name: `predicted floor ${tell(floor)}`, points: data.times.filter((t) => t >= since).map((t) => [t, floor]), colour: "--ink", dash: "1 3" });
  drawConvergence(lines);
  if (picked >= 0 && errors) lines.push({ name: `distance, player ${data.names[picked]}`, points: data.times.map((t, k) => [t, valueOf(errors, k, picked)]), colour: "--red", band: bands && band(bands.low.rows.map((r) => r[picked]), bands.high.rows.map((r) => r[picked])) });
  if (mode.length) lines.push({ name: "slowest measurable mode", points: mode, colour: "--green" });
  if (mode.length && rate && !bands) lines.push({ name: `predicted slope ${tell(rate)}`, guide: true, dash: "2 3", colour: "--green", points: data.times.map((t) => [t, mode[0][1] * Math.exp(rate * (t - mode[0][0]))]) });
  const regrets = [{ name: "largest regret (Nash gap)", points: series("nash_gap"), colour: "--red" }, { name: "mean regret", points: series("regret_mean"), colour: "--blue", dash: "5 3" }].filter((l) => l.points.length);
  for (const [id, shown] of [["errors", lines], ["regrets", regrets]]) $(id).parentElement.hidden = !shown.some((l) => l.points.some((p) => p[1] > 0));
  cursors = [chart($("errors"), lines, "distance"), chart($("regrets"), regrets, "nats")].filter(Boolean);
}

/* Shows the latest sheet of generated samples at the selected time. */
function drawSheet() {
  const box = $("sheet");
  box.hidden = !data.sheets.length;
  if (box.hidden) return;
  const sheet = data.sheets[lastOf(data.sheets)];
  const image = box.querySelector("img"), names = sheet.players;
  if (image.getAttribute("src") !== sheet.url) image.src = sheet.url;
  box.querySelector("ol").replaceChildren(...names.map((name) => Object.assign(document.createElement("li"), { textContent: name, title: name })));
  image.onload = () => { image.style.maxWidth = `${Math.max(24, 1.8 * names.length) * image.naturalWidth / image.naturalHeight}rem`; };
  box.querySelector("figcaption").textContent = `Generated samples after ${timeWithUnit(sheet.time)}, ${names.length ? `player ${names.join(", ")} from top to bottom` : "one row per player"}. The slider selects among ${data.sheets.length} snapshots.`;
}

function storyCaption(shows) {
  const opening = `Shown for each player: ${shows}.`;
  if (!shows.includes("image")) return `${opening} In a ring, the classes run clockwise from the top.`;
  return `${opening} Rarer classes are fainter.${data.classes.length ? ` Classes in order: ${data.classes.join(", ")}.` : ""}`;
}
function ringLegendEntry({ name, colour }) {
  const entry = document.createElement("span"), swatch = document.createElement("i");
  swatch.style.background = colour;
  entry.append(swatch, name);
  return entry;
}
function update() {
  const m = measures[chosen];
  $("when").textContent = T ? timeWithUnit(data.times[now]) : "no record";
  $("slider").setAttribute("aria-valuetext", $("when").textContent);
  $("legend").hidden = !m || !data.graph;
  const shows = chosen === STORY ? data.story[lastOf(data.story)].shows : null;
  if (shows !== null) $("scale").textContent = storyCaption(shows);
  $("rings").hidden = shows === null || shows.includes("image");
  $("rings").replaceChildren(...data.rings.map(ringLegendEntry));
  if (m) { const [low, high] = rangeOf(m); $("scale").textContent = `Colour: ${m.label}, on a logarithmic scale`; $("low").textContent = tell(low); $("high").textContent = tell(high); }
  $("told").textContent = picked >= 0 && T ? `Player ${data.names[picked]}: ${Object.values(measures).map((x) => `${x.label} ${tell(valueOf(x, now, picked))}`).join(", ")}` : "";
  drawGraph();
  drawSheet();
  for (const move of cursors) move();
}
function redraw() { edges = null; drawCurves(); update(); }
function moveTo(t) { now = Math.max(0, Math.min(T - 1, t)); $("slider").max = Math.max(0, T - 1); $("slider").value = now; }
function offerChoices() {
  const told = firstChoice() === STORY ? [new Option(data.story.at(-1).shows, STORY, false, chosen === STORY)] : [];
  $("measure").replaceChildren(...told, ...Object.entries(measures).map(([name, m]) => new Option(m.label, name, false, name === chosen)));
  $("measure").parentElement.hidden = !$("measure").length;
  $("player").replaceChildren(new Option("none", -1), ...data.names.map((name, k) => new Option(name, k, false, k === picked)));
}

/* The button animates the run from its start, through the times that have samples, or else through up to 30 evenly spaced times. */
let playing = null;
function stop() { clearInterval(playing); playing = null; $("go").textContent = "▶ Play"; }
function go() {
  if (playing) return stop();
  const some = Array.from({ length: Math.min(30, T) }, (_, k) => data.times[Math.round((k * (T - 1)) / Math.max(1, Math.min(30, T) - 1))]);
  const times = data.story.length ? data.story.map((s) => s.time) : some;
  let k = 0;
  $("go").textContent = "■ Stop";
  playing = setInterval(() => {
    const next = data.times.findIndex((t) => t >= times[k] - 1e-9);
    moveTo(next < 0 ? T - 1 : next); update();
    if (++k >= times.length) stop();
  }, 400);
}
$("go").addEventListener("click", go);

moveTo(T - 1);
offerChoices();
$("bar").style.background = `linear-gradient(90deg,${CIVIDIS.map((c) => `rgb(${c})`).join(",")})`;
$("slider").addEventListener("input", () => { if (playing) stop(); now = Number($("slider").value); update(); });
$("measure").addEventListener("change", () => { chosen = $("measure").value; update(); });
$("span").addEventListener("change", update);
$("player").addEventListener("change", () => { picked = Number($("player").value); redraw(); });
canvas.addEventListener("click", pick);
for (const query of ["(prefers-color-scheme: dark)", "print"]) window.matchMedia(query).addEventListener("change", redraw);
new ResizeObserver(redraw).observe($("play"));
redraw();
