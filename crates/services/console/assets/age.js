// Shows the age of a live page's figures, and greys them out when they are out of date.
const MAX_AGE_MS = 20_000;
// A node that hangs closes no connection, so only the wait reveals it.
const MAX_WAIT_MS = 8000;
const NO_ANSWER = "The node that serves this console does not answer.";

const label = document.getElementById("age");
const notice = document.getElementById("stale");
const isLive = document.querySelector("[data-live]") !== null;
// Times are from the wall clock, which goes on while the computer sleeps.
let observed = Date.now() - Number(label.dataset.ageMs);
/** @type {number | null} */
let waitingSince = null;
/** @type {string | null} */
let failure = null;
let isPartial = false;

/** @param {number} milliseconds */
function ago(milliseconds) {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 120) return `${seconds} s ago`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min ago` : `${Math.floor(seconds / 3600)} h ago`;
}

/** @param {Element} element @param {string} text */
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function show() {
  const now = Date.now();
  const reason = failure ?? (waitingSince !== null && now - waitingSince > MAX_WAIT_MS ? NO_ANSWER : null);
  const isStale = reason !== null || (isLive && now - observed > MAX_AGE_MS);
  const age = ago(now - observed);
  setText(label, `Last updated ${age}${isPartial ? ", except for the part in use" : ""}`);
  setText(notice.querySelector("strong"), isStale ? `This page was last updated ${age}.` : "");
  setText(notice.querySelector("[role=status]"), isStale ? (reason ?? "") : "");
  label.hidden = !isLive || isStale;
  notice.hidden = !isStale;
  document.body.classList.toggle("is-stale", isStale);
}

export function noteRequest() {
  waitingSince ??= Date.now();
}

/** @param {Document} page @param {boolean} hasSkippedParts */
export function noteUpdate(page, hasSkippedParts) {
  observed = Date.now() - Number(page.getElementById("age").dataset.ageMs);
  [waitingSince, failure, isPartial] = [null, null, hasSkippedParts];
  show();
}

// `message` is the error that the console has answered with, if it has answered.
/** @param {string} [message] */
export function noteFailure(message) {
  [waitingSince, failure] = [null, message || NO_ANSWER];
  show();
}

show();
if (isLive) setInterval(show, 1000);
document.addEventListener("visibilitychange", show);
