"""Work that would run after `locked` has released its lock, and the ordinary values that resemble it."""

from __future__ import annotations

import asyncio
import collections
import concurrent.futures
import contextlib
import functools
import io
import itertools
import threading
from typing import Any, AsyncIterator, Callable, Iterator
from unittest import mock

import lockd
from support import TTL, counts, failures, raises, run, sessions


def generate() -> Iterator[int]:
    yield 1


async def generate_async() -> AsyncIterator[int]:
    yield 1


async def compute() -> int:
    return 1


class Countdown:
    def __iter__(self) -> Countdown:
        return self

    def __next__(self) -> int:
        raise AssertionError("the iterator ran")


def disguises(function: Callable[[], Any], method: Callable[[Any], Any]) -> list[Callable[[], Any]]:
    """Returns `function`, an object whose calls run `method`, its bound method, and a partial of each."""
    instance = type("Callable", (), {"__call__": method})()
    plain = [function, instance, instance.__call__]
    return plain + [functools.partial(each) for each in plain]


def as_async(function: Callable[[], object]) -> Callable[[], Any]:
    async def call() -> object:
        return function()

    return call


async def call_locked(client: lockd.Client | lockd.AsyncClient, ref: str, function: Callable[[], object]) -> object:
    locked = client.locked(ref, keep_on_failure=600)
    return locked(function)() if isinstance(client, lockd.Client) else await locked(as_async(function))()


def test_a_generator_function_is_refused_before_anything_is_locked() -> None:
    def method(self: object) -> Iterator[int]:
        yield 1

    async def async_method(self: object) -> AsyncIterator[int]:
        yield 1

    for client in lockd.Client(ttl=TTL), lockd.AsyncClient(ttl=TTL):
        for function in disguises(generate, method) + disguises(generate_async, async_method):
            with raises(TypeError, "generator function"):
                client.locked("x")(function)
    assert sessions() == 0


async def test_each_client_decorates_only_its_kind_of_callable() -> None:
    async def async_method(self: object) -> int:
        return counts("x")[0]

    blocking, client = lockd.Client(ttl=TTL), lockd.AsyncClient(ttl=TTL)
    for function in disguises(as_async(lambda: counts("x")[0]), async_method):
        with raises(TypeError, "AsyncClient"):
            blocking.locked("x")(function)
        assert await client.locked("x")(function)() == 1
    for function in disguises(lambda: counts("x")[0], lambda self: counts("x")[0]):
        with raises(TypeError, "async functions"):
            client.locked("x")(function)
        assert blocking.locked("x")(function)() == 1


async def test_a_lazy_result_is_a_failure() -> None:
    lazy: dict[str, list[Callable[[], object]]] = {
        "lazy iterator": [
            lambda: generate(), lambda: (n for n in [1]), lambda: generate_async(), lambda: map(print, [1]),
            lambda: filter(None, [1]), lambda: zip([1], [2]), lambda: itertools.chain([1]), Countdown,
            functools.partial(map, print, [1]),
        ],
        "coroutine": [lambda: compute(), lambda: lockd.AsyncClient().lock("never")],
        "unfinished future": [
            concurrent.futures.Future, asyncio.Future, lambda: asyncio.create_task(compute()),
            lambda: [1, concurrent.futures.Future()], lambda: {"a": asyncio.create_task(compute())},
            lambda: {concurrent.futures.Future(): "a"}, lambda: [(collections.deque([asyncio.Future()]),)],
        ],
        "context manager": [contextlib.contextmanager(generate), contextlib.asynccontextmanager(generate_async)],
    }
    refs = (f"job/{number}" for number in itertools.count())
    for client in lockd.Client(ttl=TTL), lockd.AsyncClient(ttl=TTL):
        for cause, functions in lazy.items():
            for function, ref in zip(functions, refs):
                with raises(TypeError, cause):
                    await call_locked(client, ref, function)
                (failure,) = failures(ref)
                assert failure == "TypeError", (ref, failure)


async def test_a_future_that_has_failed_is_a_failure() -> None:
    failed: concurrent.futures.Future[int] = concurrent.futures.Future()
    failed.set_exception(OSError("disk full"))
    refs = (f"job/{number}" for number in itertools.count())
    for client in lockd.Client(ttl=TTL), lockd.AsyncClient(ttl=TTL):
        for value, ref in zip([failed, [1, failed]], refs):
            assert await call_locked(client, ref, lambda value=value: value) is value
            (failure,) = failures(ref)
            assert failure == "OSError", (ref, failure)


async def test_an_ordinary_result_is_a_success() -> None:
    task, future = asyncio.create_task(compute()), concurrent.futures.Future()
    future.set_result(await task)
    with lockd.Client(ttl=TTL).lock("other") as lock:
        ordinary = [None, 1, "text", b"bytes", [1], (1,), {1: 2}, {1}, {1: 2}.items(), range(3), task, future, [task],
                    io.BytesIO(b"report"), mock.MagicMock(), mock.AsyncMock(), threading.Lock(), lock, generate]
        for client in lockd.Client(ttl=TTL), lockd.AsyncClient(ttl=TTL):
            for value in ordinary:
                assert await call_locked(client, "x", lambda value=value: value) is value
                assert counts("x") == (0, 0), value


run(globals())
