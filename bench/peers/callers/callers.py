"""Takes locks from many threads or asyncio tasks, as its argument says. See doc.go."""

from __future__ import annotations

import asyncio
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import lockd

TTL = 3


def is_lost(lock: lockd.Lock | lockd.AsyncLock) -> bool:
    try:
        lock.check()
    except lockd.LockLost:
        return True
    return False


def report(counts: list[Counter[str]], began: float, witness: lockd.Lock | lockd.AsyncLock) -> None:
    seconds = time.monotonic() - began
    total: Counter[str] = sum(counts, Counter())
    print(total["cycles"], seconds, total["lost"], is_lost(witness), flush=True)


def run_threads(client: lockd.Client, witness: lockd.Lock, callers: int, locks: int, millis: int) -> None:
    start = threading.Event()

    def call(name: str) -> Counter[str]:
        count: Counter[str] = Counter()
        start.wait()
        end = time.monotonic() + millis / 1000  # thousands of threads take seconds to wake up
        while time.monotonic() < end:
            try:
                with client.lock(name):
                    pass
                count["cycles"] += 1
            except lockd.LockLost:
                count["lost"] += 1
        return count

    with ThreadPoolExecutor(callers) as pool:
        futures = [pool.submit(call, f"w/{i % locks}") for i in range(callers)]
        began = time.monotonic()
        start.set()
        report([future.result() for future in futures], began, witness)


async def run_tasks(client: lockd.AsyncClient, witness: lockd.AsyncLock, callers: int, locks: int, millis: int) -> None:
    async def call(name: str) -> Counter[str]:
        count: Counter[str] = Counter()
        while time.monotonic() < began + millis / 1000:
            try:
                async with client.lock(name):
                    pass
                count["cycles"] += 1
            except lockd.LockLost:
                count["lost"] += 1
        return count

    began = time.monotonic()
    report(await asyncio.gather(*(call(f"w/{i % locks}") for i in range(callers))), began, witness)


def with_threads() -> None:
    with lockd.Client(ttl=TTL) as client:
        witness = client.lock("witness")
        for line in sys.stdin:
            run_threads(client, witness, *map(int, line.split()))


async def with_asyncio() -> None:
    async with lockd.AsyncClient(ttl=TTL) as client:
        witness = await client.lock("witness")
        while line := await asyncio.to_thread(sys.stdin.readline):
            await run_tasks(client, witness, *map(int, line.split()))


if sys.argv[1] == "asyncio":
    asyncio.run(with_asyncio())
else:
    with_threads()
