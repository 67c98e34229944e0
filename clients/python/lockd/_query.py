"""Reads who holds a name."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any
from urllib.parse import urlencode

from ._calls import Call, Caller
from ._limits import Limit
from ._refusal import Freeze, parse_freeze, parse_time


@dataclass(init=False)
class Holder:
    """A run that holds a name, or a freeze that covers it."""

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
    failure: str
    """Why the work has failed, if the hold is kept after that."""
    freeze: Freeze | None
    """Set if this is a freeze and no hold. `run_id` is then "freeze:" and its id, and `token` is 0."""

    def __init__(self, name: str, hold: dict[str, Any], freeze: Freeze | None = None) -> None:
        client = hold.get("client", {})
        self.name, self.run_id, self.token, self.reason = name, hold["run_id"], hold["token"], hold.get("reason", "")
        self.program, self.host, self.pid = client.get("name", ""), client.get("host", ""), client.get("pid", 0)
        self.user, self.shared, self.tree = hold.get("user", ""), hold["mode"] == "shared", hold.get("scope") == "tree"
        self.slot, self.acquired_at = hold.get("slot", 0), parse_time(hold["acquired_at"])
        self.failure = hold.get("failure", "") if hold.get("kept") else ""
        self.freeze = freeze


def freeze_as_holder(freeze: dict[str, Any]) -> Holder:
    hold = {**freeze, "run_id": "freeze:" + freeze["id"], "token": 0, "mode": "exclusive", "scope": "tree",
            "acquired_at": freeze["frozen_at"]}
    return Holder(freeze["ref"], hold, parse_freeze(freeze))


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
    holders = [Holder(hold.get("ref", state[kind]), hold) for hold in holds if hold.get("run_id")]
    return holders + [freeze_as_holder(freeze) for freeze in state.get("freezes", [])]
