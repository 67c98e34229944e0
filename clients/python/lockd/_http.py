"""HTTP/1.1 on the worker's event loop. The standard library has only a client that blocks."""

from __future__ import annotations

import asyncio
import errno
import json
import re
import socket
import ssl
from contextlib import closing
from functools import lru_cache
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ._cluster import Cluster, new_context, now
from ._dial import NEXT_ADDRESS, dial
from ._fork import forgetters, inherited
from ._proxy import Proxy, proxy_for
from ._wire import MAX_ANSWER_BYTES, Reading, Wire
from ._worker import worker

HTTP = b"HTTP/1."
USED_HEADERS = re.compile("\n(lockd-node|lockd-leader|connection|content-length|transfer-encoding):(.*)", re.I | re.A)
MAX_IDLE = 60.0  # after that, a firewall may have forgotten a connection
MAX_IDLE_CONNECTIONS = 48  # for all clients together
FAILURES = (OSError, ValueError, EOFError)  # what a bad node or route can cause

encode_json = json.JSONEncoder(separators=(",", ":")).encode
decode_json = json.JSONDecoder().raw_decode


class Response(NamedTuple):
    status: int
    body: dict[str, Any]
    leader: str | None = None


proxied: set[str] = set()  # the addresses that were last reached through a proxy


async def connect(address: str, tls: ssl.SSLContext | None, dial_timeout: float | None = None) -> Connection:
    """Connects directly, or through the proxy if that fails or takes long. The way that has worked goes first."""
    if not (proxy := proxy_for(urlsplit(address))):
        return await Connection.open(address, tls, None, dial_timeout)
    ways = [proxy, None] if address in proxied else [None, proxy]
    tries: dict[Proxy | None, asyncio.Task[Connection]] = {}
    winner = None
    try:
        while not winner and (ways or not all(task.done() for task in tries.values())):
            if ways:
                way = ways.pop(0)
                tries[way] = worker.spawn(Connection.open_proven(address, tls, way))
            await asyncio.wait([task for task in tries.values() if not task.done()],
                               timeout=NEXT_ADDRESS if ways else None, return_when=asyncio.FIRST_COMPLETED)
            winner = next((task for task in tries.values() if task.done() and not task.exception()), None)
    finally:
        for task in tries.values():
            if task is not winner:
                task.add_done_callback(discard)
                task.cancel()
    if winner:
        (proxied.add if winner is tries.get(proxy) else proxied.discard)(address)
        return winner.result()
    for error in (task.exception() for task in tries.values()):
        if error and (is_out_of_files(error) or isinstance(error, ssl.SSLCertVerificationError)):
            raise error
    raise ConnectionError(f"{tries[None].exception()}, and through {proxy}: {tries[proxy].exception()}")


def discard(opening: asyncio.Task[Connection]) -> None:
    if not opening.cancelled() and not opening.exception():
        opening.result().close()


class Connection(Wire):
    def __init__(self, address: str, raw: socket.socket, relay: Proxy | None) -> None:
        """The `relay` reads the requests, unlike a tunnel."""
        url = urlsplit(address)
        self.address, self._relay = address, relay
        self._host, self._prefix, self._used_at = url.netloc.encode("idna").decode(), url.path, now()
        super().__init__(raw)

    @classmethod
    async def open(cls, address: str, tls: ssl.SSLContext | None, proxy: Proxy | None,
                   dial_timeout: float | None = None) -> Connection:
        url = urlsplit(address)
        raw = await (proxy.dial(url) if proxy else dial(url, dial_timeout))
        connection = cls(address, raw, None if url.scheme == "https" else proxy)
        try:
            if url.scheme == "https":
                await connection.read(connection.handshake(tls or new_context(), url.hostname))
        except BaseException:
            connection.close()
            raise
        return connection

    @classmethod
    async def open_proven(cls, address: str, tls: ssl.SSLContext | None, proxy: Proxy | None) -> Connection:
        """Is `open`, but fails if the proxy does not reach the node. Without a tunnel, only a request shows that."""
        if proxy and address.lower().startswith("http:") and address not in proxied:
            with closing(await cls.open(address, tls, proxy)) as trial:  # a proxy may serve one request only
                await trial.read(trial.request("GET", "/v1/leader", {}, None))
        return await cls.open(address, tls, proxy)

    @property
    def is_usable(self) -> bool:
        return self.is_open and not self.received and now() - self._used_at < MAX_IDLE

    def ask(self, method: str, path: str, headers: dict[str, str], data: bytes) -> Reading[tuple[int, dict[str, str]]]:
        """Sends a request, and reads the status and the headers of its response."""
        host, path = self._host, self._prefix + path
        if self._relay:
            path, headers = f"http://{host}{path}", {**headers, **self._relay.headers()}
        self.write(request_head(method, path, host, len(data), *headers.items()) + data)
        while not self.received.startswith(HTTP):
            if not HTTP.startswith(self.received):
                raise ValueError("the response is not HTTP")
            yield from self.more()
        head = (yield from self.until(b"\r\n\r\n")).decode("latin-1")
        return int(head[9:12]), by_name(*USED_HEADERS.findall(head))

    def request(self, method: str, path: str, headers: dict[str, str],
                body: dict[str, Any] | None) -> Reading[Response]:
        data = b"" if body is None else encode_json(body).encode()
        status, found = yield from self.ask(method, path, headers, data)
        if "lockd-node" not in found:
            proxied.discard(self.address)
            raise ValueError(f"status {status} from something that is not lockd")
        if "content-length" in found and "transfer-encoding" not in found:
            text = yield from self.exactly(checked_size(int(found["content-length"])))
        else:
            text = yield from self._read_open_ended(found)
        answer, _ = decode_json(text.decode().lstrip())
        if not isinstance(answer, dict):
            raise ValueError("the response is not a JSON object")
        self._used_at = now()
        if found.get("connection", "").lower() == "close" or self._relay:  # some proxies close it without a word
            self.close()
        return Response(status, answer, found.get("lockd-leader", ""))

    def _read_open_ended(self, headers: dict[str, str]) -> Reading[bytearray]:
        if "chunked" in headers.get("transfer-encoding", "").lower():
            body = bytearray()
            while size := int((yield from self.until(b"\n")).split(b";")[0], 16):
                body += (yield from self.exactly(checked_size(size, len(body)) + 2))[:-2]
            while (yield from self.until(b"\n")).strip():  # trailers
                pass
            return body
        while self.is_open:
            checked_size(len(self.received))
            yield from self.more()
        return (yield from self.exactly(checked_size(len(self.received))))


@lru_cache(maxsize=32)
def request_head(method: str, path: str, host: str, size: int, *headers: tuple[str, str]) -> bytes:
    lines = [f"{method} {path} HTTP/1.1", f"Host: {host}", *map(": ".join, headers),
             "Content-Type: application/json", f"Content-Length: {size}", "", ""]
    if not "".join(lines).isprintable():
        raise ValueError("the address or the token contains a control character")
    return "\r\n".join(lines).encode()


@lru_cache(maxsize=32)
def by_name(*headers: tuple[str, str]) -> dict[str, str]:
    """Returns the headers by their names in lower case. The result is cached, so callers must not change it."""
    return {name.lower(): value.strip() for name, value in headers}


def checked_size(size: int, before: int = 0) -> int:
    if not 0 <= size <= MAX_ANSWER_BYTES - before:
        raise ValueError("the response is too long")
    return size


def is_out_of_files(error: BaseException) -> bool:
    return isinstance(error, OSError) and error.errno in (errno.EMFILE, errno.ENFILE)


idle: dict[Connection, Pool] = {}  # the oldest first


def close_idle(pool: Pool | None = None) -> None:
    for connection in [connection for connection, owner in idle.items() if pool in (None, owner)]:
        del idle[connection]
        connection.close()


class Pool:
    """The connections of one client. While it has locks, one is set aside, so that keepalives need no new file."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._needs_reserve = False
        self.reserve: Connection | None = None

    def keep_reserve(self, is_needed: bool) -> None:
        self._needs_reserve = is_needed
        if not is_needed and (connection := self.reserve):
            self.reserve = None
            self.put(connection)
        elif is_needed and not self.reserve:
            self.reserve = self._take_idle(None)

    def take(self, address: str, is_keepalive: bool) -> Connection | None:
        """Returns a connection if one is open."""
        if is_keepalive and self.reserve:
            connection, self.reserve = self.reserve, None
            if connection.address == address and connection.is_usable:
                return connection
            connection.close()  # frees its file
        return self._take_idle(address)

    async def open(self, address: str, may_borrow: bool, dial_timeout: float | None = None) -> Connection:
        """Returns a new connection. With `may_borrow`, the reserve stands in if the process has no file left."""
        try:
            return await connect(address, self._cluster.tls, dial_timeout)
        except OSError as error:
            if may_borrow and self.reserve and is_out_of_files(error):
                return self.take(address, True) or await self.open(address, False)
            raise

    def put(self, connection: Connection) -> None:
        if not connection.is_usable:
            connection.close()
        elif self._needs_reserve and not self.reserve:
            self.reserve = connection
        else:
            idle[connection] = self
            if len(idle) > MAX_IDLE_CONNECTIONS:
                oldest = next(iter(idle))
                del idle[oldest]
                oldest.close()

    def _take_idle(self, address: str | None) -> Connection | None:
        for connection, owner in reversed(list(idle.items())):
            if owner is self and address in (None, connection.address):
                del idle[connection]
                if connection.is_usable:
                    return connection
                connection.close()
        return None


def forget_idle() -> None:
    inherited.append(list(idle))
    idle.clear()


worker.on_exit.append(close_idle)
forgetters.append(forget_idle)
