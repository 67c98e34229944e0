// A host with several addresses stands for several nodes. Lane n, written URL#n, begins with the nth address.
import dns, { type LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";

const MAX_LANES = 8;

/** The addresses of each host. They keep their order, although name servers rotate them. */
const resolved = new Map<string, LookupAddress[]>();

export const withoutLane = (url: string): string => url.replace(/#\d+/, "");
export const laneOf = (url: string): number => Number(/#(\d+)/.exec(url)?.[1] ?? 0);

function byFamily(host: string): LookupAddress[][] {
  const all = resolved.get(host) ?? [];
  return [...new Set(all.map(({ family }) => family))].map((family) => all.filter((each) => each.family === family));
}

/** Returns the further lanes that are known. One IPv4 and one IPv6 address count as one node. */
export function lanesOf(url: string): string[] {
  const count = Math.min(Math.max(1, ...byFamily(new URL(url).hostname).map(({ length }) => length)), MAX_LANES);
  return Array.from({ length: count - 1 }, (_, lane) => `${url}#${lane + 1}`);
}

/**
 * A lookup needs a free descriptor and a free thread of libuv's pool. With usesLast, the caller
 * gets the last result at once, and the lookup serves the next connection.
 */
export function lookup(lane: number, usesLast: boolean): LookupFunction {
  return (host, options, callback) => {
    const answer = () => {
      const all = byFamily(host).flatMap((group) => group.map((_, i) => group[(lane + i) % group.length]));
      if (options.all) callback(null, all);
      else callback(null, all[0].address, all[0].family);
    };
    const isAnswered = usesLast && resolved.has(host);
    if (isAnswered) void Promise.resolve().then(answer);
    dns.lookup(host, { ...options, all: true }, (error, found) => {
      if (error) return isAnswered || callback(error, []);
      const place = ({ address }: LookupAddress) =>
        (resolved.get(host) ?? []).concat(found).findIndex((known) => known.address === address);
      resolved.set(host, [...found].sort((a, b) => place(a) - place(b)));
      if (!isAnswered) answer();
    });
  };
}
