"""The client beside libraries that patch asyncio or threads."""

from __future__ import annotations

import asyncio
import re
import threading
import warnings
from pathlib import Path

import lockd
from support import TTL, break_lock, counts, eventually, raises, run


def apply_nest_asyncio() -> None:
    import nest_asyncio
    warnings.filterwarnings("ignore", module="nest_asyncio")  # it uses deprecated parts of asyncio
    warnings.filterwarnings("ignore", "unclosed", ResourceWarning)  # and never closes its loop
    nest_asyncio.apply()


def await_break(lock: lockd.Lock) -> None:
    """Only a stream reports the break in time, because the first keepalive is due after 5 s."""
    break_lock(lock.refs[0])
    with raises(lockd.LockLost), lock:
        lock.sleep(4)
        raise AssertionError("the break went unnoticed")


def test_the_client_names_nothing_private_of_asyncio() -> None:
    for file in Path(lockd.__file__).parent.glob("*.py"):
        assert not re.search(r"\b(asyncio|selectors|loop)(\.\w+)*\._[a-z]", file.read_text()), file


def test_nest_asyncio_before_the_first_lock() -> None:
    apply_nest_asyncio()
    client = lockd.Client(ttl=TTL)
    client.lock("x").release()
    eventually(lambda: threading.active_count() == 1)
    await_break(client.lock("x"))


def test_nest_asyncio_while_a_lock_is_held() -> None:
    client = lockd.Client(ttl=TTL)
    lock = client.lock("x")
    apply_nest_asyncio()
    await_break(lock)
    eventually(lambda: threading.active_count() == 1)
    client.lock("y").release()


def test_nested_loops_may_lock() -> None:
    async def inner() -> None:
        async with client.lock("inner"):
            assert counts("outer") == counts("inner") == (1, 0)

    async def outer() -> None:
        async with client.lock("outer"):
            asyncio.run(inner())

    apply_nest_asyncio()
    client = lockd.AsyncClient(ttl=TTL)
    for _ in range(2):
        asyncio.run(outer())
        eventually(lambda: threading.active_count() == 1)


run(globals())
