"""The attempts of one keepalive. None is given up for being slow: the next starts beside it (clients/DESIGN.md)."""

from __future__ import annotations

import asyncio
from typing import Any, Callable, NamedTuple

from ._http import Response, is_out_of_files
from ._limits import ATTEMPT
from ._worker import worker

HANDSHAKE = 4.5  # how long the second attempt runs before the next starts; later ones get twice as long
ASIDE = 0.75  # how long an attempt at a node that is slow already holds up the nodes that have failed
MAX_RUNNERS = 8  # the oldest of so many is about a minute old, or its lease is running out


class Runner(NamedTuple):
    address: str
    sent: float
    headers: dict[str, str]
    outcome: asyncio.Future[Any]  # its result is the response, or an error


class Race:
    def __init__(self, longest_wait: Callable[[], float], is_final: Callable[[Response], bool]) -> None:
        """`longest_wait` falls as the lease runs out. Only a response that `is_final` wins."""
        self.runners: list[Runner] = []  # the oldest first
        self.tried: set[str] = set()  # the nodes that have had their turn in this round
        self._longest_wait, self._is_final = longest_wait, is_final
        self._failed: list[str] = []  # the nodes whose last attempt has failed, the earliest first
        self._turn: Runner | None = None  # the attempt whose turn it is, until `_due`
        self._turns, self._wait, self._due, self._is_at_slow_node = 0, ATTEMPT, 0.0, False

    def winner(self) -> Runner | None:
        """Returns the oldest runner with a final response, and forgets those that have failed."""
        for runner in [runner for runner in self.runners if runner.outcome.done()]:
            outcome = runner.outcome.result()
            if isinstance(outcome, Response) and self._is_final(outcome):
                return runner
            self.runners.remove(runner)
            self._failed.append(runner.address)
        return None

    def aside(self) -> str:
        """Returns a node that has failed, to be asked out of turn. One that hangs would else hide its return."""
        if not self._is_at_slow_node or self._turn not in self.runners or worker.awake() >= self._due:
            return ""
        return next((address for address in self._failed if not self._is_asking(address)), "")

    def _is_asking(self, address: str) -> bool:
        return any(runner.address == address for runner in self.runners)

    def _begin_turn(self, runner: Runner) -> None:
        if self._turns:
            has_waited = self._turns > 1 and self._turn in self.runners
            self._wait = 2 * HANDSHAKE if has_waited else max(self._wait, HANDSHAKE)
        self._turn, self._is_at_slow_node = runner, self._is_asking(runner.address)
        self._due = worker.awake() + min(self._wait, self._longest_wait())
        self._turns += 1
        self.tried.add(runner.address)

    async def run(self, latest: Runner, is_aside: bool) -> Runner | None:
        """Returns the winner, or `latest` if that has failed, or None when the next runner is due."""
        if not is_aside:
            self._begin_turn(latest)
        if len(self.runners) >= MAX_RUNNERS:
            self.runners.pop(0).outcome.cancel()
        self.runners.append(latest)
        self._failed = [address for address in self._failed if address != latest.address]
        due = min(self._due, worker.awake() + ASIDE) if self.aside() else self._due
        while not (winner := self.winner()) and not latest.outcome.done():
            if (left := due - worker.awake()) <= 0:
                return None
            outcomes = [runner.outcome for runner in self.runners]
            await asyncio.wait(outcomes, timeout=left, return_when=asyncio.FIRST_COMPLETED)
        if not winner and self.runners and is_out_of_files(latest.outcome.result()):
            self.runners.pop(0).outcome.cancel()  # frees a file
        return winner or latest

    def end(self) -> None:
        """Closes the connections of the attempts that are still under way."""
        for runner in self.runners:
            runner.outcome.cancel()
