"""Refuses work that would run after `locked` has released its lock."""

from __future__ import annotations

import asyncio
import concurrent.futures
import functools
import inspect
import io
from collections.abc import AsyncIterator, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from types import AsyncGeneratorType, CoroutineType, GeneratorType
from typing import Callable, NoReturn

# These are concrete classes, so that the check of a long list is fast.
WORK_TYPES = (asyncio.Future, concurrent.futures.Future, CoroutineType, GeneratorType, AsyncGeneratorType)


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


def refuse_lazy_result(result: object) -> None:
    """Raises TypeError if the work of a function's result has yet to run, or that of an item of a container."""
    if isinstance(result, (list, tuple, set, frozenset, dict)):
        for item in result.values() if isinstance(result, dict) else result:
            if isinstance(item, WORK_TYPES):
                refuse_lazy_result(item)
    if isinstance(result, Coroutine):
        result.close()  # the error says more than Python's warning
        _refuse("a coroutine", "await it in an async function, and decorate that with lockd.AsyncClient")
    if isinstance(result, (asyncio.Future, concurrent.futures.Future)) and not result.done():
        _refuse("an unfinished future or task", "wait for it inside the function")
    if _is_lazy_iterator(result):
        _refuse(f"a lazy iterator ({type(result).__name__})", "return a list, or lock where it is consumed")
    is_manager = isinstance(result, (AbstractContextManager, AbstractAsyncContextManager))
    if is_manager and _is_lazy_iterator(inspect.getattr_static(result, "gen", None)):  # made by @contextmanager
        _refuse("the context manager of a generator", "lock inside the generator")


def _is_lazy_iterator(value: object) -> bool:
    """A file is an ordinary value. So is a mock, which has the methods of an iterator but is not its own iterator."""
    if isinstance(value, Iterator):
        return not isinstance(value, io.IOBase) and iter(value) is value
    return isinstance(value, AsyncIterator) and value.__aiter__() is value


def _refuse(what: str, remedy: str) -> NoReturn:
    raise TypeError(f"the function returned {what}, whose work would run without the lock; {remedy}")
