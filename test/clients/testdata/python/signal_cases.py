"""The places where the exception of a signal handler could get lost.

Python runs a handler inside any Python code of the main thread, and ignores exceptions in finalizers and in
callbacks of weak references. So freeing the client's objects must run no Python code.
"""

from __future__ import annotations

import gc
import signal
import sys
import threading
from contextlib import suppress
from types import FrameType

import lockd
from support import PATIENCE, TTL, break_lock, counts, eventually, raises, run


def calls_while_freeing(objects: list[object]) -> set[str]:
    """Drops `objects` and collects all garbage. It returns the Python functions that this has called."""
    def record(frame: FrameType, event: str, _: object) -> None:
        if event == "call":
            calls.add(f"{frame.f_code.co_filename}: {frame.f_code.co_name}")

    calls: set[str] = set()
    sys.setprofile(record)
    objects.clear()
    gc.collect()
    sys.setprofile(None)
    return calls


def use_a_client(closes: bool) -> list[object]:
    """Returns all that a program could keep."""
    client = lockd.Client(ttl=TTL)
    kept: list[object] = [client]
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    with raises(lockd.LockLost), client.lock("x") as lock:
        kept += [lock, client.holders("x")]
        try:
            client.lock("x", wait=0.3)
        except lockd.Refused as refusal:
            kept.append(refusal)
        for delay in 0.0001, 0.001, 0.3:
            with raises(KeyboardInterrupt):
                signal.setitimer(signal.ITIMER_REAL, delay)
                client.lock("x")
        break_lock("x")
        lock.sleep(PATIENCE)
    if closes:
        kept.append(client.lock("y"))
        client.close()
    return kept


def test_freeing_a_client_runs_no_python_code() -> None:
    gc.collect()
    gc.disable()  # leaves all cycles to the main thread
    kept: list[object] = []
    for closes in True, False:
        kept += use_a_client(closes)
        eventually(lambda: threading.active_count() == 1)
    calls = calls_while_freeing(kept)
    assert not calls, calls


def test_a_signal_handler_may_raise_while_a_failure_is_described() -> None:
    class Interrupted(Exception):
        def __str__(self) -> str:
            signal.raise_signal(signal.SIGALRM)
            return "failed"

    def on_alarm(*_: object) -> None:
        signal.signal(signal.SIGALRM, signal.SIG_IGN)
        raise TimeoutError()

    signal.signal(signal.SIGALRM, on_alarm)
    with raises(TimeoutError), lockd.Client(ttl=TTL).lock("x"):
        raise Interrupted()
    eventually(lambda: counts("x") == (0, 0))


def test_an_exception_that_cannot_be_printed_passes_through() -> None:
    class Unprintable(Exception):
        def __str__(self) -> str:
            raise ValueError()

    with suppress(Unprintable), lockd.Client(ttl=TTL).lock("x"):
        raise Unprintable()
    assert counts("x") == (0, 0)


run(globals())
