// The fragment of the address says what the page shows, so that links, reloads and Back work:
//
//   view=cluster           the cluster in place of the locks
//   view=losses, older     the expiries and breaks in place of the list, and a page of them
//   view=resources         the resources in place of the list; group, state and skip narrow them
//   view=jobs              the jobs, likewise
//   view=timeline          the timeline in place of the list
//   of or ofkey            its tree or key; range and until choose its time
//   search, order, skip    the list
//   all                    the kind of urgent items that is not cut short
//   open                   an open branch of the tree; it may be repeated
//   key or ref, after      the chosen lock, and a page of its queue

export const address = () => new URLSearchParams(location.hash.slice(1));

// link returns the present address with some parameters changed. An empty value removes one.
export function link(changes) {
  const next = address();
  for (const [name, values] of Object.entries(changes)) {
    next.delete(name);
    for (const value of [values].flat()) if (value) next.append(name, value);
  }
  return `#${next}`.replaceAll("%2F", "/");
}

// linkToView drops the search, which would hide most of the other view.
export const linkToView = (view, changes) => link({
  view, search: "", all: "", older: "", group: "", state: "", skip: "", of: "", ofkey: "", until: "", ...changes,
});

export const linkToTimeline = ({ key, ref }, search) =>
  link({ view: "timeline", of: ref, ofkey: key, search, skip: "", key: "", ref: "" });

export const linkToGroup = (group, view = "resources", search = "") =>
  link({ view, group, search, state: "", skip: "", key: "", ref: "" });

export const linkToLock = ({ key, ref }) => link({ key, ref, after: "" });

// chosenName returns {key} or {ref}, as the API takes a name, or null.
export function chosenName() {
  const { key, ref } = Object.fromEntries(address());
  return key ? { key } : ref ? { ref } : null;
}
