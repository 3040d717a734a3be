// The checkbox that selects all topics of the page. A search replaces the table, so the listener is on the document.
document.addEventListener("change", ({ target }) => {
  const all = /** @type {HTMLInputElement | null} */ (document.getElementById("select-all"));
  if (!all) return;
  const boxes = /** @type {HTMLInputElement[]} */ ([...document.querySelectorAll("#unused [name=topic]")]);
  if (target === all) boxes.forEach((box) => (box.checked = all.checked));
  all.checked = boxes.length > 0 && boxes.every((box) => box.checked);
  all.indeterminate = !all.checked && boxes.some((box) => box.checked);
});
