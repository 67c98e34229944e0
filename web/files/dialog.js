// The dialog in which the user confirms an action.

import { byID, h, update } from "./dom.js";
import { path } from "./format.js";

const typingMS = 200, situationMS = 1000;
const otherValues = "It has other values, so it was not sent. Restore them, or close this and look at the lock.";

const valuesOf = (form) => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, value.trim()]));

const dialog = byID("action"), form = dialog.querySelector("form"), button = byID("action-confirm");

// shown describes the open dialog. hash is the address that it belongs to. isSent says that its action is under way,
// and awaitsResult that the user has tried to leave meanwhile.
let shown = {};

// ask opens the dialog. facts may be a promise. act gets the trimmed values of the fields by name, and returns its
// result in words. If it fails, the dialog stays open with the error. gone replaces the error not_held. preview gets
// the same values whenever they change, and returns what act would do. situation returns facts that may change.
export async function ask({ title, facts, situation, fields, confirm, isDangerous, gone, preview, act }) {
  const own = { hash: location.hash };
  const [fixed, changing] = await Promise.all([facts, situation && read(situation)]);
  if (location.hash !== own.hash || dialog.open) return;
  shown = own;
  update("action-title", title);
  update("action-facts", fixed);
  update("action-situation", changing);
  update("action-error");
  update("action-result");
  update("action-cancel", "Cancel");
  update("action-confirm", confirm);
  byID("action-fields").replaceChildren(h("div", {}, fields)); // update would keep what was typed last time
  dialog.className = "";
  Object.assign(button, { disabled: false, className: isDangerous ? "danger" : "primary" });
  form.onsubmit = (event) => {
    event.preventDefault();
    submit(own, act, gone);
  };
  followInput(preview);
  dialog.showModal();
  if (document.activeElement.name === "reason") document.activeElement.select();
  if (situation) followSituation(situation, () => dialog.open && shown === own && !own.isDone);
}

async function submit(own, act, gone) {
  const values = valuesOf(form);
  Object.assign(own, { isSent: true, awaitsResult: false });
  button.disabled = true;
  update("action-error");
  update("action-result", h("span", { class: "pending" }, "Sent. Waiting for the result …"));
  try {
    // doubtful has the values of a try that may have worked. A repeat would keep them, whatever it asked for.
    if (own.doubtful && own.doubtful !== JSON.stringify(values)) throw new Error(otherValues);
    const result = await act(values);
    if (shown === own) showResult(result);
  } catch (error) {
    if (shown === own) showFailure(error, values, gone);
  }
  Object.assign(own, { isSent: false, hash: location.hash });
}

function showResult(result) {
  shown.isDone = true;
  if (dialog.open && !shown.awaitsResult) {
    update("said", result);
    return dialog.close();
  }
  dialog.className = "done";
  update("action-result", h("b", {}, "It was already sent, and has worked. "), path(result));
  update("action-cancel", "Close");
  dialog.showModal();
}

function showFailure(error, values, gone) {
  button.disabled = error.code === "not_held";
  update("action-result");
  update("action-error", shown.doubtful && "Your first try may have worked. As for this one: ",
    button.disabled ? gone : path(error.message), error.isInDoubt && " It may have worked. You can try again.");
  if (error.isInDoubt) {
    shown.doubtful = JSON.stringify(values);
    update("action-cancel", "Close");
  }
  dialog.showModal();
}

// leave closes the dialog, unless its action is under way. It then stays until the user has seen the result.
function leave() {
  if (!shown.isSent) return dialog.close();
  shown.awaitsResult = true;
  update("action-result", h("b", {}, "It was already sent, and cannot be cancelled."), " Waiting for the result …");
  dialog.showModal();
}

byID("action-cancel").onclick = leave;
dialog.oncancel = (event) => {
  event.preventDefault();
  leave();
};
dialog.addEventListener("close", () => shown.isSent && !dialog.open && leave()); // a second Escape cannot be prevented
addEventListener("hashchange", () => location.hash !== shown.hash && leave());

// hasActed reports whether the last dialog has sent its action.
export const hasActed = () => "isSent" in shown;

// dismiss closes the dialog in any case.
export function dismiss() {
  shown = {};
  dialog.close();
}

const read = (situation) => situation()
  .catch((error) => h("p", { class: "warn" }, "What else is in the way cannot be read. ", path(error.message)));

async function followSituation(situation, isShown) {
  while (isShown()) {
    await new Promise((resolve) => setTimeout(resolve, situationMS));
    const view = isShown() && await read(situation);
    if (isShown()) update("action-situation", view);
  }
}

// followInput keeps the preview up to date, and drops an answer for earlier input or an earlier dialog.
function followInput(preview = async () => false) {
  let timer, round = 0;
  const show = async () => {
    const own = round;
    const view = await preview(valuesOf(form))
      .catch((error) => h("p", { class: "sub" }, "There is no preview. ", path(error.message)));
    if (own === round && form.oninput === oninput) update("action-preview", view);
  };
  const oninput = ({ target }) => {
    if (target.name === "ref") { // neither a verdict nor a consent carries over to another name
      update("action-preview");
      update("action-error");
    }
    round++;
    clearTimeout(timer);
    timer = setTimeout(show, typingMS);
  };
  form.oninput = oninput;
  update("action-preview");
  show();
}

// setField changes a field as if the user had typed the value.
export function setField(name, value) {
  const field = byID(`action-${name}`);
  field.value = value;
  field.focus();
  field.dispatchEvent(new Event("input", { bubbles: true }));
}

function textField(name, label, attributes) {
  const id = `action-${name}`;
  return [h("label", { for: id }, label),
    h("input", { id, name, pattern: ".*\\S.*", autocomplete: "off", required: "", ...attributes })];
}

export const refField = (value) =>
  textField("ref", "Reference", { value, autocapitalize: "off", spellcheck: "false", autofocus: !value && "" });

export const reasonField = (label, hasFocus = true, value) =>
  textField("reason", label, { maxlength: 128, autofocus: hasFocus && "", value });

// choiceField takes pairs of a value and its label.
export function choiceField(name, label, choices, chosen) {
  const id = `action-${name}`;
  return [h("label", { for: id }, label), h("select", { id, name },
    choices.map(([value, shown]) => h("option", { value, selected: value === chosen && "" }, shown)))];
}

export function checkField(name, label, isChecked) {
  const id = `action-${name}`;
  return h("label", { for: id, class: "check" }, h("input", { id, name, type: "checkbox", checked: isChecked && "" }), label);
}
