"""Makes TCP connections."""

from __future__ import annotations

import asyncio
import errno
import os
import random
import socket
from contextlib import suppress
from typing import Any
from urllib.parse import SplitResult, urlsplit

from ._cluster import now
from ._fork import after_fork, forgetters, inherited, notice_fork
from ._loop import sleep, wake
from ._worker import detach, worker

RESOLVE_EVERY = 1.0
LOOKUP_PATIENCE = 0.25  # how long a lookup may take before the last known addresses are used
LOOKUP_POLL = 0.005
REPEAT_AFTER = 1.0  # when a host's first lookup is repeated; after a lost packet, glibc would wait for 5 s
PREFETCH_AGE = 300.0  # how old the latest lookup of a host must be for a prefetch
NEXT_ADDRESS = 0.25  # how long a host's address may be silent before the next one is tried, too (RFC 8305)


class Host:
    """Resolves a name in a thread, by the rule for lookups in clients/DESIGN.md."""

    def __init__(self, name: str, port: int) -> None:
        self._name, self._port = name, port
        self._found: list[Any] = []
        self._error = ""
        self.family = 0  # of the address that was reached last
        self._is_asking, self._asked_at = False, -PREFETCH_AGE
        self._has_repeated = False
        with suppress(OSError):
            self._found = socket.getaddrinfo(name, port, 0, socket.SOCK_STREAM, 0, socket.AI_NUMERICHOST)
        self._is_numeric = bool(self._found)

    def by_family(self) -> list[list[Any]]:
        found = self._found
        families = sorted(dict.fromkeys(each[0] for each in found), key=lambda family: bool(family != self.family))
        return [[each for each in found if each[0] == family] for family in families]

    def refresh(self, max_age: float, may_block: bool) -> None:
        """Starts a lookup, unless the latest one is running or is younger than `max_age`."""
        def give_up() -> None:
            self._is_asking = False

        if not self._is_numeric and not self._is_asking and now() - self._asked_at >= max_age:
            self._is_asking, self._asked_at = True, now()
            detach(self._ask, "lockd resolver", None if may_block else give_up)

    async def resolve(self, lane: int) -> list[Any]:
        """Returns the addresses, by turns of IPv4 and IPv6. Those of the lane come first."""
        self.refresh(RESOLVE_EVERY, may_block=True)
        if self._is_asking and self._found:
            await self._wait_briefly()
        while self._is_asking and not self._found:
            if not self._has_repeated and now() - self._asked_at >= REPEAT_AFTER:
                self._has_repeated = True
                detach(self._ask, "lockd resolver", fallback=lambda: None)
            await sleep(LOOKUP_POLL)
        if not (groups := self.by_family()):
            raise OSError(self._error)
        return [group[(lane + i) % len(group)] for i in range(len(self._found)) for group in groups if i < len(group)]

    async def _wait_briefly(self) -> None:
        placeholder = socket.socket()  # a keepalive may just have freed the last file, which the program must not get
        sockets.add(placeholder)
        try:
            while self._is_asking and now() - self._asked_at < LOOKUP_PATIENCE:
                await sleep(LOOKUP_POLL)
        finally:
            close_socket(placeholder)

    def _ask(self) -> None:
        try:
            found = socket.getaddrinfo(self._name, self._port, 0, socket.SOCK_STREAM)  # eventlet renames the keywords
            known = [each for each in self._found if each in found]  # name servers rotate them
            self._found = list(dict.fromkeys(known + shuffled(found)))
        except (OSError, UnicodeError) as error:
            self._error = str(error)
        finally:
            self._is_asking = False


def shuffled(found: list[Any]) -> list[Any]:
    """Spreads processes over the nodes, even if they seed `random` or fork. The families keep their order."""
    families = [each[0] for each in found]
    return sorted(random.SystemRandom().sample(found, len(found)), key=lambda each: families.index(each[0]))


hosts: dict[tuple[str, int], Host] = {}
sockets: set[socket.socket] = set()


def host_and_port(url: SplitResult) -> tuple[str, int]:
    return url.hostname or "", url.port or (443 if url.scheme == "https" else 80)


def host_of(url: SplitResult) -> Host:
    key = host_and_port(url)
    if key not in hosts:
        hosts[key] = Host(*key)
    return hosts[key]


def prefetch(addresses: list[str]) -> None:
    """Looks up the hosts that are due, in the background, so that a failover needs no name server."""
    for address in addresses:
        with suppress(ValueError):  # a connection reports an invalid name or port
            host_of(urlsplit(address)).refresh(PREFETCH_AGE, may_block=False)


def count_lanes(address: str) -> int:
    """Returns how many nodes are known to share the address. One IPv4 and one IPv6 address count as one."""
    with suppress(KeyError, ValueError):
        return max(map(len, hosts[host_and_port(urlsplit(address))].by_family()))
    return 1


async def dial(url: SplitResult, timeout: float | None = None) -> socket.socket:
    """Returns a connection to the first address of the host that accepts one. The fragment names a lane.

    `timeout` counts from the try of the last address, so it does not limit the lookup.
    """
    host, failure = host_of(url), OSError()
    untried = await host.resolve(int(url.fragment or 0))
    connecting: list[socket.socket] = []
    try:
        while untried or connecting:
            try:
                if untried:
                    family, kind, protocol, _, target = untried.pop(0)
                    connecting.append(begin_connecting(socket.socket(family, kind, protocol), target))
            except OSError as error:
                failure = error
                continue
            ready = await writable(connecting, NEXT_ADDRESS if untried else timeout)
            if not ready and not untried:
                raise TimeoutError("timed out")
            for raw in ready:
                code = raw.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
                connecting.remove(raw)
                if not code:
                    host.family = raw.family
                    return raw
                failure = OSError(code, f"cannot connect: {errno.errorcode.get(code)}")
                close_socket(raw)
        raise failure
    finally:
        for raw in connecting:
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


def disconnect_sockets() -> None:
    """Sends nothing, because a parent may still use them. Their numbers stay valid, because gevent may watch them."""
    with suppress(OSError), socket.socket() as unconnected:
        for raw in sockets:
            with suppress(OSError):
                os.dup2(unconnected.fileno(), raw.fileno(), inheritable=False)


def forget_sockets() -> None:
    """Touches none: if a fork is noticed late, their numbers may belong to other files."""
    inherited.append(sockets.copy())
    sockets.clear()
    hosts.clear()


forgetters.append(forget_sockets)
worker.on_crash.append(disconnect_sockets)
after_fork(disconnect_sockets)
after_fork(notice_fork)
