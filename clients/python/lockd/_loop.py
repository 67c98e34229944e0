"""The event loop of the worker's thread.

Libraries such as nest_asyncio patch asyncio for the whole process. So this loop leaves all scheduling to
asyncio, and differs only in its clock, its selector and how it is freed.
"""

from __future__ import annotations

import asyncio
import os
import selectors
import threading
from contextlib import contextmanager
from typing import Any, Callable, Coroutine, Iterator, TypeVar

from ._cluster import now
from ._garbage import leave_weak_sets

T = TypeVar("T")
Events = list[tuple[selectors.SelectorKey, int]]


class Loop(asyncio.SelectorEventLoop):
    rounds = 0  # of all loops; it shows that the thread runs
    # A built-in that does nothing replaces asyncio's warning of an unclosed loop. See _garbage.py.
    __del__: Any = tuple

    def __init__(self) -> None:
        self.selector = new_selector()
        super().__init__(self.selector)
        self.set_debug(False)

    def run_in_turns(self, work: Coroutine[Any, Any, None], take_turn: Callable[[Loop], None]) -> None:
        """Is run_until_complete, but the loop stops for each wait. `take_turn` calls run_forever. See _green.py."""
        pid, task = os.getpid(), self.create_task(work)
        task.add_done_callback(lambda _: self.stop())
        self.selector.stop_loop = self.stop
        while not task.done():
            with only_in_process(pid):
                self.selector.wait()
            with only_in_process(pid):
                take_turn(self)
        task.result()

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


@contextmanager
def only_in_process(pid: int) -> Iterator[None]:
    """Blocks for ever after the statement if the process has forked. A greenlet survives that, unlike a thread."""
    try:
        yield
    finally:
        while os.getpid() != pid:
            threading.Event().wait()


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def new_selector() -> Any:
    """Returns a selector without epoll or kqueue, whose state a forked process would share with its parent."""
    base = getattr(selectors, "PollSelector", selectors.SelectSelector)  # eventlet may remove it after the import

    class Selector(base):  # type: ignore[misc, valid-type]
        stop_loop: Callable[[], None] | None = None  # if it is set, `select` leaves the waiting to `wait`
        timeout: float | None = 0
        events: Events | None = None  # what `wait` has found

        def select(self, timeout: float | None = None) -> Events:
            Loop.rounds += 1
            if not self.stop_loop:
                return list(super().select(timeout))
            events, self.events = self.events, None
            if events is None:
                self.timeout = timeout
                self.stop_loop()
            return events or []

        def wait(self) -> None:
            self.events = list(super().select(self.timeout))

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
