"""The one thread that does the work of all clients in this process. It exits when they are idle.

Python runs signal handlers in the main thread, between any two instructions. So callers only hand
over a job and wait. Their side changes no shared state in several steps and catches no OSError, which
a handler's TimeoutError is. That rules out Thread.start, Event and call_soon_threadsafe on their side.

A handler or a finalizer may also call a client, and the garbage collector runs finalizers in any thread.
So callers share no mutex, and the thread never waits for another one.
"""

from __future__ import annotations

import _thread
import asyncio
import logging
import os
import selectors
import socket
import sys
import threading
from collections import deque
from contextlib import closing, suppress
from typing import Any, Callable, Coroutine, Generic, TypeVar, cast

from ._cluster import now
from ._errors import Error, Unavailable

T = TypeVar("T")
Work = Callable[[], Coroutine[Any, Any, T]]

TICK = 0.1
LINGER = 1.0  # how long an unused thread or session waits for the next call
BATCH = 64  # how many jobs start before keepalives get their turn


class Job(Generic[T]):
    """Work for the thread. The thread calls `notify` once `result` is ready."""

    _value: T

    def __init__(self, work: Work[T], notify: Callable[[], None], is_last: bool = False) -> None:
        self.work, self.notify = work, notify
        self.is_last = is_last  # an idle thread exits before it calls `notify`
        self.error: BaseException | None = None
        self.posting = threading.Lock()  # the caller holds it while it may use the bell

    async def run(self) -> None:
        try:
            self._value = await self.work()
        except Exception as error:
            self.error = error

    def result(self) -> T:
        if self.error:
            raise self.error
        return self._value


class Worker:
    def __init__(self) -> None:
        self.on_exit: list[Callable[[], None]] = []
        self.reset()

    def reset(self) -> None:
        """Forgets the thread, as a forked process must."""
        self._inbox: deque[Job[Any]] = deque()
        self._running = threading.Lock()  # only the thread takes it
        self._has_begun = [True]  # empty while a new thread has not yet looked at the inbox
        self._own_threads: set[int] = set()  # several while one exits and the next starts
        self._posting: list[Job[Any]] = []  # started jobs whose callers may still use the bell
        self._bell: socket.socket | None = None
        self._tasks: set[asyncio.Task[Any]] = set()
        self._last_jobs: list[Job[Any]] = []
        self._deliveries: dict[asyncio.AbstractEventLoop, list[Callable[[], None]]] = {}
        self._clock = now(), 0.0  # the last tick, and the sum of the stalls before it

    def run(self, work: Work[T], is_last: bool = False) -> T:
        """Runs `work` in the thread and waits for it. An interrupt ends only the waiting."""
        if why := self._why_no_waiting():
            raise Error(why)
        done = closed_gate()
        job = Job(work, done.release, is_last)
        self._post(job)
        if not done.acquire(timeout=TICK):
            self._start_thread()  # the caller may be a finalizer that holds up the thread that is starting
            wait_at(done)
        return job.result()

    async def run_async(self, work: Work[T], is_last: bool = False) -> T:
        """Is `run` for a caller with an event loop of its own."""
        if why := self._why_no_waiting():
            raise Error(why)
        loop = asyncio.get_running_loop()
        done: asyncio.Future[None] = loop.create_future()
        job = Job(work, lambda: self.deliver(loop, lambda: wake(done)), is_last)
        self._post(job)
        await done
        return job.result()

    def start(self, work: Work[Any]) -> None:
        """Is `run` without the waiting. It does nothing once Python has stopped its threads."""
        if not sys.is_finalizing():
            self._post(Job(work, lambda: None))

    def clean_up(self, work: Work[None], is_last: bool = False) -> None:
        """Is `run`, or `start` in a finalizer that cannot wait."""
        if self._why_no_waiting():
            self.start(work)
        else:
            self.run(work, is_last)

    async def clean_up_async(self, work: Work[None], is_last: bool = False) -> None:
        """Is `clean_up` for a caller with an event loop of its own."""
        if self._why_no_waiting():
            self.start(work)
        else:
            await self.run_async(work, is_last)

    def _why_no_waiting(self) -> str:
        if sys.is_finalizing():
            return "Python is shutting down, so a finalizer can only release locks and close clients"
        if threading.get_ident() in self._own_threads:
            return "a finalizer that runs in lockd's own thread can only release locks and close clients"
        return ""

    def _post(self, job: Job[Any]) -> None:
        with job.posting:
            self._inbox.append(job)
            if bell := self._bell:
                with suppress(BlockingIOError):  # it has been rung often enough
                    bell.send(b"\0")
            elif self._has_begun:
                self._start_thread()

    def _start_thread(self) -> None:
        """Starts the thread unless it runs. If two start, one of them exits at once."""
        if not self._running.locked():
            has_begun: list[bool] = []
            _thread.start_new_thread(call_in_named_thread, (lambda: self._main(has_begun), "lockd"))
            self._has_begun = has_begun

    def stalled(self) -> float:
        """Returns for how long in total the thread could not run: the GIL, SIGSTOP, a suspended machine."""
        tick, before = self._clock
        return before + max(now() - tick - 2 * TICK, 0)

    def awake(self) -> float:
        """Reads a clock that stops during stalls, so that no node is blamed for them."""
        return now() - self.stalled()

    # Only the thread calls the rest.

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task. The thread lives as long as it has tasks."""
        task = asyncio.get_running_loop().create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def deliver(self, loop: asyncio.AbstractEventLoop, callback: Callable[[], None]) -> None:
        """Calls `callback` in a caller's loop. It wakes the loop once for many, because that gives up the GIL."""
        self._deliveries.setdefault(loop, []).append(callback)
        if not self._bell:
            self._flush()
        elif len(self._deliveries[loop]) == 1:
            asyncio.get_running_loop().call_soon(self._flush)

    def _flush(self) -> None:
        def call_all(callbacks: list[Callable[[], None]]) -> None:
            for callback in callbacks:
                callback()

        while self._deliveries:
            loop, callbacks = self._deliveries.popitem()
            with suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(call_all, callbacks)

    def _main(self, has_begun: list[bool]) -> None:
        self._own_threads.add(threading.get_ident())
        has_begun.append(True)
        try:
            self._empty_inbox()
        finally:
            self._own_threads.discard(threading.get_ident())

    def _empty_inbox(self) -> None:
        while self._inbox and self._running.acquire(blocking=False):
            try:
                self._run_loop()
            except OSError as error:
                while self._inbox:
                    self._last_jobs.append(self._inbox.popleft())
                    self._last_jobs[-1].error = Unavailable(f"this process cannot open a socket: {error}")
            finally:
                while self._last_jobs:
                    self._last_jobs.pop().notify()
                self._running.release()

    def _run_loop(self) -> None:
        bell, ear = socket.socketpair()
        with bell, ear, closing(asyncio.SelectorEventLoop(new_selector())) as loop:
            bell.setblocking(False)
            ear.setblocking(False)
            loop.set_debug(False)
            self._clock = now(), self._clock[1]
            self._bell = bell
            try:
                loop.run_until_complete(self._serve(ear))
            finally:
                self._bell = None
                self._flush()

    async def _serve(self, ear: socket.socket) -> None:
        def hear() -> None:
            with suppress(BlockingIOError):
                ear.recv(65536)
            wake(self._woken)

        loop, busy_at = asyncio.get_running_loop(), now()
        loop.add_reader(ear, hear)
        while (self._inbox or self._tasks or not self._last_jobs and now() - busy_at < LINGER
               or not self._remove_bell()):
            self._woken: asyncio.Future[None] = loop.create_future()
            self._clock = now(), self.stalled()
            while self._last_jobs:
                self._last_jobs.pop().notify()
            for _ in range(min(len(self._inbox), BATCH)):
                self._start(self._inbox.popleft())
            self._posting = [job for job in self._posting if job.posting.locked()]
            if self._tasks:
                busy_at = now()
            timer = loop.call_later(0 if self._inbox else TICK, wake, self._woken)
            await self._woken
            timer.cancel()
        loop.remove_reader(ear)
        for callback in self.on_exit:
            callback()
        for _ in range(3):  # transports close in later rounds of the loop
            await asyncio.sleep(0)

    def _remove_bell(self) -> bool:
        """Takes the bell away so that it can be closed. It fails if a caller may be about to ring it."""
        bell, self._bell = self._bell, None
        if self._inbox or any(job.posting.locked() for job in self._posting):
            self._bell = bell
        return not self._bell

    def _start(self, job: Job[Any]) -> None:
        def finish(_: object) -> None:
            if job.is_last:
                self._last_jobs.append(job)
                wake(self._woken)
            else:
                job.notify()

        self._posting.append(job)
        self.spawn(job.run()).add_done_callback(finish)


def new_selector() -> selectors.BaseSelector:
    """Returns a selector without epoll or kqueue, whose state a forked process would share with its parent."""
    def select(timeout: float | None = None) -> Any:
        # With gevent, the program's own code runs in this thread meanwhile. If it saw a running loop,
        # asyncio.run and Django's queries would fail.
        loop = asyncio.get_running_loop()
        asyncio._set_running_loop(None)
        try:
            return wait_for_events(timeout)
        finally:
            asyncio._set_running_loop(loop)

    selector: Any = getattr(selectors, "PollSelector", selectors.SelectSelector)()
    wait_for_events, selector.select = selector.select, select
    return cast(selectors.BaseSelector, selector)


def wake(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


async def settle(*tasks: asyncio.Task[Any], timeout: float | None = None) -> None:
    """Waits for tasks. Those that are done may belong to an earlier event loop."""
    if pending := [task for task in tasks if not task.done()]:
        await asyncio.wait(pending, timeout=timeout)


def closed_gate() -> threading.Lock:
    """Returns a lock that another thread releases to wake this one."""
    gate = threading.Lock()
    gate.acquire()
    return gate


def wait_at(gate: threading.Lock) -> None:
    # The main thread must wake up to run the handler of a signal that another thread has received.
    timeout = TICK if threading.get_ident() == threading.main_thread().ident else -1
    while not gate.acquire(timeout=timeout):
        pass


def detach(function: Callable[[], None], name: str) -> None:
    """Calls `function` in a new thread, or in this one if Python starts no more threads."""
    try:
        _thread.start_new_thread(call_in_named_thread, (function, name))  # Thread.start would wait for the thread
    except RuntimeError:
        function()


def call_in_named_thread(function: Callable[[], None], name: str) -> None:
    try:
        threading.Thread(target=function, name=name, daemon=True).start()
    except RuntimeError:
        function()


def out_of_signals_reach(function: Callable[[], T]) -> T:
    """Calls a function that catches exceptions in a thread where no signal handler can raise one."""
    def call() -> None:
        try:
            values.append(function())
        except BaseException as error:
            errors.append(error)
        done.release()

    if sys.is_finalizing():  # a new thread would never run
        return function()
    values: list[T] = []
    errors: list[BaseException] = []
    done = closed_gate()
    _thread.start_new_thread(call, ())
    wait_at(done)
    if errors:
        raise errors[0]
    return values[0]


def warn(message: str, *values: object) -> None:
    """Logs in another thread, because a slow handler must not delay keepalives."""
    detach(lambda: logging.getLogger("lockd").warning("lockd: " + message, *values), "lockd log")


def after_fork(callback: Callable[[], None]) -> None:
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=callback)


worker = Worker()
inherited: list[object] = []  # the parent's tasks, whose clean-up must never run in a forked process


def forget_parent() -> None:
    inherited.append(dict(vars(worker)))
    worker.reset()


after_fork(forget_parent)
