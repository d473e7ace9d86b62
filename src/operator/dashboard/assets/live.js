// Keeps the page current: replaces the parts that have changed, and lets ages count on. Without it, the page reloads itself.
"use strict";
{
  const connection = document.getElementById("connection");
  const isPaused = "paused" in document.body.dataset;
  let heard = Date.now();

  const duration = (seconds) => {
    const [minutes, hours, days] = [60, 3600, 86400].map((unit) => Math.floor(seconds / unit));
    if (seconds < 120) return `${Math.max(seconds, 0)} s`;
    if (seconds < 7200) return `${minutes} min`;
    if (seconds < 172800) return `${hours} h ${minutes % 60} min`;
    return `${days} d ${hours % 24} h`;
  };

  // The clock of the server, which the times in the page are from.
  let ahead = Date.parse(document.body.dataset.now) - Date.now();
  const count = () => {
    const now = (isPaused ? heard : Date.now()) + ahead;
    for (const time of document.querySelectorAll("time[data-age], time[data-left]")) {
      const { age, left } = time.dataset;
      const seconds = Math.trunc((now - Date.parse(time.dateTime)) / 1000);
      time.textContent = (age ?? left).replace("%", duration(age ? seconds : -seconds));
    }
    const silent = Math.floor((Date.now() - heard) / 1000);
    const lost = silent > 10;
    connection.classList.toggle("lost", lost);
    // Only a loss is worth an announcement by a screen reader.
    connection.setAttribute("aria-live", lost ? "polite" : "off");
    if (lost) connection.textContent = `Connection lost: this is from ${duration(silent)} ago`;
  };

  const rows = (part) => new Map([...part.querySelectorAll("td, dd, h1, h3")].map((row) => [row, wording(row)]));
  const wording = (row) => {
    const copy = row.cloneNode(true);
    copy.querySelectorAll("time").forEach((time) => time.remove());
    return copy.textContent;
  };

  const selected = (part) => {
    const selection = getSelection();
    return !selection.isCollapsed && part.contains(selection.anchorNode);
  };

  const replace = (part, html) => {
    const before = new Set(rows(part).values());
    const focused = part.contains(document.activeElement) ? document.activeElement : null;
    const folds = [...part.querySelectorAll("details")].map(({ id, open }) => [id, open]);
    const [link, command, fold] = [focused?.getAttribute("href"), focused?.dataset.copy, focused?.closest("details")?.id];
    part.innerHTML = html;
    for (const [id, open] of folds) document.getElementById(id)?.toggleAttribute("open", open);
    for (const [row, text] of rows(part)) row.classList.toggle("changed", !before.has(text) && !row.closest("[data-quiet]"));
    if (link) part.querySelector(`[href="${CSS.escape(link)}"]`)?.focus();
    else if (command) part.querySelector(`[data-copy="${CSS.escape(command)}"]`)?.focus();
    else if (fold) document.getElementById(fold)?.querySelector("summary").focus();
  };

  // A part in which text is selected waits, so that the text can be copied.
  const waiting = new Map();
  const show = () => {
    for (const [id, html] of waiting) {
      const part = document.getElementById(id);
      if (part && selected(part)) continue;
      waiting.delete(id);
      if (part) replace(part, html);
    }
  };

  // The clipboard needs https or localhost. Elsewhere the command is selected, and copied the older way.
  const copy = async (button) => {
    try {
      await navigator.clipboard.writeText(button.dataset.copy);
      return true;
    } catch {
      const before = button.previousElementSibling;
      getSelection().selectAllChildren(before.querySelector("code") ?? before);
      return document.execCommand("copy");
    }
  };
  document.body.classList.add("scripted");
  document.addEventListener("click", async ({ target }) => {
    if (!target.matches("button[data-copy]")) return;
    const result = (await copy(target)) ? "Copied" : "Selected";
    [target.textContent, document.getElementById("copied").textContent] = [result, result];
    setTimeout(() => (target.textContent = "Copy"), 2000);
  });

  const hear = (event) => {
    const { now, title, parts } = JSON.parse(event.data);
    heard = Date.now();
    ahead = Date.parse(now) - heard;
    connection.textContent = `${isPaused ? "Paused" : "Live"}, ${now.slice(11, 19)} UTC`;
    if (title) document.title = title;
    for (const [id, html] of Object.entries(parts ?? {})) waiting.set(id, html);
    show();
    count();
  };
  // Browsers allow six connections to a server, so a hidden page gives up its own.
  let events = null;
  const connect = () => {
    events?.close();
    events = document.hidden ? null : new EventSource(document.body.dataset.live);
    if (!events) return;
    const own = events;
    own.addEventListener("message", hear);
    // The browser connects again by itself, except after an error of the server, such as too many open pages.
    own.addEventListener("error", () => {
      if (own === events && own.readyState === EventSource.CLOSED) setTimeout(connect, 15000);
    });
  };
  document.addEventListener("visibilitychange", connect);
  connect();
  setInterval(() => {
    show();
    count();
  }, 1000);
}
