"""Reads files that a person may have saved, as internal/textfile does for Go."""

from __future__ import annotations

import re


def decode(raw: bytes) -> str:
    """Decodes UTF-8, UTF-16 or UTF-32, without byte order marks and with line feeds as line ends.

    Raises UnicodeError if UTF-16 or UTF-32 is broken. Invalid UTF-8 becomes U+FFFD, because it does no
    harm between two certificates.
    """
    for encoding, width in ("utf-32-le", 4), ("utf-32-be", 4), ("utf-16-le", 2), ("utf-16-be", 2):
        if re.fullmatch("[\x01-\xff\ufeff]", raw[:width].decode(encoding, "replace")):
            if re.search(rb"\n\0*[ -~]{8,}\r?\n", raw):
                raise UnicodeError("a line in UTF-8 was appended")
            text = raw.decode(encoding)
            break
    else:
        text = raw.decode("utf-8", "replace")
    return re.sub("(?m)^\ufeff+", "", re.sub("\r\n?", "\n", text))
