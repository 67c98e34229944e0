"""Which releases claim a success, and what the others report."""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from typing import Any

import lockd
from support import PATIENCE, TTL, break_lock, collect_warnings, counts, failures, raises, run, sessions

UNCLAIMED = "released without a claim of success"
KEEP: dict[str, Any] = {"keep_on_failure": 600}

PRELUDE = f"""
import asyncio, atexit, lockd, sys, threading
client, async_client, locks = lockd.Client(ttl={TTL}), lockd.AsyncClient(ttl={TTL}), []

def take():
    locks.extend([client.lock(sys.argv[1], keep_on_failure=600), client.lock("plain")])
    print("held")

def crash():
    take()
    raise OSError("disk")

async def take_async():
    locks.append(await async_client.lock(sys.argv[1], keep_on_failure=600))
    print("held")

async def take_and_close_async():
    async with async_client:
        await take_async()

def in_thread(work):
    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
"""


def check(programs: list[str], kept: list[str]) -> None:
    """Runs each program, and wants its lock to be kept with the failures `kept`. Only UNCLAIMED has a warning."""
    for number, program in enumerate(programs):
        ref = f"job/{number}"
        result = subprocess.run([sys.executable, "-c", PRELUDE + program, ref],
                                capture_output=True, text=True, timeout=PATIENCE)
        assert result.stdout == "held\n" and failures(ref) == kept, (program, failures(ref), result.stderr)
        assert counts("plain") == (0, 0) and sessions() == 0, program
        assert result.stderr.count("call lock.succeed()") == kept.count(UNCLAIMED), (program, result.stderr)


def test_an_exit_claims_no_success() -> None:
    check(["take()", "take(); sys.exit(1)", "crash()", "in_thread(crash)", "asyncio.run(take_async())"], [UNCLAIMED])


def test_a_close_claims_no_success() -> None:
    check([
        "with client: take()",
        "with client: crash()",
        "atexit.register(client.close); take()",
        "take(); client.close(); client.close(); locks[0].release()",
        "asyncio.run(take_and_close_async())",
    ], [UNCLAIMED])


def test_a_claim_counts_however_the_program_stops() -> None:
    check([
        "take(); locks[0].succeed(); sys.exit(1)",
        "try: crash()\nexcept OSError: locks[0].succeed()\nfinally: client.close()",
        "take(); locks[0].abandon()",
    ], [])


def test_the_first_release_decides() -> None:
    client, warnings = lockd.Client(ttl=TTL), collect_warnings()
    with client.lock("claimed", **KEEP) as lock:
        for later in lock.succeed, lock.succeed, lock.release, lock.abandon, lambda: lock.fail("late"):
            later()
    assert failures("claimed") == [] and not warnings

    with client.lock("released", **KEEP) as lock:
        lock.release()
        with raises(lockd.Error, "already released"):
            lock.succeed()
    assert failures("released") == [UNCLAIMED] and len(warnings) == 1, warnings


async def test_the_first_release_decides_with_asyncio() -> None:
    client, warnings = lockd.AsyncClient(ttl=TTL), collect_warnings()
    async with client.lock("claimed", **KEEP) as lock:
        await lock.succeed()
        await lock.release()
        await asyncio.sleep(0.1)  # the release does not cancel the block
    assert failures("claimed") == [] and not warnings

    async with client.lock("released", **KEEP) as lock:
        await lock.release()
        with raises(lockd.Error, "already released"):
            await lock.succeed()
    assert failures("released") == [UNCLAIMED] and len(warnings) == 1, warnings


async def test_a_cancelled_task_may_claim_a_success() -> None:
    async def work() -> None:
        async with lockd.AsyncClient(ttl=TTL).lock("x", **KEEP) as lock:
            try:
                asyncio.current_task().cancel()
                await asyncio.sleep(PATIENCE)
            except asyncio.CancelledError:
                await lock.succeed()

    await asyncio.create_task(work())
    assert failures("x") == []


async def test_fail_is_a_failure_without_a_text() -> None:
    lockd.Client(ttl=TTL).lock("blocking", **KEEP).fail(None)
    await (await lockd.AsyncClient(ttl=TTL).lock("asyncio", **KEEP)).fail(None)
    assert failures("blocking") == failures("asyncio") == ["failed"]


def test_a_block_claims_no_success_after_its_client_is_closed() -> None:
    warnings = collect_warnings()
    for ref in "returns", "claims":
        client = lockd.Client(ttl=TTL)
        with raises(lockd.LockLost, "closed"), client.lock(ref, **KEEP) as lock:
            client.close()
            if ref == "claims":
                lock.succeed()
        assert failures(ref) == [UNCLAIMED]
    assert len(warnings) == 2, warnings


def test_a_lost_lock_reports_no_failure() -> None:
    client = lockd.Client(ttl=TTL)
    for ending in "release", "succeed":
        lock = client.lock(f"{ending}/broken", f"{ending}/other", **KEEP)
        break_lock(f"{ending}/broken")
        with raises(lockd.LockLost):
            lock.sleep(PATIENCE)
        with raises(lockd.LockLost):
            getattr(lock, ending)()
        assert failures(f"{ending}/other") == []


async def test_a_lock_whose_block_never_begins_reports_no_failure() -> None:
    with raises(TypeError):
        lockd.Client(ttl=TTL).lock("blocking", **KEEP)(print)
    async with lockd.AsyncClient(ttl=TTL) as client:
        with raises(TypeError), await client.lock("asyncio", **KEEP):
            pass
    assert failures("blocking") == failures("asyncio") == []


def test_a_child_process_cannot_claim_the_success_of_its_parent() -> None:
    with lockd.Client(ttl=TTL).lock("x", **KEEP) as lock:
        if os.fork() == 0:
            with raises(lockd.LockLost, "parent"):
                lock.succeed()
            sys.exit()
        assert os.wait()[1] == 0


async def test_close_does_not_overtake_the_report_of_a_failure() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    locks = [await client.lock(f"job/{number}", **KEEP) for number in range(50)]
    await asyncio.gather(*(lock.fail("disk") for lock in locks), client.close())
    assert all(counts(lock.refs[0]) == (1, 0) for lock in locks)
    assert sessions() == 0


run(globals())
