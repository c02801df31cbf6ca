// Loads the page again from time to time, but not while an input field has the focus, or a form has
// text. A reload would also cancel a slow navigation that the user has begun.
const seconds = Number(document.currentScript.dataset.seconds);
let leaving = false;

function refresh() {
  const typed = [...document.querySelectorAll("main input")].some(input => input.value !== input.defaultValue);
  if (!leaving && !typed && !document.activeElement.matches("input")) location.reload();
}

addEventListener("beforeunload", () => { leaving = true; });
setInterval(refresh, seconds * 1000);
