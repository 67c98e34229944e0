"""Reads who holds a name."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any
from urllib.parse import urlencode

from ._calls import Call, Caller
from ._limits import Limit
from ._refusal import parse_time


@dataclass(frozen=True)
class Holder:
    """A run that holds a name."""

    name: str
    """The key or reference. For a tree lock, it may be above the reference in question."""
    run_id: str
    token: int
    reason: str
    program: str
    host: str
    pid: int
    user: str
    """Empty in a cluster without users."""
    shared: bool
    tree: bool
    slot: int
    acquired_at: datetime


def new_holder(name: str, hold: dict[str, Any]) -> Holder:
    client = hold.get("client", {})
    return Holder(
        name=name, run_id=hold["run_id"], token=hold["token"], reason=hold.get("reason", ""),
        program=client.get("name", ""), host=client.get("host", ""), pid=client.get("pid", 0),
        user=hold.get("user", ""), shared=hold["mode"] == "shared", tree=hold.get("scope") == "tree",
        slot=hold.get("slot", 0), acquired_at=parse_time(hold["acquired_at"]))


async def read(caller: Caller, limit: Limit, path: str, **query: str) -> dict[str, Any]:
    return (await caller.call(Call("GET", f"{path}?{urlencode(query)}", limit, is_cleanup=True))).body


async def read_all(caller: Caller, limit: Limit, path: str, items: str, query: dict[str, str]) -> dict[str, Any]:
    """Returns the first page of a response, with the `items` of all pages."""
    first = page = await read(caller, limit, path, **query)
    while page.get("next") and page[items]:
        page = await read(caller, limit, path, **query, after=page["next"])
        first[items] += page[items]
    return first


async def read_holders(caller: Caller, limit: Limit, kind: str, name: str) -> list[Holder]:
    state = await read_all(caller, limit, "/v1/keys" if kind == "key" else "/v1/locks", "holders", {kind: name})
    holds = [*state["holders"], *state.get("covered_by", [])]
    # A hold without a run is a lock delay or the rest of a min_hold.
    return [new_holder(hold.get("ref", state[kind]), hold) for hold in holds if hold.get("run_id")]
