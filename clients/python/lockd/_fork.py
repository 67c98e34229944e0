"""Lets a forked process forget what belongs to its parent."""

from __future__ import annotations

import os
import threading
from typing import Callable

inherited: list[object] = []  # abandoned tasks and connections, whose clean-up must never run
forgetters: list[Callable[[], None]] = []
owner = os.getpid()  # of the package's state
noticing: dict[int, threading.RLock] = {}


def notice_fork() -> None:
    """Each call begins with this, because a server that forks in C, as uWSGI does, runs none of Python's hooks."""
    global owner
    if (pid := os.getpid()) != owner:
        with noticing.setdefault(pid, threading.RLock()):
            if pid != owner:
                for forget in forgetters:
                    forget()
                owner = pid


def after_fork(callback: Callable[[], None]) -> None:
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=callback)
