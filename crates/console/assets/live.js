// Updates parts of the page from a new rendering of it: `data-live` periodically, `data-results` during a search.
const INTERVAL_MS = 5000;
const stale = document.getElementById("stale");
let latest = 0;

async function update(selector, { background }) {
  const request = ++latest;
  try {
    const response = await fetch(location.href, { headers: background ? { "x-background": "1" } : {} });
    const text = await response.text();
    if (request !== latest) return;
    if (response.status === 401) return location.reload();
    if (!response.ok) throw new Error(text);
    const page = new DOMParser().parseFromString(text, "text/html");
    for (const part of document.querySelectorAll(selector)) {
      const fresh = page.getElementById(part.id);
      if (fresh && !(background && isInUse(part))) replace(part, fresh);
    }
    stale.hidden = true;
  } catch (error) {
    stale.textContent = `This page could not be updated, and may be out of date. ${error.message}`;
    stale.hidden = false;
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
document.addEventListener("input", ({ target: { form } }) => {
  if (!form?.matches("[data-instant]") || !document.querySelector("[data-results]")) return;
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

async function poll() {
  if (!document.querySelector("[data-live]")) return;
  if (!document.hidden && typing === null) await update("[data-live][id]", { background: true });
  setTimeout(poll, INTERVAL_MS);
}
setTimeout(poll, INTERVAL_MS);
