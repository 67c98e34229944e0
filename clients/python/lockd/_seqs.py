"""Numbers the commands of a session, so that the cluster applies each once (rule 12)."""

from __future__ import annotations

from itertools import islice
from typing import Any

MAX_DONE = 256  # in one command


class Seqs:
    def __init__(self) -> None:
        self._last = 0
        self._open: dict[int, None] = {}  # without a response, in ascending order
        self._done: set[int] = set()  # finished, and the cluster may not know that yet

    def begin(self) -> int:
        self._last += 1
        self._open[self._last] = None
        return self._last

    def finish(self, seq: int) -> None:
        """Records that a command was answered or given up. Once the cluster knows that, it refuses late copies."""
        del self._open[seq]
        self._done.add(seq)

    def report(self) -> dict[str, Any]:
        """Returns the fields that tell the cluster which responses it may forget."""
        if len(self._open) == 1 and self._last in self._open:  # one command follows the other
            self._done.clear()
            return {"acked": self._last - 1}
        acked = next(iter(self._open), self._last + 1) - 1
        self._done = {seq for seq in self._done if seq > acked}
        return {"acked": acked, "done": list(islice(self._done, MAX_DONE))}

    def confirm(self, report: dict[str, Any]) -> None:
        """Records that the cluster has applied a command with this report."""
        self._done.difference_update(report.get("done", ()))
