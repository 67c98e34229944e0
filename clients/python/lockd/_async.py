"""The client for asyncio. The worker's thread renews its locks, so a blocked event loop costs none."""

from __future__ import annotations

import asyncio
import functools
import math
import sys
from typing import TYPE_CHECKING, Any, Coroutine, Generator, NoReturn, cast

from ._base import DECORATOR_ADVICE, F, _BaseClient, _BaseLock
from ._core import Core, Ticket
from ._errors import Error
from ._lazy import failure_in, is_async, refuse_generator_function
from ._loop import wake
from ._options import Request, name
from ._outcome import CANCELLED, SUCCESS, UNCLAIMED
from ._query import Holder
from ._session import Claim
from ._worker import worker


class AsyncLock(_BaseLock):
    """A lock that AsyncClient has acquired. Use it in one `async with` statement, or await `succeed` and `release`.

    The first release decides the outcome, and later ones change nothing.
    If the lock is lost inside the statement, the block is cancelled and the statement raises LockLost.
    """

    def __init__(self, core: Core, claim: Claim) -> None:
        super().__init__(core, claim)
        self._task: asyncio.Task[Any] | None = None  # which runs the block
        self._has_cancelled = False
        self._earlier_cancels = 0

    async def sleep(self, seconds: float = math.inf) -> None:
        """Is asyncio.sleep, but raises LockLost as soon as the lock is lost or released."""
        loop = asyncio.get_running_loop()
        ended: asyncio.Future[None] = loop.create_future()
        listener = functools.partial(worker.deliver, loop, lambda: wake(ended))
        self._claim.listeners.add(listener)
        try:
            self.check()
            await asyncio.wait([ended], timeout=None if seconds == math.inf else seconds)
            self.check()
        finally:
            self._claim.listeners.discard(listener)

    async def upgrade(self, wait: float | None = None) -> None:
        """Makes the lock's references exclusive, with new fencing tokens. It waits without end, or for `wait`.

        After Refused, Unavailable or a cancellation, the lock stays held. A key cannot be upgraded.
        """
        work, give_up, most = self._plan_upgrade(wait)
        try:
            await worker.run_async(work, most, self._core.settings.timeout)
        except (Error, asyncio.CancelledError):
            await worker.clean_up_async(give_up)
            raise
        except BaseException:
            worker.start(give_up)
            raise

    async def succeed(self) -> None:
        """Releases the lock and claims a success, as an `async with` statement does if its block ends normally.

        It raises LockLost if the lock is lost, and Error if it was already released without a success.
        """
        await self._release(SUCCESS)
        self._raise_unless_succeeded()

    async def release(self) -> None:
        """Releases the lock without claiming a success. With until_success or keep_on_failure, that is a failure.

        It raises LockLost if the lock was not held until its first release.
        """
        await self._release(UNCLAIMED)

    async def fail(self, why: str | BaseException) -> None:
        """Is `release` for work that has failed. An `async with` statement does this for an exception.

        The history of the lock and its next holder get a text as it is, and only the type of an exception.
        """
        await self._release(why)

    async def abandon(self) -> None:
        """Is `release` for work that has neither succeeded nor failed, whatever the lock's options."""
        await self._release(CANCELLED)

    async def _release(self, outcome: object) -> None:
        self._note_outcome(outcome)
        if self._task is asyncio.current_task():
            self._task = None  # the block goes on without the lock by its own choice
        await self._end(False)
        self._raise_if_lost()

    async def __aenter__(self) -> AsyncLock:
        self._enter_once(object())
        self._task = asyncio.current_task()
        if sys.version_info >= (3, 11) and self._task:
            self._earlier_cancels = self._task.cancelling()
        self._claim.listeners.add(functools.partial(worker.deliver, asyncio.get_running_loop(), self._cancel_block))
        try:
            self.check()
        except BaseException:
            self._task = None
            self._claim.begin_release(CANCELLED)  # the block has never begun
            await self._end(True)
            raise
        return self

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        task, self._task = self._task, None
        is_own_cancel = self._has_cancelled and isinstance(error, asyncio.CancelledError)
        if sys.version_info >= (3, 11) and self._has_cancelled and task:
            is_own_cancel &= task.uncancel() <= self._earlier_cancels  # else another cancellation goes on
        outcome = SUCCESS
        if sys.version_info >= (3, 11) and task and task.cancelling() > self._earlier_cancels:
            outcome = UNCLAIMED  # the block may have swallowed the CancelledError
        self._note_outcome(outcome if error is None else error)
        await self._end(kind is not None, waits=kind is not GeneratorExit)
        if is_own_cancel:
            raise self._claim.loss()
        if kind is None:  # else the block's own exception goes on
            self._raise_if_lost()

    def _cancel_block(self) -> None:
        if self._task:
            self._has_cancelled = self._task.cancel()

    async def _end(self, has_failed: bool, waits: bool = True) -> None:
        work = functools.partial(self._core.release, self._claim, has_failed)
        if self._begin_release():
            if waits:
                await worker.clean_up_async(work)
            else:
                worker.start(work)
            self._finish_release()

    if not TYPE_CHECKING:  # Python itself would raise the TypeError, but leave the lock held

        def __enter__(self, *args: object) -> NoReturn:
            if self._belongs_to(object()):
                self._claim.begin_release(CANCELLED)  # the block has never begun
                if self._begin_release():
                    worker.start(functools.partial(self._core.release, self._claim, True))
            raise TypeError("use `async with` for the locks of lockd.AsyncClient")

        __exit__ = __enter__


class PendingLock(Coroutine[Any, Any, AsyncLock]):
    """A lock that has not been asked for yet. Await it, or use it in one `async with` statement."""

    def __init__(self, client: AsyncClient, request: Request) -> None:
        # Python warns, under this name, if the coroutine is dropped before it has started.
        self._coroutine = self._acquire(client, request)
        cast(Any, self._coroutine).__qualname__ = "AsyncClient.lock" + ("_key" if request.kind == "key" else "")
        self._is_used = False

    @staticmethod
    async def _acquire(client: AsyncClient, request: Request) -> AsyncLock:
        core, ticket = client._open_core(), Ticket(request)
        try:
            claim = await worker.run_async(lambda: core.acquire(ticket), request.wait, core.settings.timeout)
            return AsyncLock(core, claim)
        except asyncio.CancelledError:
            await worker.clean_up_async(lambda: core.give_up(ticket))
            raise
        except BaseException as error:
            if error is not ticket.error:
                worker.start(lambda: core.give_up(ticket))
            raise

    def _started(self) -> Coroutine[Any, Any, AsyncLock]:
        self._is_used = True
        return self._coroutine

    def __await__(self) -> Generator[Any, None, AsyncLock]:
        if self._is_used:
            raise Error("this lock has been used already; call client.lock() for each block")
        return self._started().__await__()

    # With these three, asyncio.create_task accepts the object.

    def send(self, value: Any) -> Any:
        return self._started().send(value)

    def throw(self, *error: Any) -> Any:
        return self._started().throw(*error)

    def close(self) -> None:
        self._started().close()

    async def __aenter__(self) -> AsyncLock:
        self._lock = await self
        return await self._lock.__aenter__()

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        await self._lock.__aexit__(kind, error, traceback)

    def _refuse(self, advice: str) -> NoReturn:
        if not self._is_used:
            self.close()  # the error says more than the warning
        raise TypeError(advice)

    if not TYPE_CHECKING:

        def __call__(self, *args: object, **kwargs: object) -> NoReturn:
            self._refuse(DECORATOR_ADVICE)

        def __enter__(self, *args: object) -> NoReturn:
            self._refuse("use `async with` for the locks of lockd.AsyncClient")

        __exit__ = __enter__


class AsyncClient(_BaseClient[PendingLock]):
    """A client of one cluster, for asyncio. It belongs to no event loop, and a forked process may use it."""

    async def holders(self, ref: str) -> list[Holder]:
        """Returns the runs that hold a reference, then those that hold a tree above it, then its freezes."""
        return await self._holders("ref", ref)

    async def key_holders(self, key: str) -> list[Holder]:
        """Returns the runs that hold a key."""
        return await self._holders("key", key)

    async def _holders(self, kind: str, value: str) -> list[Holder]:
        work = functools.partial(self._open_core().holders, kind, name(kind, value))
        return await worker.run_async(work, math.inf, self._settings.timeout)

    async def close(self) -> None:
        """Releases all locks, which then count as lost. Waiting calls and later ones raise Error.

        A running `async with` block keeps its lock until it is left. `close` waits up to 2 s for that.
        """
        self._is_closed = True
        for core in self._all_cores():
            await worker.clean_up_async(core.close, is_last=True)
            core.warn_of_unclaimed()
            core.warn_of_held()

    async def __aenter__(self) -> AsyncClient:
        self._open_core()
        return self

    async def __aexit__(self, kind: object, error: object, traceback: object) -> None:
        await self.close()

    def _acquire(self, request: Request) -> PendingLock:
        return PendingLock(self, request)

    def _decorate(self, function: F, request: Request) -> F:
        refuse_generator_function(function)
        if not is_async(function):
            raise TypeError("lockd.AsyncClient decorates only async functions; use lockd.Client, or lock inside it")

        @functools.wraps(function)
        async def call_locked(*args: Any, **kwargs: Any) -> Any:
            async with self._acquire(request) as lock:
                result = await function(*args, **kwargs)
                failure = failure_in(result)
                if failure is not None:
                    await lock.fail(failure)
            return result

        return cast(F, call_locked)
