// Fills the summary above a topic's tabs, so that no tab has to wait for it.
const INTERVAL_MS = 5000;
const TIME_LIMIT_MS = 15_000;
const summary = document.getElementById("topic-summary");
const notice = document.getElementById("topic-problem");

async function load() {
  try {
    const options = { headers: { "x-background": "1" }, signal: AbortSignal.timeout(TIME_LIMIT_MS) };
    const response = await fetch(summary.dataset.source, options);
    if (!response.ok) throw new Error(await response.text());
    return await response.json();
  } catch (error) {
    return { problem: `Could not load the summary. ${error.message}` };
  }
}

/** @param {Record<string, string>} figures */
function show(figures) {
  for (const cell of summary.querySelectorAll("[data-figure]")) {
    const figure = figures[cell.getAttribute("data-figure")];
    // Only some topics have the optional figures. After a failed request, they stay in place.
    if (cell.parentElement.hasAttribute("data-optional") && figure !== undefined) cell.parentElement.hidden = figure === null;
    const text = figure ?? "Unknown";
    if (cell.textContent !== text) cell.textContent = text;
  }
  notice.textContent = figures.problem;
  notice.hidden = !figures.problem;
}

/** @param {boolean | null | undefined} isHeld Without a value, the notice stays as it is. */
function showRetention(isHeld) {
  const template = /** @type {HTMLTemplateElement} */ (document.getElementById("retention-template"));
  const shown = document.getElementById("retention-held");
  if (isHeld && !shown) template.after(template.content.cloneNode(true));
  if (isHeld === false) shown?.remove();
}

async function poll() {
  if (document.hidden) return document.addEventListener("visibilitychange", poll, { once: true });
  const figures = await load();
  show(figures);
  showRetention(figures.retentionHeld);
  setTimeout(poll, INTERVAL_MS);
}
poll();
