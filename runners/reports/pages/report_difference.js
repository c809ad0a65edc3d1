"use strict";
/* The difference between two settings of a study. A test compares it with studies/differences.py. */
(() => {
  const { settings, columns, critical, units, chosen } = JSON.parse(document.getElementById("data").textContent);
  const [first, second, metric] = ["first", "second", "metric"].map((id) => document.getElementById(id));
  const sum = (values) => values.reduce((a, b) => a + b, 0), mean = (values) => sum(values) / values.length;
  const seedsOf = (sample) => sample.map(([seed]) => seed);

  function varianceOfMean(values) {
    const centre = mean(values);
    return sum(values.map((value) => (value - centre) ** 2)) / (values.length - 1) / values.length;
  }

  /* `critical` holds Student's quantiles at evenly spaced values of 1 / degrees of freedom. */
  function criticalValue(freedom) {
    const place = (critical.length - 1) / freedom, k = Math.min(Math.floor(place), critical.length - 2);
    return critical[k] * (critical[k + 1] / critical[k]) ** (place - k);
  }

  function difference(samples) {
    const others = new Set(seedsOf(samples[1])), common = new Set(seedsOf(samples[0]).filter((seed) => others.has(seed)));
    const used = common.size < 2 ? samples : samples.map((sample) => sample.filter(([seed]) => common.has(seed)));
    const [a, b] = used.map((sample) => sample.map(([, value]) => value)), noise = 1e-12 * Math.max(...[...a, ...b].map(Math.abs));
    const size = Math.abs(mean(a) - mean(b)) <= noise ? 0 : mean(a) - mean(b), trials = a.length + b.length;
    if (used.some((sample) => new Set(seedsOf(sample)).size < 2)) return { size, trials, method: "One seed gives no interval." };
    const paired = String(seedsOf(used[0])) === String(seedsOf(used[1])), parts = paired ? [a.map((value, k) => value - b[k])] : [a, b];
    const variances = parts.map(varianceOfMean), total = sum(variances);
    if (Math.sqrt(total) <= noise) return { size, trials, method: "The difference is the same for every seed." };
    const half = Math.sqrt(total) * criticalValue(1 / sum(variances.map((one, k) => (one / total) ** 2 / (parts[k].length - 1))));
    const kind = paired ? `Student's interval of ${a.length} paired differences` : `Welch's interval for ${a.length} and ${b.length} unpaired seeds`;
    return { size, half, trials, method: `${kind} ${Math.abs(size) > half ? "excludes" : "includes"} 0. It is not corrected for multiple comparisons.` };
  }

  function show() {
    const column = columns[metric.selectedIndex], points = [first.selectedIndex, second.selectedIndex];
    const samples = points.map((p) => settings[p].seeds.map((seed, k) => [seed, column.values[p][k]]).filter(([, value]) => value !== null));
    const [result, note] = ["difference", "method"].map((id) => document.getElementById(id));
    if (samples.some((sample) => !sample.length)) {
      [result.textContent, note.textContent] = [`Setting ${samples[0].length ? "B" : "A"} has no value of this metric.`, ""];
      return;
    }
    const { size, half, trials, method } = difference(samples), omitted = sum(points.map((p) => settings[p].seeds.length)) - trials;
    const [unit, scale] = column.bytes ? units.findLast(([, bytes]) => bytes <= Math.max(1, Math.abs(size), half ?? 0)) : ["", 1];
    const text = (value) => `${value > 0 ? "+" : value < 0 ? "−" : ""}${Number(Math.abs(value / scale).toPrecision(4))} ${unit}`.trim();
    result.textContent = `A − B = ${text(size)}` + (half ? ` (95 % interval: ${text(size - half)} to ${text(size + half)})` : "");
    note.textContent = method + (omitted ? ` Trials left out for lack of a value or a partner: ${omitted}.` : "");
  }

  [[first, settings, chosen[0]], [second, settings, chosen[1]], [metric, columns, 0]].forEach(([select, entries, index]) => {
    select.append(...entries.map(({ title }) => new Option(title)));
    select.selectedIndex = index;
    select.addEventListener("change", show);
  });
  first.closest("section").hidden = false;
  show();
})();
