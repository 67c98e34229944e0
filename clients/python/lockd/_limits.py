"""Limits on how long a call waits, and on how many calls go on at once."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from typing import Callable

from ._errors import Error
from ._loop import wake
from ._worker import worker

ATTEMPT = 2.5  # for one node to answer; twice as long once all have been tried
GRACE = 3.0  # how long after its wait a call looks for a node that serves; enough for a failover
LAST_SIGN = 2.0  # and how long after the last sign of a leader
OVERDUE = 2.0  # how long after its wait a request may stay queued; a new leader starts the wait again


class Retry(Error):
    """An acquire must start again."""


class Overdue(Retry):
    """A request is still queued although its wait is over."""


class Limit:
    """Decides when a call gives up. All times are those of `worker.awake`.

    timeout: how long the call goes on without a sign of a leader.
    stall: how long it goes on without a response, unless it is queued.
    wait: the caller's own limit.
    until: ends the call when it returns true.
    """

    def __init__(self, timeout: float = math.inf, stall: float = math.inf, wait: float = math.inf,
                 until: Callable[[], bool] = lambda: False) -> None:
        self._timeout, self._stall, self._until = timeout, stall, until
        self.served = self._alive = worker.awake()
        self._wait_end = self.served + wait
        self.queued_at: float | None = None
        self.is_refused = False  # it waits to retry after an overload; no sign of a leader extends its wait then
        self.error: Error | None = None  # what the call must raise
        self.waker: asyncio.Future[None] | None = None  # what the call is waiting for

    def note_leader(self, when: float) -> None:
        """Records that a node knew a leader while the call was waiting."""
        self._alive = max(self._alive, when)
        if self.queued_at is not None:
            self.served = max(self.served, when)

    def is_spent(self, time: float, least: float = 0) -> bool:
        """Reports whether the call must fail as unavailable. A timeout counts as `least` or more."""
        if self.is_refused and time >= self._wait_end + GRACE:
            return True
        sign = max(self.served, self._alive)
        return (time >= min(sign + max(self._timeout, least), self.served + max(self._stall, least))
                or time >= max(self._wait_end + GRACE, sign + LAST_SIGN) or self._until())

    def is_overdue(self, time: float) -> bool:
        return self.queued_at is not None and time >= max(self._wait_end, self.queued_at) + OVERDUE

    def abort(self, error: Error) -> None:
        """Makes the call raise `error`. Only a Retry gives way to a later error."""
        if self.error is None or isinstance(self.error, Retry):
            self.error = error
        if self.waker:
            wake(self.waker)

    def check(self) -> None:
        if self.error:
            raise self.error

    async def sleep(self, seconds: float) -> None:
        self.check()
        loop = asyncio.get_running_loop()
        self.waker = loop.create_future()
        timer = loop.call_later(seconds, wake, self.waker)
        await self.waker
        timer.cancel()
        self.check()


class Slots:
    """A semaphore that belongs to no event loop, and lets some callers go first."""

    def __init__(self, count: int) -> None:
        self._free = count
        self._queues: tuple[deque[Slot], ...] = deque(), deque()

    @property
    def has_queue(self) -> bool:
        return any(self._queues)

    def ask(self, goes_first: bool = False) -> Slot:
        """Takes a slot, or queues for one. The caller must leave it in either case."""
        slot = Slot(self)
        if self._free:
            self._free -= 1
            slot.is_taken = True
        else:
            slot.turn = asyncio.get_running_loop().create_future()
            self._queues[not goes_first].append(slot)
        return slot

    def pass_on(self) -> None:
        while queue := self._queues[0] or self._queues[1]:
            slot = queue.popleft()
            if slot.turn and not slot.turn.done():
                slot.is_taken = True
                return slot.turn.set_result(None)
        self._free += 1


class Slot:
    """One caller's permit from Slots, or its place in the queue for one."""

    def __init__(self, slots: Slots) -> None:
        self._slots = slots
        self.is_taken = False
        self.turn: asyncio.Future[None] | None = None  # if the caller must wait; ending it gives up the place

    def leave(self) -> None:
        """Frees the slot or the place in the queue. It may be repeated."""
        if self.is_taken:
            self.is_taken = False
            self._slots.pass_on()
        elif self.turn:
            self.turn.cancel()
