"""Tests of a program that creates its clients on import. pytest runs this file, and LOCKD_ADDR names a real node."""

import asyncio
import json
import os
from urllib.request import Request, urlopen

import lockd
import lockd.testing
import pytest

REAL = os.environ["LOCKD_ADDR"]
client = lockd.Client(ttl=300)
async_client = lockd.AsyncClient(ttl=300)


def is_held(url: str, ref: str) -> bool:
    with lockd.Client(url) as observer:
        return bool(observer.holders(ref))


@client.locked("backup")
def backup(url: str) -> None:
    assert is_held(url, "backup") and not is_held(REAL, "backup")


@async_client.locked("backup")
async def backup_async(url: str) -> None:
    assert is_held(url, "backup") and not is_held(REAL, "backup")


def test_clients_use_the_fixture(lockd_node: str) -> None:
    backup(lockd_node)
    asyncio.run(backup_async(lockd_node))


def test_a_client_stays_usable_after_a_loss(lockd_node: str) -> None:
    with pytest.raises(lockd.LockLost), client.lock("prod/db") as lock:
        body = json.dumps({"ref": "prod/db", "token": lock.token, "reason": "test"}).encode()
        urlopen(Request(lockd_node + "/v1/locks/break", body, {"Content-Type": "application/json"}))
        lock.sleep(60)
    backup(lockd_node)


def test_a_client_in_use_moves_to_the_node_and_back() -> None:
    with client.lock("before"):
        with lockd.testing.node() as url:
            backup(url)
            assert not client.holders("before")
            forgotten = client.lock("forgotten")
        with pytest.raises(lockd.LockLost):
            forgotten.check()
        with client.lock("after"):
            assert is_held(REAL, "before") and is_held(REAL, "after")


def test_explicit_clients_stay_and_close_reaches_both_clusters() -> None:
    by_address = lockd.Client(REAL)
    by_credentials = lockd.Client(credentials=json.dumps({"token": ""}))
    closed = lockd.Client(ttl=300)
    locks = [closed.lock("real")]
    with lockd.testing.node() as url:
        assert by_address.holders("real") and by_credentials.holders("real")
        locks.append(closed.lock("test"))
        assert is_held(url, "test")
        closed.close()
        assert not is_held(REAL, "real") and not is_held(url, "test")


def test_a_client_that_a_test_has_created_never_uses_the_real_cluster() -> None:
    with lockd.testing.node() as outer:
        late = lockd.Client(timeout=10)
        impatient = lockd.Client(timeout=0)
        with lockd.Client(ttl=300) as own, own.lock("outer"), lockd.testing.node() as inner:
            assert late.holders("outer")
            backup(inner)
        backup(outer)
    with pytest.raises(lockd.Unavailable):
        impatient.holders("any")
    with lockd.testing.node() as url, late.lock("late"):
        assert is_held(url, "late")
