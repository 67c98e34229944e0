// Numbers, times and names as people read them, and the elements that several views share.

import { now } from "./clock.js";
import { h } from "./dom.js";

const numbers = new Intl.NumberFormat(undefined, { maximumFractionDigits: 1 });
const exactTimes = new Intl.DateTimeFormat(undefined, { dateStyle: "full", timeStyle: "long" });
const clock = { hour: "numeric", minute: "2-digit", timeZoneName: "short" };
const dayTimes = new Intl.DateTimeFormat(undefined, { ...clock, year: "numeric", month: "short", day: "numeric" });
const times = new Intl.DateTimeFormat(undefined, { ...clock, second: "2-digit" });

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

// time shows a time in the reader's zone, which it names, or a text in its place. Hovering shows it exactly.
export function time(at, shown) {
  const date = new Date(at);
  const format = date.toDateString() === new Date(now()).toDateString() ? times : dayTimes;
  return h("time", { datetime: date.toISOString(), title: exactTimes.format(date) }, shown ?? format.format(date));
}

// ago shows how long ago something happened. A time from a wrong clock must not read as "0 s ago".
export function ago(at) {
  const ms = now() - Date.parse(at);
  return time(at, ms < -60000 ? `dated ${duration(-ms)} ahead` : `${duration(Math.max(0, ms))} ago`);
}

// visible escapes characters that cannot be seen or that turn text around.
export const visible = (s) => s.replace(/\p{C}/gu, (c) => `\\u{${c.codePointAt(0).toString(16)}}`);

// text shows what a client has chosen.
export const text = (s) => s && h("bdi", {}, visible(s));

// linked shows a reason, and makes links of its web addresses. One that the node has shortened stays text.
export const linked = (s) => s && h("bdi", {}, s.split(/(https?:\/\/[^\s\p{C}]*[^\s\p{C}.,;:!?)”"'])/u).map((part, i) =>
  (i % 2 && URL.canParse(part) && !part.endsWith("…")
    ? h("a", { href: part, target: "_blank", rel: "noopener noreferrer" }, part) : visible(part))));

// path shows a name, or a line with names in it. It isolates each segment, because two segments in a
// right-to-left script would otherwise change places.
export const path = (s) =>
  h("bdi", { dir: "ltr" }, separated("/", visible(s).split("/").map((part) => h("bdi", { dir: "ltr" }, part))));

// plainPath is path for places that take no elements. It puts a left-to-right mark before each slash.
export const plainPath = (s) => visible(s).replaceAll("/", "\u200e/");

// byName puts dev-2 before dev-10.
export const byName = new Intl.Collator(undefined, { numeric: true }).compare;

export const nameText = (name) => name.key ?? name.ref;

// separated puts the separator between the parts that are not empty.
export const separated = (separator, parts) =>
  parts.filter(Boolean).flatMap((part, i) => (i ? [separator, part] : [part]));

export const joined = (...parts) => separated(" · ", parts);

export const sub = (...children) => h("div", { class: "sub" }, children);
export const fact = (term, ...description) => [h("dt", {}, term), h("dd", {}, description)];
export const rule = (verb, { key, ref }) => h("code", {}, `${verb} `, path(key ? `key:${key}` : ref));
export const commands = (...lines) => h("div", { class: "commands" }, lines.filter(Boolean).map((line) => h("code", {}, path(line))));

// program names the program and host of a hold, request or ending. The run id stands in if it has neither.
export function program({ run_id, client }) {
  return separated(" on ", [text(client?.name), text(client?.host)]).concat(isDescribed(client) ? [] : text(run_id));
}

const isDescribed = (client) => Boolean(client?.name || client?.host);

// details follows program in small print: the parts, the user and the run id. A phone leaves out the run id.
export function details({ run_id, user, client }, ...parts) {
  const shown = joined(...parts, user);
  return [shown, isDescribed(client) && h("span", { class: "run" }, shown.length > 0 && " · ", text(run_id))];
}

export function holder(record) {
  const { user, client } = record;
  return [h("b", {}, program(record)), client?.pid && `, pid ${client.pid}`, user && ` (${user})`];
}

// timeLeft has two units, because duration alone would make "2 h" of almost three.
export function timeLeft(until) {
  const ms = Math.max(0, Date.parse(until) - now()), minutes = Math.floor(ms / 60000);
  if (minutes < 120) return duration(ms);
  return `${duration(ms)} ${minutes < 2880 ? `${minutes % 60} min` : `${Math.floor(minutes / 60) % 24} h`}`;
}

// endOf says when a hold with hold_for ends.
export const endOf = ({ ends_at }) => [`in ${timeLeft(ends_at)}, at `, time(ends_at)];

// brokenBy says who broke or lifted a hold, and why.
export const brokenBy = (by) =>
  [" by ", text(by.user ?? by.address ?? "root"), by.reason && [": “", linked(by.reason), "”"]];

// ownReason returns the reason of a hold, unless the node has made that from its failure.
export const ownReason = ({ reason, failure }) => reason !== `kept after a failure: ${failure}` && linked(reason);

// passes names the references that a hotfix goes through.
export const passes = ({ through, also_through = [] }) =>
  ["goes through ", separated(", ", [through, ...also_through].map(path))];

// A hold without a run has ended, and keeps its name blocked: for its min-hold, for a lock delay, or after a break
// until its job has stopped.
export const hasEnded = (hold) => Boolean(hold) && !hold.run_id;

// howEnded says how such a hold has ended, in one word. The hold does not tell whether its job has failed.
export const howEnded = ({ ended }) => (["expired", "broken"].includes(ended) ? ended : "ended");

export function blockedUntil({ min_hold_until, stopping_run_id }) {
  if (min_hold_until) return ["blocked until ", time(min_hold_until)];
  return stopping_run_id ? "blocked until its job has stopped" : "blocked by a lock delay";
}

// sameRun marks a request that waits for another client of its own run (rule 32).
export const sameRun = ({ same_run }) =>
  same_run && h("div", { class: "sub warn" }, "the same run is at work elsewhere");

// table takes the names of the columns. Those in numeric are aligned to the right.
export function table(label, columns, numeric, rows, kind) {
  const head = columns.map((name) => h("th", { scope: "col", class: numeric.includes(name) && "num" }, name));
  return h("table", { "aria-label": label, class: kind }, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows));
}

// briefDuration is more exact than duration, which makes "0 s" of a service's wait and "2 h" of almost three.
export function briefDuration(ms) {
  const hours = ms / 3600000;
  if (hours >= 2) return hours < 48 ? `${number(hours)} h` : `${number(hours / 24)} days`;
  return ms > 0 && ms < 1000 ? `${ms} ms` : duration(ms);
}
