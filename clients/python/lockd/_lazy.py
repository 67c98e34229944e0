"""Refuses work that would run after `locked` has released its lock."""

from __future__ import annotations

import asyncio
import concurrent.futures
import functools
import inspect
from collections import deque
from collections.abc import AsyncIterator, Coroutine, Iterable, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Callable, NoReturn

FUTURES = (asyncio.Future, concurrent.futures.Future)
CONTAINERS = (list, tuple, set, frozenset, deque, dict)
# Only these items of a container are examined. They are concrete classes, so that a long list is checked quickly.
NOTABLE = (*FUTURES, *CONTAINERS, CoroutineType, GeneratorType, AsyncGeneratorType)


def _is_kind(function: object, test: Callable[[object], bool]) -> bool:
    """Applies a test of `inspect` to the code that a call runs, even through a partial or a callable object."""
    while not test(function):
        if not isinstance(function, functools.partial):
            return callable(function) and test(type(function).__call__)
        function = function.func
    return True


def is_async(function: object) -> bool:
    return _is_kind(function, inspect.iscoroutinefunction)


def refuse_generator_function(function: object) -> None:
    if _is_kind(function, inspect.isgeneratorfunction) or _is_kind(function, inspect.isasyncgenfunction):
        raise TypeError("the body of a generator function would run without the lock; lock inside it")


def failure_in(result: object) -> BaseException | None:
    """Returns the error of a finished future in a function's result, or in its containers.

    It raises TypeError if some of that work has yet to run.
    """
    failure: BaseException | None = None
    parts, seen = [result], {id(result)}
    for part in parts:
        _refuse_if_lazy(part)
        contents: Iterable[object] = ()
        if isinstance(part, FUTURES):
            error = asyncio.CancelledError() if part.cancelled() else part.exception()
            failure = error if failure is None else failure
        elif isinstance(part, dict):
            contents = (*part, *part.values())
        elif isinstance(part, CONTAINERS):
            contents = tuple(part)
        for item in contents:
            if isinstance(item, NOTABLE) and id(item) not in seen:
                seen.add(id(item))
                parts.append(item)
    return failure


def _refuse_if_lazy(result: object) -> None:
    if isinstance(result, CONTAINERS):
        return
    if isinstance(result, Coroutine):
        result.close()  # the error says more than Python's warning
        _refuse("a coroutine", "await it in an async function, and decorate that with lockd.AsyncClient")
    if isinstance(result, FUTURES) and not result.done():
        _refuse("an unfinished future or task", "wait for it inside the function")
    if _is_lazy_iterator(result):
        _refuse(f"a lazy iterator ({type(result).__name__})", "return a list, or lock where it is consumed")
    is_manager = isinstance(result, (AbstractContextManager, AbstractAsyncContextManager))
    if is_manager and _is_lazy_iterator(inspect.getattr_static(result, "gen", None)):  # made by @contextmanager
        _refuse("the context manager of a generator", "lock inside the generator")


def _is_lazy_iterator(value: object) -> bool:
    """A file is an ordinary value. So is a mock, which has the methods of an iterator but is not its own iterator."""
    if isinstance(value, Iterator):
        return not hasattr(value, "read") and iter(value) is value
    return isinstance(value, AsyncIterator) and value.__aiter__() is value


def _refuse(what: str, remedy: str) -> NoReturn:
    raise TypeError(f"the function returned {what}, whose work would run without the lock; {remedy}")
