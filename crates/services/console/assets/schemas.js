// Colours the text of a schema, and applies a choice of versions at once.
import { colourJson } from "./record-json.js";

colourJson(document);
const form = document.getElementById("compared");
if (form instanceof HTMLFormElement) form.addEventListener("change", () => form.requestSubmit());
