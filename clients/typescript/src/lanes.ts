// A host with several addresses stands for several nodes. Lane n, written URL#n, begins with the nth address.
import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import { knownAddresses, resolveHost } from "./lookups.js";

const MAX_LANES = 8;

export const withoutLane = (url: string): string => url.replace(/#\d+/, "");
export const laneOf = (url: string): number => Number(/#(\d+)/.exec(url)?.[1] ?? 0);

function byFamily(host: string): LookupAddress[][] {
  const all = knownAddresses(host);
  return [...new Set(all.map(({ family }) => family))].map((family) => all.filter((each) => each.family === family));
}

/** Returns the further lanes that are known. One IPv4 and one IPv6 address count as one node. */
export function lanesOf(url: string): string[] {
  const count = Math.min(Math.max(1, ...byFamily(new URL(url).hostname).map(({ length }) => length)), MAX_LANES);
  return Array.from({ length: count - 1 }, (_, lane) => `${url}#${lane + 1}`);
}

/** Returns the lookup function for the connections of a lane. */
export function lookup(lane: number): LookupFunction {
  return (host, options, callback) => {
    const answer = () => {
      const all = byFamily(host).flatMap((group) => group.map((_, i) => group[(lane + i) % group.length]));
      if (options.all) callback(null, all);
      else callback(null, all[0].address, all[0].family);
    };
    resolveHost(host).then(answer, (error) => callback(error, []));
  };
}
