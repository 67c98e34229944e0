"""The event loop of the worker's thread.

Libraries such as nest_asyncio patch asyncio for the whole process. So this loop leaves all scheduling to
asyncio, and differs only in its clock, its selector and how it is freed.
"""

from __future__ import annotations

import asyncio
import os
import selectors
import sys
import threading
from typing import Any, TypeVar

from ._cluster import now
from ._garbage import leave_weak_sets

T = TypeVar("T")
Events = list[tuple[selectors.SelectorKey, int]]


class Loop(asyncio.SelectorEventLoop):
    rounds = 0  # of all loops; it shows that the thread runs
    # A built-in that does nothing replaces asyncio's warning of an unclosed loop. See _garbage.py.
    __del__: Any = tuple

    def __init__(self) -> None:
        super().__init__(new_selector())
        self.set_debug(False)

    def time(self) -> float:
        return now()

    def create_task(self, coro: Any, **options: Any) -> asyncio.Task[Any]:
        task: asyncio.Task[Any] = super().create_task(coro, **options)
        task.add_done_callback(leave_weak_sets)
        return task

    def close(self) -> None:
        """Also frees the parts that have a finalizer, such as the child watcher of newer Pythons."""
        super().close()
        for name, part in list(vars(self).items()):
            if hasattr(type(part), "__del__"):
                setattr(self, name, None)


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def new_selector() -> selectors.BaseSelector:
    """Returns a selector without epoll or kqueue, whose state a forked process would share with its parent."""
    base = getattr(selectors, "PollSelector", selectors.SelectSelector)  # eventlet may remove it after the import
    pid = os.getpid()

    class Selector(base):  # type: ignore[misc, valid-type]
        programs_loop: asyncio.AbstractEventLoop | None = None  # it was running when this loop last woke

        def select(self, timeout: float | None = None) -> Events:
            Loop.rounds += 1
            if "greenlet" in sys.modules:
                return self.select_among_greenlets(timeout)
            return list(super().select(timeout))

        def select_among_greenlets(self, timeout: float | None) -> Events:
            # With gevent or eventlet, the program's own code runs in this thread meanwhile. If it saw a running
            # loop, asyncio.run and Django's queries would fail. asyncio exports this hook for event loops.
            # Stopping the loop for each wait is no substitute: it cannot start again while the program's loop runs.
            loop = asyncio.get_running_loop()
            is_still_running = self.programs_loop and self.programs_loop.is_running()
            asyncio._set_running_loop(self.programs_loop if is_still_running else None)
            try:
                return list(super().select(timeout))
            finally:
                while os.getpid() != pid:  # a greenlet survives a fork, and must not work for the parent
                    threading.Event().wait()
                self.programs_loop = running_loop()
                asyncio._set_running_loop(loop)

    return Selector()


def wake(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


async def sleep(seconds: float) -> None:
    """Is asyncio.sleep, which the tests of a program may have replaced."""
    loop = asyncio.get_running_loop()
    woken: asyncio.Future[None] = loop.create_future()
    timer = loop.call_later(seconds, wake, woken)
    try:
        await woken
    finally:
        timer.cancel()


async def wait_for(future: asyncio.Future[T], timeout: float) -> T:
    """Is asyncio.wait_for, which fails after nest_asyncio.apply() from Python 3.14 on."""
    try:
        await asyncio.wait([future], timeout=timeout)
        if not future.done():
            raise asyncio.TimeoutError()
        return future.result()
    finally:
        future.cancel()
