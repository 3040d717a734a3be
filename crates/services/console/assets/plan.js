// A plan cannot be started after its options have been edited, because the run would not have them.
const form = document.getElementById("goal");

function markStale() {
  form.querySelector("button").classList.add("primary");
  const start = document.getElementById("confirm");
  if (start) Object.assign(start, { disabled: true, textContent: "Update the plan first" });
}

function isEdited(field) {
  return field.type === "checkbox" ? field.checked !== field.defaultChecked : field.value !== field.defaultValue;
}

form.addEventListener("input", markStale);
// The edits may precede this script, or return with the browser's history.
addEventListener("pageshow", () => [...form.querySelectorAll("input")].some(isEdited) && markStale());
