// Views make new elements each time. update changes the document to match them, so that focus,
// selection and a screen reader's place survive.

export const byID = (id) => document.getElementById(id);

// h makes an element. It leaves out attributes and children that are false, null or undefined.
// Texts never become markup.
export const h = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

const isPresent = (value) => value !== false && value != null;

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "onclick") element.onclick = value;
    else if (isPresent(value)) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(isPresent));
  return element;
}

// update gives the element with that id these children. An element with data-key keeps its identity
// when the order changes, and never stands for another key.
export function update(id, ...children) {
  const focused = document.activeElement;
  matchChildren(byID(id), h("div", {}, children));
  if (document.activeElement !== focused) (focused.isConnected ? focused : byID(id)).focus({ preventScroll: true });
}

const identity = (node) => `${node.nodeName} ${node.dataset?.key}`;

function matchChildren(parent, wanted) {
  const unused = [...parent.childNodes];
  const nodes = [...wanted.childNodes].map((next) => {
    const at = unused.findIndex((old) => identity(old) === identity(next));
    return at < 0 ? next : match(unused.splice(at, 1)[0], next);
  });
  for (const old of unused) old.remove();
  nodes.forEach((node, i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null);
  });
}

function match(old, next) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data;
    return old;
  }
  for (const { name } of [...old.attributes]) if (!next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  old.onclick = next.onclick;
  matchChildren(old, next);
  return old;
}
