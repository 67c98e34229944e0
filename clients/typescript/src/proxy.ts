// The proxy that HTTP_PROXY, HTTPS_PROXY and NO_PROXY prescribe.
import http from "node:http";
import { BlockList, isIP, type Socket } from "node:net";
import { unescape } from "node:querystring";
import tls from "node:tls";
import { lookup } from "./lanes.js";
import { clearTimeout, setTimeout } from "./timers.js";

const TUNNEL_MS = 6000;

export interface Proxy {
  /** Names it in messages, without its password. */
  name: string;
  host: string;
  port: number;
  headers: Record<string, string>;
}

const bare = (host: string) => host.replace(/^\[|\]$/g, "");

export const isLoopback = (host: string): boolean => /^(localhost|127(\.\d+){3}|\[::1\])$/.test(host);

/** Returns the spelling that is set, and its value. */
function variable(name: string): [string, string] {
  const isFromRequest = name === "HTTP_PROXY" && process.env.REQUEST_METHOD; // CGI
  const spelling = process.env[name] && !isFromRequest ? name : name.toLowerCase();
  return [spelling, process.env[spelling]?.trim() ?? ""];
}

function covers(entry: string, host: string): boolean {
  const [network, bits] = bare(entry).split("/");
  if (!isIP(network)) return entry === "*" || `.${host}`.endsWith(`.${entry.replace(/^[*.]+|\.$/g, "")}`);
  const [list, family] = [new BlockList(), isIP(network) === 4 ? "ipv4" : "ipv6"] as const;
  const most = family === "ipv4" ? 32 : 128;
  list.addSubnet(network, /^\d+$/.test(bits) ? Math.min(Number(bits), most) : most, family);
  return isIP(host) === isIP(network) && list.check(host, family);
}

/** Returns the proxy for a node, if there is one with http://. */
export function proxyFor(node: string): Proxy | undefined {
  const [spelling, value] = variable(node.startsWith("https:") ? "HTTPS_PROXY" : "HTTP_PROXY");
  const address = value.includes("://") ? value : `http://${value}`;
  if (!value || !/^http:/i.test(address) || !URL.canParse(address)) return undefined;
  const [url, { hostname, port, protocol }] = [new URL(address), new URL(node)];
  const ownPort = new RegExp(`:${port || (protocol === "https:" ? 443 : 80)}$`);
  const exceptions = variable("NO_PROXY")[1].toLowerCase().match(/[^,\s]+/g) ?? [];
  if (isLoopback(hostname) || exceptions.some((entry) => covers(entry.replace(ownPort, ""), bare(hostname)))) return;
  const secret = Buffer.from(unescape(`${url.username}:${url.password}`)).toString("base64");
  return {
    name: `the proxy ${url.host} that ${spelling} names`,
    host: bare(url.hostname),
    port: Number(url.port || 80),
    headers: url.username ? { "Proxy-Authorization": `Basic ${secret}` } : {},
  };
}

type Connected = (error: Error | null, socket?: Socket) => void;

/**
 * Hands a socket over only after its handshake. Before that, Node.js would take the server's first
 * message for stray data, and close the socket.
 */
function handshake(options: tls.ConnectionOptions, done: Connected): void {
  const socket = tls.connect(options).unref().once("error", done);
  const timer = setTimeout(() => socket.destroy(new Error("no answer")), TUNNEL_MS).unref();
  socket.once("close", () => clearTimeout(timer)).once("secureConnect", () => {
    clearTimeout(timer);
    done(null, socket.off("error", done));
  });
}

/** Has an agent for HTTPS connect through the proxy. */
export function useTunnels(agent: http.Agent, { host, port, headers }: Proxy): void {
  const createConnection = (options: tls.ConnectionOptions, done: Connected) => {
    const path = `${isIP(options.host!) === 6 ? `[${options.host}]` : options.host}:${options.port}`;
    const request = http.request({
      host, port, method: "CONNECT", path, headers: { ...headers, Host: path }, agent: false, timeout: TUNNEL_MS,
      lookup: lookup(0),
    });
    request.on("connect", ({ statusCode }, socket) => {
      if (statusCode === 200) return handshake({ ...options, socket: socket.setTimeout(0) }, done);
      socket.destroy();
      done(new Error(`status ${statusCode}`));
    });
    request.on("timeout", () => request.destroy(new Error("no answer")));
    request.on("socket", (socket) => socket.unref()).on("error", done).end();
  };
  Object.assign(agent, { createConnection });
}
