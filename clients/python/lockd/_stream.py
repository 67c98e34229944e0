"""A stream (docs/STREAM.md). It reports lost locks between two keepalives, and carries waiting requests
and the commands of a busy client.

No lease depends on the stream. Without one, the next keepalive reports the loss, and requests poll.
"""

from __future__ import annotations

import asyncio
import base64
import json
import os
from typing import Any, Callable

from ._http import FAILURES, Connection, Response, checked_size, encode_json
from ._wire import Reading
from ._worker import worker

CONTINUATION, TEXT, CLOSE, PING, PONG = 0, 1, 8, 9, 10  # opcodes of RFC 6455
MAX_MESSAGE_BYTES = 128 << 10  # before the last request is added


class Moved(ConnectionError):
    """The client has closed the stream, in order to open another. Its node has not failed."""


def frame(opcode: int, payload: bytes) -> bytes:
    size, mask = len(payload), os.urandom(4)
    if size < 126:
        length = bytes([0x80 | size])
    else:
        length = b"\xfe" + size.to_bytes(2, "big") if size < 1 << 16 else b"\xff" + size.to_bytes(8, "big")
    masked = int.from_bytes(payload, "big") ^ int.from_bytes((mask * (size // 4 + 1))[:size], "big")
    return bytes([0x80 | opcode]) + length + mask + masked.to_bytes(size, "big")


class Stream:
    def __init__(self, connection: Connection, on_loss: Callable[[dict[str, Any]], None]) -> None:
        self.address, self._connection, self._on_loss = connection.address, connection, on_loss
        self.is_open = True
        self.headers: dict[str, str] = {}  # of the handshake; they apply to all requests
        self.heard = worker.awake()
        self._last_id = 0
        self._unanswered: dict[int, asyncio.Future[Response]] = {}
        self._numbers: dict[asyncio.Future[Response], int] = {}
        self._on_queued: dict[int, Callable[[Response], None]] = {}
        self._outbox: list[bytes] = []

    async def greet(self, headers: dict[str, str]) -> None:
        self.headers = headers
        await self._connection.read(self._greet(headers))

    def _greet(self, headers: dict[str, str]) -> Reading[None]:
        status, _ = yield from self._connection.ask("GET", "/v1/stream", {
            "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(), **headers}, b"")
        if status != 101:
            raise ConnectionError(f"status {status} instead of a stream")
        yield from self._read_message()  # hello

    def send(self, method: str, path: str, body: dict[str, Any] | None = None,
             on_queued: Callable[[Response], None] | None = None) -> asyncio.Future[Response]:
        """Returns the final response to a request. Ending the future gives up the response."""
        number = self._last_id = self._last_id + 1
        future = self._unanswered[number] = asyncio.get_running_loop().create_future()
        self._numbers[future] = number
        future.add_done_callback(self._forget)
        if on_queued:
            self._on_queued[number] = on_queued
        self._queue({"id": number, "method": method, "path": path, **({"body": body} if body else {})})
        return future

    def _forget(self, future: asyncio.Future[Response]) -> None:
        number = self._numbers.pop(future)
        self._on_queued.pop(number, None)
        if self._unanswered.pop(number, None):
            self._queue({"id": number, "cancel": True})
        elif not future.cancelled():
            future.exception()  # its caller may have gone

    async def listen(self) -> None:
        try:
            await self._connection.read(self._listen())
        except FAILURES:
            pass
        finally:
            self.close()

    def _listen(self) -> Reading[None]:
        while True:
            for entry in json.loads((yield from self._read_message())):
                if "lost" in entry:
                    self._on_loss(entry["lost"])
                elif entry.get("status", 202) != 202:
                    future = self._unanswered.pop(entry["id"], None)
                    if future and not future.done():
                        response = Response(entry["status"], entry["body"])
                        future.remove_done_callback(self._forget)  # a direct call is cheaper
                        future.set_result(response)
                        self._forget(future)
                elif entry.get("id") in self._on_queued and not self._is_over(entry["id"]):
                    self._on_queued.pop(entry["id"])(Response(202, entry["body"]))

    def _is_over(self, number: int) -> bool:
        return number not in self._unanswered or self._unanswered[number].done()

    def close(self, why: type[ConnectionError] = ConnectionError) -> None:
        self.is_open = False
        self._connection.close()
        while self._unanswered:
            if not (future := self._unanswered.popitem()[1]).done():
                future.set_exception(why("the stream was closed"))

    def _queue(self, request: dict[str, Any]) -> None:
        if not self._outbox:
            asyncio.get_running_loop().call_soon(self._flush)
        self._outbox.append(encode_json(request).encode())

    def _flush(self) -> None:
        requests, self._outbox = self._outbox, []
        first = size = 0
        for end, request in enumerate(requests, 1):
            size += len(request) + 1
            if self.is_open and (size > MAX_MESSAGE_BYTES or end - first == 1000 or end == len(requests)):
                self._connection.write(frame(TEXT, b"[" + b",".join(requests[first:end]) + b"]"))
                first, size = end, 0

    def _read_message(self) -> Reading[bytes]:
        wire, message = self._connection, b""
        while True:
            flags, size = yield from wire.exactly(2)
            if size in (126, 127):
                size = int.from_bytes((yield from wire.exactly(2 if size == 126 else 8)), "big")
            opcode, payload = flags & 0x0F, bytes((yield from wire.exactly(checked_size(size, len(message)))))
            if opcode == CLOSE:
                raise ConnectionError("the node has closed the stream")
            if opcode == PING:
                wire.write(frame(PONG, payload))
            elif opcode in (TEXT, CONTINUATION):
                message += payload
                if flags & 0x80:
                    self.heard = worker.awake()
                    return message
