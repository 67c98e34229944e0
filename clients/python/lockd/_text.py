"""Reads files that a person may have saved."""

from __future__ import annotations

import re

from ._errors import Error

MAX_BYTES = 4 << 20


def read_bytes(path: str) -> bytes:
    """Reads a file, which may be a pipe or a device. It raises Error for more than MAX_BYTES."""
    with open(path, "rb") as file:
        raw = file.read(MAX_BYTES + 1)
    if len(raw) > MAX_BYTES:
        raise Error(f"{path} is too large: at most {MAX_BYTES} bytes are allowed")
    return raw


def decode(path: str, raw: bytes) -> str:
    """Decodes UTF-8, without byte order marks and with line feeds as line ends. It raises Error for other text."""
    refusal = f"{path}: the text is not valid; save the file as UTF-8"
    try:
        text = raw.decode("utf-8")
    except UnicodeDecodeError:
        raise Error(refusal) from None  # the cause contains `raw`, which may be secret
    if "\0" in text:  # UTF-16 and UTF-32 without a byte order mark can be valid UTF-8
        raise Error(refusal)
    text = re.sub("\r\n?", "\n", text)
    return re.sub("(?m)^\ufeff+", "", text)  # in a bundle of CAs, each part may begin with a mark
