"""The event loop of the worker's thread."""

from __future__ import annotations

import asyncio
import os
import selectors
import threading
from typing import Any, cast

from ._cluster import now

POLL_EVERY = 8  # rounds, while callbacks are ready to run


class Loop(asyncio.SelectorEventLoop):
    rounds = 0  # of all loops; it shows that the thread runs

    def __init__(self) -> None:
        # A forked process would share the state of epoll or kqueue with its parent.
        selector: Any = getattr(selectors, "PollSelector", selectors.SelectSelector)()
        self._wait_for_events, selector.select = selector.select, self._select
        super().__init__(selector)
        self.set_debug(False)
        self.failure: BaseException | None = None
        self._pid = os.getpid()

    def time(self) -> float:
        return now()

    def _select(self, timeout: float | None = None) -> Any:
        Loop.rounds += 1
        if self.failure:
            raise self.failure
        if timeout == 0 and Loop.rounds % POLL_EVERY:  # a system call would also hand the GIL back and forth
            return []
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
