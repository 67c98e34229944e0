"""Calls from finalizers and signal handlers, which interrupt any code in any thread."""

from __future__ import annotations

import faulthandler
import gc
import os
import signal
import subprocess
import sys
import threading
import time
from types import FrameType
from typing import Callable, Iterator

import lockd
from support import PATIENCE, TTL, counts, eventually, raises, run, sessions

is_due: list[bool] = []  # a case adds to it when its garbage is ready


class Garbage:
    """Calls a function when the garbage collector finds it."""

    def __init__(self, finalize: Callable[[], object]) -> None:
        self.finalize, self.cycle = finalize, self

    def __del__(self) -> None:
        self.finalize()


def hold(client: lockd.Client, ref: str) -> Iterator[None]:
    with client.lock(ref):
        yield


def collect_in_new_threads(function: str) -> None:
    """Makes the collector run once, when it is due and a thread that starts from now on calls `function`."""
    def on_event(frame: FrameType, event: str, _: object) -> None:
        if event == "call" and frame.f_code.co_name == function and is_due:
            is_due.clear()
            gc.collect()

    threading.setprofile(on_event)


def test_finalizers_at_exit_do_not_hang() -> None:
    program = f"""
import asyncio, lockd
class Owner:
    def __init__(self):
        self.client, self.other = lockd.Client(ttl={TTL}), lockd.AsyncClient()
        self.lock = self.client.lock("owned")
    def __del__(self):
        self.lock.release()
        for client in self.client, lockd.Client():
            try:
                client.lock("late")
            except lockd.Error as error:
                print(error)
        self.client.close()
        for _ in self.other.close().__await__():
            print("waits")
        print("closed")
def hold():
    with lockd.Client(ttl={TTL}) as client, client.lock("generator"):
        yield
owner, generator = Owner(), hold()
next(generator)"""
    done = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True, text=True, timeout=10)
    assert done.stdout.count("shutting down") == 2 and done.stdout.endswith("clients\nclosed\n"), done
    assert not done.stderr and sessions() == 0, done


def test_finalizers_may_run_in_the_thread_of_the_clients() -> None:
    def finalize() -> None:
        with raises(lockd.Error, "finalizer"):
            client.lock("late")
        other.close()
        threads.append(threading.current_thread().name)

    collect_in_new_threads("select")
    client, other, threads = lockd.Client(ttl=TTL), lockd.Client(ttl=TTL), []
    other.lock("closed")
    generator = hold(client, "x")
    next(generator)
    Garbage(finalize).generator = generator
    del generator
    is_due.append(True)
    eventually(lambda: threads == ["lockd"] and counts("x") == counts("closed") == (0, 0))
    client.lock("x", wait=0).release()


def test_a_finalizer_may_run_while_that_thread_starts() -> None:
    client, closed = lockd.Client(ttl=TTL), []
    collect_in_new_threads("run")
    Garbage(lambda: closed.append(lockd.Client().close()))
    is_due.append(True)
    client.lock("x").release()
    eventually(lambda: closed)


def interrupt_the_bell(handler: Callable[[], object], call: Callable[[], object]) -> None:
    """Raises a signal just before `call` wakes the thread of the clients."""
    def on_event(_: FrameType, event: str, function: object) -> None:
        if event == "c_call" and function.__name__ == "send":
            sys.setprofile(None)
            signal.raise_signal(signal.SIGUSR1)

    handled = []
    signal.signal(signal.SIGUSR1, lambda *_: handled.append(handler()))
    sys.setprofile(on_event)
    call()
    assert handled


def test_a_handler_may_close_the_client_while_a_call_is_handed_over() -> None:
    def close() -> None:
        client.close()
        time.sleep(1.5)  # the idle thread wants to exit
        client.close()

    client, files = lockd.Client(ttl=TTL), os.listdir("/dev/fd")
    interrupt_the_bell(close, client.lock("x").release)
    eventually(lambda: threading.active_count() == 1 and os.listdir("/dev/fd") == files)
    assert sessions() == 0


def test_a_handler_may_wait_for_a_thread_while_a_call_is_handed_over() -> None:
    client = lockd.Client(ttl=TTL)
    thread = threading.Thread(target=client.lock("y").release)
    interrupt_the_bell(lambda: (thread.start(), thread.join()), client.lock("x").release)
    assert counts("x") == counts("y") == (0, 0)


gc.disable()
faulthandler.dump_traceback_later(PATIENCE, exit=True)  # shows a deadlock
run(globals())
