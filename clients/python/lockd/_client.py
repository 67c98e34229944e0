"""The client that blocks."""

from __future__ import annotations

import functools
import math
from typing import TYPE_CHECKING, Any, Generator, NoReturn, cast

from ._base import DECORATOR_ADVICE, F, _BaseClient, _BaseLock
from ._cluster import now
from ._core import Ticket
from ._lazy import failure_in, is_async, refuse_generator_function
from ._options import Request, name
from ._outcome import CANCELLED, SUCCESS, UNCLAIMED
from ._query import Holder
from ._worker import CLOCK_TICK, Stuck, calling_thread, closed_gate, worker

ASYNC_ADVICE = "lockd.Client blocks: use `with`, or lockd.AsyncClient"


class Lock(_BaseLock):
    """A lock that Client has acquired. Use it in one `with` statement, or call `succeed` and `release`.

    The first release decides the outcome, and later ones change nothing.
    """

    def sleep(self, seconds: float = math.inf) -> None:
        """Is time.sleep, but raises LockLost as soon as the lock is lost or released."""
        deadline, gate = now() + seconds, closed_gate()
        listener = functools.partial(worker.helper.outside, gate.release)
        self._claim.listeners.add(listener)
        try:
            self.check()
            while (left := deadline - now()) > 0:
                gate.acquire(timeout=min(left, CLOCK_TICK))
                self.check()
        finally:
            self._claim.listeners.discard(listener)

    def upgrade(self, wait: float | None = None) -> None:
        """Makes the lock's references exclusive, with new fencing tokens. It waits without end, or for `wait`.

        After Refused, Unavailable or the exception of a signal handler, the lock stays held. A key cannot be upgraded.
        """
        work, give_up, most = self._plan_upgrade(wait)
        try:
            worker.run(work, most, self._core.settings.timeout)
        except BaseException:
            worker.clean_up(give_up)
            raise

    def succeed(self) -> None:
        """Releases the lock and claims a success, as a `with` statement does if its block ends normally.

        It raises LockLost if the lock is lost, and Error if it was already released without a success.
        """
        self.__exit__(None, SUCCESS, None)
        self._raise_unless_succeeded()

    def release(self) -> None:
        """Releases the lock without claiming a success. With until_success or keep_on_failure, that is a failure.

        It raises LockLost if the lock was not held until its first release.
        """
        self.__exit__(None, UNCLAIMED, None)

    def fail(self, why: str | BaseException) -> None:
        """Is `release` for work that has failed. A `with` statement does this for an exception.

        The history of the lock and its next holder get a text as it is, and only the type of an exception.
        """
        self.__exit__(None, "" if why is None else why, None)

    def abandon(self) -> None:
        """Is `release` for work that has neither succeeded nor failed, whatever the lock's options."""
        self.__exit__(None, CANCELLED, None)

    def __enter__(self) -> Lock:
        block: list[None] = []  # a call of object() would give a signal handler its turn before the try
        try:
            self._enter_once(block)
            self.check()
            return self
        except BaseException:
            if self._belongs_to(block):
                self._give_back()
            raise

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        try:
            self._note_outcome(SUCCESS if error is None else error)
            self._end(kind is not None)
        except BaseException:  # a signal handler may have raised before the release was handed over
            self._end(True, waits=False)
            raise
        if kind is None:  # else the block's own exception goes on
            self._raise_if_lost()

    def _end(self, has_failed: bool, waits: bool = True) -> None:
        core, claim = self._core, self._claim
        if self._begin_release():
            if not waits:
                worker.start(lambda: core.release(claim, has_failed))
            else:
                worker.clean_up(lambda: core.release(claim, has_failed))
                self._finish_release()

    def _give_back(self) -> None:
        """Releases a lock whose block has never begun."""
        self._claim.begin_release(CANCELLED)
        self._end(True)

    def _refuse(self, advice: str) -> NoReturn:
        if self._belongs_to(object()):
            self._give_back()
        raise TypeError(advice)

    if not TYPE_CHECKING:  # Python itself would raise the TypeError, but leave the lock held

        def __call__(self, *args: object, **kwargs: object) -> NoReturn:
            self._refuse(DECORATOR_ADVICE)

        def __aenter__(self, *args: object) -> NoReturn:
            self._refuse(ASYNC_ADVICE)

        __aexit__ = __aenter__

        def __await__(self) -> Generator[None, None, Lock]:
            """Returns the lock. Python's TypeError would leave it held, and some callers await all that they can."""
            yield from ()
            return self


class Client(_BaseClient[Lock]):
    """A client of one cluster. Any thread may use it, and so may a forked process."""

    def holders(self, ref: str) -> list[Holder]:
        """Returns the runs that hold a reference, then those that hold a tree above it, then its freezes."""
        return self._holders("ref", ref)

    def key_holders(self, key: str) -> list[Holder]:
        """Returns the runs that hold a key."""
        return self._holders("key", key)

    def _holders(self, kind: str, value: str) -> list[Holder]:
        work = functools.partial(self._open_core().holders, kind, name(kind, value))
        return worker.run(work, math.inf, self._settings.timeout)

    def close(self) -> None:
        """Releases all locks, which then count as lost. Waiting calls and later ones raise Error.

        A running `with` block keeps its lock until it is left. `close` waits up to 2 s for that.
        """
        self._is_closed = True
        for core in self._all_cores():
            worker.clean_up(functools.partial(core.close, calling_thread()), is_last=True)
            core.warn_of_unclaimed()
            core.warn_of_held(calling_thread())

    def __enter__(self) -> Client:
        self._open_core()
        return self

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        self.close()

    def _acquire(self, request: Request) -> Lock:
        core, ticket = self._open_core(), Ticket(request)
        try:
            return Lock(core, worker.run(lambda: core.acquire(ticket), request.wait, core.settings.timeout))
        except BaseException as error:
            if isinstance(error, Stuck):
                worker.start(lambda: core.give_up(ticket))
            elif error is not ticket.error:
                worker.clean_up(lambda: core.give_up(ticket))
            raise

    def _decorate(self, function: F, request: Request) -> F:
        refuse_generator_function(function)
        if is_async(function):
            raise TypeError("use lockd.AsyncClient to decorate an async function")

        @functools.wraps(function)
        def call_locked(*args: Any, **kwargs: Any) -> Any:
            with self._acquire(request) as lock:
                result = function(*args, **kwargs)
                failure = failure_in(result)
                if failure is not None:
                    lock.fail(failure)
            return result

        return cast(F, call_locked)
