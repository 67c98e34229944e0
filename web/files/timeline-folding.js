// Folds the many names of one service into one lane, so that they do not push other names off the page.

// A tree is folded if it would take more lanes than this.
const maxLanes = 20;

// groupsOf returns pairs of a key and its lanes, in the order of lanes.
function groupsOf(lanes, keyOf) {
  const groups = new Map();
  for (const lane of lanes) {
    const key = keyOf(lane.name);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key).push(lane);
  }
  return [...groups];
}

export const membersOf = (lane) => lane.members ?? [lane];

// merged returns one lane for several. It leaves out the freezes of a part, which would look like those of the whole.
function merged(name, lanes, opens) {
  const members = lanes.flatMap(membersOf);
  const spans = members.flatMap((lane) => lane.spans).filter((span) => span.kind !== "freeze" || span.name === name);
  return { name, members, spans, opens };
}

// folded folds the large trees below root, the deepest first: prod/orders does not hide prod/api. A folded lane has
// members, and opens has the ref and the search of the timeline that shows them.
export function folded(lanes, root) {
  const prefix = root ? `${root}/` : "", isBelow = (lane) => lane.name.startsWith(prefix);
  const trees = groupsOf(lanes.filter(isBelow), (name) => prefix + name.slice(prefix.length).split("/")[0]);
  const below = trees.flatMap(([ref, members]) => {
    const rest = members.length > maxLanes ? folded(members, ref) : members;
    return rest.length > maxLanes ? merged(ref, rest, { ref }) : rest;
  });
  return [...lanes.filter((lane) => !isBelow(lane)), ...withSeriesFolded(below, root, prefix)];
}

// withSeriesFolded treats names such as order-1 and order-2 as a tree. Numbered devices keep their lanes.
function withSeriesFolded(lanes, ref, prefix) {
  const series = groupsOf(lanes, (name) => name.slice(prefix.length).match(/^\p{L}*[-_:.]?/u)[0]);
  if (series.length === 1) return lanes;
  return series.flatMap(([word, members]) => {
    const isWord = word.length > 2; // and not the first digits of a hexadecimal id
    const isLarge = isWord && members.length > maxLanes && !members.some((lane) => lane.resource);
    return isLarge ? merged(`${prefix}${word}…`, members, { ref, search: prefix + word }) : members;
  });
}
