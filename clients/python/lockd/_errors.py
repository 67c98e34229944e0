from typing import Any


class Error(Exception):
    """The base of this package's exceptions. It is raised itself for wrong settings."""


class Refused(Error):
    """The cluster has refused a request. `code` says why, such as "occupied", "deadlock" or
    "forbidden". `problem` is the whole answer (api/openapi.yaml), with the holders."""

    def __init__(self, problem: dict[str, Any]) -> None:
        super().__init__(problem)
        self.problem = problem
        self.code: str = problem.get("code", "")

    def __str__(self) -> str:
        return f"{self.code}: {self.problem.get('detail')}"


class Unavailable(Error):
    """No node has served the request in time. The message says how each one failed."""


class LockLost(Error):
    """Another run has the lock, or may soon have it. Stop the work."""
