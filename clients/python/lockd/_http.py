"""HTTP/1.1 on the worker's event loop. The standard library has only a client that blocks."""

from __future__ import annotations

import asyncio
import errno
import json
import socket
import ssl
from contextlib import suppress
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ._cluster import now
from ._worker import after_fork, detach, inherited, wake, worker

MAX_ANSWER_BYTES = 8 << 20
MAX_IDLE = 60.0  # after that, a firewall may have forgotten a connection
MAX_IDLE_CONNECTIONS = 48  # for all clients together
RESOLVE_EVERY = 1.0
NEXT_ADDRESS = 0.25  # how long a host's address may be silent before the next one is tried, too (RFC 8305)
FAILURES = (OSError, ValueError, EOFError, asyncio.LimitOverrunError)  # what a bad node or route can cause


class Response(NamedTuple):
    status: int
    body: dict[str, Any]
    leader: str | None = None


class Host:
    """Resolves a name in a thread. Only the first connection waits for that; later ones use the last result."""

    def __init__(self, name: str, port: int) -> None:
        self._name, self._port = name, port
        self._found: list[Any] = []
        self._error = ""
        self.last_reached: Any = None  # the address that is tried first
        self._is_asking, self._asked_at = False, -RESOLVE_EVERY
        with suppress(OSError):
            self._found = socket.getaddrinfo(name, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
        self._is_numeric = bool(self._found)

    async def resolve(self) -> list[Any]:
        if not self._is_numeric and not self._is_asking and now() - self._asked_at >= RESOLVE_EVERY:
            self._is_asking, self._asked_at = True, now()
            detach(self._ask, "lockd resolver")
        while self._is_asking and not self._found:
            await asyncio.sleep(0.005)
        if not self._found:
            raise OSError(self._error)
        return sorted(self._found, key=lambda found: bool(found[4] != self.last_reached))

    def _ask(self) -> None:
        try:
            self._found = socket.getaddrinfo(self._name, self._port, type=socket.SOCK_STREAM)
        except OSError as error:
            self._error = str(error)
        finally:
            self._is_asking = False


hosts: dict[tuple[str, int], Host] = {}
sockets: set[socket.socket] = set()


async def dial(name: str, port: int) -> socket.socket:
    """Returns a connection to the first address of the host that accepts one."""
    if (name, port) not in hosts:
        hosts[name, port] = Host(name, port)
    host, failure = hosts[name, port], OSError()
    untried = await host.resolve()
    targets: dict[socket.socket, Any] = {}  # of the sockets that are connecting
    try:
        while untried or targets:
            try:
                if untried:
                    family, kind, protocol, _, target = untried.pop(0)
                    targets[begin_connecting(socket.socket(family, kind, protocol), target)] = target
            except OSError as error:
                failure = error
                continue
            for raw in await writable(list(targets), NEXT_ADDRESS if untried else None):
                if not (code := raw.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)):
                    host.last_reached = targets.pop(raw)
                    return raw
                failure = OSError(code, f"cannot connect: {errno.errorcode.get(code)}")
                del targets[raw]
                close_socket(raw)
        raise failure
    finally:
        for raw in targets:
            close_socket(raw)


def begin_connecting(raw: socket.socket, target: Any) -> socket.socket:
    sockets.add(raw)
    try:
        raw.setblocking(False)
        with suppress(BlockingIOError):
            raw.connect(target)
        return raw
    except BaseException:
        close_socket(raw)
        raise


def close_socket(raw: socket.socket) -> None:
    sockets.discard(raw)
    raw.close()


async def writable(raws: list[socket.socket], timeout: float | None) -> set[socket.socket]:
    """Waits until some of `raws` have connected or failed. Unlike loop.sock_connect, it watches none afterwards."""
    def note(raw: socket.socket) -> None:
        ready.add(raw)
        wake(woken)

    loop = asyncio.get_running_loop()
    ready: set[socket.socket] = set()
    woken: asyncio.Future[None] = loop.create_future()
    try:
        for raw in raws:
            loop.add_writer(raw, note, raw)
        await asyncio.wait([woken], timeout=timeout)
    finally:
        for raw in raws:
            loop.remove_writer(raw)
    return ready


class Connection:
    def __init__(self, address: str, raw: socket.socket, reader: asyncio.StreamReader,
                 writer: asyncio.StreamWriter) -> None:
        self.address, self.reader, self.writer, self._raw = address, reader, writer, raw
        self._used_at = now()

    @classmethod
    async def open(cls, address: str, tls: ssl.SSLContext | None) -> Connection:
        url = urlsplit(address)
        is_tls = url.scheme == "https"
        raw = await dial(url.hostname or "", url.port or (443 if is_tls else 80))
        try:
            return cls(address, raw, *await asyncio.open_connection(
                sock=raw, ssl=(tls or True) if is_tls else None, server_hostname=url.hostname if is_tls else None))
        except BaseException:
            sockets.discard(raw)  # the transport closes it
            raise

    @property
    def is_usable(self) -> bool:
        return not self.writer.is_closing() and not self.reader.at_eof() and now() - self._used_at < MAX_IDLE

    def close(self) -> None:
        if self._raw in sockets:
            sockets.discard(self._raw)
            self.writer.transport.abort()

    async def ask(self, method: str, path: str, headers: dict[str, str], data: bytes) -> tuple[int, dict[str, str]]:
        """Sends a request, and reads the status and the headers of its response."""
        url = urlsplit(self.address)
        lines = [f"{method} {url.path}{path} HTTP/1.1", f"Host: {url.netloc.encode('idna').decode()}"]
        lines += [f"{name}: {value}" for name, value in headers.items()]
        if not all(map(str.isprintable, lines)):
            raise ValueError("the address or the token contains a control character")
        self.writer.write("\r\n".join([*lines, "", ""]).encode() + data)
        if not (first := await self.reader.readline()):
            raise ConnectionError("the connection was closed without a response")
        if not first.startswith(b"HTTP/1."):
            raise ValueError("the response is not HTTP")
        found: dict[str, str] = {}
        for _ in range(100):
            if not (line := (await self.reader.readuntil()).strip()):
                return int(first[9:12]), found
            name, _, value = line.decode("latin-1").partition(":")
            found[name.lower()] = value.strip()
        raise ValueError("the response has too many headers")

    async def request(self, method: str, path: str, headers: dict[str, str], body: dict[str, Any] | None) -> Response:
        data = b"" if body is None else json.dumps(body).encode()
        headers = {**headers, "Content-Type": "application/json", "Content-Length": str(len(data))}
        status, found = await self.ask(method, path, headers, data)
        if "lockd-node" not in found:
            raise ValueError(f"status {status} from something that is not lockd")
        answer = json.loads(await self._read_body(found))
        if not isinstance(answer, dict):
            raise ValueError("the response is not a JSON object")
        self._used_at = now()
        if found.get("connection", "").lower() == "close":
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
            await asyncio.sleep(0)  # frees its file
        try:
            return self._take_idle(address) or await Connection.open(address, self._tls)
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


def forget_parent() -> None:
    """Closes a forked process's copies of the sockets. It sends nothing, because the parent still uses them."""
    for raw in sockets:
        raw.close()
    inherited.append(list(idle))
    sockets.clear()
    idle.clear()
    hosts.clear()


worker.on_exit.append(close_idle)
after_fork(forget_parent)
