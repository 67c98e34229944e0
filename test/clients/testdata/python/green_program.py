"""Runs event loops of its own beside the client, with the green threads of the library that its argument names."""

import sys

if sys.argv[1] == "gevent":
    import gevent.monkey
    gevent.monkey.patch_all()
else:
    import eventlet
    eventlet.monkey_patch()

import asyncio
import os

import lockd

TTL = 12


async def lock_in_all_ways() -> None:
    by_name = os.environ["LOCKD_ADDR"].replace("127.0.0.1", "localhost").split(",")  # it takes a thread to resolve
    async with lockd.AsyncClient(by_name, ttl=300) as client, client.lock("awaited"):
        with lockd.Client(ttl=300) as blocking, blocking.lock("blocking"):
            pass


async def outlast_the_ttl() -> None:
    for _ in range(TTL + 1):
        await asyncio.sleep(1)  # looks up the running loop, after the client's has had its turn


with lockd.Client(ttl=TTL) as first, first.lock("prod/db") as lock:
    print("held")
    asyncio.run(lock_in_all_ways())
    print("locked")
    asyncio.run(outlast_the_ttl())
    print("waited")
    token = lock.token
asyncio.run(lock_in_all_ways())  # the client's loop starts while this one runs
print("valid", token)
