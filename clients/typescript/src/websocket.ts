// The handshake and the frames of a WebSocket (RFC 6455).
import { hash, randomBytes, randomInt } from "node:crypto";
import type { Socket } from "node:net";
import type { StartRequest } from "./connections.js";
import { ATTEMPT_MS, MAX_HANDSHAKE_MS } from "./limits.js";
import { clearTimeout, setTimeout } from "./timers.js";

export enum Opcode { Text = 1, Close = 8, Ping = 9, Pong = 10 }

/** The server proves that it has read the handshake with a hash of the key and this text. */
const ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const FINAL = 0x80;
const MASKED = 0x80;
/** In place of a length, these announce one of 16 or 64 bits. */
const [LENGTH_16, LENGTH_64] = [126, 127];
/** A message may contain many responses. */
const MAX_MESSAGE_BYTES = 64 << 20;

const headerSize = (lengthCode: number): number => (lengthCode === LENGTH_64 ? 10 : lengthCode === LENGTH_16 ? 4 : 2);

export async function handshake(start: StartRequest, address: string, isWanted: () => boolean): Promise<Socket> {
  const key = randomBytes(16).toString("base64");
  const request = start("GET", address + "/v1/stream", {
    Connection: "Upgrade",
    Upgrade: "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": key,
  }, "streams");
  let waitedMs = 0;
  const check = (): void => {
    waitedMs += ATTEMPT_MS;
    if (isWanted() && waitedMs < MAX_HANDSHAKE_MS) timer.refresh();
    else request.destroy();
  };
  const timer = setTimeout(check, ATTEMPT_MS).unref();
  return new Promise<Socket>((resolve, reject) => {
    request.on("upgrade", (response, stream, head) => {
      if (response.headers["sec-websocket-accept"] !== hash("sha1", key + ACCEPT_SUFFIX, "base64")) {
        stream.destroy();
        return reject(new Error("the response to the handshake has a wrong Sec-WebSocket-Accept"));
      }
      stream.unshift(head);
      resolve(stream.on("error", reject).unref());
    });
    request.on("response", (response) => response.destroy()).on("error", reject).on("close", reject).end();
  }).finally(() => clearTimeout(timer));
}

export function frame(opcode: Opcode, payload: Buffer): Buffer {
  const { length } = payload;
  const lengthCode = length < 1 << 16 ? Math.min(length, LENGTH_16) : LENGTH_64;
  const maskAt = headerSize(lengthCode);
  const bytes = Buffer.allocUnsafe(maskAt + 4 + length);
  bytes[0] = FINAL | opcode;
  bytes[1] = MASKED | lengthCode;
  if (lengthCode === LENGTH_16) bytes.writeUInt16BE(length, 2);
  if (lengthCode === LENGTH_64) bytes.writeBigUInt64BE(BigInt(length), 2);
  bytes.writeUInt32BE(randomInt(2 ** 32), maskAt);
  for (let i = 0; i < length; i++) bytes[maskAt + 4 + i] = payload[i] ^ bytes[maskAt + (i % 4)];
  return bytes;
}

/** Turns a server's bytes into messages. A proxy may split a message, and put control frames between the parts. */
export class MessageReader {
  #unread: Buffer = Buffer.alloc(0);
  #fragments: Buffer[] = [];
  #fragmentBytes = 0;

  /** Yields the control frames and the messages that chunk completes. It throws if a message is too long. */
  *read(chunk: Buffer): Generator<[Opcode, Buffer]> {
    this.#unread = this.#unread.length > 0 ? Buffer.concat([this.#unread, chunk]) : chunk;
    for (;;) {
      const first = this.#unread[0];
      const payload = this.#takeFrame();
      if (!payload) return;
      const opcode = first & 0x0f;
      if (opcode >= Opcode.Close) {
        yield [opcode, payload];
        continue;
      }
      this.#fragments.push(payload);
      this.#fragmentBytes += payload.length;
      if (first & FINAL) {
        this.#fragmentBytes = 0;
        yield [Opcode.Text, Buffer.concat(this.#fragments.splice(0))];
      }
    }
  }

  /** Removes the next frame and returns its payload, if all of it has arrived. */
  #takeFrame(): Buffer | undefined {
    const bytes = this.#unread;
    const start = headerSize(bytes[1]);
    if (bytes.length < start) return undefined;
    let length = bytes[1];
    if (length === LENGTH_16) length = bytes.readUInt16BE(2);
    else if (length === LENGTH_64) length = Number(bytes.readBigUInt64BE(2));
    if (this.#fragmentBytes + length > MAX_MESSAGE_BYTES) throw new RangeError("the message is too long");
    if (bytes.length < start + length) return undefined;
    this.#unread = bytes.subarray(start + length);
    return bytes.subarray(start, start + length);
  }
}
