// The dialog in which the user confirms an action.

import { byID, h, update } from "./dom.js";
import { path } from "./format.js";

const typingMS = 200, situationMS = 1000;
const otherValues = "It has other values, so it was not sent. Restore them, or cancel and look at the lock.";

const valuesOf = (form) => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, value.trim()]));

// ask opens the dialog. act gets the trimmed values of the fields by name, and returns what to tell a screen
// reader. If it fails, the dialog stays open with the error. gone replaces the error not_held. preview gets
// the same values whenever they change, and returns what act would do. situation returns facts that may change.
export async function ask({ title, facts, situation, fields, confirm, isDangerous, gone, preview, act }) {
  const dialog = byID("action"), form = dialog.querySelector("form"), button = byID("action-confirm");
  update("action-situation", situation && await read(situation));
  update("action-title", title);
  update("action-facts", facts);
  update("action-error");
  update("action-confirm", confirm);
  byID("action-fields").replaceChildren(h("div", {}, fields)); // update would keep what was typed last time
  Object.assign(button, { disabled: false, className: isDangerous ? "danger" : "primary" });
  byID("action-cancel").onclick = () => dialog.close();
  // doubtful has the values of a try that may have worked. A repeat would keep them, whatever it asked for.
  let doubtful;
  const submit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    const values = valuesOf(form);
    const isStillShown = () => form.onsubmit === submit;
    try {
      if (doubtful && doubtful !== JSON.stringify(values)) throw new Error(otherValues);
      update("said", await act(values));
      if (isStillShown()) dialog.close();
    } catch (error) {
      if (!isStillShown()) return;
      button.disabled = error.code === "not_held";
      update("action-error", doubtful && "Your first try may have worked. As for this one: ",
        button.disabled ? gone : path(error.message), error.isInDoubt && " It may have worked. You can try again.");
      if (error.isInDoubt) doubtful = JSON.stringify(values);
    }
  };
  form.onsubmit = submit;
  followInput(form, preview);
  dialog.showModal();
  if (document.activeElement.name === "reason") document.activeElement.select();
  if (situation) followSituation(situation, () => dialog.open && form.onsubmit === submit);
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
function followInput(form, preview = async () => false) {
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
