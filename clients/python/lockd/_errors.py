from typing import Any

from ._refusal import Freeze, describe, parse_freeze


class Error(Exception):
    """The base of this package's exceptions. It is raised itself for wrong settings and a closed client."""


class Refused(Error):
    """The cluster has refused a request. `code` says why, such as "occupied", "deadlock" or
    "forbidden". `problem` is the whole answer (api/openapi.yaml), with the holders. `removed` says
    that an operator took the request out of the queue, so the program should not ask again."""

    def __init__(self, problem: dict[str, Any]) -> None:
        super().__init__(problem)
        self.problem = problem
        self.code: str = problem.get("code", "")
        self.removed = bool(problem.get("removed"))

    @property
    def freezes(self) -> list[Freeze]:
        """The freezes that are in the way of an "occupied" request."""
        conflicts = self.problem.get("conflicts", [])
        return list(dict.fromkeys(parse_freeze(each) for conflict in conflicts for each in conflict.get("freezes", [])))

    def __str__(self) -> str:
        return f"{self.code}: {describe(self.problem)}"

    def __repr__(self) -> str:
        """Leaves out the fields with the text of other users, in which a CI runner would obey commands."""
        return f"{type(self).__name__}({str(self)!r})"


class Invalid(Refused, ValueError):
    """An argument is wrong, and nothing was sent. `code` is "invalid_request"."""


class InvalidType(Invalid, TypeError):
    """An argument has the wrong type."""


class Unavailable(Error):
    """No node has served the request in time. The message says how each one failed."""


class LockLost(Error):
    """Another run has the lock, or may soon have it. Stop the work."""
