"""Gets a request to a node that answers it."""

from __future__ import annotations

import http.client
import io
import ipaddress
import json
import os
import random
import socket
import ssl
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Callable, NamedTuple, Sequence
from urllib.parse import urlsplit

from ._errors import Error, Refused, Unavailable

LOCAL_CLUSTER = ["http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430"]
ATTEMPT = 2.5  # for one node to answer; twice as long once all have been tried
AVOID = 10.0  # how long a leader that has failed is asked only after the others
MAX_ANSWER_BYTES = 8 << 20
MAX_IDLE_CONNECTIONS = 16
# After these, another node or a later attempt may succeed.
RETRY_CODES = {"no_leader", "outcome_unknown", "shutting_down", "internal", "overloaded",
               "unauthenticated", "not_found", "method_not_allowed"}


def now() -> float:
    """Reads a monotonic clock that also runs while the machine is suspended (rule 8)."""
    clock = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
    return time.monotonic() if clock is None else time.clock_gettime(clock)


def read_credentials(source: str) -> dict[str, Any]:
    text = source.strip().lstrip("\ufeff")
    try:
        found = json.loads(text if text.startswith("{") else Path(source).read_bytes())
        return {**found, "token": found["token"]}
    except (OSError, ValueError, KeyError, TypeError) as error:
        why = getattr(error, "strerror", "cut off or something else")  # never the token
    raise Error(f"credentials: {why}; use the file that `lockctl user add` has written, or its content")


def is_loopback(host: str) -> bool:
    with suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host == "localhost"


class DeadlineReader(io.RawIOBase):
    """Limits the time for a whole answer. A socket's timeout starts again with each byte."""

    def __init__(self, source: socket.socket) -> None:
        self._source, self._file = source, source.makefile("rb", 0)
        self._deadline = now() + (source.gettimeout() or ATTEMPT)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        if (left := self._deadline - now()) <= 0:
            raise TimeoutError("timed out")
        self._source.settimeout(left)
        return self._file.readinto(buffer)


class Response(http.client.HTTPResponse):
    def __init__(self, source: socket.socket, *args: Any, **kwargs: Any) -> None:
        super().__init__(source, *args, **kwargs)
        self.fp = io.BufferedReader(DeadlineReader(source))


class Answer(NamedTuple):
    body: dict[str, Any]
    sent: float  # a moment before the attempt that was answered


class Cluster:
    def __init__(self, addresses: str | Sequence[str] | None, credentials: str | None, timeout: float) -> None:
        self.timeout = timeout
        self._credentials = credentials or os.getenv("LOCKD_CREDENTIALS")
        found = read_credentials(self._credentials) if self._credentials else {}
        self._token: str = found.get("token", "")
        listed = addresses or os.getenv("LOCKD_ADDR", "").strip() or found.get("addresses") or LOCAL_CLUSTER
        if isinstance(listed, str):
            listed = listed.replace(",", " ").split()
        self._failed_at = {address.rstrip("/"): -AVOID for address in listed}
        for address in listed:
            url = urlsplit(address)
            if url.scheme not in ("http", "https") or not url.hostname:
                raise Error(f"the address {address} is not a URL such as https://10.0.0.1:7410")
            if self._token and url.scheme == "http" and not is_loopback(url.hostname):
                raise Error(f"everybody on the way to {address} could read the token: use https://")
        ca_file = os.getenv("LOCKD_CACERT") or None
        self._tls = ssl.create_default_context(cafile=ca_file, cadata=None if ca_file else found.get("ca"))
        self._leader = ""
        self.forget_connections()

    def forget_connections(self) -> None:
        self._mutex = threading.Lock()  # guards _idle
        self._idle: dict[str, list[http.client.HTTPConnection]] = {}

    def pick(self) -> str:
        """Returns the leader, or else the node whose last failure is the oldest."""
        leader = self._leader
        if leader in self._failed_at and now() - self._failed_at[leader] >= AVOID:
            return leader
        return min(self._failed_at, key=self._failed_at.__getitem__)

    def connect(self, address: str, timeout: float) -> http.client.HTTPConnection:
        url = urlsplit(address)
        if url.scheme == "https":
            return http.client.HTTPSConnection(url.netloc, timeout=timeout, context=self._tls)
        return http.client.HTTPConnection(url.netloc, timeout=timeout)

    def headers(self) -> dict[str, str]:
        if not self._credentials:
            return {}
        with suppress(Error):  # the file is being replaced
            self._token = read_credentials(self._credentials)["token"]
        return {"Authorization": "Bearer " + self._token}

    def call(self, method: str, path: str, body: dict[str, Any] | None = None, *,
             attempt: float = ATTEMPT, check: Callable[[], None] = lambda: None) -> Answer:
        """Sends the same bytes to one node after the other. `check` may raise to end that."""
        data = None if body is None else json.dumps({k: v for k, v in body.items() if v}).encode()
        deadline, nodes, attempts = now() + self.timeout, len(self._failed_at), 0
        failures: dict[str, Exception] = {}
        while True:
            check()
            address, sent = self.pick(), now()
            try:
                return Answer(self._send(address, method, path, data, attempt * (1 if attempts < nodes else 2)), sent)
            except Refused as refusal:
                is_wrong_host = refusal.code == "forbidden" and "user" not in refusal.problem
                if refusal.code not in RETRY_CODES and not is_wrong_host:
                    raise
                failures[address] = refusal
                if 2 * sum(isinstance(f, Refused) and f.code == "unauthenticated" for f in failures.values()) > nodes:
                    raise
            except (OSError, ValueError, http.client.HTTPException) as error:
                failures[address] = error
                self.close_idle()  # a restart or a new route has cut those connections, too
            self._failed_at[address] = now()
            attempts += 1
            if now() >= deadline or sum(isinstance(f, ssl.SSLCertVerificationError) for f in failures.values()) == nodes:
                raise Unavailable("no node serves; " + "; ".join(f"{a}: {f}" for a, f in failures.items()))
            if attempts >= nodes:
                time.sleep(min(0.02 * attempts, attempt / 2, 1) * random.uniform(0.5, 1))

    def _send(self, address: str, method: str, path: str, data: bytes | None, timeout: float) -> dict[str, Any]:
        with self._mutex:
            connection = self._idle[address].pop() if self._idle.get(address) else self.connect(address, timeout)
        connection.response_class, is_kept = Response, False
        try:
            if connection.sock:
                connection.sock.settimeout(timeout)
            connection.request(method, urlsplit(address).path + path, data, {"Content-Type": "application/json", **self.headers()})
            response = connection.getresponse()
            if not response.getheader("Lockd-Node"):
                raise ValueError(f"status {response.status} from something that is not lockd")
            body: dict[str, Any] = json.loads(response.read(MAX_ANSWER_BYTES))
            with self._mutex:
                idle = self._idle.setdefault(address, [])
                if is_kept := connection.sock is not None and len(idle) < MAX_IDLE_CONNECTIONS:
                    idle.append(connection)
        finally:
            if not is_kept:
                connection.close()
        self._leader = response.getheader("Lockd-Leader", "")
        if response.status >= 300:
            raise Refused(body)
        return body

    def close_idle(self) -> None:
        with self._mutex:
            while self._idle:
                for connection in self._idle.popitem()[1]:
                    connection.close()
