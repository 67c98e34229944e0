"""The attempts of one keepalive. None is given up for being slow: the next starts beside it (clients/DESIGN.md)."""

from __future__ import annotations

import asyncio
from typing import Any, Callable, NamedTuple

from ._http import Response, is_out_of_files
from ._limits import ATTEMPT
from ._worker import worker

HANDSHAKE = 4.5  # how long an attempt after the first runs before the next starts; it doubles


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
        self._wait, self._next_wait = ATTEMPT, HANDSHAKE

    def winner(self) -> Runner | None:
        """Returns the oldest runner with a final response, and forgets those that have failed."""
        def has_won(runner: Runner) -> bool:
            outcome = runner.outcome.done() and runner.outcome.result()
            return isinstance(outcome, Response) and self._is_final(outcome)

        self.runners = [runner for runner in self.runners if not runner.outcome.done() or has_won(runner)]
        return next((runner for runner in self.runners if has_won(runner)), None)

    async def run(self, latest: Runner) -> Runner | None:
        """Returns the winner, or `latest` if that has failed, or None when the next runner is due."""
        self.runners.append(latest)
        self.tried.add(latest.address)
        wait, self._wait = self._wait, self._next_wait
        due = worker.awake() + min(wait, self._longest_wait())
        while not (winner := self.winner()) and not latest.outcome.done():
            if (left := due - worker.awake()) <= 0:
                if wait == self._next_wait:
                    self._wait = self._next_wait = 2 * wait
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
