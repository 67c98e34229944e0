"""Closing a client while a block works under one of its locks."""

from __future__ import annotations

import asyncio
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import lockd
from support import PATIENCE, TTL, collect_warnings, counts, eventually, failures, raises, run, sessions, until


def test_close_leaves_a_lock_to_the_block_of_another_thread() -> None:
    def lead() -> None:
        with client.lock("leader") as lock:
            leads.set()
            with raises(lockd.LockLost, "closed"):
                lock.sleep(PATIENCE)
            may_stop.wait(PATIENCE)

    client = lockd.Client(ttl=TTL)
    leads, may_stop = threading.Event(), threading.Event()
    plain, warnings = client.lock("plain"), collect_warnings()
    with ThreadPoolExecutor() as pool:
        leader = pool.submit(lead)
        assert leads.wait(PATIENCE)
        candidate = pool.submit(client.lock, "leader")
        eventually(lambda: counts("leader") == (1, 1))
        client.close()
        assert (counts("leader"), counts("plain")) == ((1, 0), (0, 0))
        assert [text.split(": ")[-1] for text in warnings] == ["leader"]
        may_stop.set()
    for call in leader.result, candidate.result, plain.check:
        with raises(lockd.Error, "closed"):
            call()
    assert counts("leader") == (0, 0)
    eventually(lambda: sessions() == 0 and threading.active_count() == 1)


def test_close_in_a_signal_handler_leaves_a_lock_to_the_interrupted_function() -> None:
    client = lockd.Client(ttl=TTL)

    @client.locked("leader")
    def lead() -> None:
        signal.raise_signal(signal.SIGTERM)
        assert counts("leader") == (1, 0)

    signal.signal(signal.SIGTERM, lambda *_: client.close())
    with raises(lockd.LockLost, "closed"):
        lead()
    assert counts("leader") == (0, 0)


async def test_close_leaves_a_lock_to_a_task_that_cleans_up() -> None:
    async def lead() -> None:
        async with client.lock("leader"):
            try:
                leads.set()
                await asyncio.sleep(TTL)
            finally:
                await may_stop.wait()

    client = lockd.AsyncClient(ttl=TTL)
    leads, may_stop = asyncio.Event(), asyncio.Event()
    leader = asyncio.create_task(lead())
    await leads.wait()
    warnings = collect_warnings()
    await client.close()
    assert counts("leader") == (1, 0)
    assert [text.split(": ")[-1] for text in warnings] == ["leader"]
    may_stop.set()
    with raises(lockd.LockLost, "closed"):
        await leader
    assert counts("leader") == (0, 0)


def test_close_leaves_a_lock_to_its_block_however_long_that_runs() -> None:
    client, now = lockd.Client(ttl=4), lockd._core.now
    with raises(lockd.LockLost, "closed"), client.lock("leader"):
        client.close()
        lockd._core.now = lambda: now() + 3600  # any limit of the close has passed; the lease has its own clock
        time.sleep(6)
        assert counts("leader") == (1, 0)
    assert counts("leader") == (0, 0)
    eventually(lambda: sessions() == 0 and threading.active_count() == 1)


def test_close_releases_the_lock_of_a_block_that_was_dropped() -> None:
    client, warnings = lockd.Client(ttl=TTL), collect_warnings()
    lock = client.lock("leader", keep_on_failure=600).__enter__()
    client.close()
    del lock
    eventually(lambda: sessions() == 0 and warnings)
    assert failures("leader") == ["released without a claim of success"]


def test_close_inside_nested_blocks_leaves_each_its_lock() -> None:
    client = lockd.Client(ttl=TTL)
    with raises(lockd.LockLost, "outer is lost"), client.lock("outer"):
        with raises(lockd.LockLost, "inner is lost"), client.lock("inner"):
            client.close()
            assert (counts("outer"), counts("inner")) == ((1, 0), (1, 0))
        assert (counts("outer"), counts("inner")) == ((1, 0), (0, 0))
    assert counts("outer") == (0, 0)


def test_close_names_the_outer_lock_that_it_leaves_held() -> None:
    def lead() -> None:
        with client.lock("outer"):
            with raises(lockd.LockLost, "closed"), client.lock("inner") as inner:
                leads.set()
                inner.sleep(PATIENCE)
            may_stop.wait(PATIENCE)

    client, warnings = lockd.Client(ttl=TTL), collect_warnings()
    leads, may_stop = threading.Event(), threading.Event()
    with ThreadPoolExecutor() as pool:
        pool.submit(lead)
        assert leads.wait(PATIENCE)
        client.close()
        assert counts("outer") == (1, 0)
        may_stop.set()
    assert len(warnings) == 1 and "outer" in warnings[0]
    assert (counts("outer"), counts("inner")) == ((0, 0), (0, 0))


async def test_close_stops_nested_blocks_of_a_task() -> None:
    async def lead(closes: bool) -> None:
        async with client.lock("outer"), client.lock("inner"):
            leads.set()
            if closes:
                await client.close()
            await asyncio.sleep(TTL)

    collect_warnings()  # on a busy machine, the blocks outlast the wait of close
    for closes_inside in False, True:
        client, leads = lockd.AsyncClient(ttl=TTL), asyncio.Event()
        leader = asyncio.create_task(lead(closes_inside))
        await leads.wait()
        if not closes_inside:
            await client.close()
        with raises(lockd.LockLost, "closed"):
            await leader
        await until("outer", 0, 0)
        await until("inner", 0, 0)


run(globals())
