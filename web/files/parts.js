// The parts of the page that show what was read. One that cannot be read keeps its old content only if that is about
// the same subject, so that no view stands under the name of another.

import { address, chosenName, link } from "./address.js";
import { h, update } from "./dom.js";
import { path } from "./format.js";
import { title } from "./lock.js";

// subjects has the subjectOf each part that shows something, by its id.
const subjects = new Map();

const subjectOf = (id) => (id === "lock"
  ? JSON.stringify([chosenName(), address().get("after")]) : link({ key: "", ref: "", after: "" }));

// loading keeps a part that has not been read from looking empty.
export const loading = () => h("p", { class: "pending" }, "Loading …");

export function clearParts(...ids) {
  for (const id of ids) {
    update(id);
    subjects.delete(id);
  }
}

// fillPart shows the result of the promise view, if isLatest still holds then. It fails if the node is at fault.
export async function fillPart(id, view, isLatest) {
  const subject = subjectOf(id);
  try {
    const content = await view;
    if (!isLatest()) return;
    update(id, content);
    subjects.set(id, subject);
  } catch (error) {
    const isRefused = ["forbidden", "invalid_request"].includes(error.code);
    if (isLatest() && (isRefused || subjects.get(id) !== subject)) {
      subjects.delete(id);
      update(id, notice(id, isRefused ? path(error.message) : "This cannot be loaded."));
    }
    if (!isRefused) throw error;
  }
}

const notice = (id, why) => !["attention", "recent"].includes(id) &&
  [id === "lock" && title(chosenName()), h("p", { class: "notice" }, why)];
