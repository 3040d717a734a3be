// Colours and folding for JSON. The text is only divided among elements: it is never parsed into values.
const MAX_CHARACTERS = 300_000;
const MAX_TOKENS = 30_000;
// The last string of a clipped value has no closing quote.
const TOKEN = /("(?:[^"\\]|\\.)*"?)(?=(\s*:)|)|(-?\d[\d.eE+-]*)|(true|false|null)|[{}[\]]/g;

/** @param {string} className @param {...Node} children */
function span(className, ...children) {
  const node = document.createElement("span");
  node.className = className;
  node.append(...children);
  return node;
}

// Returns a function that gives copies of `nodes` up to a position in their text, with their marks and escapes.
/** @param {Node[]} nodes @returns {(end: number) => DocumentFragment} */
function cutter(nodes) {
  const texts = nodes.map((node) => node.textContent);
  let [index, start, at] = [0, 0, 0];
  return (end) => {
    const parts = document.createDocumentFragment();
    while (at < end) {
      const [part, text] = [nodes[index].cloneNode(), texts[index].slice(at - start, end - start)];
      part.textContent = text;
      parts.append(part);
      at += text.length;
      if (at === start + texts[index].length) [index, start] = [index + 1, at];
    }
    return parts;
  };
}

function foldButton() {
  const button = Object.assign(document.createElement("button"), { type: "button", className: "fold" });
  button.setAttribute("aria-label", "Members");
  button.setAttribute("aria-expanded", "true");
  return button;
}

/** @param {Element} box */
function colour(box) {
  const nodes = [...box.childNodes];
  // An escape stands for white space, or for a character within a string.
  const text = nodes.map((node) => (node instanceof Element && node.classList.contains("escape") ? " ".repeat(node.textContent.length) : node.textContent)).join("");
  if (text.length > MAX_CHARACTERS) return;
  const tokens = [...text.matchAll(TOKEN)];
  if (tokens.length > MAX_TOKENS) return;
  const until = cutter(nodes);
  /** @type {ParentNode[]} */
  const open = [document.createDocumentFragment()];
  for (const { 0: token, 1: string, 2: colon, 3: number, 4: literal, index } of tokens) {
    const [parent, end] = [open.at(-1), index + token.length];
    parent.append(until(index));
    if (string || number || literal) {
      parent.append(span(`json-${colon ? "name" : string ? "string" : number ? "number" : "literal"}`, until(end)));
    } else if ("}]".includes(token)) {
      if (open.length > 1) open.pop();
    } else if (text[end] === "\n") {
      open.push(span("members"));
      parent.append(until(end), foldButton(), open.at(-1));
    } else {
      open.push(parent);
    }
  }
  open.at(-1).append(until(text.length));
  box.replaceChildren(open[0]);
}

/** @param {ParentNode} root */
export function colourJson(root) {
  root.querySelectorAll(".json").forEach(colour);
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element && target.matches(".fold"))) return;
  target.setAttribute("aria-expanded", String(target.getAttribute("aria-expanded") !== "true"));
});
