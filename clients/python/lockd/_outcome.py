"""How the work under a lock has turned out. clients/DESIGN.md lists the outcomes."""

from __future__ import annotations

import asyncio
from typing import NamedTuple

from ._options import failure_of


class Outcome(NamedTuple):
    """What a release reports."""

    failure: str
    is_finished: bool  # false if the work was cancelled


SUCCESS = Outcome("", True)
CANCELLED = Outcome("", False)  # also for a lock that was never delivered; closing the session reports the same
UNKNOWN_ERROR = Outcome("failed", False)


def outcome_of(error: object) -> Outcome:
    """Returns the outcome for an exception or a text."""
    failure = failure_of(error)
    if not failure:  # sys.exit(0) is also how a handler of SIGTERM stops the work
        return CANCELLED
    return Outcome(failure, not isinstance(error, (KeyboardInterrupt, asyncio.CancelledError)))
