"""The event loop of the worker's thread."""

from __future__ import annotations

import asyncio
import os
import selectors
import threading
from collections import deque
from typing import Any, Callable, cast

from ._cluster import now

POLL_EVERY = 8  # generations of callbacks


class Loop(asyncio.SelectorEventLoop):
    """It goes on with the tasks that an event has woken at once. A round of asyncio costs more than most of them."""

    rounds = 0  # of all loops; it shows that the thread runs

    def __init__(self) -> None:
        # A forked process would share the state of epoll or kqueue with its parent.
        selector: Any = getattr(selectors, "PollSelector", selectors.SelectSelector)()
        self._wait_for_events, selector.select = selector.select, self._select
        self._soon: deque[tuple[Callable[..., object], tuple[Any, ...]]] = deque()
        super().__init__(selector)
        self.set_debug(False)
        self.failure: BaseException | None = None
        self._pid = os.getpid()

    def time(self) -> float:
        return now()

    def call_soon(self, callback: Any, *args: Any, context: object = None) -> Any:
        """Returns no handle, and ignores the context. Tasks, futures and this package need neither."""
        self._soon.append((callback, args))

    def add_reader(self, fd: Any, callback: Any, *args: Any) -> None:
        def on_readable() -> None:
            callback(*args)
            self._run_callbacks()

        super().add_reader(fd, on_readable)

    def _run_callbacks(self) -> None:
        soon = self._soon
        for _ in range(POLL_EVERY):
            for _ in range(len(soon)):
                callback, args = soon.popleft()
                try:
                    callback(*args)
                except Exception as error:
                    self.call_exception_handler({"message": f"Exception in callback {callback}", "exception": error})
            if not soon:
                return

    def _select(self, timeout: float | None = None) -> Any:
        Loop.rounds += 1
        if self.failure:
            raise self.failure
        if self._soon:
            self._run_callbacks()
            timeout = 0  # they may have set timers
        # With gevent, the program's own code runs in this thread meanwhile. If it saw a running loop,
        # asyncio.run and Django's queries would fail.
        asyncio._set_running_loop(None)
        try:
            return self._wait_for_events(timeout)
        finally:
            while os.getpid() != self._pid:  # a greenlet survives a fork, and must not work for the parent
                threading.Event().wait()
            asyncio._set_running_loop(self)


def crash_if_failed(task: asyncio.Task[None]) -> None:
    """Is the callback of a task without which calls would hang."""
    if not task.cancelled() and task.exception():
        cast(Loop, task.get_loop()).failure = task.exception()
