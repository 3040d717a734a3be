// Expands a row of the record list with the key, value and headers from the record's own page.
import { colourJson } from "./record-json.js";

const TIME_LIMIT_MS = 30_000;

/** @param {string} tag @param {string} className */
const create = (tag, className, textContent = "") => Object.assign(document.createElement(tag), { className, textContent });

/** @param {Element} row */
async function load(row) {
  const url = new URL(row.querySelector(".place a").getAttribute("href"), location.href);
  for (const [name, value] of new URLSearchParams(location.search)) {
    if (name === "q" || name === "kind") url.searchParams.append(name, value);
  }
  const response = await fetch(url, { signal: AbortSignal.timeout(TIME_LIMIT_MS) });
  if (response.status === 401) location.reload();
  const text = await response.text();
  if (!response.headers.get("content-type")?.startsWith("text/html")) throw new Error(text);
  const page = new DOMParser().parseFromString(text, "text/html");
  if (!response.ok) throw new Error(page.querySelector("#failure p")?.textContent ?? response.statusText);

  const parts = [];
  for (const label of row.classList.contains("keyed") ? ["Key", "Value"] : ["Value"]) {
    const part = page.getElementById(label.toLowerCase());
    part.removeAttribute("id");
    parts.push(create("h3", "", label), part);
  }
  const headers = create("dl", "facts");
  for (const cell of page.querySelectorAll(".header-table :is(th, td)")) {
    headers.appendChild(create(cell.matches("th") ? "dt" : "dd", "")).append(...cell.childNodes);
  }
  if (headers.firstChild) parts.push(create("h3", "", "Headers"), headers, ...page.querySelectorAll("#headers .card-head .muted"));
  return parts;
}

/** @param {Element} button */
async function toggle(button) {
  const row = button.closest("tr");
  const shown = row.querySelector(".expansion");
  button.setAttribute("aria-expanded", String(!shown));
  if (shown) return shown.remove();
  const box = row.querySelector(".value").appendChild(create("div", "expansion", "Loading…"));
  try {
    box.replaceChildren(...(await load(row)));
    colourJson(box);
    box.classList.add("loaded");
  } catch (error) {
    box.replaceChildren(create("p", "notice warn", `Could not load the record. ${error.message}`));
  }
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element)) return;
  if (target.matches(".expand")) return toggle(target);
  // A click on a closed row opens it, unless it follows a link or ends a selection.
  const button = target.closest("tr")?.querySelector('.expand[aria-expanded="false"]');
  if (button && !target.closest("a") && getSelection().isCollapsed) toggle(button);
});
