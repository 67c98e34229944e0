"""Runs the worker's event loop under gevent or eventlet, where the worker is a greenlet of the program's thread.

asyncio allows one running loop in a thread. If the program saw ours, its asyncio.run and Django's queries would fail.
So the loop runs in short turns, and is stopped while it waits. While the program runs a loop of its own, the turns
take place in another thread of the system.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any, Callable


def has_green_threads() -> bool:
    gevent = sys.modules.get("gevent.monkey")
    return bool(gevent and gevent.is_module_patched("threading")) or uses_eventlet()


def uses_eventlet() -> bool:
    patcher = sys.modules.get("eventlet.patcher")
    return bool(patcher and patcher.is_monkey_patched("thread"))


class Helper:
    """Calls functions in another thread of the system, one at a time."""

    def __init__(self) -> None:
        self._pool: Any = None  # the program could fill the pools that the libraries provide
        self._postponed: list[Callable[[], object]] | None = None

    def call(self, function: Callable[[], None]) -> None:
        def guarded() -> None:
            try:
                function()
            except BaseException as error:
                errors.append(error)

        errors: list[BaseException] = []
        postponed = self._postponed = []
        try:
            self._run(guarded)
        finally:
            self._postponed = None
            for action in postponed:
                action()
        if errors:
            raise errors[0]

    def _run(self, function: Callable[[], None]) -> None:
        if uses_eventlet():
            thread = import_module("eventlet.patcher").original("threading").Thread(target=function)
            thread.start()
            thread.join()
        else:  # gevent gives each thread a hub, which only its pool frees
            if self._pool is None:
                self._pool = import_module("gevent.threadpool").ThreadPool(1)
            self._pool.apply(function)

    def outside(self, action: Callable[[], object]) -> None:
        """Calls `action` now, or after the present `call`. Only their own thread may wake or start greenlets."""
        if self._postponed is None:
            action()
        else:
            self._postponed.append(action)

    def close(self) -> None:
        pool, self._pool = self._pool, None
        if pool is not None:
            pool.kill()
