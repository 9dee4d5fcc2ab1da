// Every page works without this script. It keeps Back from showing an old answer, shows a mistake
// at its field, copies, counts keys, submits with Ctrl+Enter, shows the age of the answer, and lets
// the headline appear before a long table.
"use strict";

// A slow page sends its title before it knows the answer.
document.title = document.getElementById("answer").dataset.title;

// Browsers keep pages in their back/forward cache despite no-store. By the time the user returns,
// the answer may be wrong, or the user may have signed out. So store an empty page, and reload it.
addEventListener("pagehide", (event) => {
  if (event.persisted) {
    document.title = "coordsvc";
    document.body.replaceChildren();
  }
});
addEventListener("pageshow", (event) => {
  if (event.persisted) {
    location.reload();
  }
});

// The response to a POST can't be reloaded without a prompt. So keep its form in the history, under
// a URL that can be reloaded, and submit the form again from there (see resend.go). A question that
// was asked while signed in must not return on the sign-in page. Nor must one that was waiting for a
// sign-in, once the user has signed out in any tab.
const signedOutKey = "coordsvc-signed-out-at";
document.querySelector(".account form")?.addEventListener("submit", () => localStorage.setItem(signedOutKey, Date.now()));
const awaitsSignIn = ({ signInAt }) => signInAt && signInAt > Number(localStorage.getItem(signedOutKey));
const question = document.getElementById("question");
const address = document.body.dataset.address;
if (address) {
  const form = question ?? document.querySelector("form:has([name=pending])");
  const isSent = (field) => field.defaultChecked || !["checkbox", "radio", "submit", "fieldset"].includes(field.type);
  const fields = form && [...form.elements].filter(isSent).map((field) => [field.name, field.defaultValue]);
  const state = { fields, signInAt: question ? null : Date.now() };
  history.replaceState(state, "", question ? address + location.hash : address); // #answer moves the focus
  addEventListener("hashchange", () => history.replaceState(state, "")); // a jump within the page adds an entry
} else if (history.state?.fields && (document.querySelector("[data-resend]") || awaitsSignIn(history.state))) {
  const form = Object.assign(document.createElement("form"), { method: "post", action: location.pathname + location.search + "#answer" });
  for (const [name, value] of history.state.fields) {
    form.append(Object.assign(document.createElement("input"), { type: "hidden", name, value }));
  }
  document.title = "coordsvc";
  document.getElementById("answer").textContent = "Checking again";
  document.querySelector(".cause").replaceChildren(form);
  form.submit(); // replaces this entry of the history, because the page is still loading
}

const mistake = document.getElementById("mistake");
const fields = mistake ? [...document.querySelectorAll(`[name=${mistake.dataset.field}], textarea#${mistake.dataset.field}`)] : [];
const field = fields.find((box) => box.checked) ?? fields[0];
if (field) {
  field.closest("details")?.setAttribute("open", "");
  field.closest(".question")?.querySelector(".change")?.setAttribute("open", "");
  (field.closest(".choice")?.parentElement ?? field).before(mistake);
  mistake.hidden = false;
  field.setAttribute("aria-invalid", "true");
  field.setAttribute("aria-describedby", "mistake");
  addEventListener("pageshow", () => requestAnimationFrame(() => { // by then, the browser has jumped to #answer
    field.focus({ preventScroll: true });
    mistake.parentElement.scrollIntoView({ block: "nearest" });
  }));
}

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

question?.addEventListener("keydown", (event) => {
  const confirmsInput = event.isComposing || event.keyCode === 229; // Safari reports only the key code of an input method
  if (event.key === "Enter" && !confirmsInput && (event.ctrlKey || event.metaKey || event.target.rows === 1)) {
    event.preventDefault();
    event.currentTarget.requestSubmit();
  }
});

// The age counts from the load of the page, because the clock of the server may differ.
const loaded = Date.now();
setInterval(() => {
  const minutes = Math.floor((Date.now() - loaded) / 60000);
  const age = minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} hours`;
  document.getElementById("age")?.replaceChildren(minutes > 0 ? `, ${age} ago` : "");
}, 5000);
