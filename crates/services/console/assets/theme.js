// Applies the chosen theme before the first paint. Without a choice, the stylesheet follows the system.
try {
  const theme = localStorage.getItem("theme");
  if (theme) document.documentElement.dataset.theme = theme;
} catch (error) {
  console.warn("The theme cannot be restored:", error);
}
