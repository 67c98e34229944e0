"""The proxy that HTTP_PROXY, HTTPS_PROXY and NO_PROXY prescribe."""

from __future__ import annotations

import asyncio
import base64
import ipaddress
import os
import socket
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import SplitResult, unquote, urlsplit

from ._cluster import is_loopback
from ._dial import close_socket, dial, host_and_port

MAX_HEAD_BYTES = 16 << 10


class Proxy(NamedTuple):
    variable: str
    address: str

    def __str__(self) -> str:
        return f"the proxy {self.address.rpartition('@')[2]} that {self.variable} names"

    def __repr__(self) -> str:
        return str(self)  # without the password

    @property
    def _url(self) -> SplitResult:
        with suppress(ValueError):  # its message may repeat a part of the password
            url = urlsplit(self.address if "://" in self.address else "http://" + self.address, allow_fragments=False)
            host_and_port(url)
            return url
        raise ValueError("its URL is not valid; percent-encode the special characters of a password")

    def headers(self) -> dict[str, str]:
        if self._url.username is None:
            return {}
        secret = unquote(f"{self._url.username}:{self._url.password or ''}")
        return {"Proxy-Authorization": "Basic " + base64.b64encode(secret.encode()).decode()}

    async def dial(self, node: SplitResult) -> socket.socket:
        """Returns a connection to the proxy. For HTTPS, it is a tunnel to the node."""
        if self._url.scheme != "http":
            raise ValueError("only a proxy with http:// can be used")
        raw = await dial(self._url)
        try:
            if node.scheme == "https":
                await self._tunnel(raw, *host_and_port(node))
            return raw
        except BaseException:
            close_socket(raw)
            raise

    async def _tunnel(self, raw: socket.socket, host: str, port: int) -> None:
        target = f"[{host}]:{port}" if ":" in host else f"{host.encode('idna').decode()}:{port}"
        lines = [f"CONNECT {target} HTTP/1.1", f"Host: {target}", *map(": ".join, self.headers().items()), "", ""]
        loop, head = asyncio.get_running_loop(), b""
        try:
            await loop.sock_sendall(raw, "\r\n".join(lines).encode())
            while b"\r\n\r\n" not in head and len(head) < MAX_HEAD_BYTES and (more := await loop.sock_recv(raw, 4096)):
                head += more
        finally:
            loop.remove_reader(raw)  # at once, because the next socket may get its number
        if head[9:10] != b"2":
            raise ConnectionError(f"status {head[9:12].decode('latin-1')}" if head else "it has closed the connection")


def variable(name: str) -> tuple[str, str]:
    """Returns the spelling that is set, and its value."""
    is_from_request = name == "HTTP_PROXY" and "REQUEST_METHOD" in os.environ  # CGI
    spelling = name if os.getenv(name) and not is_from_request else name.lower()
    return spelling, os.getenv(spelling, "").strip()


def proxy_for(node: SplitResult) -> Proxy | None:
    proxy, (host, port) = Proxy(*variable(node.scheme.upper() + "_PROXY")), host_and_port(node)
    if not proxy.address or is_loopback(host):
        return None
    exceptions = variable("NO_PROXY")[1].lower().replace(",", " ").split()
    return None if any(covers(entry.removesuffix(f":{port}"), host) for entry in exceptions) else proxy


def covers(entry: str, host: str) -> bool:
    with suppress(ValueError):
        return ipaddress.ip_address(host) in ipaddress.ip_network(entry.strip("[]"), strict=False)
    return entry == "*" or ("." + host).endswith("." + entry.lstrip("*.").rstrip("."))
