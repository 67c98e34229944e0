"""Programs that stop without releasing a lock with keep_on_failure."""

from __future__ import annotations

import asyncio
import subprocess
import sys

import lockd
from support import PATIENCE, TTL, ask, counts, run, sessions

PRELUDE = f"""
import asyncio, atexit, concurrent.futures, contextlib, lockd, signal, sys, threading
signal.signal(signal.SIGINT, signal.default_int_handler)
client, async_client, locks = lockd.Client(ttl={TTL}), lockd.AsyncClient(ttl={TTL}), []

def take():
    locks.extend([client.lock(sys.argv[1], keep_on_failure=600), client.lock("plain")])
    print("held")

def crash():
    take()
    raise OSError("disk")

async def crash_async():
    locks.append(await async_client.lock(sys.argv[1], keep_on_failure=600))
    print("held")
    raise OSError("disk")

async def crash_in_async_client():
    async with async_client:
        await crash_async()

def in_thread(work):
    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
"""


def check(failures: dict[str, str | None]) -> None:
    """Runs each program, and compares the failure with which its lock is kept. None means that the lock is free."""
    for number, (program, failure) in enumerate(failures.items()):
        ref = f"job/{number}"
        result = subprocess.run([sys.executable, "-c", PRELUDE + program, ref],
                                capture_output=True, text=True, timeout=PATIENCE)
        found = [holder.get("failure") for holder in ask("/v1/locks/" + ref)["holders"]]
        assert result.stdout == "held\n" and found == ([failure] if failure else []), (program, found, result.stderr)
        assert counts("plain") == (0, 0) and sessions() == 0, program
        if "crash" in program:
            assert "OSError: disk" in result.stderr, (program, result.stderr)


def test_an_uncaught_exception_keeps_the_lock() -> None:
    check({
        "crash()": "OSError: disk",
        "take(); signal.raise_signal(signal.SIGINT)": "KeyboardInterrupt",
        "asyncio.run(crash_async())": "OSError: disk",
        "in_thread(crash)": "OSError: disk",
        "in_thread(crash); client.close()": "OSError: disk",
    })


def test_an_exception_that_closes_the_client_keeps_the_lock() -> None:
    check({
        "with client: crash()": "OSError: disk",
        "with client: take(); sys.exit(3)": "SystemExit: 3",
        "try: crash()\nfinally: client.close()": "OSError: disk",
        "atexit.register(client.close); crash()": "OSError: disk",
        "asyncio.run(crash_in_async_client())": "OSError: disk",
    })


def test_work_that_has_not_failed_keeps_no_lock() -> None:
    check({
        "with contextlib.suppress(OSError): take(); raise OSError": None,
        "with client: take(); sys.exit(0)": None,
        "try: raise OSError\nexcept OSError: take(); client.close()": None,
        "with client, concurrent.futures.ThreadPoolExecutor() as pool: pool.submit(take)": None,
        "in_thread(crash); locks[0].release()": None,
    })


async def test_close_does_not_overtake_the_report_of_a_failure() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    locks = [await client.lock(f"job/{number}", keep_on_failure=600) for number in range(50)]
    await asyncio.gather(*(lock.fail("disk") for lock in locks), client.close())
    assert all(counts(lock.refs[0]) == (1, 0) for lock in locks)
    assert sessions() == 0


run(globals())
