"""AsyncClient."""

from __future__ import annotations

import asyncio
import os
import resource
import sys
import threading
import time
import urllib.request
import warnings

import lockd
from support import PATIENCE, TTL, ask, break_lock, collect_warnings, counts, eventually, raises, run, sessions, until


async def work_under(client: lockd.AsyncClient, ref: str, done: list[int]) -> None:
    async with client.lock(ref) as lock:
        done.append(lock.token)


async def test_tasks_exclude_each_other() -> None:
    client, events = lockd.AsyncClient(ttl=TTL), []

    @client.locked("x", reason="counting")
    async def count(number: int) -> int:
        events.append(number)
        assert [holder.reason for holder in await client.holders("x")] == ["counting"]
        events.append(number)
        return number

    assert counts("x") == (0, 0)
    assert await asyncio.gather(*map(count, range(30))) == list(range(30))
    assert events[::2] == events[1::2]
    lock = await asyncio.create_task(client.lock_key("k", limit=2))
    assert [holder.token for holder in await client.key_holders("k")] == [lock.token]
    await lock.release()
    assert await client.key_holders("k") == []


async def test_a_cancelled_task_leaves_the_queue() -> None:
    client, done = lockd.AsyncClient(ttl=TTL), []
    async with client.lock("x"):
        tasks = [asyncio.create_task(work_under(client, "x", done)) for _ in range(40)]
        await until("x", 1, 40)
        for task in tasks[1:]:
            task.cancel()
        await asyncio.wait(tasks[1:])
        assert all(task.cancelled() for task in tasks[1:])
        with raises(asyncio.TimeoutError):
            await asyncio.wait_for(client.lock("x"), 0.1)
        await until("x", 1, 1)
    await tasks[0]
    assert len(done) == 1 and counts("x") == (0, 0)


async def test_a_task_may_be_cancelled_at_any_moment() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    async with client.lock("kept") as kept:  # the session stays, so closing it cleans up nothing
        for step in range(150):
            task = asyncio.create_task(work_under(client, "x", []))
            for _ in range(1 + step % 2):
                await asyncio.sleep(step / 20_000)
                task.cancel()
            await asyncio.wait([task])
            assert task.cancelled() or task.result() is None
        await until("x", 0, 0)
        kept.check()


async def test_a_request_for_a_pool_may_be_cancelled_at_any_moment() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    async with client.lock("a") as kept:  # the session stays, so closing it cleans up nothing
        for step in range(40):
            task = asyncio.create_task(client.lock(*"abcd", any=2, run_id=f"run-{step}" * (step % 2)))
            await asyncio.sleep(step / 10_000)
            if not task.cancel():
                await task.result().release()
            await asyncio.wait([task])
        await asyncio.to_thread(eventually, lambda: [state["ref"] for state in ask("/v1/locks")["locks"]] == ["a"])
        await until("a", 1, 0)
        kept.check()


async def test_an_upgrade_may_be_cancelled_at_any_moment() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    async with client.lock("kept"):  # the session stays, so closing it cleans up nothing
        for step in range(40):
            async with client.lock("x", shared=True, wait=0) as lock:
                task = asyncio.create_task(lock.upgrade())
                await asyncio.sleep(step / 10_000)
                task.cancel()
                await asyncio.wait([task])
                assert task.cancelled() or task.result() is None
                eventually(lambda: lock.tokens == {"x": ask("/v1/locks/x")["holders"][0]["token"]})
        assert counts("x") == (0, 0)


async def test_tasks_share_a_limit() -> None:
    client, both = lockd.AsyncClient(ttl=TTL), asyncio.Event()

    @client.locked("x", limit=2)
    async def work() -> None:
        await both.wait()

    tasks = asyncio.gather(work(), work(), work())
    await until("x", 2, 1)
    assert sorted(holder.slot for holder in await client.holders("x")) == [0, 1]
    both.set()
    await tasks
    with raises(lockd.Invalid, "above 1 for a shared lock"):
        client.lock("x", shared=True, limit=1)


async def test_a_lost_lock_cancels_its_block() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    async with client.lock("outer"):
        with raises(lockd.LockLost, "x is lost"):
            async with client.lock("x"):
                break_lock("x")
                await asyncio.sleep(PATIENCE)
                raise AssertionError("the block went on")
        await asyncio.sleep(0.01)  # the task is not cancelled any more
    with raises(lockd.LockLost, "outer is lost"):
        async with client.lock("outer"), client.lock("x"):
            break_lock("outer")
            await asyncio.sleep(PATIENCE)
            raise AssertionError("the block went on")
    assert counts("x") == (0, 0)
    if sys.version_info >= (3, 11):
        assert asyncio.current_task().cancelling() == 0
    with raises(lockd.LockLost, "closed"):
        async with client.lock("x"):
            await client.close()
            await asyncio.sleep(PATIENCE)
            raise AssertionError("the block went on")


async def test_only_a_block_is_cancelled() -> None:
    async with lockd.AsyncClient(ttl=TTL) as client:
        async with client.lock("x") as lock:
            await lock.release()
            await asyncio.sleep(0.1)
        lock = await client.lock("x")
        break_lock("x")
        with raises(lockd.LockLost):
            await lock.sleep(PATIENCE)
        await asyncio.sleep(0.1)
        with raises(lockd.LockLost):
            await lock.release()
    assert sessions() == 0


async def test_a_blocked_loop_keeps_its_lock() -> None:
    async with lockd.AsyncClient(ttl=4).lock("x") as lock:
        time.sleep(5)
        lock.check()
        assert counts("x") == (1, 0)


async def test_misuse_holds_nothing() -> None:
    client, blocking = lockd.AsyncClient(ttl=TTL), lockd.Client(ttl=TTL)
    with raises(TypeError, "async with"), client.lock("x"):
        raise AssertionError("the body ran")
    with raises(TypeError, "async with"), await client.lock("x"):
        raise AssertionError("the body ran")
    with raises(TypeError, "locked"):
        client.lock("x")(print)
    with raises(TypeError, "async functions"):
        client.locked("x")(print)
    await until("x", 0, 0)
    with raises(TypeError, "AsyncClient"):
        async with blocking.lock("x"):
            raise AssertionError("the body ran")
    assert counts("x") == (0, 0)
    for once in client.lock("x"), await client.lock("y"):
        async with once as lock:
            with raises(lockd.Error, "for each block"):
                async with once:
                    raise AssertionError("the body ran")
            lock.check()
        with raises(lockd.Error):
            async with once:
                raise AssertionError("the body ran")


async def test_awaiting_a_blocking_lock_returns_it() -> None:
    lock = lockd.Client(ttl=TTL).lock("x")
    with await lock as same:
        assert same is lock and counts("x") == (1, 0)
    assert counts("x") == (0, 0)


async def test_a_forgotten_await_warns() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    with warnings.catch_warnings(record=True) as caught:
        client.lock("x")
        client.lock_key("k")
        client.lock("x").close()
        task = asyncio.create_task(client.lock("x"))
        task.cancel()
        await asyncio.wait([task])
        del task
    assert [(warning.category, str(warning.message), warning.filename) for warning in caught] == [
        (RuntimeWarning, f"coroutine 'AsyncClient.{call}' was never awaited", __file__)
        for call in ("lock", "lock_key")]


async def test_thousands_wait_with_few_files() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))
    client, done = lockd.AsyncClient(ttl=20), []
    async with client.lock(*"abc") as lock:
        tasks = [asyncio.create_task(work_under(client, "abc"[i % 3], done)) for i in range(2100)]
        for queued in range(100, 701, 100):
            await asyncio.to_thread(eventually, lambda least=queued: counts("c")[1] >= least)
        lock.check()
    await asyncio.gather(*tasks)
    assert len(set(done)) == 2100


async def test_a_crowd_goes_on_when_most_of_it_is_cancelled() -> None:
    client = lockd.AsyncClient(ttl=20)
    async with client.lock("kept"):
        for _ in range(3):
            tasks = [asyncio.create_task(work_under(client, f"x/{i}", [])) for i in range(1000)]
            await asyncio.sleep(0)
            for task in reversed(tasks[:900]):  # the last ones still wait inside the client
                task.cancel()
            await asyncio.wait_for(asyncio.gather(*tasks[900:]), PATIENCE)
            await asyncio.wait(tasks)
        await asyncio.to_thread(eventually, lambda: len(ask("/v1/locks")["locks"]) == 1)


async def test_many_locks_share_a_session_and_a_thread() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    locks = await asyncio.gather(*(client.lock(f"x/{i}", run_id="j" * (i % 2)) for i in range(1500)))
    assert (sessions(), threading.active_count()) == (1, 2)
    break_lock("x/7")
    broken = locks.pop(7)
    with raises(lockd.LockLost):
        await broken.sleep(PATIENCE)
    with raises(lockd.LockLost):
        await broken.release()
    await asyncio.gather(*(lock.release() for lock in locks))  # raises if another one counts as lost
    assert ask("/v1/locks")["locks"] == []


def test_a_client_outlives_event_loops() -> None:
    client, done = lockd.AsyncClient(ttl=TTL), []
    for _ in range(2):
        asyncio.run(work_under(client, "x", done))
        eventually(lambda: threading.active_count() == 1)
    assert done == [1, 2] and sessions() == 0


async def test_a_cancelled_task_is_no_success() -> None:
    client, begun = lockd.AsyncClient(ttl=TTL), asyncio.Event()
    ask("/v1/resources/set", {"ref": "x"})
    warnings = collect_warnings()

    async def job(swallows: bool) -> None:
        async with client.lock("x", wait=0, min_hold=3600, until_success=True):
            begun.set()
            try:
                await asyncio.sleep(PATIENCE)
            except asyncio.CancelledError:
                if not swallows:
                    raise

    async def cancel(swallows: bool) -> None:
        begun.clear()
        task = asyncio.create_task(job(swallows))
        await begun.wait()
        task.cancel()
        await asyncio.wait([task])
        await until("x", 0, 0)
        assert len(warnings) == swallows, warnings

    def recorded() -> set[str]:
        return {"succeeded_at", "failures"} & set(ask("/v1/resources")["resources"][0])

    await cancel(swallows=False)
    await (await client.lock("x")).abandon()
    await (await client.lock("x")).release()
    assert not recorded()
    if sys.version_info >= (3, 11):
        await cancel(swallows=True)
        assert recorded() == {"failures"}
    await work_under(client, "x", [])
    await (await client.lock("x")).fail("no space")
    assert recorded() == {"succeeded_at", "failures"}


REFUSALS = 'lockd_refusals_total{code="overloaded"}'


def count(series: str) -> int:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(os.environ["NODE_URL"] + "/metrics") as page:
        return sum(int(line.split()[-1]) for line in page.read().decode().splitlines() if series in line)


async def await_refusals() -> None:
    before = count(REFUSALS)
    await asyncio.to_thread(eventually, lambda: count(REFUSALS) > before + 200)


async def test_callers_that_a_full_queue_refuses_delay_no_other_lock() -> None:
    client, done, refused = lockd.AsyncClient(ttl=TTL, timeout=TTL), [], 500
    async with client.lock("x"):
        tasks = [asyncio.create_task(work_under(client, "x", done)) for _ in range(1000 + refused)]
        await until("x", 1, 1000)
        await (await asyncio.wait_for(client.lock("free"), PATIENCE)).release()
        with raises(lockd.Error):
            await asyncio.wait_for(client.lock("x", wait=0.1), PATIENCE)
        began, before = time.monotonic(), count(REFUSALS)
        await await_refusals()
        retries = count(REFUSALS) - before
        assert retries <= 64 * (2 + (time.monotonic() - began) / 0.5), "more than 64 callers retry every 0.5 s"
    await asyncio.gather(*tasks)
    assert len(done) == len(tasks)


async def test_a_full_queue_does_not_drive_the_client_from_its_node() -> None:
    url = os.environ["NODE_URL"]
    client = lockd.AsyncClient([url, url.replace("127.0.0.1", "localhost")], ttl=TTL)
    async with client.lock("x"):
        tasks = [asyncio.create_task(work_under(client, "x", [])) for _ in range(1020)]
        await until("x", 1, 1000)
        await await_refusals()
        streams = count('/v1/stream",status=')
        await await_refusals()
        assert count('/v1/stream",status=') == streams and count("lockd_http_streams 1") == 1
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)


run(globals())
