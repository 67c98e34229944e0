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
CANCELLED = Outcome("", False)  # for `abandon` and a lock that was never delivered; closing the session does the same
UNCLAIMED = Outcome("released without a claim of success", True)  # `Claim.report` decides whether it is a failure
UNKNOWN_ERROR = Outcome("failed", False)


def outcome_of(error: object) -> Outcome:
    """Returns the outcome for an exception or a text."""
    is_clean_exit = isinstance(error, SystemExit) and not error.code  # also how a handler of SIGTERM stops the work
    if is_clean_exit or isinstance(error, GeneratorExit):
        return UNCLAIMED
    return Outcome(failure_of(error), not isinstance(error, (KeyboardInterrupt, asyncio.CancelledError)))
