// Every page works without this script. It copies, counts keys, submits with Ctrl+Enter, shows
// the age of the answer, and lets the headline appear before a long table.
"use strict";

// A slow page sends its title before it knows the answer.
document.title = document.getElementById("answer").dataset.title;

const [arrival] = performance.getEntriesByType("navigation");

// Long tables and charts take longer to lay out than the rest, so they follow one frame later.
// They do not wait if the browser must scroll to a row, or paints no frames.
const evidence = document.getElementById("evidence");
const startsAtTop = arrival?.type === "navigate" && ["", "#answer"].includes(location.hash);
if (evidence.querySelectorAll("*").length > 100 && startsAtTop && !document.hidden && performance.getEntriesByType("paint").length === 0) {
  evidence.hidden = true;
  requestAnimationFrame(() => setTimeout(() => (evidence.hidden = false)));
}

/**
 * Copies the text of an element. Without TLS, browsers have no clipboard for scripts, so this
 * shows and selects the text.
 * @param {HTMLElement} text
 */
async function copy(text) {
  const status = document.getElementById("copied");
  try {
    await navigator.clipboard.writeText(text.textContent);
    status.textContent = "Copied";
  } catch {
    text.closest("details")?.setAttribute("open", "");
    getSelection().selectAllChildren(text);
    status.textContent = "Selected: press Ctrl+C to copy";
  }
  setTimeout(() => status.replaceChildren(), 3000);
}

for (const control of document.querySelectorAll(".command button, .copies summary")) {
  control.hidden = false;
  control.addEventListener("click", (event) => {
    if (!control.parentElement.open) {
      event.preventDefault();
      copy(control.parentElement.querySelector("pre"));
    }
  });
}

document.getElementById("keys")?.addEventListener("input", (event) => {
  const keys = new Set(event.target.value.split("\n").filter((line) => line.trim()));
  document.getElementById("count")?.replaceChildren(String(keys.size));
});

document.getElementById("question")?.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey || event.target.rows === 1)) {
    event.preventDefault();
    event.currentTarget.requestSubmit();
  }
});

// The age counts from the load of the page, because the clock of the server may differ. So it is
// not known for a page from the browser's cache.
const loaded = Date.now();
setInterval(() => {
  const minutes = Math.floor((Date.now() - loaded) / 60000);
  const age = minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} hours`;
  document.getElementById("age")?.replaceChildren(minutes > 0 && arrival?.transferSize ? `, ${age} ago` : "");
}, 5000);
