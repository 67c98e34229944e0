"""Tests as the author of a program writes them. pytest runs this file."""

import asyncio
import os
import time
from unittest import mock

import lockd
import pytest
from freezegun import freeze_time


@pytest.mark.parametrize("again", range(2))
def test_each_test_has_an_empty_node(lockd_node, again):
    with lockd.Client() as client, client.lock("prod/db") as lock:
        assert lock.token == 1 and os.environ["LOCKD_ADDR"] == lockd_node


def test_the_variables_are_back():
    assert os.environ["LOCKD_CREDENTIALS"] == "production.lockd"


@pytest.mark.parametrize("date", ["2001-01-01", "2101-01-01"])
def test_leases_and_waits_use_the_real_clock(date, request):
    with freeze_time(date) as frozen, mock.patch.object(asyncio, "sleep"):
        request.getfixturevalue("lockd_node")
        with lockd.Client(ttl=4) as client, client.lock("prod/db") as lock:
            frozen.tick(3600)
            with pytest.raises(lockd.Refused):
                client.lock("prod/db", wait=2)
            lock.sleep(2)
            time.sleep(1)
            assert client.holders("prod/db")
