// The search and the live tail of the Records tab, and the behaviour of its forms.
import "./record-expand.js";
import { colourJson } from "./record-json.js";
import { showTimes } from "./record-times.js";

const POLL_MS = 1000;
const MAX_TAIL_ROWS = 500;
const ELLIPSIS_PX = 16;

const byId = (id) => document.getElementById(id);
const list = byId("records");
const body = list?.querySelector("tbody");
const count = (number, noun, plural = `${noun}s`) => `${number.toLocaleString("en-US")} ${number === 1 ? noun : plural}`;

function element(tag, className, ...children) {
  const node = document.createElement(tag);
  node.className = className;
  node.append(...children);
  return node;
}

// The nodes of a `Shown`, as in `records/shown.html`. Strings become text nodes.
function shown({ pieces, note, is_json }) {
  const parts = pieces.map(({ text, is_escape, is_match }) =>
    is_escape || is_match ? element(is_match ? "mark" : "span", is_escape ? "escape" : "", text) : text,
  );
  const nodes = is_json ? [element("span", "json", ...parts)] : parts;
  return note ? [...nodes, element("i", "remark", note)] : nodes;
}

// The nodes of a `Note`.
function note({ text, link }) {
  if (link) return [Object.assign(element("a", "", text), { href: link })];
  return text ? [element("span", "text-warn", text)] : [];
}

function row(data) {
  const node = byId("row").content.firstElementChild.cloneNode(true);
  const fill = (name, ...children) => node.querySelector(`[data-part=${name}]`).replaceChildren(...children);
  node.querySelector("a").href = data.link;
  for (const name of ["partition", "offset", "time", "badge"]) node.querySelector(`[data-part=${name}]`).textContent = data[name];
  for (const name of ["key", "value", "excerpt"]) fill(name, ...shown(data[name]));
  for (const name of ["key_note", "value_note"]) fill(name, ...note(data[name]));
  fill("headers", ...data.headers.map((header) => element("li", "", ...shown(header))));
  node.classList.toggle("keyed", data.has_key);
  colourJson(node);
  showTimes(node);
  requestAnimationFrame(() => revealMatches(node));
  return node;
}

// Moves the first match into the visible part of each line of a row.
function revealMatches(node) {
  for (const line of node.querySelectorAll(".line > .bytes")) {
    const mark = line.querySelector("mark")?.getBoundingClientRect();
    const box = line.getBoundingClientRect();
    if (mark && mark.right > box.right - ELLIPSIS_PX) line.scrollLeft = mark.left - box.left - box.width / 3;
    line.classList.toggle("shifted", line.scrollLeft > 0);
  }
}

// Shows the state of the scan. `action` is the label of the button, if there is one.
function report({ status, action, isRunning = false, isEmpty = false }) {
  if (byId("status").textContent !== status) byId("status").textContent = status;
  byId("status").classList.toggle("running", isRunning);
  byId("toggle").textContent = action ?? "";
  byId("toggle").hidden = !action;
  byId("nothing").hidden = !isEmpty;
  body.parentElement.hidden = !body.rows.length;
}

function showProblems(warnings, error) {
  const notices = [...warnings].map((text) => element("p", "notice warn", text));
  if (error) notices.push(element("p", "notice bad", error));
  const box = byId("problems");
  if (box.textContent !== notices.map((notice) => notice.textContent).join("")) box.replaceChildren(...notices);
}

// Adds pairs of a reason and a number of records to a map of them.
function addUnexamined(sums, counts) {
  const result = new Map(sums);
  for (const [reason, number] of counts) result.set(reason, (result.get(reason) ?? 0) + number);
  return result;
}

const explainUnexamined = (sums) => [...sums].map(([reason, number]) => `${count(number, "record")} could not be examined: ${reason}.`);

async function request(url, options) {
  const response = await fetch(url, options);
  if (response.status === 401) location.reload();
  if (!response.ok) throw Object.assign(new Error(await response.text()), { status: response.status });
  return response;
}

async function* lines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk; !(chunk = await reader.read()).done; ) {
    const parts = (rest + chunk.value).split("\n");
    rest = parts.pop();
    yield* parts.map((line) => JSON.parse(line));
  }
}

function search(next) {
  let problems = new Set();
  let unexamined = new Map();
  // The paths of a JSON query that no part of the search has found; null until one has passed a record.
  let missing = null;
  let earlier = { passed: 0, bytes: 0, problems, unexamined, missing };
  let running = null;
  const warnings = () => [...problems, ...explainUnexamined(unexamined)];

  function show(event) {
    body.append(...event.rows.map(row));
    problems = new Set([...earlier.problems, ...event.problems]);
    unexamined = addUnexamined(earlier.unexamined, event.unexamined);
    if (event.passed) missing = event.missing.filter((path) => earlier.missing?.includes(path) ?? true);
    const hints = event.stop && missing ? missing.map((path) => `No record that was searched has the field ${path}.`) : [];
    showProblems([...warnings(), ...hints]);
    const [passed, total] = [earlier.passed + event.passed, earlier.passed + event.total];
    const kibibytes = Math.ceil((earlier.bytes + event.bytes) / 1024);
    const size = kibibytes < 1024 ? `${kibibytes} KiB` : `${(kibibytes / 1024).toFixed(1)} MiB`;
    byId("progress").value = total ? passed / total : 1;
    byId("counts").textContent =
      `${count(body.rows.length, "match", "matches")} in ${passed.toLocaleString("en-US")} of ${count(total, "offset")}, ${size} read`;
    report({ status: "Searching", action: "Cancel", isRunning: true });
  }

  async function run() {
    const { signal } = (running = new AbortController());
    let last = null;
    report({ status: "Searching", action: "Cancel", isRunning: true });
    try {
      for await (last of lines(await request(next, { signal }))) {
        next = last.next;
        show(last);
      }
      if (!last?.stop) throw new Error(last?.error ?? "The connection ended before the search did.");
      const hasGaps = warnings().length > 0;
      const status = last.is_at_end && hasGaps ? "Search ended, but some records were not searched" : last.stop;
      const nothing = byId("query-offer") ? "No record contains this text" : "No record matches";
      if (byId("verdict")) byId("verdict").textContent = hasGaps ? "No match among the records that were searched" : nothing;
      report({ status, action: last.is_at_end ? null : "Continue", isEmpty: last.is_at_end && !body.rows.length });
    } catch (error) {
      showProblems(warnings(), signal.aborted ? null : error.message);
      report({ status: signal.aborted ? "Cancelled" : "Search failed", action: "Continue" });
    }
    if (last) earlier = { passed: earlier.passed + last.passed, bytes: earlier.bytes + last.bytes, problems, unexamined, missing };
    running = null;
  }

  byId("toggle").addEventListener("click", () => (running ? running.abort() : run()));
  addEventListener("pagehide", () => running?.abort());
  run();
}

function tail(next) {
  let running = null;
  let received = 0;
  let unexamined = new Map();

  function show({ rows, skipped, is_replaced, problems, unexamined: counts }) {
    unexamined = addUnexamined(unexamined, counts);
    const nodes = rows.map(row);
    if (skipped) {
      const cell = element("td", "", `${count(skipped, "offset")} left out to keep up. Browse shows them.`);
      nodes.push(element("tr", "gap", cell));
    }
    if (is_replaced) {
      const cell = element("td", "", "The topic was created again or repartitioned. The records below are of the former one.");
      nodes.push(element("tr", "gap", cell));
    }
    body.prepend(...nodes);
    while (body.rows.length > MAX_TAIL_ROWS) body.lastElementChild.remove();
    const columns = body.querySelector(".keyed") ? 4 : 3;
    for (const cell of body.querySelectorAll(".gap td")) cell.colSpan = columns;
    received += rows.length;
    byId("counts").textContent = count(received, "record") + (received > MAX_TAIL_ROWS ? `, of which the list keeps ${MAX_TAIL_ROWS}` : "");
    showProblems([...problems, ...explainUnexamined(unexamined)]);
    report({ status: "Live", action: "Pause", isRunning: true, isEmpty: !body.rows.length });
  }

  async function run() {
    const { signal } = (running = new AbortController());
    report({ status: "Connecting", action: "Pause" });
    while (!signal.aborted) {
      try {
        const poll = await (await request(next, { signal, headers: { "x-background": "1" } })).json();
        if (signal.aborted) return;
        next = poll.next;
        show(poll);
      } catch (error) {
        if (signal.aborted) return;
        showProblems([], error.message);
        if ([400, 403, 404].includes(error.status)) return stop("Stopped");
        report({ status: "Reconnecting", action: "Pause" });
      }
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  function stop(status) {
    running.abort();
    running = null;
    report({ status, action: "Resume" });
  }

  byId("toggle").addEventListener("click", () => (running ? stop("Paused") : run()));
  run();
}

colourJson(document);
if (list?.dataset.search) search(list.dataset.search);
if (list?.dataset.tail) tail(list.dataset.tail);

// A choice applies at once, unless it needs a value first. Links leave out the defaults.
byId("selection")?.addEventListener("change", ({ target, currentTarget: form }) => {
  if (!target.matches("select")) return;
  const input = target.name === "kind" ? form.elements.q : target.name === "from" && form.elements[target.value];
  if (input && !input.value) input.focus();
  else form.requestSubmit();
});
byId("selection")?.addEventListener("formdata", ({ formData, target: form }) => {
  for (const field of form.querySelectorAll("[name]")) {
    const isUnused = ["time", "offset"].includes(field.name) && form.elements.from.value !== field.name;
    if (!field.value || field.selectedIndex === 0 || isUnused) formData.delete(field.name);
  }
});

// The links to the other views take the selection as it is typed, even if it has not been applied.
function linkSelection() {
  const query = new URLSearchParams(new FormData(byId("selection")));
  for (const link of document.querySelectorAll("a[data-selection]")) link.search = query;
}
if (byId("selection")) {
  byId("selection").addEventListener("input", linkSelection);
  addEventListener("pageshow", linkSelection);
}

byId("views")?.addEventListener("change", ({ currentTarget: form }) => form.requestSubmit());

// A null key or value has no text, and a double click must not write the record twice.
const produce = byId("produce");
function matchEncodings() {
  for (const name of ["key", "value"]) produce.elements[name].disabled = produce.elements[`${name}_encoding`].value === "null";
}
if (produce) {
  const button = produce.querySelector("button");
  produce.addEventListener("change", matchEncodings);
  produce.addEventListener("submit", () => (button.disabled = true));
  addEventListener("pageshow", () => {
    button.disabled = false;
    matchEncodings();
  });
}

// Naming a topic chooses it as the destination.
byId("resend")?.elements.topic.addEventListener("input", ({ target }) => (target.form.elements.to.value = "topic"));
