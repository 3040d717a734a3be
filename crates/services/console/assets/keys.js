// Keyboard shortcuts.
const help = document.getElementById("keys");
let previousKey = "";

function focusRow(step) {
  const rows = [...document.querySelectorAll("main tbody tr")].filter((row) => row.querySelector("a, summary"));
  const current = rows.indexOf(document.activeElement.closest("tr"));
  rows[Math.max(0, current + step)]?.querySelector("a, summary").focus();
}

function search() {
  const field = document.querySelector("main input[type=search]");
  if (!field) return location.assign("/topics#search");
  field.focus();
  field.select();
}

document.addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (target.matches("input, textarea, select")) {
    if (target.type === "search" && key === "ArrowDown") {
      event.preventDefault();
      focusRow(1);
    }
    return;
  }
  const link = previousKey === "g" && document.querySelector(`nav [data-key="${CSS.escape(key)}"]`);
  previousKey = key;
  if (link) link.click();
  else if (key === "/") search();
  else if (key === "?") help.showModal();
  else if (key === "j") focusRow(1);
  else if (key === "k") focusRow(-1);
  else return;
  event.preventDefault();
});

document.getElementById("show-keys").addEventListener("click", () => help.showModal());
if (location.hash === "#search") document.querySelector("main input[type=search]")?.focus();
