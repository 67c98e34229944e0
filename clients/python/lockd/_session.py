"""A session, and the claims that depend on it."""

from __future__ import annotations

import asyncio
import math
import os
import socket
import sys
import threading
from contextlib import suppress
from typing import Any, Callable, Collection

from ._calls import Answer, Call, Caller, is_final
from ._cluster import now
from ._errors import Error, LockLost, Refused
from ._limits import ATTEMPT, Limit, Overdue, Retry
from ._loop import sleep
from ._options import MAX_WAIT, Request, Settings, duration, for_upgrade
from ._outcome import CANCELLED, SUCCESS, UNCLAIMED, Outcome
from ._query import read_all
from ._race import Race
from ._seqs import Seqs
from ._worker import CLOCK_TICK, settle, warn, worker

MAX_PACE = 15.0  # a longer TTL lengthens the lease, and makes nothing else slower
DROP_CHECK = 1.0  # how often a quiet process looks for locks that were garbage collected
NO_TOKEN = 2**53 - 1  # a release that names it releases nothing
ANY_TREE = "tree"  # with a run id, the key of each claim for a tree
TAKEN = "it was broken or released elsewhere, or its session has ended"
CLIENT_CLOSED = "its client was closed"


def printable(text: str) -> str:
    return "".join(filter(str.isprintable, text))[:64]


class Claim:
    """One attempt to acquire, and the holds that result from it.

    It is waiting until it has `tokens`, held until it has an `outcome`, and releasing until `ending` is done.
    Any thread may call `why_not_held`, `begin_release` and `warn_if_unclaimed`.
    """

    session: Session | None = None
    call: Call | None = None  # the latest acquire, from when it is sent until it is refused
    previous: dict[str, str] | None = None
    previous_failure: dict[str, str] | None = None
    outcome: Outcome | None = None
    is_delivered = False  # the program has got a lock object for it
    _has_warned = False
    is_in_doubt = False  # the grant may be out of date when it arrives
    why_lost = ""
    is_entered = False  # by a `with` statement
    owner: Callable[[], object] | None = None  # a weak reference to the program's lock object
    upgrading: asyncio.Task[None] | None = None  # until it is done, the cluster may have newer tokens
    ending: asyncio.Task[None] | None = None

    def __init__(self, request: Request, limit: Limit, thread: threading.Thread) -> None:
        self.request, self.limit, self.thread = request, limit, thread
        self.run_id = request.run_id or f"python-{os.urandom(10).hex()}"
        self.keys: list[tuple[str, ...]] = [(self.run_id, request.kind, name) for name in request.names]
        if request.is_tree:
            self.keys.append((self.run_id, ANY_TREE))
        self.tokens: dict[str, int] = {}
        self.slots: dict[str, int] = {}
        self.labels: dict[str, dict[str, str]] = {}
        self.listeners: set[Callable[[], None]] = set()  # the worker calls each once, after a loss or a release

    @property
    def is_released(self) -> bool:
        return self.outcome is not None

    def begin_release(self, outcome: Outcome) -> None:
        """Marks the claim as released. The first outcome counts."""
        self.outcome = self.outcome or outcome

    def begin_forced_release(self) -> None:
        """Is `begin_release` for a close or the exit."""
        self.why_not_held()  # notices a lease that ended before the release
        self.begin_release(UNCLAIMED if self.is_delivered else CANCELLED)

    def report(self) -> Outcome:
        """Returns what the release tells the cluster.

        A release without a claim of success is a failure if an option of the lock depends on the outcome.
        Otherwise it is neither a success nor a failure, and the same holds if the lock was lost.
        """
        outcome = self.outcome or CANCELLED
        if outcome is SUCCESS and self.why_lost:
            outcome = UNCLAIMED
        if outcome is not UNCLAIMED:
            return Outcome(outcome.failure, False) if self.why_lost else outcome
        needs_outcome = "until_success" in self.request.fields or "keep_on_failure" in self.request.fields
        is_held = self.why_lost in ("", CLIENT_CLOSED)  # a close stops the work, but the cluster keeps the hold
        return UNCLAIMED if needs_outcome and is_held else CANCELLED

    def has_outcome_to_report(self) -> bool:
        """Reports whether closing the session, in place of a release, would drop a success or a failure."""
        return self.report() != CANCELLED

    def warn_if_unclaimed(self, log: Callable[[str, str], None] = worker.warn_caller) -> None:
        """Warns once if the release is a failure only because no success was claimed."""
        if self.report() is UNCLAIMED and not self._has_warned:
            self._has_warned = True
            log("no success is recorded for %s: it was released without a claim of success, which counts as a failure; "
                "call lock.succeed() when the work has succeeded", ", ".join(self.tokens))

    def why_not_held(self) -> str:
        if not self.is_released and self.session and (why := self.session.why_over()):
            self.why_lost = self.why_lost or why
        return self.why_lost or ("it was released" if self.is_released else "")

    def has_running_block(self) -> bool:
        is_dropped = not self.owner or not self.owner()
        return self.is_entered and not self.is_released and not is_dropped

    def acquire_seq(self) -> int:
        return int(self.call.body["seq"]) if self.call and self.call.body else 0

    def loss(self) -> LockLost:
        return LockLost(f"{', '.join(self.tokens) or 'the place in the queue'} is lost: {self.why_not_held()}")

    def lose(self, why: str) -> None:
        if not self.is_released:
            self.why_lost = self.why_not_held() or why  # a lease that ended first is the cause
            self.limit.abort(Retry())
            self.notify()

    def notify(self) -> None:
        for listener in list(self.listeners):
            self.listeners.discard(listener)
            listener()


class Session:
    """A lease. It is over for good when a keepalive is late, when the cluster ends it, or when it is closed."""

    def __init__(self, caller: Caller, settings: Settings, reserve: bool = False) -> None:
        self.caller, self._settings, self.ttl = caller, settings, settings.ttl
        self.id = ""
        self.to_open: dict[str, Any] | None = None  # acquires send this while the session may be only reserved
        self.claims: set[Claim] = set()
        self.acquires = 0  # in progress
        self.closing: asyncio.Task[None] | None = None
        self.closer: asyncio.Task[None] | None = None  # closes it if it stays unused
        self._seqs = Seqs()
        self._why_over, self.is_gone = "", False
        self._lease = now(), worker.stalled()  # as of the last keepalive
        self._denial = ""  # why the cluster has refused the API token since then
        self._lease_end = math.inf  # until it is open
        self._losses = 0
        self._unaudited: set[Claim] = set()
        self._tasks: list[asyncio.Task[None]] = []
        self._auditor: asyncio.Task[None] | None = None
        self._open_limit = Limit()  # the calls that need the session have limits of their own
        self.opening = caller.spawn(self._open(reserve))

    @property
    def _pace(self) -> float:
        """The time from which all intervals and time limits are computed, except those of the lease itself."""
        return min(self.ttl, MAX_PACE)

    def why_over(self) -> str:
        """Returns why the session is over, or nothing. It reads the clock, and any thread may call it."""
        if now() >= self._lease_end and not self._why_over:
            stall = worker.stalled() - self._lease[1]
            self._why_over = (self._denial or "no keepalive was answered in time") if stall < self.ttl / 4 else (
                f"this process could not send keepalives for {stall:.1f} s: it was paused, or a call kept the GIL")
        return self._why_over

    def _renew(self, sent: float, stalled: float) -> None:
        self._lease, self._denial = (sent, stalled), ""
        self._lease_end = sent + self.ttl - min(self.ttl / 10, 2)  # leaves the work time to stop

    def end(self, why: str) -> None:
        """Stops the keepalives. The holds stay until they are released or expire, so that the work can stop."""
        self._why_over = self.why_over() or why
        for claim in self.claims:
            claim.lose(self._why_over)
        for task in self._tasks:
            task.cancel()

    def close(self, why: str = "its session was closed") -> asyncio.Task[None]:
        """Releases all holds and withdraws all requests of the session. Late copies then find no session."""
        if not self.closing:
            self.end(why)
            self.closing = self.caller.spawn(self._close())
        return self.closing

    async def _close(self) -> None:
        await settle(self.opening, timeout=1)  # else the session expires unused
        self._open_limit.abort(Retry())
        if self.id and not self.is_gone:
            try:
                path = "/v1/sessions/" + self.id
                await self.caller.call(Call("DELETE", path, self._cleanup_limit(), is_cleanup=True))
            except Error as error:
                if not isinstance(error, Refused) and any(claim.tokens for claim in self.claims):
                    warn("session %s was not closed, and its locks will expire: %s", self.id, error)
        self.is_gone = True

    def _cleanup_limit(self) -> Limit:
        """Returns a limit that lasts until the session must have expired, even after a change of leader."""
        return Limit(until=self._has_expired)

    def _has_expired(self) -> bool:
        return self.is_gone or now() > self._lease[0] + 2 * self.ttl

    async def _open(self, reserve: bool) -> Error | None:
        program = os.path.basename(sys.argv[0]) if getattr(sys, "argv", None) else ""
        client = {"name": printable(program), "host": printable(socket.gethostname()), "pid": os.getpid()}
        body = {"ttl": duration(self.ttl), "lock_delay": duration(self._settings.lock_delay), "client": client}
        opening = Call("POST", "/v1/sessions", self._open_limit, {**body, "reserve": reserve})
        try:
            answer = await self.caller.call(opening)
            self.id, self.ttl = answer.body["id"], answer.body["ttl_ms"] / 1000
            if answer.body.get("reserved"):  # its TTL begins later
                self.to_open = {name: value for name, value in body.items() if value}
                answer = answer._replace(sent=now())
            elif now() >= answer.sent + self._pace / 3:
                # The session was slow to open. Nothing relies on its lease yet, so that may begin anew.
                answer = await self._send_keepalive(self._open_limit)
        except Error as error:
            self._why_over = self._why_over or str(error)
            return error
        self._renew(answer.sent, worker.stalled())
        if not self._why_over:
            self._tasks = [self.caller.spawn(self._keep_alive()), self.caller.spawn(self._expire())]
        return None

    async def _send_keepalive(self, limit: Limit, race: Race | None = None) -> Answer:
        return await self.caller.call(Call("POST", f"/v1/sessions/{self.id}/keepalive", limit, is_keepalive=True,
                                           patience=min(self._pace / 4, ATTEMPT), race=race))

    def _longest_wait(self) -> float:
        """Returns how long an attempt of a keepalive may run before the next starts beside it."""
        return max((self._lease_end - now()) / 2, self.ttl / 30, 0.25)

    async def _keep_alive(self) -> None:
        while True:
            while (left := self._lease[0] + self._pace / 3 - now()) > 0:
                await sleep(left)
            stalled, may_be_reserved, kept = worker.stalled(), self.to_open, Answer({}, now())
            try:
                kept, self.to_open = await self._send_keepalive(Limit(), Race(self._longest_wait, is_final)), None
            except Error as error:
                # If it is missing, its TTL has not begun, or its acquire will find it gone.
                if not (may_be_reserved and isinstance(error, Refused) and error.code == "session_not_found"):
                    self._note_error(error)
                    await sleep(self._pace / 20)
                    continue
            if self.why_over():  # a lease that has ended stays so
                return
            self._renew(kept.sent, stalled)
            self.note_losses(kept.body)

    async def _expire(self) -> None:
        while not (why := self.why_over()):
            if worker.is_quiet:
                await worker.rest(min(self._lease_end - now(), DROP_CHECK))
            else:
                await sleep(min(self._pace / 50, CLOCK_TICK))
            self._warn_of_dropped()
        self.end(why)

    def _warn_of_dropped(self) -> None:
        names: list[str] = []
        for claim in self.claims:
            if claim.owner and not claim.owner() and not claim.why_not_held():
                claim.owner = None
                names += claim.tokens
        if names:
            warn("a lock was garbage collected and not released; it stays held until its client is closed: %.200s",
                 ", ".join(names))

    def _note_error(self, error: Error) -> None:
        if isinstance(error, Refused) and error.code == "session_not_found":
            self.note_losses({"ended": True})
        elif isinstance(error, Refused) and error.code == "unauthenticated":
            self._denial = f"its keepalives were refused as {error}"

    def note_losses(self, report: dict[str, Any]) -> None:
        """Takes the response to a keepalive, or a report from the stream."""
        if report.get("ended"):
            self.is_gone = True
            return self.end(TAKEN)
        if (total := report.get("lost", 0)) <= self._losses:
            return
        event = report.get("event", {}) if total == self._losses + 1 else {}  # else some reports are missing
        self._losses = total
        for claim in self.claims:
            if event and claim.run_id != event.get("run_id"):
                continue
            token = claim.tokens.get(event.get(claim.request.kind, ""))
            if not claim.tokens:
                claim.is_in_doubt = True
            elif token and token == event.get("token"):
                claim.lose(TAKEN)
            else:
                self._unaudited.add(claim)
        if self._unaudited and (not self._auditor or self._auditor.done()):
            self._auditor = self.caller.spawn(self._audit_all())

    async def _audit_all(self) -> None:
        while self._unaudited:
            runs: dict[str, list[Claim]] = {}
            for claim in self._unaudited:
                if not claim.why_not_held():
                    runs.setdefault(claim.run_id, []).append(claim)
            self._unaudited = set()
            await asyncio.gather(*(self.audit(claims, Limit(self._pace, self._pace)) for claims in runs.values()))

    async def audit(self, claims: list[Claim], limit: Limit) -> None:
        """Marks the claims of one run as lost unless the cluster confirms their holds."""
        try:
            tokens = {hold["token"] for hold in (await self._read_run(claims[0].run_id, limit))["holds"]}
        except Error:
            tokens = set()
        for claim in claims:
            if not tokens.issuperset(claim.tokens.values()):
                claim.lose(TAKEN)

    async def _read_run(self, run_id: str, limit: Limit) -> dict[str, Any]:
        return await read_all(self.caller, limit, "/v1/runs", "holds", {"run_id": run_id})

    async def command(self, call: Call) -> dict[str, Any]:
        """Sends a command that the cluster applies once."""
        seq = self._seqs.begin()
        call.body, call.seqs = {**(call.body or {}), "session": self.id, "seq": seq}, self._seqs
        try:
            return (await self.caller.call(call)).body
        except Error as error:
            self._note_error(error)
            raise
        finally:
            self._seqs.finish(seq)

    async def release(self, claim: Claim) -> None:
        """Releases what was granted to a claim. The tokens spare what the run has acquired elsewhere since."""
        if await self._give_back(claim, claim.tokens.items()):
            return
        if not self.closing:
            claim.why_lost = claim.why_lost or TAKEN
        for give in claim.tokens.items() if len(claim.tokens) > 1 else ():  # a release is all or nothing
            await self._give_back(claim, [give])

    async def upgrade(self, claim: Claim, limit: Limit, wait: float) -> None:
        """Makes the references of a claim exclusive. After a failure, `claim.upgrading` withdraws the request."""
        if claim.why_not_held():
            raise claim.loss()
        if claim.upgrading and not claim.upgrading.done():
            raise Error("another upgrade of this lock is in progress")
        claim.limit = limit
        attempt = worker.spawn(self._try_upgrade(claim, limit, wait))
        claim.upgrading = worker.spawn(self._withdraw_if_failed(claim, attempt))
        error = await attempt
        if claim.why_not_held():
            raise claim.loss()
        if error:
            raise error

    async def _try_upgrade(self, claim: Claim, limit: Limit, wait: float) -> Error | None:
        async def ask(seconds: float) -> dict[str, Any]:
            body = {**for_upgrade(claim.request, claim.tokens), "run_id": claim.run_id, "wait": duration(seconds)}
            claim.call = Call("POST", "/v1/locks/acquire", limit, body)
            try:
                return await self.command(claim.call)
            finally:
                limit.queued_at = None

        try:
            try:
                answer = await ask(min(wait, MAX_WAIT))
            except Overdue:  # a try gets the refusal that the cluster is late with
                limit.error = None
                answer = await ask(0)
            await self._accept_tokens(claim, answer["locks"], limit)
        except Error as error:
            return error
        return None

    async def _withdraw_if_failed(self, claim: Claim, attempt: asyncio.Task[Error | None]) -> None:
        if not await attempt:
            return
        try:
            await self._leave_queue(claim, min(claim.tokens))
            run = await self._read_run(claim.run_id, self._cleanup_limit())  # the grant may have come first
            own = [hold for hold in run["holds"] if hold.get("session") == self.id and hold.get("ref") in claim.tokens]
            await self._accept_tokens(claim, own, self._cleanup_limit())
        except Error as error:
            self.end(f"the result of an upgrade is unknown: {error}")

    async def _accept_tokens(self, claim: Claim, holds: list[dict[str, Any]], limit: Limit) -> None:
        """Asks for losses first, because the cluster also grants an upgrade whose shared hold is gone."""
        kept = await self._send_keepalive(limit)
        self.note_losses(kept.body)
        if self._auditor:
            await settle(self._auditor)
        claim.tokens = {**claim.tokens, **{hold["ref"]: hold["token"] for hold in holds}}

    async def _leave_queue(self, claim: Claim, name: str) -> None:
        """Withdraws the claim's request for a reference, and makes the cluster refuse late copies. Holds stay."""
        body = {claim.request.kind: name, "run_id": claim.run_id, "withdraw": True}
        try:
            await self.command(Call("POST", claim.request.path + "/release", self._cleanup_limit(), body,
                                    is_cleanup=True, gives_up=claim.acquire_seq()))
        except Refused as refusal:
            if refusal.code != "not_held":
                raise

    def _is_request_of(self, claim: Claim, waiting: dict[str, Any]) -> bool:
        is_key = claim.request.kind == "key"
        wanted = {waiting.get("key")} if is_key else {want["ref"] for want in waiting.get("refs", [])}
        return waiting.get("session") == self.id and wanted == set(claim.request.names)

    async def withdraw(self, claim: Claim) -> None:
        """Undoes an acquire whose outcome is unknown. Each release also makes the cluster refuse late copies."""
        names = claim.request.names
        while claim.request.run_id and not self._has_expired():
            try:
                names = await self._names_to_withdraw(claim)
                break
            except Refused:
                break
            except Error:
                await sleep(CLOCK_TICK)
        for name in names:
            await self._give_back(claim, [(name, 0)])

    async def _names_to_withdraw(self, claim: Claim) -> tuple[str, ...]:
        """Leaves out the run's persistent holds, because a release without a token would end those, too."""
        kind, names = claim.request.kind, claim.request.names
        await self._give_back(claim, [(names[0], NO_TOKEN)])  # no late copy can outdate the read now
        run = await self._read_run(claim.run_id, self._cleanup_limit())
        sessions = {hold[kind]: hold.get("session") for hold in run["holds"] if kind in hold}
        requests = [run.get("request", {}), *run.get("duplicates", [])]
        if not any(self._is_request_of(claim, waiting) for waiting in requests):
            return tuple(name for name in names if sessions.get(name) == self.id)
        with suppress(Refused):  # for a key
            await self._leave_queue(claim, names[0])
            return await self._names_to_withdraw(claim)  # it may have been granted since the read
        return tuple(name for name in names if sessions.get(name, self.id))

    async def _give_back(self, claim: Claim, holds: Collection[tuple[str, int]]) -> bool:
        """Sends a release for as long as the session lives. It returns false if the run lacks one of the holds."""
        gives = [{claim.request.kind: name, "token": token} if token else {claim.request.kind: name}
                 for name, token in holds]
        body: dict[str, Any] = gives[0] if len(gives) == 1 else {"refs": gives}
        report = claim.report()
        body.update(run_id=claim.run_id, success=report is SUCCESS, failure=report.failure,
                    unfinished=not report.is_finished)
        gives_up = 0 if claim.tokens else claim.acquire_seq()
        limit, failure = self._cleanup_limit(), None
        while not self._has_expired():
            try:
                await self.command(Call("POST", claim.request.path + "/release", limit, body, gives_up=gives_up,
                                        is_cleanup=True))
                return True
            except Error as error:
                if isinstance(error, Refused) and error.problem.get("status") in (400, 404, 409):
                    return False
                failure = error
            await sleep(CLOCK_TICK)
        if failure and claim.tokens and not self.is_gone:
            warn("run %s has not released its lock, which will expire: %s", claim.run_id, failure)
        return not self.is_gone
