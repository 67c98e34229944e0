"""Gets a request to a node that answers it."""

from __future__ import annotations

import http.client
import io
import ipaddress
import json
import logging
import os
import random
import re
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
LEARN_EVERY = 4.0  # the shortest time between two questions for the voters
PROXY_TIMEOUT = 1.0  # for finding out whether an address is a proxy
MAX_LEARNED = 8
NODE_URL = re.compile(r"https://([\w.-]+|\[[0-9a-f:.]+\])(:\d{1,5})?", re.ASCII)  # only proxies have paths
OWN_AUTHORITY = "lockd client authority "  # begins the name of a CA that comes from a cluster key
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
        self._given = list(self._failed_at)
        # TLS must keep the token from every host that the cluster's own CA does not vouch for.
        subjects = [str(ca["subject"]) for ca in self._tls.get_ca_certs()] if ca_file or found.get("ca") else []
        self._may_learn = (bool(subjects) and all(f"'commonName', '{OWN_AUTHORITY}" in name for name in subjects)
                           and all(NODE_URL.fullmatch(address.lower()) for address in self._given))
        self._learn_at, self._voters, self._has_warned = 0.0, 0, False
        self._leader = ""
        self._probed: dict[str, tuple[float, bool]] = {}  # when a node answered, and whether it knew a leader
        self.forget_connections()

    def forget_connections(self) -> None:
        self._mutex = threading.Lock()  # guards _idle, _learn_at and changes of _failed_at
        self._idle: dict[str, list[tuple[http.client.HTTPConnection, float]]] = {}  # and since when

    def pick(self) -> str:
        """Returns the leader, or else the node whose last failure is the oldest."""
        leader, failed_at = self._leader, self._failed_at.copy()
        if leader in failed_at and leader in self._given and now() - failed_at[leader] >= AVOID:
            return leader
        best = min(failed_at, key=failed_at.__getitem__)
        if best not in self._given and leader in failed_at and now() - failed_at[leader] >= AVOID:
            return leader  # a learned leader is followed only after the given nodes have failed
        return best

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
        began, attempts = now(), 0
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
            address, sent, nodes = self.pick(), now(), len(self._failed_at)
            timeout = attempt * (1 if attempts < nodes else 2)
            try:
                answer = self._send(address, method, path, data, timeout, extend if is_command else None)
                self._learn_soon(address)
                return Answer(answer, sent)
            except Refused as refusal:
                is_wrong_host = refusal.code == "forbidden" and "user" not in refusal.problem
                if refusal.code not in RETRY_CODES and not is_wrong_host:
                    raise
                failures[address] = refusal
                refused = sum(isinstance(f, Refused) and f.code == "unauthenticated" for f in failures.values())
                if 2 * refused > (self._voters or nodes):
                    raise
            except (OSError, ValueError, http.client.HTTPException) as error:
                failures[address] = error
                self.close_idle()  # a restart or a new route has cut those connections, too
            with self._mutex:
                if address in self._failed_at:  # it may have been forgotten meanwhile
                    self._failed_at[address] = now()
            attempts += 1
            if now() >= deadline or sum(isinstance(f, ssl.SSLCertVerificationError) for f in failures.values()) == nodes:
                raise Unavailable("no node serves; " + "; ".join(f"{a}: {f}" for a, f in failures.items()))
            if attempts >= nodes:
                time.sleep(min(0.02 * attempts, attempt / 2, 1) * random.uniform(0.5, 1))

    def _learn_soon(self, address: str) -> None:
        """Asks a node that has just served for the voters, in the background, if that is due."""
        with self._mutex:
            if not self._may_learn or now() < self._learn_at:
                return
            self._learn_at = now() + LEARN_EVERY
        with suppress(RuntimeError):  # the interpreter is exiting
            threading.Thread(target=self._learn_from, args=[address], name="lockd learn", daemon=True).start()

    def _learn_from(self, address: str) -> None:
        """Replaces the learned nodes with the voters that a node names. If it does not tell, they stay."""
        if not (got := self._ask_for_voters(address, ATTEMPT)):
            return
        is_proxy, voters = got
        given = [own.lower() for own in self._given]
        others, new = [own for own in given if own not in voters], [url for url in voters if url not in given]
        if is_proxy or new and any((got := self._ask_for_voters(own, PROXY_TIMEOUT)) and got[0] for own in others):
            voters = new = []
        with self._mutex:
            # `pick` tries the voters first. The other addresses may be those of machines that are gone.
            in_order = sorted(self._given + new, key=lambda url: url.lower() not in voters)
            self._failed_at = {url: self._failed_at.get(url, -AVOID) for url in in_order}
            self._voters = len(voters)
        if others and 2 * (len(voters) - len(new)) < len(voters) and not self._has_warned:
            self._has_warned = True
            logging.getLogger("lockd").warning(
                "lockd: the given addresses reach too few voters; before the next start, use %s", ",".join(voters))

    def _ask_for_voters(self, address: str, timeout: float) -> tuple[bool, list[str]] | None:
        """Returns whether the address is a proxy's, and the voters' URLs. A failure does not count against the node."""
        with suppress(Error, OSError, ValueError, KeyError, TypeError, AttributeError, http.client.HTTPException):
            got = self._send(address, "GET", "/v1/voters", None, timeout, None)
            voters = list(filter(NODE_URL.fullmatch, dict.fromkeys(url.lower() for url in got["client_urls"])))
            return got["self"].lower() != address.lower(), voters[:MAX_LEARNED]
        return None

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
