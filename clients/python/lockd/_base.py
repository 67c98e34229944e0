"""The arguments and attributes that the blocking classes and those for asyncio share."""

from __future__ import annotations

import math
import os
import weakref
from abc import abstractmethod
from functools import partial
from typing import Any, Callable, Generic, Sequence, TypeVar

from ._cluster import Cluster
from ._core import CLOSED, Core
from ._errors import Error, LockLost
from ._fork import notice_fork
from ._limits import Limit
from ._options import Request, check_settings, for_key, for_refs, refuse, seconds
from ._outcome import SUCCESS, UNCLAIMED, UNKNOWN_ERROR, Outcome, outcome_of
from ._session import Claim
from ._test_nodes import TestNode, test_nodes
from ._uwsgi import guard_forks
from ._worker import Work, out_of_signals_reach, worker

L = TypeVar("L")
F = TypeVar("F", bound=Callable[..., Any])

DECORATOR_ADVICE = "a lock is not a decorator: use @client.locked(...)"

guard_forks()


class _BaseClient(Generic[L]):
    def __init__(self, addresses: str | Sequence[str] | None = None, *,
                 credentials: str | os.PathLike[str] | None = None,
                 ttl: float = 60, lock_delay: float = 0, timeout: float | None = None) -> None:
        """Reads the credentials, and sends nothing.

        credentials: a file of `lockctl user add`, or its content. The default is LOCKD_CREDENTIALS.
        addresses: the nodes' URLs. The default is LOCKD_ADDR, else those in the credentials, else the local cluster.
        ttl: how long the locks of a process stay after it has died, 1 s to 24 h. They survive a pause or
            an outage that is somewhat shorter.
        lock_delay: how long they stay blocked after that, and after a break, up to 60 s.
        timeout: how long a call keeps trying while no node serves it. The default is 30 s, not counting up to
            5 minutes in which a node is working on the command.
        """
        settings = check_settings(addresses, credentials, ttl, lock_delay, timeout)
        source = os.fspath(credentials) if credentials else None
        self._cluster, self._settings = out_of_signals_reach(lambda: Cluster(addresses, source)), settings
        self._cores: dict[object, Core] = {}
        self._is_closed = False
        self._uses_environment = not addresses and not credentials
        self._first_test_node = test_nodes[-1] if test_nodes else None

    def lock(self, *refs: str, shared: bool = False, tree: bool = False, wait: float | None = None,
             reason: str = "", run_id: str = "", latest: bool = False, min_hold: float = 0,
             limit: int | None = None, any: int | None = None,
             first: bool = False, through: str | Sequence[str] = "", keep_on_failure: float = 0,
             where: Sequence[str] | None = None, outer_run_id: str = "", until_success: bool = False) -> L:
        """Locks all references, such as "prod/db", or none. docs/CLIENTS.md describes the options.

        run_id: makes several locks those of one run, so that the cluster can refuse a deadlock. A second call for
            the same name waits for the first, as in another process.
        limit: how many runs may hold each reference. The lock's `slot` tells them apart.
        any: locks only that many of the references, whichever are free. The lock's `refs` says which.
        where: selects among the resources below the reference, by conditions such as ["os=android", "rack!=3"], or [].
            "ports~=usb" matches one word of a value.
        first: goes ahead of the waiting requests. It needs a reason and the rule break.
        through: passes the freezes, tree locks and kept holds on exactly that reference, or on each of a list, and
            your bookings. It needs a reason, and the rule break except for your own tree locks and bookings.
        outer_run_id: a run of yours for which this one does a part of the work. The call passes the freezes that
            this run would pass, and goes ahead of the requests that wait for its locks.
        keep_on_failure: keeps the lock for that long after a failure, or if its session expires.
        until_success: applies min_hold only after a success, so the work must be safe to repeat.

        A block that ends normally claims a success, and so does the lock's `succeed`. With keep_on_failure or
        until_success, a release without such a claim is a failure, unless it is `abandon`.

        It waits without end, or for `wait`. It raises Refused or Unavailable, and then nothing stays
        locked or queued. That also holds for a cancelled task and the exception of a signal handler.
        """
        return self._acquire(for_refs(refs, shared, tree, limit, any, through, where, wait, reason, run_id, latest,
                                      min_hold, first, keep_on_failure, outer_run_id, until_success))

    def lock_key(self, key: str, *, limit: int = 1, wait: float | None = None,
                 reason: str = "", run_id: str = "", latest: bool = False, min_hold: float = 0,
                 first: bool = False, keep_on_failure: float = 0, outer_run_id: str = "",
                 until_success: bool = False) -> L:
        """Locks a key, which up to `limit` runs may hold. It waits and fails like `lock`."""
        return self._acquire(for_key(key, limit, wait, reason, run_id, latest, min_hold, first, keep_on_failure,
                                     outer_run_id, until_success))

    def locked(self, *refs: str, shared: bool = False, tree: bool = False, wait: float | None = None,
               reason: str = "", run_id: str = "", latest: bool = False, min_hold: float = 0,
               limit: int | None = None,
               first: bool = False, through: str | Sequence[str] = "", keep_on_failure: float = 0,
               outer_run_id: str = "", until_success: bool = False) -> Callable[[F], F]:
        """Returns a decorator that holds the lock during each call of a function.

        The options are those of `lock`, except `any` and `where`: the function could not tell which references it has.

        The work must be done when the function returns. The decorator raises TypeError for a generator function.
        A call raises it, and records a failure, if it returns an iterator, a coroutine or an unfinished future.
        """
        request = for_refs(refs, shared, tree, limit, None, through, None, wait, reason, run_id, latest, min_hold,
                           first, keep_on_failure, outer_run_id, until_success)
        return lambda function: self._decorate(function, request)

    @abstractmethod
    def _acquire(self, request: Request) -> L: ...

    @abstractmethod
    def _decorate(self, function: F, request: Request) -> F: ...

    def _core(self, node: TestNode | None) -> Core:
        """Returns the core of this process. There is a new one after a fork, or a crash of the worker."""
        notice_fork()
        life = worker.life
        cluster = node.cluster if node else self._cluster
        cores = node.cores.setdefault(self._cluster, {}) if node else self._cores
        return cores.get(life) or cores.setdefault(life, Core(cluster, self._settings, life))

    def _all_cores(self) -> list[Core]:
        return [self._core(node) for node in test_nodes if self._cluster in node.cores] + [self._core(None)]

    def _test_node(self) -> TestNode | None:
        """Returns the node that replaces the cluster. A client that was created for a running node stays with it."""
        running = test_nodes.copy()
        if not running or not self._uses_environment or self._first_test_node in running:
            return None
        return running[-1]

    def _open_core(self) -> Core:
        if self._is_closed:
            raise Error(CLOSED)
        return self._core(self._test_node())


class _BaseLock:
    run_id: str
    refs: list[str]
    """The references that were granted, in canonical form and sorted. It is empty for a key."""
    slot: int
    """A number below the limit that no other holder has, or 0. For several references, it is that of the first."""
    slots: dict[str, int]
    """The slot of each name."""
    labels: dict[str, str]
    """The labels of the resource at the grant. For several references, they are those of the first."""
    labels_of: dict[str, dict[str, str]]
    """The labels of each name."""
    previous: dict[str, str] | None
    """An earlier holder, if its hold expired or was broken; "end" says which. Its work may be half done."""
    previous_failure: dict[str, str] | None
    """An earlier holder's "run_id" and "failure", if it failed, crashed or was broken. `previous` says which."""

    def __init__(self, core: Core, claim: Claim) -> None:
        self.run_id, self.slots = claim.run_id, dict(claim.slots)
        self.refs = sorted(claim.tokens) if claim.request.kind == "ref" else []
        self.slot = self.slots[min(self.slots)]
        self.labels, self.labels_of = claim.labels[min(self.slots)], claim.labels
        self.previous, self.previous_failure = claim.previous, claim.previous_failure
        self._core, self._claim = core, claim
        self._has_waited = False  # for the release, so later calls return at once
        self._block: dict[None, object] = {}  # the one block that this lock serves
        claim.is_delivered = True
        claim.owner = weakref.ref(self)  # a __del__ would swallow the exception of a signal handler

    @property
    def tokens(self) -> dict[str, int]:
        """The fencing token of each name."""
        return dict(self._claim.tokens)

    @property
    def token(self) -> int:
        """The fencing token; the highest, for several names. It raises like `check`.

        Store it with your data before your first read, and send it with each write.
        """
        self.check()
        return max(self._claim.tokens.values())

    def check(self) -> None:
        """Raises LockLost unless the lock is held. It reads the clock and sends nothing."""
        if not self._is_own:
            raise LockLost("the lock belongs to the parent process; pass its token to the child")
        if self._claim.why_not_held():
            raise self._claim.loss()

    @property
    def _is_own(self) -> bool:
        return self._core.pid == os.getpid()

    def _plan_upgrade(self, wait: float | None) -> tuple[Work[None], Work[None], float]:
        """Returns the work of an upgrade, the work that gives it up, and its wait."""
        core, claim, session = self._core, self._claim, self._claim.session
        most = math.inf if wait is None else seconds("wait", wait)
        if not self.refs or not session:
            refuse("the name of an upgrade", "a reference", min(claim.tokens))
        self.check()
        limit = Limit(core.settings.timeout, core.settings.stall, most)
        return partial(session.upgrade, claim, limit, most), partial(core.give_up_upgrade, claim, limit), most

    def _belongs_to(self, block: object) -> bool:
        """Gives the lock to `block` unless another one has had it. It is atomic, and may be repeated."""
        return self._block.setdefault(None, block) is block

    def _enter_once(self, block: object) -> None:
        if not self._belongs_to(block):
            self.check()
            raise Error("this lock is in use by another block; call client.lock() for each block")
        self._claim.is_entered = True

    def _note_outcome(self, end: object) -> None:
        """Has the release report an Outcome, an exception or a text, unless the release has begun."""
        outcome = UNCLAIMED if end.__class__ is Outcome else UNKNOWN_ERROR
        try:
            self._claim.why_not_held()  # notices a lease that ended before the release
            outcome = end if isinstance(end, Outcome) else outcome_of(end)
        finally:  # a signal handler may have raised, and a call of `begin_release` would give it another turn
            self._claim.outcome = self._claim.outcome or outcome

    def _begin_release(self) -> bool:
        """Marks the lock as released, and reports whether the worker has anything to do."""
        if not self._is_own or self._has_waited:
            return False
        self._claim.why_not_held()  # notices a lease that ended before the release
        self._claim.begin_release(UNCLAIMED)
        self._claim.warn_if_unclaimed()
        return not (self._claim.ending and self._claim.ending.done())

    def _finish_release(self) -> None:
        """Ends the wait for a release. It tells the program if a job with until_success may run again."""
        claim, self._has_waited = self._claim, True
        is_unconfirmed = claim.ending and not claim.ending.done()
        if is_unconfirmed and claim.report() is SUCCESS and "until_success" in claim.request.fields:
            worker.warn_caller("the cluster has not confirmed the success of %s; the release continues in the "
                               "background, and the job may run again", ", ".join(claim.tokens))

    def _raise_unless_succeeded(self) -> None:
        if not self._is_own:
            self.check()
        if self._claim.outcome is not SUCCESS:
            raise Error(f"{', '.join(self.tokens)} was already released without a success; call succeed() first")

    def _raise_if_lost(self) -> None:
        if self._is_own and self._claim.why_lost:
            raise self._claim.loss()
