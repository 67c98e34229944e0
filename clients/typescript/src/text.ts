// Reads files that a person may have saved.
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { LockdError } from "./errors.js";

/** Reads UTF-8, without byte order marks and with line feeds as line ends. Throws a LockdError for other text. */
export function readText(path: string): string {
  const raw = readFileSync(path);
  // UTF-16 and UTF-32 without a byte order mark can be valid UTF-8, but text contains no NUL.
  if (!isUtf8(raw) || raw.includes(0)) throw new LockdError(`${path}: the text is not valid; save the file as UTF-8`);
  // In a bundle of CAs, each part may begin with a mark.
  return raw.toString().replace(/\r\n?/g, "\n").replace(/^\uFEFF+/gm, "");
}
