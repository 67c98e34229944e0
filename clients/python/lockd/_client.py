"""Each lock has a session of its own. Closing it ends the hold, the waiting request and any late copy of it."""

from __future__ import annotations

import atexit
import logging
import math
import os
import socket
import sys
import threading
import time
import uuid
import weakref
from contextlib import suppress
from typing import Any, Callable, Sequence

from ._cluster import ATTEMPT, Answer, Cluster, now
from ._errors import Error, LockLost, Refused, Unavailable
from ._stream import TICK, watch

POLL = 5.0  # how long a node may hold back its answer to a waiting request
MAX_WAIT = 24 * 3600.0  # the longest wait that the cluster accepts
RELEASE_WAIT = 5.0  # if no node works on a release for that long, it goes on in the background
TAKEN = "it was broken or taken over, or its session has ended"


def duration(seconds: float) -> str | None:
    return f"{math.ceil(seconds * 1000)}ms" if seconds > 0 else None


def printable(text: str) -> str:
    return "".join(filter(str.isprintable, text))[:64]


class Client:
    """A client of one cluster. Any thread may use it, and so may a forked process.

    credentials: a file of `lockctl user add`, or its content. The default is LOCKD_CREDENTIALS.
    addresses: the nodes' URLs. The default is LOCKD_ADDR, else those in the credentials, else the local cluster.
    ttl: how long the locks of a process stay after it has died, 1 s to 24 h.
    lock_delay: how long they stay closed after that, and after a break, up to 60 s.
    timeout: how long a call goes on while no node serves it. The default is 30 s, not counting up to
        5 minutes in which a node is working on the command.
    """

    def __init__(self, addresses: str | Sequence[str] | None = None, *, credentials: str | os.PathLike[str] | None = None,
                 ttl: float = 15, lock_delay: float = 0, timeout: float | None = None) -> None:
        self._cluster = Cluster(addresses, os.fspath(credentials) if credentials else None, timeout)
        self._ttl, self._lock_delay = ttl, lock_delay
        self._start()
        clients.add(self)

    def _start(self) -> None:
        self._cluster.forget_connections()
        self._mutex = threading.Lock()  # guards the next two
        self._held: dict[str, Lock] = {}  # by session
        self._is_watching = False

    def lock(self, *refs: str, shared: bool = False, tree: bool = False, wait: float | None = None,
             reason: str = "", run_id: str = "", latest: bool = False, min_hold: float = 0) -> Lock:
        """Locks all references, such as "prod/db", or none. docs/CLIENTS.md describes the options.

        It waits without end, or for `wait`. It raises Refused or Unavailable, and then nothing
        stays locked or queued. That also holds for KeyboardInterrupt.
        """
        wants = [{"ref": ref, "mode": "shared" if shared else "exclusive", "scope": "tree" if tree else "node"} for ref in refs]
        return self._acquire({"refs": wants, "reason": reason, "min_hold": duration(min_hold)}, wait, run_id, latest)

    def lock_key(self, key: str, *, limit: int = 1, wait: float | None = None,
                 reason: str = "", run_id: str = "", latest: bool = False, min_hold: float = 0) -> Lock:
        """Locks a key, which up to `limit` runs may hold. It waits and fails like `lock`."""
        return self._acquire({"key": key, "limit": limit, "reason": reason, "min_hold": duration(min_hold)}, wait, run_id, latest)

    def _acquire(self, request: dict[str, Any], wait: float | None, run_id: str, latest: bool) -> Lock:
        deadline = now() + (math.inf if wait is None else wait)
        while True:
            lock = Lock(self, run_id or f"python-{uuid.uuid4().hex[:20]}")
            left = deadline - now()
            try:
                lock._acquire({**request, "wait": duration(min(left, MAX_WAIT)), "latest": latest and left > 0})
                with self._mutex:
                    self._held[lock._session] = lock
                    if not self._is_watching:
                        threading.Thread(target=self._watch, name="lockd watch", daemon=True).start()
                        self._is_watching = True
                return lock
            except BaseException as error:
                lock._end()
                problem = error.problem if isinstance(error, Refused) else {}
                has_no_session = isinstance(error, LockLost) or problem.get("code") == "session_not_found"
                waited_most = left > MAX_WAIT and "waited_ms" in problem and problem["code"] == "occupied" and "withdrawn" not in problem
                if latest or not (has_no_session or waited_most):  # with latest, it would supersede newer requests
                    raise
                if now() >= deadline:
                    raise Unavailable("the cluster was too slow, or out of reach, to keep a session alive") from error
            time.sleep(TICK)

    def _watch(self) -> None:
        def lose(session: str) -> None:
            if lock := self._held.get(session):
                lock._lose(TAKEN)

        pause = TICK  # short locks need no stream
        while True:
            time.sleep(pause)
            with self._mutex:
                if not self._held:
                    self._is_watching = False
                    return
            began = now()
            with suppress(OSError, ValueError):
                watch(self._cluster, lambda: set(self._held.copy()), lose)
            pause = TICK if now() - began > 1 else min(2 * pause, ATTEMPT)


class Lock:
    """A lock that Client has acquired. Use it in a `with` statement, or call `release`."""

    run_id: str
    tokens: dict[str, int]
    """The fencing token of each name."""
    slot: int
    """A number below the key's limit that no other holder has."""
    previous: dict[str, str] | None
    """The last holder, if its hold expired or was broken. It may have left its work half done."""

    def __init__(self, client: Client, run_id: str) -> None:
        self.run_id, self.tokens, self.slot, self.previous = run_id, {}, 0, None
        self._client, self._cluster = client, client._cluster
        self._pid, self._thread = os.getpid(), threading.current_thread()
        self._path = self._why_lost = ""
        self._lost, self._released, self._once = threading.Event(), threading.Event(), threading.Lock()
        self._needs_no_session = threading.Event()  # set after the release, which may outlast the TTL
        self._release_until = 0.0  # when `_end` stops waiting
        opened = self._cluster.call("POST", "/v1/sessions", {
            "ttl": duration(client._ttl), "lock_delay": duration(client._lock_delay),
            "client": {"name": printable(os.path.basename(sys.argv[0])), "host": printable(socket.gethostname()), "pid": self._pid}})
        self._session: str = opened.body["id"]
        self._ttl: float = opened.body["ttl_ms"] / 1000
        self._renewed = opened.sent

    @property
    def token(self) -> int:
        """The fencing token, to be sent with each write; the highest, for several names. It raises like `check`."""
        self.check()
        return max(self.tokens.values())

    def check(self) -> None:
        """Raises LockLost unless the lock is held. It reads the clock and sends nothing."""
        self._check_lease()
        if self._why_lost:
            raise self._loss()

    def sleep(self, seconds: float = math.inf) -> None:
        """Is time.sleep, but raises LockLost as soon as the lock is lost or released."""
        deadline = now() + seconds
        self.check()
        while (left := deadline - now()) > 0:
            self._lost.wait(min(left, self._ttl / 50, 0.25))  # a timer stops while the machine is suspended
            self.check()

    def release(self) -> None:
        """Releases the lock. It raises LockLost if the lock was not held until now."""
        with suppress(LockLost):
            self._check_lease()
        self._end()
        if self._why_lost:
            raise self._loss()

    def __enter__(self) -> Lock:
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if kind is None:
            self.release()
        else:
            self._end()  # the block's own exception goes on

    def _acquire(self, request: dict[str, Any]) -> None:
        if now() >= self._renewed + self._ttl / 3:
            # The session was slow to open. Nothing relies on its lease yet, so that may begin anew.
            self._renewed = self._send_keepalive(lambda: None).sent
        threading.Thread(target=self._keep_alive, name="lockd keepalive", daemon=True).start()
        self._path = "/v1/keys" if "key" in request else "/v1/locks"
        request.update(run_id=self.run_id, session=self._session, seq=1, poll=duration(POLL))
        attempt = ATTEMPT + (POLL if request["wait"] else 0)
        while (answer := self._cluster.call("POST", self._path + "/acquire", request, attempt=attempt, check=self.check).body)["result"] == "queued":
            time.sleep(0.02)  # a node that shuts down answers at once
        if answer.get("session") != self._session:
            self._lose(TAKEN)
        self.check()
        grants = answer.get("locks", [answer])
        self.tokens = {grant.get("ref") or grant["key"]: grant["token"] for grant in grants}
        self.slot = answer.get("slot", 0)
        self.previous = next((grant["previous"] for grant in grants if "previous" in grant), None)

    def _check_lease(self) -> None:
        if self._pid != os.getpid():
            raise LockLost("the lock belongs to the parent process; pass its token to the child")
        if self._released.is_set():
            raise self._loss()
        self._check_clock()

    def _check_clock(self) -> None:
        margin = min(self._ttl / 10, 2)  # for the work to stop
        if now() >= self._renewed + self._ttl - margin:
            self._lose("no keepalive was answered in time")
            raise self._loss()

    def _loss(self) -> LockLost:
        return LockLost(f"{', '.join(self.tokens) or 'the place in the queue'} is lost: {self._why_lost or 'it was released'}")

    def _lose(self, why: str) -> None:
        if not self._released.is_set():
            self._why_lost = self._why_lost or why
            self._lost.set()

    def _send_keepalive(self, check: Callable[[], None]) -> Answer:
        return self._cluster.call("POST", f"/v1/sessions/{self._session}/keepalive",
                                  attempt=min(self._ttl / 4, ATTEMPT), is_command=False, check=check)

    def _keep_alive(self) -> None:
        while not self._needs_no_session.wait(max(self._renewed + self._ttl / 3 - now(), min(self._ttl / 20, 1))):
            try:
                kept = self._send_keepalive(self._check_clock)
                self._check_clock()  # a lease that has ended stays so
                self._renewed = kept.sent
                if kept.body.get("lost"):
                    self._lose(TAKEN)
            except LockLost:
                return
            except Error as error:
                if isinstance(error, Refused) and error.code == "session_not_found":
                    return self._lose(TAKEN)

    def _end(self) -> None:
        if self._pid != os.getpid() or not self._once.acquire(blocking=False):
            return
        self._released.set()
        self._lost.set()
        with self._client._mutex:
            self._client._held.pop(self._session, None)
        self._release_until = now() + RELEASE_WAIT
        closer = threading.Thread(target=self._close_session, name="lockd release", daemon=True)
        try:
            closer.start()
        except RuntimeError:  # Python 3.12 starts no thread while it exits
            return self._close_session()
        while closer.is_alive() and (left := self._release_until - now()) > 0:
            closer.join(left)

    def _extend_release(self) -> None:
        if self.tokens:  # a caller whose acquire has failed or was interrupted does not wait longer
            self._release_until = now() + RELEASE_WAIT

    def _close_session(self) -> None:
        gives = [{"key" if self._path == "/v1/keys" else "ref": name, "token": token} for name, token in self.tokens.items()]
        try:
            try:
                if gives:
                    names: dict[str, Any] = gives[0] if len(gives) == 1 else {"refs": gives}
                    body = {**names, "run_id": self.run_id, "session": self._session, "seq": 2}
                    self._cluster.call("POST", self._path + "/release", body, on_progress=self._extend_release)
                    self._extend_release()
            except Refused as refusal:
                if refusal.code in ("not_held", "session_not_found"):
                    self._why_lost = self._why_lost or TAKEN
            finally:
                self._needs_no_session.set()
            with suppress(Refused):
                self._cluster.call("DELETE", "/v1/sessions/" + self._session, on_progress=self._extend_release)
        except Error as error:
            logging.getLogger("lockd").warning("lockd: run %s has not released its lock, which will expire: %s", self.run_id, error)


clients: weakref.WeakSet[Client] = weakref.WeakSet()


@atexit.register
def release_forgotten() -> None:
    """The locks of daemon threads that still work must expire instead, so that the next holder is warned."""
    deadline = now() + RELEASE_WAIT
    for client in list(clients):
        client._cluster.timeout = RELEASE_WAIT
        for lock in client._held.copy().values():
            if now() < deadline and not (lock._thread.daemon and lock._thread.is_alive()):
                lock._end()
                deadline = max(deadline, lock._release_until)


def forget_parent() -> None:
    """A forked process must use neither the connections nor the locks of its parent."""
    for client in clients:
        client._start()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=forget_parent)
