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
from functools import partial
from pathlib import Path
from typing import Any, Callable, NamedTuple, Sequence, cast
from urllib.parse import urlsplit

from ._errors import Error, Refused, Unavailable
from ._text import decode

LOCAL_CLUSTER = ["http://127.0.0.1:7410", "http://127.0.0.1:7420", "http://127.0.0.1:7430"]
ATTEMPT = 2.5  # for one node to answer; twice as long once all have been tried
COMMAND = 30.0  # for a node that answers probes to answer a command; it gives up after 25 s
PROBE = 1.5  # how long before the end of an attempt its node is probed
TIMEOUT = 30.0  # the default of Client's timeout
MAX_STALL = 300.0  # how long that default can be extended; nodes exit after such a stall
MAX_IDLE = 60.0  # after that, a firewall may have forgotten a connection
AVOID = 10.0  # how long a leader that has failed is asked only after the others
MAX_ANSWER_BYTES = 8 << 20
MAX_IDLE_CONNECTIONS = 16
# After these, another node or a later attempt may succeed.
RETRY_CODES = {"no_leader", "outcome_unknown", "shutting_down", "internal", "overloaded",
               "unauthenticated", "not_found", "method_not_allowed"}
BROKEN_TEXT = "the file is cut off or mixes encodings: save it as UTF-8"


def now() -> float:
    """Reads a monotonic clock that also runs while the machine is suspended (rule 8)."""
    clock = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))
    return time.monotonic() if clock is None else time.clock_gettime(clock)


def read_credentials(source: str) -> dict[str, Any]:
    text = source.strip().lstrip("\ufeff").lstrip()
    try:
        found = json.loads(text if text.startswith("{") else decode(Path(source).read_bytes()).strip())
        return {**found, "token": found["token"]}
    except UnicodeError:
        why = BROKEN_TEXT
    except (OSError, ValueError, KeyError, TypeError) as error:
        why = getattr(error, "strerror", "cut off or something else")  # never the token
    raise Error(f"credentials: {why}; use the file that `lockctl user add` has written, or its content")


def trust(ca_file: str) -> ssl.SSLContext:
    """Returns a context that trusts the certificates in a PEM file, and no others."""
    raw = Path(ca_file).read_bytes()
    try:
        text = decode(raw)
    except UnicodeError:
        raise Error(f"{ca_file}: {BROKEN_TEXT}") from None
    if "-----BEGIN" not in text:  # without cadata, ssl would trust the system's authorities
        raise Error(f"{ca_file} contains no PEM certificate")
    if text == raw.decode("utf-8", "replace").replace("\r\n", "\n") and os.path.isfile(ca_file):
        return ssl.create_default_context(cafile=ca_file)  # knows more kinds of PEM blocks than cadata
    return ssl.create_default_context(cadata=text.encode("ascii", "ignore").decode())


def is_loopback(host: str) -> bool:
    with suppress(ValueError):
        return ipaddress.ip_address(host).is_loopback
    return host == "localhost"


class DeadlineReader(io.RawIOBase):
    """Limits the time for a whole answer. A socket's timeout starts again with each byte.

    Shortly before the deadline it calls `extend` with it, which returns the new deadline.
    """

    def __init__(self, source: socket.socket, extend: Callable[[float], float] | None) -> None:
        self._source, self._file = source, source.makefile("rb", 0)  # the file keeps the socket open
        self._deadline, self._extend = now() + (source.gettimeout() or ATTEMPT), extend

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while (left := self._deadline - now()) > 0:
            self._source.settimeout(max(left - PROBE, min(left, PROBE / 6)) if self._extend else left)
            with suppress(socket.timeout):
                return self._source.recv_into(buffer)
            if self._extend:
                self._deadline = self._extend(self._deadline)
        raise TimeoutError("timed out")


class Response(http.client.HTTPResponse):
    def __init__(self, source: socket.socket, *args: Any, extend: Callable[[float], float] | None,
                 **kwargs: Any) -> None:
        super().__init__(source, *args, **kwargs)
        self.fp = io.BufferedReader(DeadlineReader(source, extend))


class Answer(NamedTuple):
    body: dict[str, Any]
    sent: float  # a moment before the attempt that was answered


class Cluster:
    def __init__(self, addresses: str | Sequence[str] | None, credentials: str | None, timeout: float | None) -> None:
        self.timeout, self._is_patient = TIMEOUT if timeout is None else timeout, timeout is None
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
        self._tls = trust(ca_file) if ca_file else ssl.create_default_context(cadata=found.get("ca"))
        self._leader = ""
        self._probed: dict[str, tuple[float, bool]] = {}  # when a node answered, and whether it knew a leader
        self.forget_connections()

    def forget_connections(self) -> None:
        self._mutex = threading.Lock()  # guards _idle
        self._idle: dict[str, list[tuple[http.client.HTTPConnection, float]]] = {}  # and since when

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
             attempt: float = ATTEMPT, is_command: bool = True, check: Callable[[], None] = lambda: None,
             on_progress: Callable[[], None] = lambda: None) -> Answer:
        """Sends the same bytes to one node after the other. `check` may raise to end that.

        A command waits for disks, and so would a copy. It therefore stays with a node that answers
        probes. `on_progress` is called while that node knows a leader.
        """
        data = None if body is None else json.dumps({k: v for k, v in body.items() if v}).encode()
        began, nodes, attempts = now(), len(self._failed_at), 0
        deadline = began + self.timeout
        failures: dict[str, Exception] = {}

        def extend(end: float) -> float:
            nonlocal deadline
            check()
            heard, knows_leader = self._probe(address, end - now())
            if knows_leader:
                on_progress()
                if self._is_patient:
                    deadline = max(deadline, min(heard + self.timeout, began + MAX_STALL))
            return max(end, min(heard + ATTEMPT, sent + attempt + COMMAND, deadline))

        while True:
            check()
            address, sent = self.pick(), now()
            timeout = attempt * (1 if attempts < nodes else 2)
            try:
                return Answer(self._send(address, method, path, data, timeout, extend if is_command else None), sent)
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

    def _probe(self, address: str, timeout: float) -> tuple[float, bool]:
        """Returns when the node last answered a probe, and whether it knows a leader. Threads share probes.

        It does not ask for /livez, which a proxy may pass although it delivers nothing else.
        """
        heard, knows_leader = self._probed.get(address, (-ATTEMPT, False))
        if now() - heard < PROBE / 2:
            return heard, knows_leader
        try:
            self._send(address, "GET", "/v1/leader", None, max(timeout, 0.01), None)
            knows_leader = True
        except Refused:
            knows_leader = False
        except (OSError, ValueError, http.client.HTTPException):
            return heard, False
        self._probed[address] = found = now(), knows_leader
        return found

    def _take_connection(self, address: str, timeout: float) -> http.client.HTTPConnection:
        with self._mutex:
            while self._idle.get(address):
                connection, since = self._idle[address].pop()
                if now() - since < MAX_IDLE:
                    return connection
                connection.close()
        return self.connect(address, timeout)

    def _send(self, address: str, method: str, path: str, data: bytes | None, timeout: float,
              extend: Callable[[float], float] | None) -> dict[str, Any]:
        connection, is_kept = self._take_connection(address, timeout), False
        connection.response_class = cast(Any, partial(Response, extend=extend))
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
                    idle.append((connection, now()))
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
                for connection, _ in self._idle.popitem()[1]:
                    connection.close()
