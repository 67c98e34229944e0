"""Takes the locks of python3-etcd3 from many threads. See doc.go.

The library renews no lease. So its locks keep their default TTL of 60 s, and there is no witness.
"""

from __future__ import annotations

import os
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import etcd3


def connect(address: str) -> etcd3.Etcd3Client:
    url = urlsplit(address)
    return etcd3.client(url.hostname, url.port)


def connect_to_leader() -> etcd3.Etcd3Client:
    """The library takes one address. The leader's is the fastest, and lockd's client uses its leader, too."""
    with connect(os.environ["LOCKD_ADDR"].split(",")[0]) as first:
        return connect(first.status().leader.client_urls[0])


def run(client: etcd3.Etcd3Client, callers: int, locks: int, millis: int) -> None:
    start = threading.Event()

    def call(name: str) -> Counter[str]:
        count: Counter[str] = Counter()
        start.wait()
        while time.monotonic() < began + millis / 1000:
            lock = client.lock(name)
            lock.acquire()
            was_held = lock.release()  # `with` makes the same two calls, but hides their failure
            count["cycles" if was_held else "lost"] += 1
        return count

    with ThreadPoolExecutor(callers) as pool:
        futures = [pool.submit(call, f"w/{i % locks}") for i in range(callers)]
        began = time.monotonic()
        start.set()
        total: Counter[str] = sum((future.result() for future in futures), Counter())
        print(total["cycles"], time.monotonic() - began, total["lost"], False, flush=True)


with connect_to_leader() as leader:
    for line in sys.stdin:
        run(leader, *map(int, line.split()))
