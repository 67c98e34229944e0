"""Client: signals, threads, forks and the package."""

from __future__ import annotations

import contextlib
import functools
import importlib.metadata
import os
import pickle
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Iterator

import lockd
import lockd._dial
from support import PATIENCE, TTL, ask, counts, eventually, raises, run, sessions

KINDS = [TimeoutError, OSError, ValueError, RuntimeError, KeyError, lockd.Error, KeyboardInterrupt, SystemExit]


def interrupt(work: Callable[[], object], kind: type[BaseException], after: float) -> None:
    """Wants the very exception of a SIGALRM handler from `work`, or from the wait that follows."""
    error = kind("time is up")

    def on_alarm(*_: object) -> None:
        raise error

    signal.signal(signal.SIGALRM, on_alarm)
    try:
        signal.setitimer(signal.ITIMER_REAL, after)
        work()
        time.sleep(after + 5)
    except BaseException as caught:
        assert caught is error, repr(caught)
    else:
        raise AssertionError(f"{kind.__name__} was swallowed")


def test_a_signal_handler_ends_a_wait() -> None:
    client = lockd.Client(ttl=TTL)
    with client.lock("x") as lock:
        for kind in KINDS:
            interrupt(lambda: client.lock("x"), kind, 0.3)
            interrupt(lock.sleep, kind, 0.01)
        eventually(lambda: counts("x") == (1, 0))
    assert counts("x") == (0, 0)


def test_a_signal_handler_may_raise_at_any_moment() -> None:
    def work() -> None:
        with lockd.Client(ttl=TTL) as own, own.lock(f"own/{step}"):
            own.holders("x")
        client.lock(f"x/{step}").release()

    client = lockd.Client(ttl=TTL)
    for step in range(200):
        interrupt(work, KINDS[step % len(KINDS)], 0.00001 + step / 10_000)
    with client.lock("still/works", wait=0):
        pass
    client.close()
    assert not ask("/v1/locks?prefix=x/")["locks"]


def test_a_signal_handler_may_close_the_client() -> None:
    client = lockd.Client(ttl=TTL)
    lock = client.lock("x")
    signal.signal(signal.SIGALRM, lambda *_: client.close())
    signal.setitimer(signal.ITIMER_REAL, 0.3)
    with raises(lockd.Error, "closed"):
        client.lock("x")
    with raises(lockd.LockLost, "closed"):
        lock.check()
    assert sessions() == 0


def test_one_lock_serves_one_block() -> None:
    def enter(_: int) -> bool:
        try:
            with lock:
                both.wait()
                return lock.token > 0  # the refused threads have released nothing
        except lockd.Error:
            both.wait()
            return False

    lock, both = lockd.Client(ttl=TTL).lock("x"), threading.Barrier(4, timeout=PATIENCE)
    assert sum(ThreadPoolExecutor(4).map(enter, range(4))) == 1
    assert counts("x") == (0, 0)


def test_the_decorator_locks_each_call() -> None:
    client = lockd.Client(ttl=TTL)

    @client.locked("x", wait=0)
    def divide(a: int, *, b: int) -> float:
        assert counts("x") == (1, 0)
        return a / b

    def generate() -> Iterator[int]:
        yield 1

    async def later() -> None:
        pass

    assert (divide.__name__, counts("x"), divide(6, b=3)) == ("divide", (0, 0), 2)
    with raises(ZeroDivisionError):
        divide(1, b=0)
    with client.lock("x"), raises(lockd.Refused, "held by run"):
        divide(1, b=1)
    for misuse in (lambda: client.lock("x")(divide), lambda: client.locked(divide),
                   lambda: client.locked("x")(generate), lambda: client.locked("x")(later),
                   client.locked("x")(lambda: later()), client.locked("x")(contextlib.contextmanager(generate)),
                   client.locked("x")(functools.wraps(generate)(lambda: generate()))):
        with raises(TypeError):
            misuse()
        assert counts("x") == (0, 0)
    assert client.locked("x")(functools.wraps(generate)(lambda: list(generate())))() == [1]


def test_a_call_with_the_generated_run_id_of_a_lock_clashes_with_it() -> None:
    client = lockd.Client(ttl=TTL)
    with client.lock("x", tree=True) as first:
        for ref in "x", "x/below":
            with raises(lockd.Refused, "the same run"):
                client.lock(ref, run_id=first.run_id, wait=0)


def test_an_interrupted_wait_spares_the_holds_of_its_run_elsewhere() -> None:
    client = lockd.Client(ttl=TTL)
    for run_id in "j", "other":
        ask("/v1/locks/acquire", {"ref": "x", "mode": "shared", "run_id": run_id, "ttl": "5m"})
    with client.lock("kept"):
        for refs in ["x"], ["x", "y"]:
            interrupt(lambda refs=refs: client.lock(*refs, run_id="j"), TimeoutError, 0.5)
            eventually(lambda: counts("x")[1] == 0)
            assert counts("x") == (2, 0)


def test_close_leaves_no_thread_and_no_file() -> None:
    files = os.listdir("/dev/fd")
    with lockd.Client(ttl=TTL) as client:
        for number in range(500):
            client.lock(f"x/{number}")
        eventually(lambda: threading.active_count() == 2)  # a warning has a thread of its own
    eventually(lambda: threading.active_count() == 1)
    assert os.listdir("/dev/fd") == files and sessions() == 0


def test_the_lock_of_a_daemon_thread_outlives_the_exit() -> None:
    program = f"""
import lockd, threading, time
client, held = lockd.Client(ttl={TTL}), threading.Event()
def work():
    with client.lock("daemon"):
        held.set()
        time.sleep(60)
client.lock("main")
threading.Thread(target=work, daemon=True).start()
threading.Thread(target=client.lock, args=["main"], daemon=True).start()
held.wait()
time.sleep(0.3)"""
    subprocess.run([sys.executable, "-c", program], check=True)
    assert (counts("daemon"), counts("main")) == ((1, 0), (0, 0))


def test_forked_processes_leave_their_parent_alone() -> None:
    client = lockd.Client(ttl=TTL)
    with client.lock("x") as lock:
        waiter = ThreadPoolExecutor(1).submit(lambda: client.lock("x").release())
        eventually(lambda: counts("x") == (1, 1))
        for _ in range(5):
            if os.fork() == 0:
                with client.lock("child"):
                    client.holders("x")
                client.close()
                sys.exit()
            assert os.wait()[1] == 0
        assert counts("x") == (1, 1) and lock.token == 1
    waiter.result()


def test_false_is_no_seconds() -> None:
    client = lockd.Client(ttl=TTL, lock_delay=False)
    with client.lock("x", wait=False, min_hold=False), raises(lockd.Refused, "held by run"):
        client.lock("x", wait=False)


def test_a_silent_address_of_a_host_is_passed_over() -> None:
    def resolve(host: str, *args: object, **options: object) -> list[object]:
        if host != "localhost" or socket.AI_NUMERICHOST in args:
            return real(host, *args, **options)
        return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", target) for target in targets]

    lockd._dial.shuffled = list  # the silent address must come first
    real, port = socket.getaddrinfo, int(os.environ["NODE_URL"].rpartition(":")[2])
    with socket.socket() as refusing, socket.create_server(("127.0.0.1", 0), backlog=0) as silent:
        refusing.bind(("127.0.0.1", 0))
        targets = [silent.getsockname(), refusing.getsockname(), silent.getsockname(), ("127.0.0.1", port)]
        with socket.create_connection(silent.getsockname()):  # fills the backlog, so Linux drops further SYNs
            socket.getaddrinfo, files = resolve, os.listdir("/dev/fd")
            with lockd.Client(f"http://localhost:{port}", ttl=TTL) as client, client.lock("x", wait=0):
                assert counts("x") == (1, 0)
            eventually(lambda: os.listdir("/dev/fd") == files)


def test_errors_survive_pickle() -> None:
    client = lockd.Client(ttl=TTL)
    client.lock("prod", tree=True)
    for wait, kind, text in (0, lockd.Refused, "below the tree prod"), (-1, ValueError, "wait"):
        with raises(kind, text):
            try:
                client.lock("prod/db", wait=wait)
            except lockd.Refused as refusal:
                raise pickle.loads(pickle.dumps(refusal)) from None


def test_the_package_describes_itself() -> None:
    package = importlib.metadata.distribution("lockd")
    assert package.version == lockd.__version__ and not package.requires
    assert "AsyncClient" in package.read_text("METADATA")
    with open(os.path.join(os.environ["REPOSITORY"], "LICENSE")) as licence:
        assert [file.read_text() for file in package.files if file.name == "LICENSE"] == [licence.read()]


run(globals())
