"""Keeps Python code out of the freeing of the worker's objects.

The main thread may free them: it drops a lock, or runs the garbage collector. If a signal handler raises inside a
finalizer or the callback of a weak reference, Python ignores the exception, and the program misses its Ctrl-C.
"""

from __future__ import annotations

import weakref


def leave_weak_sets(finished: object) -> None:
    """Removes a task or a thread from each WeakSet now. Otherwise the thread that frees it would do so."""
    for reference in weakref.getweakrefs(finished):
        remove = getattr(reference, "__callback__", None)
        if remove and getattr(remove, "__module__", None) == weakref.WeakSet.__module__:
            remove(reference)
