"use strict";
// The page: the stream with its reconnecting, the figures, the search and the timeline.

const $ = (id) => document.getElementById(id);
const counts = { preparing: 0, ready: 0, picked_up: 0, delivered: 0 };

function figures() {
  for (const column of document.querySelectorAll(".column")) {
    column.querySelector(".count").textContent = counts[column.dataset.status];
  }
  $("under-way").textContent = counts.preparing + counts.ready + counts.picked_up;
  $("delivered").textContent = counts.delivered;
  const empty = statuses.every((s) => !counts[s]);
  $("welcome").hidden = !empty;
  $("board").hidden = empty;
}

// --- announcements for screen readers: at most one every two seconds ---

const announcements = [];
setInterval(() => {
  if (!announcements.length) return;
  $("live").textContent = announcements.length > 3 ? `${announcements.length} orders moved` : announcements.join(". ");
  announcements.length = 0;
}, 2000);

// --- the stream ---

let source, last = "", seen = 0, failures = 0, timer;
const silence = 8000; // the server sends something every second

function state(name, text, banner) {
  document.body.dataset.state = name;
  $("link-text").textContent = text;
  $("banner").hidden = !banner;
  if (banner && $("banner").textContent !== banner) $("banner").textContent = banner;
}

function connect() {
  clearTimeout(timer);
  if (source) source.close();
  seen = Date.now();
  source = new EventSource("/events" + (last ? "?last=" + encodeURIComponent(last) : ""));
  source.onopen = () => {
    failures = 0;
    seen = Date.now();
    state("live", "Live");
  };
  source.onerror = () => {
    lost();
    if (source.readyState === EventSource.CLOSED) reconnect(); // the server refused: the browser does not reconnect by itself
  };
  source.addEventListener("snapshot", (e) => {
    note(e);
    const s = JSON.parse(e.data);
    for (const name of statuses) counts[name] = s.counts[name] || 0;
    figures();
    Cards.replace(s.cards);
    shown = { order: 0, seq: 0 }; // the snapshot may come from a new database, whose numbers begin again
    if (sheetOrder) load(sheetOrder).then((found) => found || $("sheet").close(), () => {});
  });
  source.addEventListener("change", (e) => {
    note(e);
    const c = JSON.parse(e.data);
    if (c.status) {
      counts[c.status]++;
      if (c.from) counts[c.from]--;
      figures();
      if (Cards.apply(c)) announcements.push(`Order ${c.order}: ${names[c.status].toLowerCase()}`);
    }
    if (sheetOrder === c.order) load(c.order).catch(() => {}); // the next change loads it again
  });
  source.addEventListener("pulse", (e) => {
    seen = Date.now();
    const p = JSON.parse(e.data);
    $("age").textContent = p.error ? "unknown" : p.age < 0.05 ? "none" : p.age < 10 ? p.age.toFixed(1) + " s" : ago(p.age * 1000);
    $("age-box").classList.toggle("late", Boolean(p.error) || p.age >= 10);
  });
  source.addEventListener("resume", () => { // the server disconnected this slow client: continue after the last event
    source.close();
    lost();
    reconnect();
  });
}

function note(e) {
  seen = Date.now();
  last = e.lastEventId;
}

function lost() {
  failures++;
  if (failures < 3) {
    state("connecting", "Reconnecting");
    return;
  }
  $("age").textContent = "unknown"; // no data arrives
  state("offline", "Offline", "The connection is lost. The page may be out of date. It reconnects automatically.");
}

function reconnect() {
  clearTimeout(timer);
  timer = setTimeout(connect, Math.min(15000, 500 * 2 ** Math.min(failures, 5)) * (0.5 + Math.random() / 2));
}

setInterval(() => {
  Cards.tick();
  if (source.readyState !== EventSource.CONNECTING && source.readyState !== EventSource.CLOSED && Date.now() - seen > silence) {
    lost(); // the connection is silent but was not closed
    connect();
  }
}, 1000);

addEventListener("online", connect);

// --- one order ---

const away = "Not connected: try again in a moment";
let sheetOrder = 0, opener = null;
let shown = { order: 0, seq: 0 }; // answers may arrive in a different order

async function load(order) {
  const res = await fetch("/api/orders?number=" + order);
  if (!res.ok) throw new Error("the server answered " + res.status);
  const [t] = (await res.json()).orders;
  if (!t) return false;
  const seq = Math.max(...t.changes.map((c) => c.seq));
  if (sheetOrder && sheetOrder !== order || shown.order === order && shown.seq > seq) return true;
  shown = { order, seq };
  const had = document.activeElement.dataset.event;
  $("sheet-title").textContent = "Order " + t.order;
  $("sheet-sub").textContent = `${names[t.status]} · version ${t.version}`;
  $("sheet-foot").textContent = `${t.changes.length} events · state read from ${t.source === "cache" ? "the cache" : "SQL"}`;
  $("timeline").replaceChildren(...t.changes.map(line).reverse());
  if (had) [...document.querySelectorAll(".trace")].find((x) => x.dataset.event === had)?.focus();
  return true;
}

function line(c) {
  const li = document.createElement("li");
  if (c.status) li.dataset.status = c.status;
  const what = document.createElement("div");
  what.className = "what";
  const label = document.createElement("span");
  label.textContent = c.status ? names[c.status] : { "fulfillment.started": "Fulfillment started", "fulfillment.completed": "Fulfillment completed" }[c.type] || c.type;
  const at = document.createElement("time");
  at.dateTime = c.at;
  at.textContent = new Date(c.at).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", second: "2-digit", hour12: false });
  what.append(label, at);
  const meta = document.createElement("div");
  meta.className = "meta";
  if (c.trace) {
    const trace = document.createElement("button");
    trace.type = "button";
    trace.className = "trace";
    trace.dataset.trace = c.trace;
    trace.dataset.event = c.eventId;
    trace.title = "Copy the trace id";
    trace.setAttribute("aria-label", "Trace " + c.trace + ". Copy");
    const id = document.createElement("b");
    id.textContent = c.trace;
    trace.append(id);
    trace.onclick = async () => {
      try {
        await navigator.clipboard.writeText(c.trace);
        id.textContent = "copied";
      } catch {
        getSelection().selectAllChildren(id);
      }
      setTimeout(() => { id.textContent = c.trace; }, 1200);
    };
    trace.onmouseenter = trace.onfocus = () => sameTrace(c.trace);
    trace.onmouseleave = trace.onblur = () => sameTrace("");
    meta.append(trace);
  } else {
    meta.textContent = "no trace";
  }
  li.append(what, meta);
  return li;
}

// sameTrace highlights events with the same trace. Events that a service records while it handles an event have its trace.
function sameTrace(id) {
  for (const t of document.querySelectorAll(".trace")) t.classList.toggle("same", t.dataset.trace === id);
}

async function open(order, from) {
  sheetOrder = 0;
  if (!await load(order)) return false;
  sheetOrder = order;
  opener = from;
  if (!$("sheet").open) $("sheet").showModal();
  return true;
}

$("sheet").addEventListener("close", () => {
  const back = Cards.has(sheetOrder)?.button;
  sheetOrder = 0;
  if (document.activeElement !== document.body) return; // this event comes late: the focus was already restored or moved
  ((opener && opener.isConnected ? opener : back) || $("number")).focus();
});
$("close").onclick = () => $("sheet").close();
$("sheet").addEventListener("click", (e) => { if (e.target === $("sheet")) $("sheet").close(); });

$("board").addEventListener("click", (e) => {
  const card = e.target.closest(".card");
  if (card) open(Number(card.dataset.order), card).catch(() => { $("search-note").textContent = away; });
});
$("board").addEventListener("focusin", (e) => { if (e.target.matches(".card")) Cards.rove(e.target); });

$("search").addEventListener("submit", async (e) => {
  e.preventDefault();
  const text = $("number").value.trim().replace(/^#/, "");
  if (!/^\d{1,16}$/.test(text)) {
    $("search-note").textContent = text ? "An order has a number, such as 1001" : "";
    return;
  }
  try {
    const found = await open(Number(text), $("number"));
    $("search-note").textContent = found ? "" : `No order ${text} on this board`;
  } catch {
    $("search-note").textContent = away;
  }
});
$("number").addEventListener("input", () => { $("search-note").textContent = ""; });

addEventListener("keydown", (e) => {
  if (e.altKey || e.ctrlKey || e.metaKey || $("sheet").open) return;
  const typing = e.target.matches("input");
  if (e.key === "/" && !typing) {
    e.preventDefault();
    $("number").focus();
    $("number").select();
  } else if (e.key === "Escape" && typing) {
    $("number").value = "";
    $("search-note").textContent = "";
    $("number").blur();
  } else if (!typing && ["ArrowUp", "ArrowDown", "ArrowLeft", "ArrowRight", "Home", "End"].includes(e.key)) {
    if (Cards.walk(e.key)) e.preventDefault();
    else if (e.key.startsWith("Arrow") && document.activeElement === document.body) document.querySelector('.card[tabindex="0"]')?.focus();
  }
});

connect();
