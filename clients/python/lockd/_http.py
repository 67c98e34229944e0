"""HTTP/1.1 on the worker's event loop. The standard library has only a client that blocks."""

from __future__ import annotations

import asyncio
import errno
import json
import socket
import ssl
from contextlib import closing, suppress
from typing import Any, NamedTuple, cast
from urllib.parse import urlsplit

from ._cluster import now
from ._dial import NEXT_ADDRESS, dial, sockets
from ._fork import forgetters, inherited
from ._proxy import Proxy, proxy_for
from ._worker import sleep, worker

MAX_ANSWER_BYTES = 8 << 20
READ_BYTES = 32 << 10
MAX_IDLE = 60.0  # after that, a firewall may have forgotten a connection
MAX_IDLE_CONNECTIONS = 48  # for all clients together
FAILURES = (OSError, ValueError, EOFError, asyncio.LimitOverrunError)  # what a bad node or route can cause


class Response(NamedTuple):
    status: int
    body: dict[str, Any]
    leader: str | None = None


proxied: set[str] = set()  # the addresses that were last reached through a proxy


async def connect(address: str, tls: ssl.SSLContext | None) -> Connection:
    """Connects directly, or through the proxy if that fails or takes long. The way that has worked goes first."""
    if not (proxy := proxy_for(urlsplit(address))):
        return await Connection.open(address, tls, None)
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


class Connection:
    def __init__(self, address: str, raw: socket.socket, reader: asyncio.StreamReader,
                 writer: asyncio.StreamWriter) -> None:
        self.address, self.reader, self.writer, self._raw = address, reader, writer, raw
        url = urlsplit(address)
        self._host, self._prefix, self._used_at = url.netloc.encode("idna").decode(), url.path, now()
        with suppress(AttributeError):  # for each read, asyncio would map and unmap 256 KiB
            cast(Any, writer.transport).max_size = READ_BYTES
        self._relay: Proxy | None = None  # reads the requests, unlike a tunnel

    @classmethod
    async def open(cls, address: str, tls: ssl.SSLContext | None, proxy: Proxy | None) -> Connection:
        url = urlsplit(address)
        is_tls = url.scheme == "https"
        raw = await (proxy.dial(url) if proxy else dial(url))
        try:
            connection = cls(address, raw, *await asyncio.open_connection(
                sock=raw, ssl=(tls or True) if is_tls else None, server_hostname=url.hostname if is_tls else None))
        except BaseException:
            sockets.discard(raw)  # the transport closes it
            raise
        connection._relay = None if is_tls else proxy
        return connection

    @classmethod
    async def open_proven(cls, address: str, tls: ssl.SSLContext | None, proxy: Proxy | None) -> Connection:
        """Is `open`, but fails if the proxy does not reach the node. Without a tunnel, only a request shows that."""
        if proxy and address.lower().startswith("http:") and address not in proxied:
            with closing(await cls.open(address, tls, proxy)) as trial:  # a proxy may serve one request only
                await trial.request("GET", "/v1/leader", {}, None)
        return await cls.open(address, tls, proxy)

    @property
    def is_usable(self) -> bool:
        return not self.writer.is_closing() and not self.reader.at_eof() and now() - self._used_at < MAX_IDLE

    def close(self) -> None:
        if self._raw in sockets:
            sockets.discard(self._raw)
            self.writer.transport.abort()

    async def ask(self, method: str, path: str, headers: dict[str, str], data: bytes) -> tuple[int, dict[str, str]]:
        """Sends a request, and reads the status and the headers of its response."""
        host, path = self._host, self._prefix + path
        if self._relay:
            path, headers = f"http://{host}{path}", {**headers, **self._relay.headers()}
        lines = [f"{method} {path} HTTP/1.1", f"Host: {host}"]
        lines += [f"{name}: {value}" for name, value in headers.items()]
        if not all(map(str.isprintable, lines)):
            raise ValueError("the address or the token contains a control character")
        self.writer.write("\r\n".join([*lines, "", ""]).encode() + data)
        if not (first := await self.reader.read(1)):
            raise ConnectionError("the connection was closed without a response")
        if first != b"H" or await self.reader.readexactly(6) != b"TTP/1.":
            raise ValueError("the response is not HTTP")
        status, *lines = (await self.reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
        fields = (line.partition(":") for line in lines)
        return int(status[2:5]), {name.lower(): value.strip() for name, _, value in fields}

    async def request(self, method: str, path: str, headers: dict[str, str], body: dict[str, Any] | None) -> Response:
        data = b"" if body is None else json.dumps(body).encode()
        headers = {**headers, "Content-Type": "application/json", "Content-Length": str(len(data))}
        status, found = await self.ask(method, path, headers, data)
        if "lockd-node" not in found:
            proxied.discard(self.address)
            raise ValueError(f"status {status} from something that is not lockd")
        answer = json.loads(await self._read_body(found))
        if not isinstance(answer, dict):
            raise ValueError("the response is not a JSON object")
        self._used_at = now()
        if found.get("connection", "").lower() == "close" or self._relay:  # some proxies close it without a word
            self.close()
        return Response(status, answer, found.get("lockd-leader", ""))

    async def _read_body(self, headers: dict[str, str]) -> bytes:
        body = b""
        if "chunked" in headers.get("transfer-encoding", "").lower():
            while size := int((await self.reader.readuntil()).split(b";")[0], 16):
                body += (await self.reader.readexactly(checked_size(size, len(body)) + 2))[:-2]
            while (await self.reader.readuntil()).strip():  # trailers
                pass
        elif "content-length" in headers:
            body = await self.reader.readexactly(checked_size(int(headers["content-length"])))
        else:
            while more := await self.reader.read(65536):
                checked_size(len(more), len(body))
                body += more
        return body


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

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls
        self._needs_reserve = False
        self.reserve: Connection | None = None

    def keep_reserve(self, is_needed: bool) -> None:
        self._needs_reserve = is_needed
        if not is_needed and (connection := self.reserve):
            self.reserve = None
            self.put(connection)
        elif is_needed and not self.reserve:
            self.reserve = self._take_idle(None)

    async def take(self, address: str, is_keepalive: bool, may_borrow: bool) -> Connection:
        """Returns a connection. With `may_borrow`, that is the reserve if the process has no file left."""
        if is_keepalive and self.reserve:
            connection, self.reserve = self.reserve, None
            if connection.address == address and connection.is_usable:
                return connection
            connection.close()
            await sleep(0)  # frees its file
        try:
            return self._take_idle(address) or await connect(address, self._tls)
        except OSError as error:
            if may_borrow and self.reserve and is_out_of_files(error):
                return await self.take(address, True, False)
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
