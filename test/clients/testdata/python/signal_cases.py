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
from typing import Callable

import lockd
from support import PATIENCE, TTL, ask, break_lock, counts, eventually, raises, run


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


class Alarm(TimeoutError, KeyError, ValueError, TypeError, RuntimeError, lockd.Error):
    """Matches the except clauses for all these kinds."""


def raise_at(step: int, work: Callable[[], None]) -> bool:
    """Raises at one of the calls of `work`, where Python runs handlers. It returns false if there are fewer."""
    def count(frame: FrameType, event: str, _: object) -> None:
        if event in ("call", "c_return"):
            places.append(frame.f_code.co_name)
            if len(places) == step:
                raise Alarm()

    places: list[str] = []
    try:
        sys.setprofile(count)
        work()
    except Alarm:
        return True
    finally:
        sys.setprofile(None)
    assert len(places) < step, f"the exception in {places[-1]} was swallowed"
    return False


def test_an_exception_passes_through_at_each_step() -> None:
    def work() -> None:
        with lockd.Client(ttl=TTL) as own, own.lock(f"own/{step}"):
            own.holders("x")
        client.lock(f"x/{step}").release()

    client, step = lockd.Client(ttl=TTL), 1
    while raise_at(step, work):
        step += 1
    assert step > 100
    client.close()
    assert not ask("/v1/locks?prefix=x/")["locks"]


def test_an_exception_that_cannot_be_printed_passes_through() -> None:
    class Unprintable(Exception):
        def __str__(self) -> str:
            raise ValueError()

    with suppress(Unprintable), lockd.Client(ttl=TTL).lock("x"):
        raise Unprintable()
    assert counts("x") == (0, 0)


run(globals())
