// Reads files that a person may have saved.
import { isUtf8 } from "node:buffer";
import { closeSync, openSync, readSync } from "node:fs";
import { LockdError } from "./errors.js";

const MAX_BYTES = 4 << 20;

/** Serves all reads, which come ten times a second. Its untouched pages take no memory. */
let space: Buffer | undefined;

/**
 * Reads a file, which may be a pipe or a device. readFileSync would read /dev/zero until memory runs out.
 * The result is valid until the next call.
 */
function readBytes(path: string): Buffer {
  const file = openSync(path, "r");
  try {
    space ??= Buffer.allocUnsafe(MAX_BYTES + 1);
    for (let size = 0; size <= MAX_BYTES; ) {
      const count = readSync(file, space, { offset: size });
      if (count === 0) return space.subarray(0, size);
      size += count;
    }
    throw new LockdError(`${path} is too large: at most ${MAX_BYTES} bytes are allowed`);
  } finally {
    closeSync(file);
  }
}

/** Reads UTF-8, without byte order marks and with line feeds as line ends. Throws a LockdError for other text. */
export function readText(path: string): string {
  const raw = readBytes(path);
  // UTF-16 and UTF-32 without a byte order mark can be valid UTF-8, but text contains no NUL.
  if (!isUtf8(raw) || raw.includes(0)) throw new LockdError(`${path}: the text is not valid; save the file as UTF-8`);
  // In a bundle of CAs, each part may begin with a mark.
  return raw.toString().replace(/\r\n?/g, "\n").replace(/^\uFEFF+/gm, "");
}
