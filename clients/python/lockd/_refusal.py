"""Says who is in the way of a refused request. The nodes' own texts give advice for users of HTTP."""

from __future__ import annotations

import re
from datetime import datetime
from typing import Any, Mapping, NamedTuple

ADVICE = {
    "already_waiting": "the run is already waiting for another lock; wait for that first, or use another run_id",
    "limit_mismatch": "the run holds the name with a higher limit, or with none; release it first",
    "session_not_found": "the session of this client has expired or was closed",
    "overloaded": "the cluster has too many requests, holds or sessions, perhaps from this user or address alone",
}


def parse_time(text: str) -> datetime:
    """Parses RFC 3339, of which fromisoformat knows only a part before Python 3.11."""
    return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%f%z" if "." in text else "%Y-%m-%dT%H:%M:%S%z")


def local_time(text: str) -> str:
    return parse_time(text).astimezone().strftime("%Y-%m-%d %H:%M:%S")


class Freeze(NamedTuple):
    """Keeps new work from a reference and from all below it."""

    ref: str
    id: str
    """Tells the freezes of one reference apart."""
    reason: str
    user: str
    """Empty in a cluster without users."""
    frozen_at: datetime
    ends_at: datetime | None
    """None if the freeze stays until it is removed."""


def parse_freeze(freeze: Mapping[str, Any]) -> Freeze:
    ends_at = parse_time(freeze["ends_at"]) if "ends_at" in freeze else None
    return Freeze(freeze["ref"], freeze["id"], freeze["reason"], freeze.get("user", ""),
                  parse_time(freeze["frozen_at"]), ends_at)


def is_too_old_for(field: str, problem: Mapping[str, Any]) -> bool:
    """Reports whether the node or the cluster lacks a field. Nodes up to version 0.3.0 say so only in the text."""
    if problem.get("level"):
        return problem.get("field") == field
    return str(problem.get("detail")).startswith(f'field "{field}" is unknown')


def is_below_level(level: int, problem: Mapping[str, Any]) -> bool:
    """Reports whether the cluster is below `level`, for a request without newer fields.

    A node that does not know one of its fields is that old, too.
    """
    detail = str(problem.get("detail"))
    if actual := re.search(r"and the cluster is at level (\d+)", detail):
        return int(actual[1]) < level
    return bool(re.match(r'field "\w+" is unknown', detail))


def lacks_long_waits(problem: Mapping[str, Any]) -> bool:
    """Reports whether a wait was refused because the node or the cluster allows only a day."""
    return is_too_old_for("wait", problem) or str(problem.get("detail")).startswith('field "wait" is ')


def describe(problem: Mapping[str, Any], states: Mapping[str, Any] | None = None, is_tree: bool = False) -> str:
    """Describes a problem. `states` contains what was read about its references afterwards, to name trees."""
    if is_too_old_for("until_success", problem):
        return "the cluster is too old for until_success; upgrade all nodes, then run `lockctl upgrade finish`"
    if problem.get("cycle"):
        return "waiting would close a cycle: " + " -> ".join(problem["cycle"])
    if problem.get("code") != "occupied":
        return ADVICE.get(problem.get("code", ""), str(problem.get("detail")))
    if problem.get("removed"):
        return str(problem.get("detail"))  # only this text contains the operator's reason
    reasons = [describe_frozen(conflict["ref"], conflict["freezes"]) if conflict.get("freezes") else
               describe_conflict(conflict["ref"], conflict["holders"], (states or {}).get(conflict["ref"], {}), is_tree)
               for conflict in problem.get("conflicts", [])]
    if "key" in problem:
        reasons.append(describe_conflict("key " + problem["key"], problem.get("holders", []), {}, False))
    if problem.get("withdrawn"):
        reasons.insert(0, "the request has left the queue, because its run released the name")
    return "; ".join(reasons) or "another run held the lock, or was ahead in the queue"


def describe_frozen(ref: str, freezes: list[dict[str, Any]]) -> str:
    freeze, subject = freezes[0], ref
    if freeze["ref"] != ref:
        subject += f" is {'below' if len(freeze['ref']) < len(ref) else 'above'} {freeze['ref']}, which"
    until = f" until {local_time(freeze['ends_at'])}" if "ends_at" in freeze else ""
    more = f" (and {len(freezes) - 1} more)" if len(freezes) > 1 else ""
    return f"{subject} is frozen since {local_time(freeze['frozen_at'])}{until}{origin(freeze)}{more}"


def describe_conflict(name: str, holders: list[dict[str, Any]], state: Mapping[str, Any], is_tree: bool) -> str:
    if not holders:
        for wait in state.get("waiting_above", []):
            return f"{name} is below {wait['ref']}, and run {wait['run_id']} waits for that tree{origin(wait)}"
        return f"{name} has a queue, and other requests are ahead in it"
    hold = holders[0]
    trees = [above["ref"] for above in state.get("covered_by", []) if above["token"] == hold["token"]]
    if trees:
        subject = f"{name} is below the tree {trees[0]}, which is"
    elif any(own["token"] == hold["token"] for own in state.get("holders", [])):
        subject = f"{name} is"
    elif is_tree:
        subject = f"{name}, or a name in its tree, is"
    else:
        subject = f"{name}, or a tree above it, is" if hold.get("scope") == "tree" else f"{name} is"
    more = f" (and {len(holders) - 1} more)" if len(holders) > 1 else ""
    return f"{subject} {describe_hold(hold)}{origin(hold)}{describe_failure(hold)}{more}"


def describe_failure(hold: Mapping[str, Any]) -> str:
    """Returns the failure of a kept hold, unless its reason contains that already."""
    if not hold.get("kept") or hold.get("reason", "").endswith(hold.get("failure", "")):
        return ""
    return f" (kept after a failure: {hold['failure']})"


def describe_hold(hold: Mapping[str, Any]) -> str:
    if hold.get("run_id"):
        return f"held by run {hold['run_id']} since {local_time(hold['acquired_at'])}"
    if hold.get("min_hold_until"):
        return f"blocked by the min_hold of its last holder until {local_time(hold['min_hold_until'])}"
    return f"blocked by the lock delay of its last holder ({hold.get('ended', 'gone')})"


def origin(entry: Mapping[str, Any]) -> str:
    """Returns the user, program, host and reason of a hold, a freeze or a waiting request."""
    client = entry.get("client", {})
    parts = [("user ", entry.get("user")), ("", client.get("name")), ("on ", client.get("host")),
             ("pid ", client.get("pid"))]
    who = " ".join(f"{label}{value}" for label, value in parts if value)
    return (f", {who}" if who else "") + (f": {entry['reason']}" if entry.get("reason") else "")
