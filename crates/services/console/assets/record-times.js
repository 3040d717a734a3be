// Shows the timestamps of records in UTC or in the browser's time zone. The browser remembers the choice.
const choice = /** @type {HTMLSelectElement | null} */ (document.getElementById("zone"));
/** @param {number} number */
const pad = (number) => String(Math.floor(number)).padStart(2, "0");

// A local time has its offset, so it can be pasted into "Start at".
/** @param {string} utc */
function local(utc) {
  const time = new Date(`${utc.replace(" ", "T")}Z`);
  if (!/^\d{4}-/.test(utc) || Number.isNaN(time.getTime())) return null;
  const minutes = -Math.round(time.getTimezoneOffset());
  const clock = new Date(time.getTime() + minutes * 60_000).toISOString().replace("T", " ").slice(0, -1);
  return `${clock}${minutes < 0 ? "-" : "+"}${pad(Math.abs(minutes) / 60)}:${pad(Math.abs(minutes) % 60)}`;
}

/** @param {ParentNode} root */
export function showTimes(root) {
  for (const node of /** @type {NodeListOf<HTMLElement>} */ (root.querySelectorAll("[data-part=time]"))) {
    const utc = (node.dataset.utc ??= node.textContent);
    node.textContent = (choice.value === "local" && local(utc.replace(" UTC", ""))) || utc;
  }
}

function apply() {
  document.body.classList.toggle("local-times", choice.value === "local");
  document.getElementById("zone-name")?.replaceChildren(choice.value);
  showTimes(document);
}

if (choice) {
  try {
    if (localStorage.getItem("zone") === "local") choice.value = "local";
  } catch (error) {
    console.warn("The time zone cannot be restored:", error);
  }
  choice.hidden = false;
  choice.addEventListener("change", () => {
    apply();
    localStorage.setItem("zone", choice.value);
  });
  apply();
}
