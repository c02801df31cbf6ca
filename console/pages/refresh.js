// Updates the page in place. Elements that are still there stay, with the focus and with typed text.
const main = document.getElementById("main");
const outdated = document.getElementById("outdated");
let timer;

async function refresh() {
  try {
    const answer = await fetch(location.href, { signal: AbortSignal.timeout(60000) });
    if (!answer.ok) throw new Error(answer.statusText);
    patch(main, new DOMParser().parseFromString(await answer.text(), "text/html").getElementById("main"));
    outdated.hidden = true;
  } catch {
    outdated.hidden = false;
  }
  plan();
}

// plan sets the time of the next update, which each answer of the server names. A hidden tab waits.
function plan() {
  clearTimeout(timer);
  const seconds = Number(main.dataset.refresh);
  if (seconds) timer = setTimeout(() => document.hidden || refresh(), seconds * 1000);
}

// identity says which old node may become a new one. A link or a form never gets another target,
// because the user may be about to press Enter on it.
function identity(node) {
  if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
  const link = node.matches("tr, li, p") ? node.querySelector("a") : node;
  const fields = node.matches("form") ? [...node.querySelectorAll("[type=hidden]:not([name=submission])")].map(field => field.value) : [];
  return JSON.stringify([node.nodeName, node.getAttribute("id"), node.getAttribute("action"), link?.getAttribute("href"), fields]);
}

// patch makes old equal to fresh.
function patch(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.name === "submission") return; // both clicks of a double click must send the same token
  if (old.nodeType !== Node.ELEMENT_NODE) {
    old.data = fresh.data;
    return;
  }
  for (const { name, value } of fresh.attributes) old.setAttribute(name, value);
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);

  const unused = new Map();
  for (const child of old.childNodes) unused.set(identity(child), [...unused.get(identity(child)) ?? [], child]);
  const children = [...fresh.childNodes].map(child => {
    const twin = unused.get(identity(child))?.shift();
    if (twin) patch(twin, child);
    return twin ?? child;
  });
  for (const child of [...unused.values()].flat()) child.remove();

  // An element loses the focus when it moves, so the others move around it.
  let next = old.firstChild;
  for (const child of children) {
    if (child === next || child.contains(document.activeElement)) next = child.nextSibling;
    else old.insertBefore(child, next);
  }
}

document.addEventListener("visibilitychange", () => document.hidden || refresh());
plan();
