// Which references the cluster knows, and which one a person may have meant. Any text is a valid reference, so a
// mistyped one would otherwise look free and quiet. A reference is known if it or a name below it is a resource, or
// is in use now or in the history.

import { get } from "./api.js";
import { remembered } from "./readers.js";

const consistency = "stale";
const pageSize = 200, maxPages = 10, sampleSize = 1000, maxLikely = 5;
// A known name stays known, but an unknown one may come into use at any time.
const knownMS = 60000, unknownMS = 2000, likelyMS = 15000;

const isWithin = (name, tree) => name === tree || name.startsWith(`${tree}/`);
const distinct = (list) => [...new Set(list)];
const refsOf = (records) => records.map((record) => record.ref).filter(Boolean);
const withAncestors = (ref) => ref.split("/").map((_, i, segments) => segments.slice(0, i + 1).join("/"));

// Freezes and the tree locks of people prove nothing, because they may have the same typo. Nor does a lock on
// a name such as prod/*.
const isPattern = (ref) => ref.endsWith("*");
const isUse = ({ kind, scope }) => scope !== "tree" || kind === "job" || kind === "kept";
const usedIn = ({ spans, ongoing = [] }) => refsOf([...ongoing, ...spans].filter(isUse))
  .filter((ref) => !isPattern(ref));

const readSpans = (ref, limit, after) => get("timeline", { ref, scope: "tree", limit, after, consistency });

// readCoverage returns the canonical form of a reference and the known names at and below it. isPartial means that
// there may be more. It fails if the user may not read the whole tree.
export async function readCoverage(typed) {
  const { ref, endings } = await get("history", { ref: typed, consistency });
  const [stored, newest] = await Promise.all([
    get("resources", { ref, limit: pageSize, consistency }), readSpans(ref, pageSize),
  ]);
  const within = (page) => usedIn(page).filter((name) => isWithin(name, ref));
  const names = [...within(newest), ...refsOf(stored.resources)];
  if (endings.some(isUse) && !isPattern(ref)) names.push(ref);
  let page = newest;
  for (let pages = 1; names.length === 0 && page.next && pages < maxPages; pages++) {
    page = await readSpans(ref, pageSize, page.next);
    names.push(...within(page));
  }
  return { ref, names: distinct(names).sort(), isPartial: Boolean(page.next || stored.next || newest.more_ongoing) };
}

// mayRead precedes a read that the user has not asked for, because the node logs each denial.
export const mayRead = (name) => remembered(`can ${JSON.stringify(name)}`, () => knownMS,
  () => get("can", { ...name, verb: "read", consistency }).then(({ allowed }) => allowed, () => true));

// isKnown returns undefined if the page cannot tell.
export async function isKnown(ref) {
  if (!await mayRead({ ref })) return undefined;
  return remembered(`known ${ref}`, (known) => (known ? knownMS : unknownMS),
    () => readCoverage(ref).then(({ names }) => names.length > 0, () => undefined));
}

export const hasWildcard = (ref) => /[*?]/.test(ref);

// likelyNames returns the known references that an unknown one may stand for.
export const likelyNames = (ref) => remembered(`likely ${ref}`, () => likelyMS, () => guess(ref)).catch(() => []);

async function guess(ref) {
  const stem = ref.replace(/\/?\.?[*?].*/, ""), lower = stem.toLowerCase();
  for (const name of [stem, lower]) {
    if (name && name !== ref && await isKnown(name)) return [name];
  }
  const sample = await readSample(withAncestors(stem).at(-2));
  if (!stem) return sample.filter((name) => !name.includes("/")).slice(0, maxLikely);
  for (const resembles of resemblances) {
    const found = sample.filter((name) => name !== ref && resembles(name.toLowerCase(), lower));
    if (found.length > 0) return found.slice(0, maxLikely);
  }
  // A busy service can crowd a tree out of the sample, so ask for abbreviations such as prod and dev by name.
  const [top, ...rest] = lower.split("/");
  for (const name of [4, 3].map((length) => [top.slice(0, length), ...rest].join("/"))) {
    if (await isKnown(name)) return [name];
  }
  return [];
}

// readSample returns resources and recently used references, with the trees above them.
async function readSample(parent) {
  const lists = await Promise.all([
    get("resources", { limit: sampleSize, consistency }).then((page) => refsOf(page.resources)),
    ...distinct([undefined, parent]).map((tree) => readSpans(tree, sampleSize).then(usedIn, () => [])),
  ]);
  return distinct(lists.flat().flatMap(withAncestors)).sort();
}

// resemblances compare a known name with the typed one, the strongest first.
const resemblances = [
  (name, typed) => name === typed,
  (name, typed) => differByOneSlip(name, typed),
  (name, typed) => {
    const [a, b] = [name.split("/"), typed.split("/")];
    return a.length === b.length && a.every((part, i) => abbreviates(part, b[i]) || abbreviates(b[i], part));
  },
  (name, typed) => name.endsWith(`/${typed}`),
];

const abbreviates = (short, long) => (short.length < 3 ? long === short : long.startsWith(short));

// differByOneSlip accepts a wrong, missing or extra character, or two that are swapped.
function differByOneSlip(a, b) {
  let same = 0;
  while (same < a.length && a[same] === b[same]) same++;
  const [x, y] = [a.slice(same), b.slice(same)];
  return [y.slice(1), y].includes(x.slice(1)) || [y.slice(1), `${y[1]}${y[0]}${y.slice(2)}`].includes(x);
}
