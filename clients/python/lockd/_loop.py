"""The event loop of the worker's thread."""

from __future__ import annotations

import asyncio
import os
import selectors
import sys
import threading
from collections import deque
from typing import Any, Callable, cast

from ._cluster import now

POLL_EVERY = 16  # callbacks, for each that was due at the last poll
IDLE = 60.0  # how long a poll lasts if no timer is set

Callback = tuple[Callable[..., object], tuple[Any, ...]]


class Loop(asyncio.SelectorEventLoop):
    """It goes on with the tasks that an event has woken at once. A round of asyncio costs more than most of them."""

    rounds = 0  # of all loops; it shows that the thread runs

    def __init__(self) -> None:
        # A forked process would share the state of epoll or kqueue with its parent.
        selector: Any = getattr(selectors, "PollSelector", selectors.SelectSelector)()
        self._get_events, selector.select = selector.select, self.select
        # A selector takes long to describe an event, so the usual one comes straight from its poll object.
        self._get_ready = getattr(getattr(selector, "_selector", None), "poll", None)
        self._may_be_greenlet = "greenlet" in sys.modules
        self._soon: deque[Callback] = deque()
        self._readers: dict[tuple[int, int], Callback] = {}  # by `readable`
        self._has_news = False  # asyncio must look at its timers, or stop
        super().__init__(selector)
        self.set_debug(False)
        self.failure: BaseException | None = None
        self._pid = os.getpid()

    def time(self) -> float:
        return now()

    def call_soon(self, callback: Any, *args: Any, context: object = None) -> Any:
        """Returns no handle, and ignores the context. Tasks, futures and this package need neither."""
        self._soon.append((callback, args))

    def call_at(self, when: float, callback: Any, *args: Any, context: Any = None) -> asyncio.TimerHandle:
        self._has_news = True
        return super().call_at(when, callback, *args, context=context)

    def stop(self) -> None:
        self._has_news = True
        super().stop()

    def add_reader(self, fd: Any, callback: Any, *args: Any) -> None:
        super().add_reader(fd, callback, *args)
        self._readers[readable(fd)] = callback, args

    def remove_reader(self, fd: Any) -> bool:
        self._readers.pop(readable(fd), None)
        return super().remove_reader(fd)

    def _run_callbacks(self) -> None:
        soon = self._soon
        for _ in range(POLL_EVERY * len(soon)):
            callback, args = soon.popleft()
            try:
                callback(*args)
            except Exception as error:
                self.call_exception_handler({"message": f"Exception in callback {callback}", "exception": error})
            if not soon:
                return

    def select(self, timeout: float | None = None) -> Any:
        """Serves readers until `timeout` is over, or asyncio has something to do."""
        deadline, self._has_news = now() + (IDLE if timeout is None else timeout), False
        while True:
            Loop.rounds += 1
            self._run_callbacks()
            if self.failure:
                raise self.failure
            left = 0 if self._soon or self._has_news else deadline - now()
            if left <= 0 or not (poll := self._get_ready):
                return self._outside_loop(self._get_events, left)
            ready = self._outside_loop(poll, left * 1000) if self._may_be_greenlet else poll(left * 1000)
            if len(ready) != 1 or not (reader := self._readers.get(ready[0])):
                return self._outside_loop(self._get_events, 0)
            self._soon.append(reader)

    def _outside_loop(self, poll: Callable[[float], Any], timeout: float) -> Any:
        # With gevent, the program's own code runs in this thread meanwhile. If it saw a running loop,
        # asyncio.run and Django's queries would fail.
        asyncio._set_running_loop(None)
        try:
            return poll(timeout)
        finally:
            while os.getpid() != self._pid:  # a greenlet survives a fork, and must not work for the parent
                threading.Event().wait()
            asyncio._set_running_loop(self)


def readable(fd: Any) -> tuple[int, int]:
    """Returns what poll says of a file that has something to read: its number, and POLLIN."""
    return fd if isinstance(fd, int) else fd.fileno(), 1


def crash_if_failed(task: asyncio.Task[None]) -> None:
    """Is the callback of a task without which calls would hang."""
    if not task.cancelled() and task.exception():
        cast(Loop, task.get_loop()).failure = task.exception()
