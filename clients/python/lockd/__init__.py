"""Locks in a lockd cluster.

    client = lockd.Client()
    with client.lock("prod/db") as lock:
        write(lock.token)  # raises LockLost once the lock is lost

AsyncClient is the same for asyncio. docs/CLIENTS.md says what a lock promises. All times are seconds.
"""

from ._async import AsyncClient, AsyncLock
from ._client import Client, Lock
from ._errors import Error, Invalid, LockLost, Refused, Unavailable
from ._query import Holder

__version__ = "0.3.0.dev0"

__all__ = [
    "AsyncClient", "AsyncLock", "Client", "Error", "Holder", "Invalid", "Lock", "LockLost", "Refused", "Unavailable",
]
