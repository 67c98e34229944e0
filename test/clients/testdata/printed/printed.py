"""Prints the objects of the Python client. printed_test.go describes the arguments."""

import dataclasses
import gc
import pickle
import sys
import traceback

import lockd

NAME, MODE, SECONDS = sys.argv[1:]


def show(*values: object) -> None:
    for value in values if MODE == "all" else ():
        print(repr(value), str(value), getattr(value, "__dict__", None))
        if dataclasses.is_dataclass(value):
            print(dataclasses.asdict(value))


def show_error(error: BaseException) -> None:
    print(repr(error))  # as asyncio does for a task that has failed
    show(error, error.args, error.__cause__, error.__context__)
    if MODE == "all":
        print(pickle.dumps(error), *traceback.format_exception(type(error), error, error.__traceback__))
        # Debuggers and error trackers print the variables of each frame.
        show(*(each for each in gc.get_objects() if isinstance(each, tuple) and "lockd" in type(each).__module__))


try:
    client = lockd.Client(timeout=float(SECONDS))
    show(client, lockd.AsyncClient())
    with client.lock("free", shared=True, wait=float(SECONDS)) as lock:
        show(client, lock, *client.holders(NAME))
        client.lock(NAME, wait=0)
except lockd.Error as failure:
    show_error(failure)
    raise
