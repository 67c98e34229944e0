import json
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import lockd

job = json.loads(sys.argv[1])


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def take():
    options = dict(wait=job.get("Wait"), reason=job["Reason"], run_id=job["Run"], latest=job["Latest"], min_hold=job["MinHold"])
    if job["Limit"]:
        return client.lock_key(job["Names"][0], limit=job["Limit"], **options)
    return client.lock(*job["Names"], shared=job["Shared"], tree=job["Tree"], **options)


def report_loss(lock):
    try:
        lock.sleep()
    except lockd.LockLost:
        if not done.is_set():
            say("lost")


def hold():
    with take() as lock:
        say("held", lock.token, lock.slot, lock.previous["end"] if lock.previous else "-")
        threading.Thread(target=report_loss, args=[lock], daemon=True).start()
        while (line := input()) == "check":
            say("valid", lock.token)
        done.set()
        if line == "throw":
            raise ZeroDivisionError


def work():
    while not done.is_set():
        with take() as lock:
            say("in", lock.token)
            time.sleep(0.002)
            say("out", lock.token)


done = threading.Event()
try:
    client = lockd.Client(ttl=job["TTL"], lock_delay=job["LockDelay"])
    if job["Workers"]:
        pool = ThreadPoolExecutor(job["Workers"])
        workers = [pool.submit(work) for _ in range(job["Workers"])]
        input()
        done.set()
        for worker in workers:
            worker.result()
    else:
        hold()
    say("released")
except ZeroDivisionError:
    say("thrown")
except KeyboardInterrupt:
    say("cancelled")
except lockd.LockLost:
    say("lost")
except lockd.Refused as refusal:
    say("refused", refusal.code)
except lockd.Error as error:
    say("failed", error)
