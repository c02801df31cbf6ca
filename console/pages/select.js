// Shows how many rows are selected, and lets Enter on a checkbox jump to the actions. The lists also
// work without this script.
for (const form of document.querySelectorAll("form.list:has(.choice)")) {
  const count = form.querySelector(".choice output");
  const update = () => {
    const rows = form.querySelectorAll(".tick :checked, [name=n]").length;
    count.value = `${rows || (form.elements.all.checked ? "All" : form.elements.first?.value || 0)} selected`;
    count.hidden = false;
  };
  form.addEventListener("input", update);
  addEventListener("pageshow", () => setTimeout(update)); // after the browser has restored the checkboxes
  update();

  form.addEventListener("keypress", event => {
    if (event.key !== "Enter" || !event.target.matches("[type=checkbox], [name=first]")) return;
    event.preventDefault();
    form.querySelector(".buttons button").focus({ preventScroll: true });
  });
}

// Enter on a blocked event's checkbox must not confirm the discard.
document.getElementById("blocked")?.addEventListener("keypress", event => {
  if (event.key !== "Enter" || !event.target.matches("[type=checkbox]")) return;
  event.preventDefault();
  document.getElementById("why").focus();
});
