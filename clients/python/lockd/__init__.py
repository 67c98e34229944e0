"""Locks in a lockd cluster.

    client = lockd.Client()
    with client.lock("prod/db") as lock:
        write(lock.token)  # raises LockLost once the lock is lost

AsyncClient is the same for asyncio. docs/CLIENTS.md says what a lock promises. All times are seconds.
"""

import atexit
import sys
from typing import TYPE_CHECKING

from ._errors import Error, Invalid, LockLost, Refused, Unavailable
from ._refusal import Freeze

__version__ = "0.11.0.dev0"

__all__ = [
    "AsyncClient", "AsyncLock", "Client", "Error", "Freeze", "Holder", "Invalid", "Lock", "LockLost", "Refused",
    "Unavailable",
]

if TYPE_CHECKING:
    from ._async import AsyncClient, AsyncLock
    from ._client import Client, Lock
    from ._query import Holder
else:

    def __getattr__(name: str) -> object:
        """Imports the clients at their first use. They need asyncio and ssl, which take most of the time."""
        global AsyncClient, AsyncLock, Client, Holder, Lock
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from ._async import AsyncClient, AsyncLock
        from ._client import Client, Lock
        from ._query import Holder
        return globals()[name]

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})


@atexit.register  # now, so that the handlers of the program run first
def _release_forgotten() -> None:
    if release := getattr(sys.modules.get(__name__ + "._core"), "release_forgotten", None):
        release()
    # Python empties the newest modules first. If it begins with this one, it spares those that finalizers need.
    if package := sys.modules.pop(__name__, None):
        sys.modules[__name__] = package
