"""A web application that locks at import, before its server forks, and in each request."""

import os

if os.environ["PATCH"] == "gevent":
    import gevent.monkey
    gevent.monkey.patch_all()
elif os.environ["PATCH"] == "eventlet":
    import eventlet
    eventlet.monkey_patch()

import lockd

client = lockd.Client(ttl=6)
with client.lock("migration"):
    pass
leader = client.lock("prod/db") if os.environ["KEEP"] else None


def application(environ, start_response):
    with client.lock("request", wait=30) as lock:
        lock.sleep(0.2)
    start_response("200 OK", [])
    return [str(os.getpid()).encode()]
