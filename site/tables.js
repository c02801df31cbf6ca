// A table that is wider than the page would hide its last columns. site.css stacks its cells instead.
function fitTables() {
  for (const table of document.querySelectorAll("article table")) {
    table.removeAttribute("data-stacked");
    const room = table.closest("li, article").clientWidth;
    table.toggleAttribute("data-stacked", table.scrollWidth > room);
  }
}

for (const cell of document.querySelectorAll("article td")) {
  const column = cell.closest("table").rows[0].cells[cell.cellIndex].textContent;
  if (column) cell.dataset.column = column;
}
addEventListener("load", fitTables);
addEventListener("resize", fitTables);
