"""What Client and AsyncClient have in common. All of it except the `warn_of` methods runs in the worker's thread.

Claims share a session, but not those of one run that might clash. The cluster then keeps them apart as it does
two processes (rule 32).
"""

from __future__ import annotations

import asyncio
import os
import threading
from collections import Counter
from contextlib import suppress
from typing import Any

from ._calls import Call, Caller
from ._cluster import Cluster, now
from ._errors import Error, Refused, Unavailable
from ._fork import forgetters, inherited, notice_fork
from ._http import close_idle
from ._limits import Limit, Overdue, Retry, Slot, Slots
from ._loop import sleep
from ._options import MAX_WAIT, Request, Settings, duration
from ._outcome import CANCELLED, UNCLAIMED
from ._query import Holder, read_holders
from ._session import ANY_TREE, CLIENT_CLOSED, DROP_CHECK, Claim, Session
from ._watch import watch
from ._worker import CRASHED, LINGER, TICK, calling_thread, settle, warn, worker

RELEASE_WAIT = 5.0  # if no node works on a release for that long, it goes on in the background
WITHDRAW_WAIT = 1.0  # how long an interrupted call waits until it has left the queue
OUTAGE_WAIT = 0.5  # how long a close or the exit waits during an outage, if it has no lock to release
CLOSE_WAIT = 2.0  # how long `close` waits for running blocks, which keep their locks until they end
MAX_STARTING = 64  # acquires that are not yet queued, decided or refused as overloaded
MAX_ACQUIRES = 900  # in one session; the cluster remembers 1024 gaps between the seqs that are done
MAX_UNUSED_SESSIONS = 8  # of all clients together
CLOSED = "the client is closed"

sessions: dict[Session, Core] = {}  # of all clients, until they are closed
unused: dict[Session, float] = {}  # and since when, the oldest first


class Ticket:
    """A call of `lock`. Its caller keeps it, so that it can give up the call at any moment."""

    def __init__(self, request: Request) -> None:
        self.request, self.thread = request, calling_thread()
        self.claim: Claim | None = None
        self.error: Error | None = None  # the call's own failure, after which there is nothing to give up


class Core:
    def __init__(self, cluster: Cluster, settings: Settings, life: object) -> None:
        self.cluster, self.settings, self.pid = cluster, settings, os.getpid()
        self.life = life
        self.is_closed = False
        self._caller = Caller(cluster)
        self._starting = Slots(MAX_STARTING)
        self._shared: list[Session] = []  # more than one only if very many requests wait
        self._sessions: set[Session] = set()
        self._claims: set[Claim] = set()
        self._keys: Counter[tuple[str, ...]] = Counter()  # of those claims
        self._calls: set[Limit] = set()  # of the acquires and queries in progress
        self._forced: list[Claim] = []  # released by a close or the exit, until `warn_of_unclaimed` has seen them
        self._watcher: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None

    def _begin_call(self, wait: float) -> Limit:
        if self.is_closed:
            raise Error(CLOSED)
        if self.life is not worker.life:
            raise Unavailable(CRASHED)
        limit = Limit(self.settings.timeout, self.settings.stall, wait)
        self._calls.add(limit)
        return limit

    async def holders(self, kind: str, name: str) -> list[Holder]:
        limit = self._begin_call(float("inf"))
        try:
            return await read_holders(self._caller, limit, kind, name)
        except Error as error:
            self._note_outage(error)
            raise
        finally:
            self._calls.discard(limit)

    async def acquire(self, ticket: Ticket) -> Claim:
        limit, deadline = self._begin_call(ticket.request.wait), now() + ticket.request.wait
        late_attempts, reserve = 0, not ticket.request.latest  # a reservation can fail, and then the call starts again
        try:
            while True:
                claim = ticket.claim = Claim(ticket.request, limit, ticket.thread)
                try:
                    await self._attempt(claim, deadline, reserve)
                    return claim
                except Error as error:
                    ending = self._end(claim)
                    self._raise_if_final(claim, error, deadline)
                    late_attempts += now() >= deadline
                    if late_attempts > 2:
                        raise Unavailable("the cluster was too slow to keep a session alive") from None
                    is_overdue = isinstance(error, Overdue)
                limit.queued_at, reserve = None, False
                if isinstance(limit.error, Retry):
                    limit.error = None
                # A try follows an overdue request, to learn who is in the way.
                await (self._caller.wait(ending, limit) if is_overdue else limit.sleep(TICK / 5))
        except Exiting:
            await asyncio.Event().wait()  # an exception would only print a traceback from a daemon thread
            raise
        except Error as error:
            ticket.error = error
            self._note_outage(error)
            raise
        finally:
            self._calls.discard(limit)

    def _note_outage(self, error: Error) -> None:
        if isinstance(error, Unavailable):
            self._caller.is_in_outage = True

    def _raise_if_final(self, claim: Claim, error: Error, deadline: float) -> None:
        problem = error.problem if isinstance(error, Refused) else {}
        if isinstance(error, Overdue):
            return
        if isinstance(error, Retry) or problem.get("code") == "session_not_found":
            may_have_queued = claim.limit.queued_at is not None or claim.call and claim.call.failures
            if claim.request.latest and may_have_queued:  # another attempt would supersede newer requests
                raise claim.loss() if isinstance(error, Retry) else error
            return
        if isinstance(error, Refused) and error.code == "occupied":
            waited_most = problem.get("waited_ms", 0) >= MAX_WAIT * 1000 / 2 and "withdrawn" not in problem
            if waited_most and claim.request.wait > MAX_WAIT and now() < deadline and not claim.request.latest:
                return
        raise error

    async def _attempt(self, claim: Claim, deadline: float, reserve: bool) -> None:
        slot = self._starting.ask()
        try:
            if slot.turn:
                await self._caller.wait_or_end(slot.turn, claim.limit)
            claim.limit.check()
            session = self._join_session(claim, reserve)
            answer = await self._ask(claim, session, deadline, slot)
        finally:
            slot.leave()
        await self._accept(claim, session, answer)

    async def _ask(self, claim: Claim, session: Session, deadline: float, slot: Slot) -> dict[str, Any]:
        def on_queued() -> None:
            session.to_open = None
            slot.leave()

        request, limit = claim.request, claim.limit
        session.acquires += 1
        try:
            if not session.opening.done():
                await self._caller.wait(session.opening, limit)
            if failure := session.opening.result():
                raise failure
            left = deadline - now()
            body = {**request.fields, "run_id": claim.run_id, "wait": duration(min(left, MAX_WAIT)),
                    "latest": request.latest and left > 0, "open": session.to_open}
            claim.call = Call("POST", request.path + "/acquire", limit, body, on_queued=on_queued,
                              on_overloaded=slot.leave)
            return await session.command(claim.call)
        except Refused as refusal:
            if refusal.problem.get("status") in (400, 409, 413) or "user" in refusal.problem:
                claim.call = None  # no copy can be granted
            raise
        finally:
            session.acquires -= 1

    async def _accept(self, claim: Claim, session: Session, answer: dict[str, Any]) -> None:
        grants, session.to_open = answer.get("locks", [answer]), None
        kind = claim.request.kind
        claim.tokens = {grant[kind]: grant["token"] for grant in grants}
        for grant in grants:
            claim.slots[grant[kind]], claim.labels[grant[kind]] = grant.get("slot", 0), grant.get("labels", {})
        for grant in reversed(grants):  # the first counts
            claim.previous = grant.get("previous", claim.previous)
            claim.previous_failure = grant.get("previous_failure", claim.previous_failure)
        if claim.is_in_doubt:
            await session.audit([claim], Limit(RELEASE_WAIT, RELEASE_WAIT))
        claim.limit.check()
        if claim.why_not_held():  # the response may have waited while this process was paused
            raise Retry()
        self._caller.pool.keep_reserve(True)

    def _may_clash(self, claim: Claim) -> bool:
        """Reports whether another claim of the same run might want a name that `claim` covers."""
        if not claim.request.run_id:
            return False
        has_tree = claim.request.is_tree or (claim.run_id, ANY_TREE) in self._keys
        return has_tree or any(key in self._keys for key in claim.keys)

    def _join_session(self, claim: Claim, reserve: bool) -> Session:
        self._shared = [session for session in self._shared if not session.why_over()]
        # Only the end of its session undoes an abandoned selector, whose names are unknown.
        is_alone = self._may_clash(claim) or "where" in claim.request.fields
        usable = [session for session in self._shared if session.acquires < MAX_ACQUIRES and not is_alone]
        reserve = reserve and not any(other.acquires for other in self._sessions)  # many reservations would collide
        session = claim.session = usable[0] if usable else Session(self._caller, self.settings, reserve)
        if not usable and not is_alone:
            self._shared.append(session)
        unused.pop(session, None)
        sessions[session] = self
        self._sessions.add(session)
        session.claims.add(claim)
        self._claims.add(claim)
        for key in claim.keys:
            self._keys[key] += 1
        if not self._watcher or self._watcher.done():
            self._watcher = self._caller.spawn(watch(self._caller, self._busy_sessions))
        return session

    def _busy_sessions(self) -> list[Session]:
        return [session for session in self._sessions if session.claims and not session.why_over()]

    async def release(self, claim: Claim, has_failed: bool) -> None:
        """Releases a lock. After a failure the program may be about to exit, so an unused session is closed, too."""
        if self.life is worker.life:
            await wait_while_working(self._caller, self._end(claim, has_failed), self._release_limit())

    async def give_up(self, ticket: Ticket) -> None:
        """Undoes a call of `lock`, however far it has come."""
        if (claim := ticket.claim) and self.life is worker.life:
            claim.limit.abort(Error("the call was interrupted"))
            await settle(self._end(claim, True), timeout=WITHDRAW_WAIT)

    async def give_up_upgrade(self, claim: Claim, limit: Limit) -> None:
        """Undoes the call of `upgrade` that has `limit`, however far it has come."""
        limit.abort(Error("the call was interrupted"))
        if claim.upgrading and claim.limit is limit and self.life is worker.life:
            await settle(claim.upgrading, timeout=WITHDRAW_WAIT)

    def _release_limit(self) -> Limit:
        return Limit(min(RELEASE_WAIT, self.settings.timeout), self.settings.stall)

    def _end(self, claim: Claim, closes_session: bool = False) -> asyncio.Task[None]:
        if not claim.ending:
            claim.begin_release(CANCELLED)
            claim.notify()
            claim.ending = worker.spawn(self._clean_up(claim, closes_session))
        return claim.ending

    async def _clean_up(self, claim: Claim, closes_session: bool) -> None:
        if not (session := claim.session):
            return
        if session.acquires and not claim.tokens:
            await sleep(0)  # an aborted acquire finishes its seq first
        try:
            if claim.upgrading:  # the release needs the final tokens
                claim.limit.abort(Retry())
                await settle(claim.upgrading)
            if claim.call and not claim.tokens and all(c.is_released and not c.tokens for c in session.claims):
                self._close_session(session)  # cheaper than one withdrawal for each
            if session.closing:
                await settle(session.closing)
            elif claim.tokens:
                await session.release(claim)
            elif claim.call:
                await session.withdraw(claim)
        finally:
            self._forget(claim, session)
        if session.claims:
            return
        if closes_session or session.why_over() or session not in self._shared or exiting:
            await settle(self._close_session(session))
            return
        unused[session] = now()
        if not session.closer or session.closer.done():
            session.closer = self._caller.spawn(self._close_when_unused(session))
        if len(unused) > MAX_UNUSED_SESSIONS:
            oldest = next(iter(unused))
            sessions[oldest]._close_session(oldest)

    async def _close_when_unused(self, session: Session) -> None:
        """One task serves a series of short locks, and a timer for each would slow them down."""
        while session in unused and now() < unused[session] + LINGER:
            await sleep(TICK)
        if session in unused:
            self._close_session(session)

    def _forget(self, claim: Claim, session: Session) -> None:
        session.claims.discard(claim)
        self._claims.discard(claim)
        for key in claim.keys:
            self._keys[key] -= 1
            if not self._keys[key]:
                del self._keys[key]
        if not self._claims:
            self._caller.pool.keep_reserve(False)

    def _close_session(self, session: Session, why: str = "its session was closed") -> asyncio.Task[None]:
        def forget(_: object) -> None:
            sessions.pop(session, None)
            self._sessions.discard(session)
            if not self._sessions:
                close_idle(self._caller.pool)

        unused.pop(session, None)
        if not session.closing:
            session.close(why).add_done_callback(forget)
        return session.close()

    async def close(self, blocked: threading.Thread | None = None) -> None:
        """`blocked` is the thread that waits for this call, so its blocks cannot finish meanwhile."""
        self.is_closed = True
        if self.life is not worker.life:
            return
        if not self._closing:
            self._begin_closing()
            self._closing = worker.spawn(self._finish_closing())
        await await_blocks([claim for claim in self._claims if claim.thread is not blocked], CLOSE_WAIT)
        if any(claim.has_running_block() for claim in self._claims):
            await asyncio.gather(*(self.await_cleanup(claim.ending) for claim in self._claims if claim.ending))
        else:
            await self.await_cleanup(self._closing)

    def warn_of_held(self, blocked: threading.Thread | None = None) -> None:
        """The caller of `close` runs this afterwards. The blocks of `blocked` are its own, so it knows of those."""
        held = [claim for claim in self._claims.copy() if claim.thread is not blocked or claim.is_released]
        if names := sorted(name for claim in held for name in claim.tokens):
            worker.warn_caller("the client is closed, but these locks are still held: %.200s", ", ".join(names))

    def warn_of_unclaimed(self) -> None:
        """The thread that closes the client or exits runs this afterwards, so that no exit overtakes the warnings."""
        forced, self._forced = self._forced, []
        for claim in forced:
            claim.warn_if_unclaimed()

    def _force_release(self, claim: Claim) -> None:
        claim.begin_forced_release()
        if claim.report() is UNCLAIMED:
            self._forced.append(claim)

    def _begin_closing(self) -> None:
        """Reports all locks as lost, and releases those without a running block."""
        for limit in self._calls:
            limit.abort(Error(CLOSED))
        for claim in self._claims:
            claim.lose(CLIENT_CLOSED)  # from now on, no block can begin
        running = {claim for claim in self._claims if claim.has_running_block()}
        for claim in self._claims - running:
            self._force_release(claim)
        for session in self._sessions:
            if not session.claims & running and not has_outcomes_to_report(session):
                self._close_session(session, CLIENT_CLOSED)
        for claim in self._claims - running:
            self._end(claim)

    async def _finish_closing(self) -> None:
        while any(claim.has_running_block() for claim in self._claims):
            if worker.is_quiet:
                await worker.rest(DROP_CHECK)  # the release at the end of a block wakes it
            else:
                await sleep(TICK / 5)
        for claim in self._claims:
            if not claim.is_released:  # the program has dropped the lock without leaving its block
                claim.begin_forced_release()
                claim.warn_if_unclaimed(warn)
        await settle(*(self._end(claim) for claim in self._claims))
        await settle(*(self._close_session(session) for session in self._sessions))
        await self._caller.close()

    async def await_cleanup(self, task: asyncio.Task[None]) -> None:
        """Waits for a task of a close or of the exit. Only a lock is worth waiting for the same outage twice."""
        if self._caller.is_in_outage and not any(claim.tokens for claim in self._claims):
            await settle(task, timeout=OUTAGE_WAIT)
        else:
            await wait_while_working(self._caller, task, self._release_limit())

    def end_at_exit(self, session: Session) -> list[asyncio.Task[None]]:
        """The locks of daemon threads that still work must expire instead, so that the next holder is warned."""
        working = {claim for claim in session.claims if claim.tokens and not claim.is_released
                   and claim.thread.daemon and claim.thread.is_alive()}
        for claim in session.claims - working:
            self._force_release(claim)
            if not claim.tokens:
                claim.limit.abort(Exiting())
        if not working and not has_outcomes_to_report(session):
            return [self._close_session(session)]
        return [self._end(claim) for claim in session.claims - working]


class Exiting(Error):
    """Ends the wait of a daemon thread when the process exits."""


async def wait_while_working(caller: Caller, task: asyncio.Future[Any], limit: Limit) -> None:
    with suppress(Unavailable):
        await caller.wait(task, limit)


async def await_blocks(watched: list[Claim], timeout: float) -> None:
    deadline = now() + timeout
    while any(claim.has_running_block() for claim in watched) and now() < deadline:
        await sleep(TICK / 5)


def has_outcomes_to_report(session: Session) -> bool:
    return any(claim.has_outcome_to_report() for claim in session.claims)


exiting: list[bool] = []


async def end_all() -> None:
    await asyncio.gather(*(
        core.await_cleanup(task)
        for session, core in list(sessions.items()) for task in core.end_at_exit(session)))


def release_forgotten() -> None:
    """Runs when the process exits."""
    exiting.append(True)
    notice_fork()
    if any(session.closing or not session.why_over() for session in list(sessions)):
        cores = list(sessions.values())
        worker.clean_up(end_all)
        for core in cores:
            core.warn_of_unclaimed()


def end_sessions() -> None:
    for session in sessions:
        session.end(CRASHED)


def forget_sessions() -> None:
    inherited.append(sessions.copy())
    sessions.clear()
    unused.clear()


forgetters.append(forget_sessions)
worker.on_crash.append(end_sessions)
