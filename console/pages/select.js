// Shows how many rows are selected, and lets Enter on a checkbox jump to the actions. The lists also
// work without this script.
for (const form of document.querySelectorAll("form.list:has(.choice)")) {
  const count = form.querySelector(".choice output");
  const update = () => {
    count.value = `${form.querySelectorAll(".tick :checked, [name=n]").length} selected`;
    count.hidden = false;
  };
  form.addEventListener("change", update);
  addEventListener("pageshow", () => setTimeout(update)); // after the browser has restored the checkboxes
  update();

  form.addEventListener("keydown", event => {
    if (event.key !== "Enter" || !event.target.matches("[type=checkbox], [name=first]")) return;
    event.preventDefault();
    form.querySelector(".buttons button").focus({ preventScroll: true });
  });
}
