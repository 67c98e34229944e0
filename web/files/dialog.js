// The dialog in which the user confirms an action.

import { byID, h, update } from "./dom.js";
import { path } from "./format.js";

// ask opens the dialog. act gets the trimmed values of the fields by name, and returns what to tell a screen
// reader. If it fails, the dialog stays open with the error. gone replaces the error not_held.
export function ask({ title, facts, fields, confirm, isDangerous, gone, act }) {
  const dialog = byID("action"), form = dialog.querySelector("form"), button = byID("action-confirm");
  update("action-title", title);
  update("action-facts", facts);
  update("action-error");
  update("action-confirm", confirm);
  byID("action-fields").replaceChildren(h("div", {}, fields)); // update would keep what was typed last time
  Object.assign(button, { disabled: false, className: isDangerous ? "danger" : "primary" });
  byID("action-cancel").onclick = () => dialog.close();
  const submit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    const values = Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, value.trim()]));
    const isStillShown = () => form.onsubmit === submit;
    try {
      update("said", await act(values));
      if (isStillShown()) dialog.close();
    } catch (error) {
      if (!isStillShown()) return;
      button.disabled = error.code === "not_held";
      update("action-error", button.disabled ? `${gone} Nothing was changed.` : path(error.message));
    }
  };
  form.onsubmit = submit;
  dialog.showModal();
  if (document.activeElement.name === "reason") document.activeElement.select();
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
