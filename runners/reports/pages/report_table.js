"use strict";
/* Clicking a heading sorts the table, first ascending and then descending. Numbers sort numerically, other cells alphabetically. */
function sort(table) {
  const head = table.querySelector("[aria-sort]"), up = head?.getAttribute("aria-sort") === "ascending", column = head?.cellIndex;
  if (!head) return;
  const key = (row) => row.cells[column].dataset.value ?? row.cells[column].textContent.trim(), number = (text) => (text === "" ? NaN : Number(text));
  const unknown = (row) => row.cells[column].textContent === "–";
  table.tBodies[0].append(...[...table.tBodies[0].rows].sort((a, b) => {
    if (unknown(a) || unknown(b)) return unknown(a) - unknown(b);
    const x = number(key(a)), y = number(key(b));
    return (up ? 1 : -1) * (Number.isNaN(x) || Number.isNaN(y) ? key(a).localeCompare(key(b)) : x - y);
  }));
}
document.addEventListener("click", (event) => {
  const head = event.target.closest(".sortable th"), up = head?.getAttribute("aria-sort") !== "ascending";
  if (!head || !event.target.closest("button")) return;
  for (const other of head.parentNode.cells) other.removeAttribute("aria-sort");
  head.setAttribute("aria-sort", up ? "ascending" : "descending");
  sort(head.closest("table"));
});
/* The table of a section with `data-leading` shows that many columns, and the others on demand. */
for (const section of document.querySelectorAll("[data-leading]")) {
  const table = section.querySelector("table"), leading = Number(section.dataset.leading), count = table.rows[0].cells.length;
  if (count <= leading) continue;
  const button = Object.assign(document.createElement("button"), { type: "button", className: "columns screen" });
  const show = (all) => {
    for (const cell of table.querySelectorAll(`tr>:nth-child(n+${leading + 1})`)) cell.hidden = !all;
    button.textContent = all ? "Show the main columns" : `Show all ${count} columns`;
    button.setAttribute("aria-expanded", all);
  };
  button.addEventListener("click", () => show(button.getAttribute("aria-expanded") !== "true"));
  table.parentNode.before(button);
  show(false);
}
/* Content that overflows its box gets a scroll hint, and a shadow on the side where it continues. */
for (const box of document.querySelectorAll(".scroll,.drawn")) {
  const hint = Object.assign(document.createElement("p"), { className: "hint", hidden: true }), table = box.querySelector("table");
  hint.setAttribute("aria-hidden", "true");
  box.before(hint);
  const look = () => {
    const wide = box.scrollWidth > box.clientWidth + 1, tall = box.scrollHeight > box.clientHeight + 1;
    const sideways = table && table.tHead ? `${[...table.tHead.rows[0].cells].filter((cell) => !cell.hidden).length} columns: scroll sideways →` : "Scroll sideways →", down = table ? `${table.tBodies[0].rows.length} rows: scroll down ↓` : "Scroll down ↓";
    hint.textContent = [wide && sideways, tall && down].filter(Boolean).join("; ");
    hint.hidden = !hint.textContent;
    box.classList.toggle("right", wide && box.scrollLeft + box.clientWidth < box.scrollWidth - 1);
    box.classList.toggle("below", tall && box.scrollTop + box.clientHeight < box.scrollHeight - 1);
  };
  box.addEventListener("scroll", look, { passive: true });
  for (const part of table ? [box, table] : [box]) new ResizeObserver(look).observe(part);
  look();
}
/* Figures and tables can be saved as files. */
function offer(box, words, name, kind, text) {
  const button = Object.assign(document.createElement("button"), { type: "button", className: "save screen", textContent: words });
  button.addEventListener("click", () => {
    const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(new Blob([text()], { type: kind })), download: name });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 1000);
  });
  box.append(button);
}
/* Text that a spreadsheet would execute gets an apostrophe, by the patterns of storage/export.py. */
const FORMULA = /^[=+\-@\t\r].*[\p{L}\p{N}_"]/su, NUMBER = /^[+-]?[.,\s]*\d[\d.,\s]*(?![\d.,\s])([eE][+-]?\d+)?[^\d()|!=+@*&:^<>-]*$/;
const isFormula = (text) => FORMULA.test(text) && !NUMBER.test(text);
const csvCell = (text) => `"${isFormula(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
function csvOf(table) {
  const rows = [...table.rows].map((row) => [...row.cells].map((cell) => cell.textContent.trim())), box = table.closest(".scroll");
  if (rows.flat().some(isFormula) && !box.nextElementSibling?.matches(".saved"))
    box.after(Object.assign(document.createElement("p"), { className: "note saved screen", role: "status", textContent: "In the saved file, text that looks like a formula begins with an apostrophe." }));
  return rows.map((row) => row.map(csvCell).join(",") + "\n").join("");
}
document.querySelectorAll("figure.paper").forEach((figure, k) => {
  const svg = figure.querySelector("svg"), image = figure.querySelector("img"), caption = figure.querySelector("figcaption");
  if (svg && caption) offer(caption, "Save as SVG", `figure-${k + 1}.svg`, "image/svg+xml", () => new XMLSerializer().serializeToString(svg));
  else if (image && caption && image.src.startsWith("data:image/png")) offer(caption, "Save as PNG", `figure-${k + 1}.png`, "image/png", () => Uint8Array.from(atob(image.src.split(",")[1]), (c) => c.charCodeAt(0)));
});
document.querySelectorAll("table.sortable").forEach((table, k) => {
  const caption = table.caption?.querySelector("span");
  if (caption) offer(caption, "Save as CSV", `table-${k + 1}.csv`, "text/csv", () => csvOf(table));
});
window.addEventListener("beforeprint", () => { for (const folded of document.querySelectorAll("details.printed")) folded.open = true; });
