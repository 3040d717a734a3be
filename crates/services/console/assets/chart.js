// Shows the value under the pointer in the caption of a chart.
function show(svg, text, cursor) {
  const output = svg.closest(".chart").querySelector("output");
  output.dataset.latest ??= output.textContent;
  output.textContent = text ?? output.dataset.latest;
  svg.querySelector(".cursor").setAttribute("d", cursor);
}

document.addEventListener("pointermove", ({ target, clientX }) => {
  const svg = target.closest?.("svg[data-readings]");
  if (!svg) return;
  const box = svg.getBoundingClientRect();
  const pointer = ((clientX - box.left) / box.width) * svg.viewBox.baseVal.width;
  const nearer = (a, b) => (Math.abs(b[0] - pointer) < Math.abs(a[0] - pointer) ? b : a);
  const [x, time, label] = JSON.parse(svg.dataset.readings).reduce(nearer);
  show(svg, `${new Date(time).toLocaleTimeString()} · ${label}`, `M${x} 0V100`);
});

document.addEventListener("pointerout", ({ target }) => {
  const svg = target.closest?.("svg[data-readings]");
  if (svg) show(svg, null, "");
});
