// Keeps numbers whole at any width. A table that would scroll sideways shows each row as a block, and a figure that is wider
// than its tile gets a smaller font.

/** Gives each cell the heading of its column. @param {HTMLTableElement} table */
function label(table) {
  const headings = [...(table.tHead?.rows[0]?.cells ?? [])].map((cell) => cell.textContent.trim());
  for (const row of [...table.tBodies].flatMap((body) => [...body.rows])) {
    let column = 0;
    for (const cell of row.cells) {
      if (cell.colSpan === 1 && headings[column]) cell.dataset.label = headings[column];
      column += cell.colSpan;
    }
  }
}

/** @param {Element} element */
const overflows = (element) => element.scrollWidth > element.clientWidth + 1;

function fit() {
  const wraps = [...document.querySelectorAll(".table-wrap:has(> table > thead)")];
  const figures = /** @type {HTMLElement[]} */ ([...document.querySelectorAll(".tile > strong, .topic-summary dd")]);
  // The page is shorter while it is measured, which must not move it.
  const top = scrollY;
  wraps.forEach((wrap) => wrap.classList.remove("stacked"));
  figures.forEach((figure) => figure.style.removeProperty("font-size"));
  for (const wrap of wraps.filter(overflows)) {
    label(/** @type {HTMLTableElement} */ (wrap.querySelector("table")));
    wrap.classList.add("stacked");
  }
  for (const figure of figures.filter(overflows)) {
    const size = parseFloat(getComputedStyle(figure).fontSize);
    figure.style.fontSize = `${Math.floor((size * figure.clientWidth) / figure.scrollWidth)}px`;
  }
  if (scrollY !== top) scrollTo(scrollX, top);
}

/** @param {MutationRecord} change */
const concernsFit = ({ target, addedNodes }) =>
  (target instanceof Element && target.closest(".table-wrap, .tile, .topic-summary") !== null) ||
  [...addedNodes].some((node) => node instanceof Element && (node.matches(".table-wrap") || node.querySelector(".table-wrap, .tile") !== null));

fit();
addEventListener("resize", fit);
addEventListener("load", fit);
document.addEventListener("toggle", fit, true);
new MutationObserver((changes) => changes.some(concernsFit) && fit()).observe(document.body, { childList: true, subtree: true });
