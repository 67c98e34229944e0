"""Locks in a lockd cluster.

    client = lockd.Client()
    with client.lock("prod/db") as lock:
        write(lock.token)  # raises LockLost once the lock is lost

docs/CLIENTS.md says what a lock promises. All times are seconds.
"""

from ._client import Client, Lock
from ._errors import Error, LockLost, Refused, Unavailable

__all__ = ["Client", "Error", "Lock", "LockLost", "Refused", "Unavailable"]
