"""The nodes of lockd.testing. While one runs, it replaces the cluster that the environment has named."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from typing import Iterator

from ._cluster import Cluster
from ._core import Core
from ._worker import calling_thread, worker


class TestNode:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.cores: dict[object, dict[object, Core]] = {}  # by the replaced cluster, then by the worker's life


test_nodes: list[TestNode] = []  # those that run, the newest last


@contextmanager
def redirect_clients(cluster: Cluster) -> Iterator[None]:
    """Sends the calls of existing clients to `cluster`. Afterwards, the locks that they have left there are lost."""
    node = TestNode(cluster)
    test_nodes.append(node)
    try:
        yield
    finally:
        test_nodes.remove(node)
        while node.cores:  # or else the exit would wait for a node that is gone
            for core in list(node.cores.popitem()[1].values()):
                worker.clean_up(partial(core.close, calling_thread()))
