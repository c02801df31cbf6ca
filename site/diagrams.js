// A wide diagram would shrink on a phone until its text cannot be read. So it runs from top to bottom there.
if (matchMedia("(max-width: 45em)").matches) {
  for (const diagram of document.querySelectorAll("pre.mermaid code")) {
    diagram.textContent = diagram.textContent.replace(/^flowchart LR/, "flowchart TB");
  }
}
