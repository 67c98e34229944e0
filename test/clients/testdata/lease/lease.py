"""Runs the driver in the working directory, and records what is left of a lease at each renewal."""

import os
import runpy

from lockd._cluster import now
from lockd._session import Session

renew = Session._renew


def record_and_renew(session, *args):
    with open(os.environ["LOCKD_TEST_LEASES"], "a") as file:
        print(session._lease_end - now(), file=file)
    renew(session, *args)


Session._renew = record_and_renew
runpy.run_path("driver.py")
