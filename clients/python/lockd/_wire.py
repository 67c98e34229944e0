"""The bytes of one connection, with or without TLS.

asyncio's streams would need a task for each request, and three more rounds of the event loop for each response.
Here a generator reads, and goes on in the callback that has received its bytes.
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from contextlib import suppress
from typing import Any, Generator, TypeVar

from ._dial import close_socket, sockets

T = TypeVar("T")
Reading = Generator[None, None, T]  # it yields when it needs more bytes

MAX_ANSWER_BYTES = 8 << 20
MAX_LINE_BYTES = 64 << 10
READ_BYTES = 16 << 10  # a whole record of TLS


class Wire:
    """It closes when a reading fails or is given up, because nobody knows then where the next message begins."""

    def __init__(self, raw: socket.socket) -> None:
        self._raw, self._loop = raw, asyncio.get_running_loop()
        self._tls: ssl.SSLObject | None = None
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._unsent = bytearray()
        self._reading: tuple[Reading[Any], asyncio.Future[Any]] | None = None
        self._is_secure = False
        self._failure: OSError | None = None
        self.received = bytearray()
        self.is_open = True
        with suppress(OSError):  # the connection has been reset, as the first read will say
            raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._loop.add_reader(raw, self._receive)

    def close(self) -> None:
        self.is_open = False
        if self._raw in sockets:  # else it is closed, or belongs to the parent process
            self._loop.remove_reader(self._raw)
            self._loop.remove_writer(self._raw)
            close_socket(self._raw)
            if self._reading:
                self._loop.call_soon(self._go_on)

    def read(self, reading: Reading[T]) -> asyncio.Future[T]:
        """Returns the future result of a reading. There is one at a time. Ending the future closes the wire."""
        future: asyncio.Future[T] = self._loop.create_future()
        future.add_done_callback(self._abandon)
        self._reading = reading, future
        self._go_on()
        return future

    def write(self, data: bytes) -> None:
        """Neither blocks nor fails. The reading learns of a failure."""
        try:
            if self._tls and self.is_open:
                self._tls.write(data)
                data = self._outgoing.read()
            self._send(data)
        except OSError as error:
            self._fail(error)

    def handshake(self, context: ssl.SSLContext, host: str | None) -> Reading[None]:
        tls = self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        while not self._is_secure:
            try:
                tls.do_handshake()
                self._is_secure = True
            except ssl.SSLWantReadError:
                pass
            finally:
                self._send(self._outgoing.read())
            if not self._is_secure:
                yield from self.more()
        self._decrypt(tls)

    def more(self) -> Reading[None]:
        """Waits until something has arrived, or the connection is closed. The next call then raises."""
        if not self.is_open:
            raise self._failure or EOFError("the connection was closed")
        yield

    def exactly(self, size: int) -> Reading[bytearray]:
        while len(self.received) < size:
            yield from self.more()
        data = self.received[:size]
        del self.received[:size]
        return data

    def until(self, end: bytes) -> Reading[bytearray]:
        """Reads up to `end`, and includes it."""
        while (found := self.received.find(end)) < 0:
            if len(self.received) > MAX_LINE_BYTES:
                raise ValueError("the response has a line that is too long")
            yield from self.more()
        data = self.received[:found + len(end)]
        del self.received[:len(data)]
        return data

    def _abandon(self, _: object) -> None:
        self.close()
        if self._reading and self._reading[1].done():
            self._reading[0].close()  # else the thread that frees the generator would run it; see _garbage.py

    def _fail(self, error: OSError) -> None:
        self._failure = self._failure or error
        self.close()

    def _send(self, data: bytes) -> None:
        if self._unsent:
            self._unsent += data
        elif data and self.is_open:
            self._unsent += data
            if not self._send_some():
                self._loop.add_writer(self._raw, self._send_rest)

    def _send_some(self) -> bool:
        """Reports whether nothing is left to send."""
        try:
            del self._unsent[:self._raw.send(self._unsent)]
        except BlockingIOError:
            pass
        except OSError as error:
            self._fail(error)
        return not self._unsent or not self.is_open

    def _send_rest(self) -> None:
        if self._send_some() and self.is_open:
            self._loop.remove_writer(self._raw)

    def _receive(self) -> None:
        try:
            if not (data := self._raw.recv(READ_BYTES)) or len(self.received) > 2 * MAX_ANSWER_BYTES:
                self.close()
            elif not self._tls:
                self.received += data
            else:
                self._incoming.write(data)
                if self._is_secure:
                    self._decrypt(self._tls)
        except BlockingIOError:
            return
        except OSError as error:
            self._fail(error)
        self._go_on()

    def _decrypt(self, tls: ssl.SSLObject) -> None:
        try:
            while self._incoming.pending:
                if not (data := tls.read(READ_BYTES)):
                    return self.close()
                self.received += data
        except ssl.SSLWantReadError:
            pass
        if self._outgoing.pending:  # the node has asked for new keys
            self._send(self._outgoing.read())

    def _go_on(self) -> None:
        if not self._reading or self._reading[1].done():
            return
        reading, future = self._reading
        try:
            next(reading)
        except StopIteration as end:
            self._reading = None
            future.remove_done_callback(self._abandon)
            future.set_result(end.value)
        except Exception as error:
            self._reading = None
            future.set_exception(error)
            self.close()
