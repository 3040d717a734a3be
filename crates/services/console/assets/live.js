// Updates parts of the page from a new rendering of it: `data-live` periodically, `data-results` during a search.
import { noteFailure, noteRequest, noteUpdate } from "./age.js";

const INTERVAL_MS = 5000;
const TIME_LIMIT_MS = 20_000;
let latest = 0;

async function update(selector, { background }) {
  const request = ++latest;
  noteRequest();
  try {
    const headers = background ? { "x-background": "1" } : {};
    const response = await fetch(location.href, { headers, signal: AbortSignal.timeout(TIME_LIMIT_MS) });
    const text = await response.text();
    if (request !== latest) return;
    if (response.status === 401) return location.reload();
    if (!response.ok) return noteFailure(text);
    const page = new DOMParser().parseFromString(text, "text/html");
    let isPartial = false;
    for (const part of document.querySelectorAll(`${selector}, #alarm`)) {
      const fresh = page.getElementById(part.id);
      if (!fresh) continue;
      // A new verdict replaces even a banner that is in use.
      if (background && isInUse(part) && part.dataset.verdict === fresh.dataset.verdict) isPartial = true;
      else replace(part, fresh);
    }
    noteUpdate(page, isPartial);
  } catch {
    if (request === latest) noteFailure();
  }
}

function isInUse(part) {
  const selection = getSelection();
  const isSelected = !selection.isCollapsed && selection.containsNode(part, true);
  return isSelected || part.contains(document.activeElement) || part.querySelector(":checked, details[open]");
}

function replace(part, fresh) {
  if (part.isEqualNode(fresh)) return;
  const offsets = [...part.querySelectorAll(".table-wrap")].map((table) => table.scrollLeft);
  part.replaceWith(fresh);
  fresh.querySelectorAll(".table-wrap").forEach((table, index) => (table.scrollLeft = offsets[index] ?? 0));
}

let typing = null;
document.addEventListener("input", ({ target }) => {
  const { form } = target;
  if (!target.closest("[data-instant]") || !document.querySelector("[data-results]")) return;
  clearTimeout(typing);
  typing = setTimeout(async () => {
    const fields = [...new FormData(form)].filter(([, value]) => value);
    const url = new URL(location.pathname, location);
    url.search = new URLSearchParams(fields);
    history.replaceState(null, "", url);
    const timer = typing;
    await update("[data-results][id]", { background: false });
    if (typing === timer) typing = null;
  }, 150);
});

let isPolling = false;
let nextPoll = null;
async function poll() {
  if (isPolling || !document.querySelector("[data-live]")) return;
  clearTimeout(nextPoll);
  isPolling = true;
  if (!document.hidden && typing === null) await update("[data-live][id]", { background: true });
  isPolling = false;
  nextPoll = setTimeout(poll, INTERVAL_MS);
}
nextPoll = setTimeout(poll, INTERVAL_MS);
document.addEventListener("visibilitychange", poll);
