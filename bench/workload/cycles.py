"""Prints how often one thread acquires and releases a lock in a second.

The arguments are the client ("lockd" or "http.client"), and the seconds of the warm-up and of the measurement.
"""

import http.client
import itertools
import json
import os
import ssl
import sys
import time
import uuid


def rate(cycle, seconds):
    begun = time.perf_counter()
    for count in itertools.count(1):
        cycle()
        took = time.perf_counter() - begun
        if took >= seconds:
            return count / took


def measure(cycle):
    rate(cycle, float(sys.argv[2]))
    print(rate(cycle, float(sys.argv[3])))


def with_lockd():
    import lockd

    def cycle():
        with client.lock("a"):
            pass

    with lockd.Client() as client:
        measure(cycle)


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
    ttl = float(sys.argv[2]) + float(sys.argv[3]) + 60  # needs no keepalive
    session, seqs = call("POST", "/v1/sessions", {"ttl": f"{ttl:.0f}s"})["id"], itertools.count(1)
    measure(cycle)


{"lockd": with_lockd, "http.client": with_http_client}[sys.argv[1]]()
