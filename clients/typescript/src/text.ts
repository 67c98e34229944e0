// Reads files that a person may have saved, as internal/textfile does for Go.
import { readFileSync } from "node:fs";
import { LockdError } from "./errors.js";

/**
 * Reads UTF-8, UTF-16 or UTF-32, without byte order marks and with line feeds as line ends. Throws a
 * LockdError if UTF-16 or UTF-32 is broken. Invalid UTF-8 becomes U+FFFD, because it does no harm between
 * two certificates.
 */
export function readText(path: string): string {
  const raw = readFileSync(path);
  try {
    return decode(raw).replace(/\r\n?/g, "\n").replace(/^\ufeff+/gm, "");
  } catch {
    throw new LockdError(`${path}: the file is cut off or mixes encodings: save it as UTF-8`);
  }
}

function decode(raw: Buffer): string {
  for (const [width, read] of [[4, "readUIntLE"], [4, "readUIntBE"], [2, "readUIntLE"], [2, "readUIntBE"]] as const) {
    const first = raw.length < width ? 0 : raw[read](0, width);
    if (first !== 0xfeff && (first === 0 || first > 0xff)) continue;
    if (/\n\0*[ -~]{8,}\r?\n/.test(raw.toString("latin1"))) throw new RangeError("a line in UTF-8 was appended");
    let text = "";
    for (let at = 0; at < raw.length; at += width) text += String.fromCodePoint(raw[read](at, width));
    if (/\p{Surrogate}/u.test(text)) throw new RangeError("half of a surrogate pair");
    return text;
  }
  return raw.toString("utf8");
}
