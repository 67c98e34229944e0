"""Finds the exception that has kept a program from releasing a lock with keep_on_failure.

Closing the session would free such a lock, although killing the process would keep it. Python does not tell
exit handlers the exit status, so sys.exit(1) counts only if it passes a `with` statement or a call of `close`.
"""

from __future__ import annotations

import functools
import sys
import threading

from ._outcome import CANCELLED, Outcome, outcome_of

THREAD_OUTCOME = "_lockd_outcome"  # an attribute of each thread that an exception has stopped


class Crash:
    """The exception that the calling thread is handling, or else the one that has stopped the main thread."""

    def __init__(self) -> None:
        handled = sys.exc_info()[1]
        self.error = uncaught_error() if handled is None else handled
        self.outcome = outcome_of(self.error)  # runs the program's __str__, which must not block lockd's thread


class CrashWatch:
    """Belongs to one lock. The thread that takes the lock creates it."""

    def __init__(self, thread: threading.Thread) -> None:
        self._thread = thread
        self._earlier_errors = sys.exc_info()[1], uncaught_error()  # the work under this lock did not raise them
        if thread is not threading.main_thread():
            watch_threads()

    def outcome(self, crash: Crash) -> Outcome:
        """Returns the outcome of a lock that is still held when its client is closed or the program exits."""
        is_earlier = any(crash.error is error for error in self._earlier_errors)
        return getattr(self._thread, THREAD_OUTCOME, CANCELLED if is_earlier else crash.outcome)


def uncaught_error() -> object:
    if hasattr(sys, "ps1"):  # an interactive session survives its exceptions
        return None
    return getattr(sys, "last_exc", getattr(sys, "last_value", None))


@functools.cache
def watch_threads() -> None:
    """Records why threads die. Their locks stay held, because other threads may be working under them."""
    def record(death: threading.ExceptHookArgs) -> None:
        outcome = outcome_of(death.exc_value)
        if death.thread and outcome.failure:
            setattr(death.thread, THREAD_OUTCOME, outcome)
        previous(death)

    previous = threading.excepthook
    threading.excepthook = record
