"""Helpers for the cases in this folder. python_test.go runs each case in a process of its own."""

from __future__ import annotations

import asyncio
import inspect
import json
import logging
import os
import sys
import time
import urllib.request
from contextlib import contextmanager
from typing import Any, Callable, Iterator

TTL = 300  # no expiry can do what a case expects at once
PATIENCE = 30


def ask(path: str, body: dict[str, Any] | None = None, method: str | None = None) -> Any:
    """Sends a request to the cluster without the client."""
    data = json.dumps(body).encode() if body else None
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(os.environ["NODE_URL"] + path, data, headers, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE) as response:
        return json.load(response)


def counts(ref: str) -> tuple[int, int]:
    """Returns how many runs hold a reference, and how many wait."""
    state = ask(f"/v1/locks/{ref}?limit=1")
    return state["holder_count"], state["waiter_count"]


def failures(ref: str) -> list[str | None]:
    """Returns the failure of each hold on a reference. Only a kept hold has one."""
    return [holder.get("failure") for holder in ask("/v1/locks/" + ref)["holders"]]


def sessions() -> int:
    return len(ask("/v1/sessions")["sessions"])


def break_lock(ref: str) -> None:
    ask("/v1/locks/break", {"ref": ref, "token": ask("/v1/locks/" + ref)["holders"][0]["token"], "reason": "test"})


def eventually(is_true: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not is_true():
        assert time.monotonic() < deadline, "the condition has not come true"
        time.sleep(0.02)


async def until(ref: str, holders: int, waiters: int) -> None:
    await asyncio.to_thread(eventually, lambda: counts(ref) == (holders, waiters))


@contextmanager
def raises(kind: type[BaseException], text: str = "") -> Iterator[None]:
    try:
        yield
    except kind as error:
        assert text in str(error), f"{error!r} lacks {text!r}"
    else:
        raise AssertionError(f"{kind.__name__} was not raised")


def collect_warnings() -> list[str]:
    """Returns a list that gets the client's warnings, which are then not printed."""
    texts: list[str] = []
    logging.getLogger("lockd").addFilter(lambda record: bool(texts.append(record.getMessage())))
    return texts


def run(cases: dict[str, Any]) -> None:
    result = cases[sys.argv[1]]()
    if inspect.iscoroutine(result):
        asyncio.run(result)
