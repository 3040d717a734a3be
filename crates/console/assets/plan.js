// A plan cannot be started after its options have been edited, because the run would not have them.
document.getElementById("goal").addEventListener("input", ({ currentTarget: form }) => {
  form.querySelector("button").classList.add("primary");
  const start = document.getElementById("confirm");
  if (start) Object.assign(start, { disabled: true, textContent: "Update the plan first" });
});
