// Sends one request to one node.
import type http from "node:http";
import { unlessAborted } from "./clock.js";
import { freeSpareFile, isOutOfFiles, MAX_COMMANDS, type Pool, type StartRequest } from "./connections.js";
import { Refused } from "./errors.js";
import type { Json } from "./json.js";
import { type Answer, Multiplexer } from "./multiplexer.js";
import { open } from "./stream.js";
import { setTimeout, sleepInBackground } from "./timers.js";

const MAX_ANSWER_LENGTH = 8 << 20;
/** A longer body could make the node close a stream, which others share. */
const MAX_STREAM_BODY_LENGTH = 64 << 10;
/** How long a node whose stream has failed is not asked for another. */
const NO_STREAM_MS = 5000;
/** How often a waiting request asks again if it gets neither a connection of its own nor a stream. */
const ASK_EVERY_MS = 1000;

export interface Request {
  method: string;
  path: string;
  body?: Json;
  pool: Pool;
  /** How long the node may hold back its answer to a waiting acquire. */
  pollMs?: number;
}

export class Transport {
  readonly #start: StartRequest;
  /** By node. An entry resolves to undefined while the node offers no stream. */
  readonly #streams = new Map<string, Promise<Multiplexer | undefined>>();
  /** The nodes whose streams are open. */
  readonly #streaming = new Set<string>();
  #commands = 0;
  /** The leader's URL according to the last answer. */
  leader = "";

  constructor(start: StartRequest) {
    this.#start = start;
  }

  /** Returns the body of the answer. It rejects with Refused if that is a problem. */
  async send(address: string, request: Request, signal: AbortSignal): Promise<Json> {
    const { status, body } = await unlessAborted(this.#route(address, request, signal), signal);
    if (status >= 300) throw new Refused(body);
    return body;
  }

  async #route(address: string, request: Request, signal: AbortSignal): Promise<Answer> {
    const { method, path, body, pool, pollMs = 0 } = request;
    if (pool !== "commands") return this.#overHTTP(address, request, signal);
    // An open stream costs far less than HTTP. One request at a time stays with HTTP, which names the leader.
    const maxCommands = this.#streaming.has(address) ? 1 : MAX_COMMANDS;
    if (this.#commands < maxCommands || JSON.stringify(body ?? {}).length > MAX_STREAM_BODY_LENGTH) {
      this.#commands++;
      return this.#overHTTP(address, request, signal).finally(() => this.#commands--);
    }
    const stream = await this.#streamTo(address);
    if (stream) return stream.send({ method, path, body }, pollMs, signal);
    const answer = await this.#overHTTP(address, { ...request, pool: "queue", pollMs: request.pollMs && 0 }, signal);
    if (answer.status === 202) await sleepInBackground(Math.min(pollMs, ASK_EVERY_MS));
    return answer;
  }

  #streamTo(address: string): Promise<Multiplexer | undefined> {
    const forget = (hasFailed: boolean): undefined => {
      this.#streaming.delete(address);
      if (!hasFailed) return void this.#streams.delete(address);
      this.#streams.set(address, Promise.resolve(undefined));
      setTimeout(() => forget(false), NO_STREAM_MS).unref();
    };
    const stream = this.#streams.get(address) ?? open(this.#start, address).then((socket) => {
      const opened = new Multiplexer(socket);
      this.#streaming.add(address);
      void opened.closed.then(forget);
      return opened;
    }, () => forget(true));
    this.#streams.set(address, stream);
    return stream;
  }

  async #overHTTP(address: string, request: Request, signal: AbortSignal): Promise<Answer> {
    signal.throwIfAborted();
    const { method, path, body, pool, pollMs } = request;
    const data = JSON.stringify(pollMs === undefined ? body : { ...body, poll: `${Math.ceil(pollMs)}ms` });
    const outgoing = this.#start(method, address + path, { "Content-Type": "application/json" }, pool);
    const abort = (): void => void outgoing.destroy(new Error("no answer"));
    signal.addEventListener("abort", abort);
    try {
      return await this.#read(await new Promise<http.IncomingMessage>((resolve, reject) => {
        outgoing.on("response", resolve).on("error", reject).end(data);
      }));
    } catch (error) {
      if (pool === "keepalives" && isOutOfFiles(error) && freeSpareFile()) {
        return this.#overHTTP(address, request, signal);
      }
      throw error;
    } finally {
      signal.removeEventListener("abort", abort);
    }
  }

  async #read(response: http.IncomingMessage): Promise<Answer> {
    if (!response.headers["lockd-node"]) {
      response.destroy();
      throw new Error(`status ${response.statusCode} from something that is not lockd`);
    }
    let text = "";
    for await (const part of response.setEncoding("utf8")) {
      if ((text += part).length > MAX_ANSWER_LENGTH) break;
    }
    this.leader = String(response.headers["lockd-leader"] ?? "");
    return { status: response.statusCode!, body: JSON.parse(text) };
  }
}
