// A table that is wider than the page would hide its last columns. site.css stacks its cells instead.
function fitTables() {
  for (const table of document.querySelectorAll("article table")) {
    table.removeAttribute("data-stacked");
    const room = table.closest("li, article").clientWidth;
    const tooWide = table.offsetWidth > room || table.scrollWidth > table.clientWidth;
    const cramped = room < 480 && table.rows[0].cells.length > 2; // a line would have one or two words
    table.toggleAttribute("data-stacked", tooWide || cramped);
  }
}

for (const cell of document.querySelectorAll("article td")) {
  const column = cell.closest("table").rows[0].cells[cell.cellIndex].textContent;
  if (column) cell.dataset.column = column;
}
addEventListener("load", fitTables);
addEventListener("resize", fitTables);
