// A TCP relay before a real node, through which a case watches and disturbs the client's connections.
import { once } from "node:events";
import { connect, createServer } from "node:net";

/**
 * @typedef {object} Link one connection
 * @property {import("node:net").Socket} client
 * @property {string} sent what the client has sent, in Latin-1
 * @property {string} received what the node has sent
 * @property {boolean} isSilent
 * @property {(chunk: Buffer) => void} deliver passes the node's bytes on
 */

/** @type {(link: Link) => boolean} */
export const isStream = (link) => link.received.startsWith("HTTP/1.1 101") && !link.client.destroyed;

/**
 * @param {string} target the node's URL
 * @param {(link: Link) => void} onLink
 * @returns {Promise<{url: string, links: Link[]}>}
 */
export async function startRelay(target, onLink = () => {}) {
  const links = [];
  const server = createServer({ noDelay: true }, (client) => {
    const node = connect({ host: "127.0.0.1", port: Number(new URL(target).port), noDelay: true });
    const link = { client, sent: "", received: "", isSilent: false, deliver: (chunk) => client.write(chunk) };
    links.push(link);
    onLink(link);
    client.on("data", (chunk) => {
      link.sent += chunk.toString("latin1");
      if (!link.isSilent) node.write(chunk);
    });
    node.on("data", (chunk) => {
      link.received += chunk.toString("latin1");
      if (!link.isSilent) link.deliver(chunk);
    });
    client.on("error", () => {}).on("close", () => node.destroy());
    node.on("error", () => {}).on("close", () => link.isSilent || client.end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, links };
}

/**
 * Splits each text message of a stream into fragments, with a ping after each.
 * @param {Link} link
 */
export function fragmentMessages(link) {
  const [TEXT, PING, FINAL] = [1, 9, 0x80];
  const write = (first, payload) => link.client.write(Buffer.from([first, payload.length, ...payload]));
  let offset = 0;
  link.deliver = (chunk) => {
    if (!isStream(link)) return link.client.write(chunk);
    if (offset === 0) {
      offset = link.received.indexOf("\r\n\r\n") + 4;
      link.client.write(link.received.slice(0, offset));
    }
    for (;;) {
      const bytes = Buffer.from(link.received.slice(offset), "latin1");
      const start = bytes[1] === 126 ? 4 : 2; // no message of these cases reaches 64 KiB
      if (bytes.length < start) return;
      const end = start + (start === 4 ? bytes.readUInt16BE(2) : bytes[1]);
      if (bytes.length < end) return;
      offset += end;
      if (bytes[0] !== (FINAL | TEXT)) {
        link.client.write(bytes.subarray(0, end));
        continue;
      }
      for (let at = start; at < end; at += 25) {
        write(at === start ? TEXT : 0, bytes.subarray(at, Math.min(at + 25, end)));
        write(FINAL | PING, Buffer.from("ping"));
      }
      write(FINAL, []);
    }
  };
}

/**
 * @param {Link} link
 * @returns {boolean} whether the client has answered a ping of fragmentMessages
 */
export function hasPong(link) {
  return [...link.sent.matchAll(/\x8a\x84(.{8})/gs)].some(([, rest]) => {
    const bytes = Buffer.from(rest, "latin1");
    return bytes.subarray(4).map((byte, i) => byte ^ bytes[i]).toString() === "ping";
  });
}
