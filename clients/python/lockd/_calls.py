"""Gets a request to a node that answers it."""

from __future__ import annotations

import asyncio
import random
import ssl
from contextlib import suppress
from dataclasses import dataclass, field
from operator import itemgetter
from typing import Any, Callable, Coroutine, NamedTuple, TypeVar, Union

from ._choice import Choice
from ._cluster import NODE_URL, Cluster, now, without_lane
from ._dial import count_lanes, prefetch
from ._errors import Refused, Unavailable
from ._http import FAILURES, Connection, Pool, Response, close_idle, is_out_of_files
from ._limits import ATTEMPT, Limit, Overdue, Slot, Slots
from ._loop import sleep, wait_for, wake
from ._options import duration
from ._race import Race, Runner
from ._seqs import Seqs
from ._stream import Moved, Stream
from ._wire import Reading
from ._worker import TICK, warn, worker

T = TypeVar("T")
Result = tuple[str, float, dict[str, str], Union[Response, Exception]]  # of an attempt: node, start, headers, outcome

COMMAND = 30.0  # for a node that answers probes to answer a command; it gives up after 25 s
PROBE = 0.5  # how late a response is before its node is probed
PROBE_EVERY = 0.8  # for a node that knows a leader; PROBE otherwise
POLL = 5.0  # how long a node may hold back its answer to a waiting request
FIRST_POLL = 0.2  # the same, until the request is known to be queued
MAX_REQUESTS = 40  # connections in use, without keepalives and probes
MAX_POLLS = 16  # how many of these may wait for a lock
MAX_RETRYING = 64  # acquires that were refused as overloaded, and try again; the others wait for their turn
MAX_BACKOFF = 1.0
CROWD = 16  # with that many calls under way, commands share the stream, which costs less than a request for each
MAX_STREAMED = 256  # commands on the stream that are neither queued nor decided
MAX_STREAMED_LENGTH = 16 << 10  # a longer body could make the node close the stream
REPORT_EVERY = 16  # one of that many commands on the stream says which responses the cluster may forget
POLLS_PER_SECOND = 200  # for the other waiting requests together, if there is no stream
LEARN_EVERY = 4.0  # the shortest time between two questions for the voters
PREFETCH_EVERY = 4.0  # the same between two checks for names that are due for a lookup
PROXY_TIMEOUT = 1.0  # for finding out whether an address is a proxy
MAX_LEARNED = 8
HAS_VALUE = itemgetter(1)
# After these, another node or a later attempt may succeed.
RETRY_CODES = {"no_leader", "outcome_unknown", "shutting_down", "internal", "overloaded",
               "unauthenticated", "not_found", "method_not_allowed"}


@dataclass
class Call:
    """One request, however many attempts it takes."""

    method: str
    path: str
    limit: Limit
    body: dict[str, Any] | None = None
    seqs: Seqs | None = None
    gives_up: int = 0  # the seq of a command that must not be applied after this one
    is_keepalive: bool = False  # it queues behind nothing
    is_cleanup: bool = False  # it goes before acquires
    patience: float = ATTEMPT
    race: Race | None = None  # for the keepalive of a lease, in place of that patience
    on_queued: Callable[[], None] = lambda: None
    on_overloaded: Callable[[], None] | None = None  # set for an acquire, whose retries take turns with others
    retry_slot: Slot | None = None
    failures: int = 0
    overloaded: set[str] = field(default_factory=set)  # the nodes that this call skips, although they have not failed

    def leave_retry_slot(self) -> None:
        if self.retry_slot:
            self.retry_slot.leave()
            self.retry_slot = None


@dataclass
class Attempt:
    address: str
    patience: float
    is_command: bool  # it waits for disks, and so would a copy; it therefore stays with a node that answers probes
    is_streamed: bool


class Answer(NamedTuple):
    body: dict[str, Any]
    sent: float  # a moment before the attempt that was answered


@dataclass
class Health:
    """What the probes of a node have found."""

    is_probing: bool = False
    asked: float = -PROBE
    heard: float = 0
    knew_leader: float = 0
    misses: int = 0  # probes in a row that have found no leader; one may have met an election

    def is_in_doubt(self, time: float) -> bool:
        """Reports whether a recent probe is still unanswered, or is the second to find no leader."""
        return (self.is_probing or self.misses >= 2) and time - self.asked < 2 * ATTEMPT


def is_overloaded(error: Exception) -> bool:
    return isinstance(error, Refused) and error.code == "overloaded"


def is_final(response: Response) -> bool:
    """Reports whether neither another node nor a later attempt would change the response."""
    code = response.body.get("code") if response.status >= 300 else ""
    is_wrong_host = code == "forbidden" and "user" not in response.body
    return code not in RETRY_CODES and not is_wrong_host


def confirm_report(call: Call, body: dict[str, Any] | None, response: Response) -> None:
    if call.seqs and body and "done" in body and response.status in (200, 202, 409):
        call.seqs.confirm(body)


class Caller:
    """Sends the requests of one client."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.pool, self.choice = cluster, Pool(cluster), Choice(cluster)
        self.stream: Stream | None = None
        self._slots, self._polls, self._pausing = Slots(MAX_REQUESTS), 0, 0
        self._stream_slots = Slots(MAX_STREAMED)
        self._retry_slots = Slots(MAX_RETRYING)
        self._tasks: set[asyncio.Task[Any]] = set()
        self._waiting: dict[Limit, tuple[float, Attempt | None]] = {}  # and since when
        self._watcher: asyncio.Task[None] | None = None
        self._health: dict[str, Health] = {}
        self._failures: dict[str, str] = {}  # of each node, since it last served
        self._served = self._knew_leader = self._learn_at = self._prefetch_at = 0.0
        self._silent_at = -1.0  # when a silent stream was last noticed
        self._has_warned = False
        self.is_in_outage = False  # a call has failed as unavailable, and no node has served since

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        task = worker.spawn(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def close(self) -> None:
        """Cancels all tasks and closes all connections."""
        while self._tasks:
            for task in self._tasks:
                task.cancel()
            await asyncio.wait(self._tasks, timeout=TICK)
        self.pool.keep_reserve(False)
        close_idle(self.pool)

    async def call(self, call: Call) -> Answer:
        """Sends a request to one node after the other, until it is granted or refused."""
        try:
            return await self._retry(call)
        finally:
            call.leave_retry_slot()
            if call.race:
                call.race.end()

    async def _retry(self, call: Call) -> Answer:
        failures: dict[str, Exception] = {}
        began = now()
        if not call.is_keepalive:
            self.choice.note_request()
        while True:
            address, sent, headers, outcome = await self._attempt(call)
            if isinstance(outcome, Response):
                self._note_service(call, address, sent, outcome)
                was_queued = outcome.status == 202 or "waited_ms" in outcome.body  # that says nothing about the link
                if not was_queued and not call.is_keepalive:
                    self.choice.note_response(began)
                if outcome.status >= 300:
                    raise Refused(outcome.body)
                if outcome.status != 202:
                    return Answer(outcome.body, sent)
                failures.clear()
                call.overloaded.clear()
                call.leave_retry_slot()
                await self._pause_polling(call.limit, sent)
                continue
            call.failures += 1  # even if it was moved: it may have been queued, so `latest` must not start again
            if isinstance(outcome, Moved):
                continue
            is_denied = isinstance(outcome, Refused) and outcome.code == "unauthenticated"
            if not is_denied or headers == self.cluster.headers(max_age=0):  # else the token was rotated
                failures[address] = outcome
                self._note_failure(call, address, failures)
            if call.on_overloaded and is_overloaded(outcome) and call.limit.queued_at is None:
                call.on_overloaded()
                await self._wait_for_retry_slot(call)
            else:
                await self._back_off(call)

    async def _back_off(self, call: Call) -> None:
        if call.failures >= len(self.cluster.addresses):
            await call.limit.sleep(min(0.02 * call.failures, call.patience / 2, MAX_BACKOFF) * random.uniform(0.5, 1))

    async def _wait_for_retry_slot(self, call: Call) -> None:
        """Lets refused acquires take turns. Each keeps its slot while it pauses, so that they do not flood the node."""
        call.limit.is_refused = True
        try:
            if call.retry_slot and self._retry_slots.has_queue:
                await call.limit.sleep(MAX_BACKOFF * random.uniform(0.5, 1))
            else:
                await self._back_off(call)
            call.leave_retry_slot()
            if call.limit.is_spent(worker.awake()):
                raise self._unavailable()
            slot = call.retry_slot = self._retry_slots.ask()
            if slot.turn:
                await self.wait_or_end(slot.turn, call.limit)
        finally:
            call.limit.is_refused = False

    async def wait(self, future: asyncio.Future[Any], limit: Limit, attempt: Attempt | None = None) -> None:
        """Waits until `future` is done or the node of `attempt` is silent. It raises when `limit` says so."""
        def on_done(_: object) -> None:
            wake(waker)

        limit.check()
        if future.done():
            return
        waker = asyncio.get_running_loop().create_future()
        future.add_done_callback(on_done)
        try:
            await self.wait_or_end(waker, limit, attempt)
        finally:
            future.remove_done_callback(on_done)

    async def wait_or_end(self, future: asyncio.Future[Any], limit: Limit, attempt: Attempt | None = None) -> None:
        """Is `wait` for a future that nobody else needs. If the waiting ends first, its result is None."""
        limit.check()
        limit.waker, self._waiting[limit] = future, (worker.awake(), attempt)
        if not self._watcher or self._watcher.done():
            self._watcher = self.spawn(self._watch())
            self._watcher.add_done_callback(worker.crash_if_failed)
        try:
            await future
        finally:
            del self._waiting[limit]
        limit.check()

    def _open_stream_for(self, limit: Limit) -> Stream | None:
        return self.stream if limit.queued_at is not None and self.stream and self.stream.is_open else None

    @property
    def is_crowded(self) -> bool:
        return len(self._waiting) >= CROWD

    def _stream_for_command(self, call: Call) -> Stream | None:
        """Returns the stream if the first attempt at a command should use it."""
        stream = self.stream
        if not stream or not stream.is_open or not self.is_crowded or self.choice.is_avoided(stream.address):
            return None
        is_first = not call.failures and call.limit.queued_at is None
        is_plain = call.seqs and not call.gives_up and len(ascii(call.body)) <= MAX_STREAMED_LENGTH
        return stream if is_first and is_plain else None

    async def _stream_command(self, call: Call, stream: Stream) -> Result | None:
        """Returns None if the stream closes before the command is sent. A queued request takes no slot."""
        slot = self._stream_slots.ask(call.is_cleanup)
        try:
            if slot.turn:
                await self.wait_or_end(slot.turn, call.limit)
            return await self._send(call, stream, slot.leave) if stream.is_open else None
        finally:
            slot.leave()

    async def _run(self, call: Call, race: Race) -> Result:
        """Adds attempts to `race`, until one of them has won or the latest has failed."""
        runner = race.winner()
        while not runner:
            headers = self.cluster.headers()  # it may change the addresses
            if race.tried.issuperset(self.cluster.addresses):
                race.tried.clear()
            aside = race.aside()
            address = aside or (self.choice.pick_untried(race.tried) if race.tried else self._pick(call))
            latest = Runner(address, now(), headers, self._exchange(address, call, headers, None))
            runner = await race.run(latest, is_aside=bool(aside))
            if not runner:
                self.cluster.add_lanes(count_lanes)
                close_idle(self.pool)  # they may be silent, too
        outcome = runner.outcome.result()
        if runner in race.runners:
            for slower in race.runners[:race.runners.index(runner)]:
                self.choice.note_failure(slower.address)
            if not self.choice.is_busy():  # else the keepalive may only have borrowed a connection to the leader
                self.choice.keep(runner.address)
        elif isinstance(outcome, Response):
            outcome = Refused(outcome.body)
        return runner.address, runner.sent, runner.headers, outcome

    async def _attempt(self, call: Call) -> Result:
        if call.race:
            return await self._run(call, call.race)
        if stream := self._stream_for_command(call):
            result = await self._stream_command(call, stream)
            if result:
                return result
        if not call.is_keepalive and not self._open_stream_for(call.limit):
            slot = self._slots.ask(call.is_cleanup)
            try:
                if slot.turn:
                    await self.wait_or_end(slot.turn, call.limit)
                if not slot.turn or not self._open_stream_for(call.limit):
                    return await self._send(call, None)
            finally:
                slot.leave()
        return await self._send(call, self._open_stream_for(call.limit))

    async def _send(self, call: Call, stream: Stream | None, on_queued: Callable[[], None] | None = None) -> Result:
        """`on_queued` is set for the first attempt at a command on the stream."""
        def note_queued(response: Response) -> None:
            if on_queued:
                on_queued()
                confirm_report(call, body, response)
                self._note_service(call, address, sent, response)

        call.limit.check()
        headers = stream.headers if stream else self.cluster.headers()  # the latter may change the addresses
        address, sent = stream.address if stream else self._pick(call), now()
        polls = not stream and bool(call.body and call.body.get("wait")) and self._polls < MAX_POLLS
        is_report_due = bool(on_queued and call.body and call.body["seq"] % REPORT_EVERY == 0)
        body = self._body(call, polls, with_report=not stream or is_report_due)
        pending: asyncio.Future[Any]
        if stream:
            pending = stream.send(call.method, call.path, body, note_queued)
        else:
            pending = self._exchange(address, call, headers, body)
        patience = call.patience * (1 if call.failures < len(self.cluster.addresses) or stream else 2)
        attempt = Attempt(address, patience, call.method != "GET" and not call.is_keepalive, bool(stream))
        self._polls += polls
        try:
            if isinstance(pending, asyncio.Task):  # it must learn of the end by `cancel`
                await self.wait(pending, call.limit, attempt)
            else:
                await self.wait_or_end(pending, call.limit, attempt)
            is_answered = pending.done() and not pending.cancelled()  # `close` cancels
            outcome: Response | Exception = is_answered and pending.result() or TimeoutError("timed out")
        except FAILURES as error:
            outcome = error
        finally:
            self._polls -= polls
            pending.cancel()
        if isinstance(outcome, Response):
            if is_final(outcome):
                confirm_report(call, body, outcome)
            else:
                outcome = Refused(outcome.body)
        if stream and isinstance(outcome, TimeoutError):
            self.note_silence()
        if stream and isinstance(outcome, Exception) and getattr(outcome, "code", "") != "overloaded":
            stream.close()
        return address, sent, headers, outcome

    def _pick(self, call: Call) -> str:
        if call.overloaded and (other := self.choice.pick_except(call.overloaded)):
            return other
        call.overloaded.clear()
        if not call.is_keepalive:
            return self.choice.pick()
        reserve = self.pool.reserve
        if reserve and self.choice.is_busy() and not self.choice.is_avoided(reserve.address):
            return reserve.address  # if it were closed, another call might take its file
        return self.choice.own()

    def _body(self, call: Call, polls: bool, with_report: bool) -> dict[str, Any] | None:
        """Returns the body of an attempt. Copies of a command may differ in what this adds."""
        if call.body is None:
            return None
        body = call.body.copy()
        if body.get("wait"):
            body["poll"] = duration(FIRST_POLL if call.limit.queued_at is None else POLL) if polls else "0s"
        if call.seqs and with_report:
            body.update(call.seqs.report())
            if call.gives_up:
                body["done"] = sorted({*body.get("done", ()), call.gives_up})
        filled = dict(filter(HAS_VALUE, body.items()))
        return {**filled, "where": body["where"]} if "where" in body else filled  # no condition selects all

    def _exchange(self, address: str, call: Call, headers: dict[str, str],
                  body: dict[str, Any] | None) -> asyncio.Future[Any]:
        """Returns a future whose result is the response, or one of FAILURES."""
        def use(connection: Connection) -> Reading[Response | Exception]:
            try:
                response = yield from connection.request(call.method, call.path, headers, body)
            except FAILURES as error:
                connection.close()
                return error
            self.pool.put(connection)
            self.choice.leader = response.leader or ""
            return response

        async def use_new() -> Response | Exception:
            try:
                new = await self.pool.open(address, call.is_cleanup, self.choice.dial_timeout(call.failures))
                return await new.read(use(new))
            except FAILURES as error:  # asyncio would log it if the call has ended
                return error

        ready = self.pool.take(address, call.is_keepalive)
        return ready.read(use(ready)) if ready else self.spawn(use_new())

    def _note_service(self, call: Call, address: str, sent: float, response: Response) -> None:
        limit, time = call.limit, worker.awake()
        self._failures.pop(address, None)
        self.choice.served_at = sent
        if not self.cluster.voters_version or response.body.get("voters_version") != self.cluster.voters_version:
            self._learn_soon(address)
        if sent >= self._prefetch_at:
            self._prefetch()
        if response.status == 202:
            call.failures = 0 if limit.queued_at is not None else call.failures
            if limit.queued_at is not None:  # a node ends a poll without its leader, too
                limit.served = max(limit.served, time - (now() - sent))
                return
            limit.queued_at = time
            call.on_queued()
        limit.served = time
        self.is_in_outage = False
        if not call.is_keepalive:
            self._served = time

    def _note_failure(self, call: Call, address: str, failures: dict[str, Exception]) -> None:
        """Records a failed attempt, and raises if it was the last."""
        self.cluster.add_lanes(count_lanes)
        error, nodes = failures[address], len(self.cluster.addresses)
        self._failures[address] = str(error) or type(error).__name__
        denied = sum(isinstance(f, Refused) and f.code == "unauthenticated" for f in failures.values())
        if 2 * denied > (len(self.cluster.voters) or nodes):
            raise error
        if is_overloaded(error):
            call.overloaded.add(address)  # a flood of its own requests must not drive the client from a good node
        elif not is_out_of_files(error):
            self.choice.note_failure(address)
            if not isinstance(error, Refused):
                close_idle(self.pool)  # a restart or a new route has cut those connections, too
        is_untrusted = sum(isinstance(f, ssl.SSLCertVerificationError) for f in failures.values()) == nodes
        if is_untrusted or call.limit.is_spent(worker.awake()):
            raise self._unavailable()

    def _unavailable(self) -> Unavailable:
        nodes = (f"{without_lane(address)}: {self._failures.get(address, 'no response')}"
                 for address in self.cluster.addresses)
        return Unavailable("no node is available; " + "; ".join(nodes))

    async def _pause_polling(self, limit: Limit, sent: float) -> None:
        """Waits before a queued request is sent again, unless it can wait at a node."""
        self._pausing += 1
        try:
            while not self._open_stream_for(limit):
                if limit.is_overdue(worker.awake()):
                    raise Overdue()
                pause = 0.02 if self._polls < MAX_POLLS else 2 * TICK + self._pausing / POLLS_PER_SECOND
                if (left := sent + pause - now()) <= 0:
                    break
                await limit.sleep(min(left, 2 * TICK))
        finally:
            self._pausing -= 1
        limit.served = max(limit.served, self._served, self._knew_leader)

    async def _watch(self) -> None:
        """Enforces the limits of all waiting calls. A timer for each would cost too much with thousands."""
        while self._waiting:
            await sleep(min(TICK + len(self._waiting) / 5000, PROBE))
            time, late = worker.awake(), set()
            for limit, (since, attempt) in self._waiting.items():
                if not attempt:  # it waits for other calls
                    limit.served = max(limit.served, self._served)
                if time - since >= PROBE or limit.queued_at is not None:
                    limit.note_leader(self._knew_leader)
                    if attempt and (attempt.is_command or attempt.patience >= ATTEMPT):
                        late.add(attempt.address)
                if limit.is_spent(time, least=ATTEMPT):
                    limit.abort(self._unavailable())
                elif limit.is_overdue(time):
                    limit.abort(Overdue())
                elif attempt and limit.waker and self._is_silent(attempt, since, time):
                    wake(limit.waker)
            self._start_probes(late, time)

    def note_silence(self) -> None:
        """Distrusts the connections that are open now. A probe over a new one proves nothing about them."""
        self._silent_at = worker.awake()
        close_idle(self.pool)

    def _is_silent(self, attempt: Attempt, since: float, time: float) -> bool:
        trusts_probes = attempt.is_streamed or since > max(self._silent_at, time - COMMAND - POLL)
        if attempt.is_command and trusts_probes:
            health = self._health.get(attempt.address) or Health()
            is_cut_off = self._knew_leader > health.knew_leader + ATTEMPT / 2  # others know a leader
            since = max(since, health.knew_leader if is_cut_off else health.heard)
        return time - since >= attempt.patience

    def _start_probes(self, late: set[str], time: float) -> None:
        """Probes the nodes whose responses are late. If one of them is in doubt, it probes the others, too."""
        known = [self._health.setdefault(address, Health()) for address in late]
        is_in_doubt = any(health.is_in_doubt(time) for health in known)
        if is_in_doubt:
            self.cluster.add_lanes(count_lanes)
        for address in {*late, *self.cluster.addresses} if is_in_doubt else late:
            health = self._health.setdefault(address, Health())
            if not health.is_probing and time - health.asked >= (PROBE if is_in_doubt else PROBE_EVERY):
                health.is_probing, health.asked = True, time
                self.spawn(self._probe(address, health))

    async def _probe(self, address: str, health: Health) -> None:
        # A proxy may pass /livez although it delivers nothing else.
        response = await self._read_from(address, "/v1/leader", 2 * ATTEMPT)
        health.is_probing = False
        health.misses += 1
        if response:
            health.heard = worker.awake()
            if response.status == 200:
                health.knew_leader = self._knew_leader = health.heard
                health.misses = 0

    async def _read_from(self, address: str, path: str, timeout: float) -> Response | None:
        """Asks one node once. A failure does not count against the node."""
        call = Call("GET", path, Limit(), is_cleanup=True)
        with suppress(asyncio.TimeoutError, *FAILURES):
            outcome = await wait_for(self._exchange(address, call, self.cluster.headers(), None), timeout)
            return outcome if isinstance(outcome, Response) else None
        return None

    def _prefetch(self) -> None:
        self._prefetch_at = now() + PREFETCH_EVERY
        prefetch(self.cluster.addresses)

    def _learn_soon(self, address: str) -> None:
        """Asks a node that has just served for the voters, in the background, if that is due."""
        if self.cluster.may_learn and now() >= self._learn_at:
            self._learn_at = now() + LEARN_EVERY
            self.spawn(self._learn_from(address))

    async def _learn_from(self, address: str) -> None:
        """Replaces the learned nodes with the voters that a node names. If it does not tell, they stay."""
        if not (got := await self._ask_for_voters(address, ATTEMPT)):
            return
        is_proxy, voters, version = got
        given = [own.lower() for own in self.cluster.given]
        others, new = [own for own in given if own not in voters], [url for url in voters if url not in given]
        for own in others if new else []:
            is_proxy = is_proxy or bool((got := await self._ask_for_voters(own, PROXY_TIMEOUT)) and got[0])
        if is_proxy or not self.cluster.may_learn:  # the CA may have changed meanwhile
            voters = new = []
        self.cluster.set_voters(voters, new, version)
        self._prefetch()
        if others and 2 * (len(voters) - len(new)) < len(voters) and not self._has_warned:
            self._has_warned = True
            warn("the given addresses reach too few voters; before the next start, use %s", ",".join(voters))

    async def _ask_for_voters(self, address: str, timeout: float) -> tuple[bool, list[str], str] | None:
        """Returns whether the address is a proxy's, the voters' URLs, and the version of that list."""
        if response := await self._read_from(address, "/v1/voters", timeout):
            with suppress(KeyError, TypeError, AttributeError):
                urls = dict.fromkeys(url.lower() for url in response.body["client_urls"])
                voters = list(filter(NODE_URL.fullmatch, urls))
                is_proxy = response.body["self"].lower() != without_lane(address).lower()
                return is_proxy, voters[:MAX_LEARNED], response.body.get("version", "")
        return None
