"""Keeps the worker's thread still while the master of uWSGI forks.

uWSGI does not tell Python of its forks. If a thread has the GIL at that moment, or waits for it, the child hangs.
"""

from __future__ import annotations

import os
import sys
import threading
from contextlib import suppress
from operator import methodcaller

from ._fork import inherited
from ._worker import closed_gate, worker

MASTER = os.getpid()
gates: list[threading.Lock] = []


def pause() -> None:
    async def stand_still() -> None:
        # No bytecode runs between the two calls. There, the woken master could take the GIL away, and would fork
        # while this thread waits to get it back.
        list(map(methodcaller("__call__"), (stands.release, gate.acquire)))

    if os.getpid() == MASTER and worker.is_running:
        stands, gate = closed_gate(), closed_gate()
        gates.append(gate)
        worker.start(stand_still)
        stands.acquire(timeout=2)


def resume() -> None:
    while gates:
        gates.pop().release()


def guard_forks() -> None:
    if getattr(sys.modules.get("uwsgi"), "worker_id", lambda: 1)() == 0:
        with suppress(ImportError, AttributeError):
            import ctypes
            libc, handlers = ctypes.CDLL(None), [ctypes.CFUNCTYPE(None)(handler) for handler in (pause, resume)]
            inherited.append(handlers)
            (getattr(libc, "__register_atfork", None) or libc.pthread_atfork)(*handlers, None, None)
