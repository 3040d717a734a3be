// The behaviour that all pages share. Pages work without it.
import "./chart.js";
import "./fit.js";
import "./keys.js";
import "./live.js";

function switchTheme() {
  const root = document.documentElement;
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const theme = (root.dataset.theme ?? system) === "dark" ? "light" : "dark";
  if (theme === system) {
    delete root.dataset.theme;
    localStorage.removeItem("theme");
  } else {
    root.dataset.theme = theme;
    localStorage.setItem("theme", theme);
  }
}

// Copies the button's `data-copy`, or else the element before it.
async function copy(button) {
  const source = button.previousElementSibling;
  const label = (button.dataset.label ??= button.textContent);
  try {
    await navigator.clipboard.writeText(button.dataset.copy || source.textContent);
    button.textContent = "Copied";
  } catch {
    // Pages without HTTPS have no clipboard API.
    if (source) getSelection().selectAllChildren(source);
    button.textContent = source && document.execCommand("copy") ? "Copied" : "Cannot copy";
  }
  setTimeout(() => (button.textContent = label), 1500);
}

document.addEventListener("click", ({ target }) => {
  const button = target.closest("button");
  if (button?.matches("[data-copy]")) copy(button);
  if (button?.matches("[data-back]")) history.back();
  if (button?.id === "theme") switchTheme();
});

// A double click must not make a change twice.
document.addEventListener("submit", ({ target }) => {
  if (target.id === "confirmation") target.querySelector("#confirm").disabled = true;
});
addEventListener("pageshow", () => document.getElementById("confirm")?.removeAttribute("disabled"));

// A value that was typed for another preview belongs to every further preview, and this one does not cover it.
for (const field of document.querySelectorAll("#confirmation input[form]")) {
  field.addEventListener("input", () => {
    document.getElementById("confirm")?.toggleAttribute("disabled", field.value !== field.defaultValue);
    for (const form of document.querySelectorAll("form[id^=other-]")) {
      if (form === field.form) continue;
      form.querySelector(`[name="${field.name}"]`)?.remove();
      form.append(Object.assign(document.createElement("input"), { type: "hidden", name: field.name, value: field.value }));
    }
  });
}

// The field that was refused is ready for its correction.
const refused = document.querySelector(".field-error")?.closest(".field, form")?.querySelector("input:not([type=hidden]), textarea, select");
refused?.setAttribute("aria-invalid", "true");
refused?.focus();

// The result of a change is not part of the link to the page.
const url = new URL(location);
if (url.searchParams.has("done")) {
  url.searchParams.delete("done");
  history.replaceState(null, "", url);
}

for (const link of document.querySelectorAll("nav [aria-current]")) {
  const bar = link.parentElement;
  bar.scrollLeft = link.offsetLeft - bar.offsetLeft - (bar.clientWidth - link.clientWidth) / 2;
}
