"""Prints how often one thread acquires and releases a lock in a second, with lockd's client and with http.client.

Each has a process of its own. They take short turns, because a disk's speed changes from one second to the next.
The arguments are the seconds of the warm-up and of the measurement, for each.
"""

import contextlib
import http.client
import itertools
import json
import math
import os
import ssl
import sys
import time
import uuid

TURN = 0.05
WARM_UP, DURATION = map(float, sys.argv[1:3])


def rate(cycle, seconds):
    count = took = 0
    for _ in range(math.ceil(seconds / TURN)):
        if not os.read(my_turn, 1):
            sys.exit("the other client has failed")
        begun = now = time.perf_counter()
        while now < begun + TURN:
            cycle()
            count, now = count + 1, time.perf_counter()
        took += now - begun
        with contextlib.suppress(BrokenPipeError):  # the other has had its last turn
            os.write(its_turn, b"!")
    return count / took if took else 0


def measure(client, cycle):
    rate(cycle, WARM_UP)
    print(client, rate(cycle, DURATION), flush=True)


def with_lockd():
    import lockd

    def cycle():
        with client.lock("a"):
            pass

    with lockd.Client() as client:
        measure("lockd", cycle)


def with_http_client():
    """Uses one connection to the leader, and one session in which each command is applied exactly once."""
    with open(os.environ["LOCKD_CREDENTIALS"]) as file:
        credentials = json.load(file)
    tls = ssl.create_default_context(cadata=credentials["ca"])
    headers = {"Authorization": "Bearer " + credentials["token"], "Content-Type": "application/json"}

    def connect(url):
        return http.client.HTTPSConnection(url.removeprefix("https://"), context=tls)

    def call(method, path, body=None):
        connection.request(method, path, body and json.dumps(body).encode(), headers)
        response = connection.getresponse()
        result = json.loads(response.read())
        if response.status not in (200, 201):
            sys.exit(f"{path}: {result}")
        return result

    def command(path, run_id):
        seq = next(seqs)
        call("POST", path, {"ref": "a", "run_id": run_id, "session": session, "seq": seq, "acked": seq - 1})

    def cycle():
        run_id = uuid.uuid4().hex
        command("/v1/locks/acquire", run_id)
        command("/v1/locks/release", run_id)

    connection = connect(credentials["addresses"][0])
    connection = connect(call("GET", "/v1/status")["leader"]["client_url"])
    ttl = 4 * (WARM_UP + DURATION) + 60  # needs no keepalive
    session, seqs = call("POST", "/v1/sessions", {"ttl": f"{ttl:.0f}s"})["id"], itertools.count(1)
    measure("http.client", cycle)


first, second = os.pipe(), os.pipe()
os.write(first[1], b"!")
child = os.fork()
(my_turn, unused_writer), (unused_reader, its_turn) = (first, second) if child else (second, first)
os.close(unused_writer)
os.close(unused_reader)
if child:
    with_lockd()
    sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
with_http_client()
