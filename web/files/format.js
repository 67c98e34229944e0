// Numbers, times and names as people read them, and the elements that several views share.

import { h } from "./dom.js";

const numbers = new Intl.NumberFormat(undefined, { maximumFractionDigits: 1 });
const exactTimes = new Intl.DateTimeFormat(undefined, { dateStyle: "full", timeStyle: "long" });
const dayTimes = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });
const times = new Intl.DateTimeFormat(undefined, { timeStyle: "medium" });

export const number = (n) => numbers.format(n);
export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

export function duration(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

export const bytes = (n) => (n >= 2 ** 30 ? `${number(n / 2 ** 30)} GiB` : `${number(n / 2 ** 20)} MiB`);

// time shows a time in the reader's zone, or a text in its place. Hovering shows it exactly.
export function time(at, shown) {
  const date = new Date(at);
  const format = date.toDateString() === new Date().toDateString() ? times : dayTimes;
  return h("time", { datetime: date.toISOString(), title: exactTimes.format(date) }, shown ?? format.format(date));
}

// visible escapes characters that cannot be seen or that turn text around.
export const visible = (s) => s.replace(/\p{C}/gu, (c) => `\\u{${c.codePointAt(0).toString(16)}}`);

// text shows what a client has chosen.
export const text = (s) => s && h("bdi", {}, visible(s));

export const nameText = (name) => name.key ?? name.ref;

// joined puts a dot between the parts that are not empty.
export const joined = (...parts) => parts.filter(Boolean).flatMap((part, i) => (i ? [" · ", part] : [part]));

export const sub = (...children) => h("div", { class: "sub" }, children);
export const fact = (term, ...description) => [h("dt", {}, term), h("dd", {}, description)];
export const commands = (...lines) => h("div", { class: "commands" }, lines.filter(Boolean).map((line) => h("code", {}, line)));

export function holder({ run_id, user, client }) {
  return [h("b", {}, text(run_id)), user && ` (${user})`, client.host && [" on ", text(client.host)], client.pid && `, pid ${client.pid}`];
}

export const closedBecause = ({ ended, min_hold_until }) =>
  min_hold_until ? `its last holder has reserved it until ${new Date(min_hold_until).toLocaleString()}`
    : ended === "broken" ? "its last hold was broken" : "its holder expired";

// table takes the names of the columns. Those in numeric are aligned to the right.
export function table(label, columns, numeric, rows) {
  const head = columns.map((name) => h("th", { scope: "col", class: numeric.includes(name) && "num" }, name));
  return h("table", { "aria-label": label }, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows));
}
