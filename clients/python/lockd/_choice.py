"""Chooses the node for the next attempt, by the rule in clients/DESIGN.md."""

from __future__ import annotations

import math
from collections import defaultdict
from random import SystemRandom

from ._cluster import Cluster, now

AVOID = 10.0  # how long a node that has failed is asked only after the others
BUSY_REQUESTS = 32  # that many within BUSY_WINDOW make a client busy for BUSY_TIME
BUSY_WINDOW = 4.0
BUSY_TIME = 10.0
SLOW_REQUESTS = 7  # so do that many slow ones in a row; one lock takes up to six, with the close of an unused session
SLOW_TIME = 0.1  # a request that takes longer is slow
SLOW_PAUSE = 0.4  # requests are in a row if there is less time between them
FIRST_DIAL = 0.5  # how long a new client waits for a TCP connection while other nodes are untried


class Choice:
    """Each process has its own, so that the forked workers of a server spread over the nodes, too."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._ranks: defaultdict[str, float] = defaultdict(SystemRandom().random)  # a program may seed `random`
        self._failed_at: defaultdict[str, float] = defaultdict(lambda: -math.inf)
        self._own = ""
        self._requests = self._slow_requests = 0
        self._counted_since = self._responded_at = self._busy_until = -math.inf
        self.served_at = -math.inf  # when any node last served
        self.leader = ""

    def own(self) -> str:
        """Returns the node that the client uses until it fails."""
        if self._own not in self._cluster.addresses:
            self._own = min(self._cluster.addresses, key=self._place)
        return self._own

    def pick(self) -> str:
        """Returns the leader while the client is busy. A learned one counts only after the given nodes have failed."""
        own, cluster = self.own(), self._cluster
        usable = cluster.given if own in cluster.given else cluster.addresses
        return self.leader if self.leader in usable and self.is_busy() and not self.is_avoided(self.leader) else own

    def pick_except(self, skipped: set[str]) -> str:
        """Returns "" if every other node has failed."""
        others = (address for address in self._cluster.addresses if address not in skipped)
        return min((address for address in others if not self.is_avoided(address)), key=self._place, default="")

    def pick_untried(self, tried: set[str]) -> str:
        return min(self._cluster.addresses, key=lambda address: (address in tried, self._place(address)))

    def keep(self, address: str) -> None:
        """Makes the node that has just renewed a lease the client's own, because it has a connection."""
        self._own = address

    def _place(self, address: str) -> tuple[float, bool, bool, float]:
        """Voters come first, because the other addresses may be those of machines that are gone."""
        failed_at = max(self._failed_at[address], self.served_at - AVOID)  # older failures are forgotten
        cluster = self._cluster
        return failed_at, address.lower() not in cluster.voters, address not in cluster.given, self._ranks[address]

    def dial_timeout(self, failures: int) -> float | None:
        """A new client cannot know which addresses belong to machines that are off, or gone."""
        is_new = self.served_at == -math.inf
        return FIRST_DIAL if is_new and failures + 1 < len(self._cluster.addresses) else None

    def note_request(self) -> None:
        time = now()
        if time - self._counted_since > BUSY_WINDOW:
            self._counted_since, self._requests = time, 0
        self._requests += 1
        if self._requests >= BUSY_REQUESTS:
            self._busy_until = time + BUSY_TIME

    def note_response(self, began: float) -> None:
        """Detects a caller that loops at a node too far away for BUSY_REQUESTS."""
        if began < self._responded_at:  # a failover or a batch of grants delays many requests at once
            return
        time = now()
        if time - began <= SLOW_TIME:
            self._slow_requests = 0
        elif began - self._responded_at >= SLOW_PAUSE:
            self._slow_requests = 1
        else:
            self._slow_requests += 1
        self._responded_at = time
        if self._slow_requests >= SLOW_REQUESTS:
            self._busy_until = time + BUSY_TIME

    def is_busy(self) -> bool:
        return now() < self._busy_until

    def note_failure(self, address: str) -> None:
        self._failed_at[address] = now()
        if address == self._own:
            self._own = ""

    def is_avoided(self, address: str) -> bool:
        return address not in self._cluster.addresses or now() - self._failed_at[address] < AVOID
