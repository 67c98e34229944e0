// Sends one request to one node.
import type http from "node:http";
import type { Answer, Attempt, Request } from "./attempt.js";
import { awake } from "./clock.js";
import { freeSpareFile, isOutOfFiles, limitDial, MAX_COMMANDS, type StartRequest } from "./connections.js";
import { Refused } from "./errors.js";
import type { Json } from "./json.js";
import { ATTEMPT_MS } from "./limits.js";
import { SilenceDetector } from "./silence.js";
import { Stream } from "./stream.js";
import { setTimeout, sleepInBackground } from "./timers.js";
import { handshake } from "./websocket.js";

const MAX_ANSWER_LENGTH = 8 << 20;
/** A longer body could make the node close a stream, which others share. */
const MAX_STREAM_BODY_LENGTH = 64 << 10;
/** How long a node whose stream has failed is not asked for another. */
const NO_STREAM_MS = 5000;
/** That many commands within BUSY_MS open a stream, over which a command costs far less than over HTTP. */
const BUSY_COMMANDS = 32;
const BUSY_MS = 1000;
/** How often a waiting request asks again if it gets neither a connection of its own nor a stream. */
const ASK_EVERY_MS = 1000;

/** A node's stream for commands. */
interface StreamSlot {
  /** It resolves when the handshake has succeeded or failed. */
  ready: Promise<void>;
  stream?: Stream;
}

export class Transport {
  readonly silence = new SilenceDetector();
  readonly #start: StartRequest;
  /** By node. After a failure, the slot stays empty for NO_STREAM_MS. */
  readonly #slots = new Map<string, StreamSlot>();
  /** The attempts that may be waiting in a queue. */
  readonly #waiting = new Set<Attempt>();
  /** How many commands are using a connection of their own. */
  #commands = 0;
  /** How many commands were sent over HTTP since a time by the clock `awake`. */
  #recent = { since: -Infinity, commands: 0 };
  /** The leader's URL according to the last answer. */
  leader = "";

  constructor(start: StartRequest) {
    this.#start = start;
  }

  /** Returns the body of the answer. It rejects with Refused if that is a problem. */
  async send(attempt: Attempt): Promise<Json> {
    this.#route(attempt).catch((error) => attempt.abort(error));
    if (attempt.request.pollMs !== undefined) this.#waiting.add(attempt);
    try {
      const { status, body } = await attempt.answer;
      if (status >= 300) throw new Refused(body);
      return body;
    } finally {
      this.#waiting.delete(attempt);
    }
  }

  /**
   * Streams and waiting requests last only as long as their API token (rule 16). So the waiting requests are
   * repeated, and the present streams get no further request, which closes them after their last response.
   */
  retireToken(): void {
    this.#slots.clear();
    for (const attempt of this.#waiting) attempt.abort(new Error("the credentials have changed"));
  }

  async openStream(address: string, isWanted = (): boolean => false): Promise<Stream> {
    const stream = new Stream(await handshake(this.#start, address, isWanted));
    void stream.closed.then((reason) => {
      if (reason === "silent") this.silence.noteSilence(address, awake() - ATTEMPT_MS);
    });
    return stream;
  }

  async #route(attempt: Attempt): Promise<void> {
    const { address, request } = attempt;
    if (request.pool !== "commands") return attempt.resolve(await this.#overHTTP(attempt, request));
    const wantsStream = this.#slots.get(address)?.stream || this.#commands >= MAX_COMMANDS;
    if (!wantsStream || JSON.stringify(request.body ?? {}).length > MAX_STREAM_BODY_LENGTH) {
      this.#openStreamIfBusy(attempt);
      this.#commands++;
      return attempt.resolve(await this.#overHTTP(attempt, request).finally(() => this.#commands--));
    }
    const slot = this.#slots.get(address) ?? this.#openSlot(address);
    if (!slot.stream) await slot.ready;
    if (slot.stream) {
      this.leader = slot.stream.leader || this.leader;
      return slot.stream.send(attempt);
    }
    const answer = await this.#overHTTP(attempt, { ...request, pool: "queue", pollMs: request.pollMs && 0 });
    if (answer.status === 202) await sleepInBackground(Math.min(request.pollMs ?? 0, ASK_EVERY_MS));
    attempt.resolve(answer);
  }

  #openStreamIfBusy({ address, startedAt }: Attempt): void {
    if (startedAt - this.#recent.since > BUSY_MS) this.#recent = { since: startedAt, commands: 0 };
    this.#recent.commands++;
    const isBusy = this.#recent.commands >= BUSY_COMMANDS;
    if (isBusy && !this.#slots.has(address)) this.#openSlot(address);
  }

  #openSlot(address: string): StreamSlot {
    const remove = (): void => {
      if (this.#slots.get(address) === slot) this.#slots.delete(address);
    };
    const suspend = (): void => {
      slot.stream = undefined;
      setTimeout(remove, NO_STREAM_MS).unref();
    };
    const fill = (stream: Stream): void => {
      slot.stream = stream;
      void stream.closed.then((reason) => (reason === "unused" ? remove() : suspend()));
    };
    const slot: StreamSlot = { ready: this.openStream(address).then(fill, suspend) };
    this.#slots.set(address, slot);
    return slot;
  }

  async #overHTTP(attempt: Attempt, request: Request): Promise<Answer> {
    if (attempt.isAborted) return attempt.answer;
    const { method, path, body, pool, pollMs, dialMs } = request;
    const data = JSON.stringify(pollMs === undefined ? body : { ...body, poll: `${Math.ceil(pollMs)}ms` });
    const headers = { "Content-Type": "application/json" };
    const outgoing = this.#start(method, attempt.address + path, headers, pool);
    attempt.onAbort = () => outgoing.destroy(new Error("no answer"));
    outgoing.on("socket", (socket) => {
      attempt.socket = socket;
      if (dialMs) limitDial(socket, attempt.address, dialMs);
    });
    try {
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
        outgoing.on("response", resolve).on("error", reject).end(data);
      });
      this.silence.noteResponse(attempt, response.socket);
      return await this.#read(response);
    } catch (error) {
      if (pool === "keepalives" && isOutOfFiles(error) && freeSpareFile()) {
        return await this.#overHTTP(attempt, request);
      }
      throw error;
    } finally {
      attempt.onAbort = undefined;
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
