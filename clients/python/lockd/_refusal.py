"""Reads the refusals of the cluster."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Mapping, NamedTuple

# These replace the details that advise on HTTP.
ADVICE = {
    "session_not_found": "the session of this client has expired or was closed",
}


def parse_time(text: str) -> datetime:
    """Parses RFC 3339, of which fromisoformat knows only a part before Python 3.11."""
    return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%f%z" if "." in text else "%Y-%m-%dT%H:%M:%S%z")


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


def describe(problem: Mapping[str, Any]) -> str:
    return ADVICE.get(problem.get("code", ""), str(problem.get("detail")))
