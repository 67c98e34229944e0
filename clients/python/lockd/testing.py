"""A real node for the tests of your program."""

from __future__ import annotations

import http.client
import os
import shutil
import socket
import subprocess
import tempfile
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from time import sleep
from typing import Iterator
from unittest import mock

from ._cluster import Cluster, now
from ._errors import Error

__all__ = ["node"]

START_WAIT = 30.0


@contextmanager
def node(program: str = "lockd") -> Iterator[str]:
    """Runs an empty node on a free port, and yields its URL.

    Meanwhile, child processes use it, and so do clients without `addresses` and `credentials`, even existing ones.
    """
    from ._test_nodes import redirect_clients  # pytest imports this module in every run, and the clients load slowly

    if not shutil.which(program):
        raise Error(f"{program} is not in PATH: install lockd, or pass the path of the program")
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        listen, peer = (f"127.0.0.1:{each.getsockname()[1]}" for each in (first, second))
    env = {name: value for name, value in os.environ.items() if not name.startswith("LOCKD_")}
    with tempfile.TemporaryDirectory(prefix="lockd") as folder, open(f"{folder}/log", "wb") as log:
        command = [program, f"--data-dir={folder}/data", f"--socket={folder}/socket",
                   f"--listen={listen}", f"--peer-listen={peer}", f"--initial-cluster=n1={peer}"]
        with subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
            try:
                deadline = now() + START_WAIT
                while not _is_ready(listen):
                    if process.poll() is not None or now() > deadline:
                        raise Error("the node has not started:\n" + Path(log.name).read_text())
                    sleep(0.02)
                with mock.patch.dict(os.environ, LOCKD_ADDR=f"http://{listen}", LOCKD_CREDENTIALS="", LOCKD_CACERT=""):
                    with redirect_clients(Cluster(None, None)):
                        yield f"http://{listen}"
            finally:
                process.kill()


def _is_ready(address: str) -> bool:
    with suppress(OSError, http.client.HTTPException), closing(http.client.HTTPConnection(address, timeout=1)) as ask:
        ask.request("GET", "/readyz")
        return ask.getresponse().status == 200
    return False
