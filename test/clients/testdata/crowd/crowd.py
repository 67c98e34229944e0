"""The Python program of the crowd test. test/clients/doc.go describes its input and output.

It uses asyncio, because the blocking client can only be cancelled in the main thread.
"""

import asyncio
import gc
import sys
import time

import lockd

BLOCK_BYTES = 64  # an estimate: tracemalloc is exact, but makes each call several times slower


async def call(client: lockd.AsyncClient, text: str) -> None:
    number, ref, *times = text.split()
    wait, cancel, hold = (int(ms) / 1000 for ms in times)
    began = time.monotonic()

    def report(event: str, detail: object = "") -> None:
        print(event, number, int((time.monotonic() - began) * 1000), str(detail).replace("\n", " "), flush=True)

    async def acquire() -> lockd.AsyncLock:
        return await client.lock(ref, wait=wait)

    task = asyncio.create_task(acquire())
    if cancel:
        asyncio.get_running_loop().call_later(cancel, task.cancel)
    try:
        async with await task as lock:
            report("held", lock.token)
            await asyncio.sleep(hold)
            report("releasing")
        report("released")
    except asyncio.CancelledError:
        report("cancelled")
    except lockd.Refused as error:
        report(error.code, error)
    except lockd.Unavailable as error:
        report("unavailable", error)
    except Exception as error:
        report("failed", repr(error))


async def call_each(client: lockd.AsyncClient, line: str) -> None:
    for text in line.split(";"):
        await call(client, text)


async def main() -> None:
    client = lockd.AsyncClient(ttl=45)
    callers: set[asyncio.Task[None]] = set()  # the loop keeps only weak references
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        if line == b"measure\n":
            gc.collect()
            print("usage", sys.getallocatedblocks() * BLOCK_BYTES, len(asyncio.all_tasks()), flush=True)
        else:
            caller = asyncio.create_task(call_each(client, line.decode()))
            callers.add(caller)
            caller.add_done_callback(callers.discard)


asyncio.run(main())
