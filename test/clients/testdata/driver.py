import ctypes
import json
import os
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Callable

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


Step = dict[str, Any]


def values(options: Step) -> Step:
    return {name: float(v) if v in ("NaN", "Infinity", "-Infinity") else v for name, v in options.items()}


def outcome(action: Callable[..., str], *args: object) -> str:
    try:
        return action(*args)
    except KeyboardInterrupt:
        return "cancelled"
    except lockd.Refused as error:
        return f"removed {error}" if error.removed else f"refused {error.code} {error}"
    except (ValueError, TypeError) as error:
        return f"invalid {error}"
    except lockd.LockLost as error:
        return f"lost {error}"
    except lockd.Unavailable as error:
        return f"unavailable {error}"
    except lockd.Error as error:
        return f"failed {error}"


def show(freeze: lockd.Freeze) -> str:
    return f"{freeze.ref},{freeze.id},{freeze.reason},{json.dumps(freeze.ends_at is not None)}"


class Console:
    """Has a method for each step that console_test.go describes."""

    def __init__(self) -> None:
        self.clients: dict[str, lockd.Client] = {}
        self.locks: dict[str, lockd.Lock] = {}
        self.threads: list[threading.Thread] = []
        self.outcomes: list[str] = []
        self.files: list[int] = []

    def run(self) -> None:
        say("ready")
        for line in sys.stdin:
            step = json.loads(line)
            say(outcome(getattr(self, step["Do"]), step).replace("\n", " "))

    def client(self, step: Step) -> lockd.Client:
        if step["Client"] not in self.clients:
            self.clients[step["Client"]] = lockd.Client(**values(step["Config"]))
        return self.clients[step["Client"]]

    def take(self, client: lockd.Client, step: Step, number: int) -> lockd.Lock:
        names = [name.replace("#", str(number)) if isinstance(name, str) else name for name in step["Names"]]
        return (client.lock_key if step["Key"] else client.lock)(*names, **values(step["Options"]))

    def lock(self, step: Step, number: int = 0) -> str:
        lock = self.locks[step["Lock"].replace("#", str(number))] = self.take(self.client(step), step, number)
        return f"held {lock.token}"

    def start(self, step: Step) -> str:
        self.client(step)
        for number in range(step["Count"]):
            thread = threading.Thread(target=lambda n: self.outcomes.append(outcome(self.lock, step, n)), args=[number])
            self.threads.append(thread)
            thread.start()
        return "started"

    def join(self, step: Step) -> str:
        while self.threads:
            self.threads.pop().join()
        counts = Counter(line.split()[0] for line in self.outcomes)
        self.outcomes.clear()
        return " ".join(f"{word}={count}" for word, count in sorted(counts.items()))

    def check(self, step: Step) -> str:
        return f"valid {self.locks[step['Lock']].token}"

    def upgrade(self, step: Step) -> str:
        if step["Count"]:
            thread = threading.Thread(target=lambda: self.outcomes.append(outcome(self.upgrade, {**step, "Count": 0})))
            self.threads.append(thread)
            thread.start()
            return "started"
        lock = self.locks[step["Lock"]]
        lock.upgrade(**values(step["Options"]))
        return f"held {lock.token}"

    def refs(self, step: Step) -> str:
        lock = self.locks[step["Lock"]]
        return " ".join([f"slot {lock.slot} of", *(f"{ref}={lock.slots[ref]}" for ref in lock.refs)])

    def labels(self, step: Step) -> str:
        lock = self.locks[step["Lock"]]
        return f"{lock.labels['serial']} {lock.labels_of[lock.refs[-1]]['serial']}"

    def enter(self, step: Step) -> str:
        with self.locks[step["Lock"]]:
            say("inside")
        return "released"

    def succeed(self, step: Step) -> str:
        self.locks[step["Lock"]].succeed()
        return "released"

    def release(self, step: Step) -> str:
        self.locks[step["Lock"]].release()
        return "released"

    def fail(self, step: Step) -> str:
        self.take(self.client(step), step, 0).fail("no space\n\tleft " + "é" * 300)
        return "thrown"

    def throw(self, step: Step) -> str:
        try:
            with self.take(self.client(step), step, 0):
                raise OSError("dump -pSECRET")
        except OSError:
            return "thrown"

    def abandon(self, step: Step) -> str:
        self.locks[step["Lock"]].abandon()
        return "released"

    def work(self, step: Step) -> str:
        errors = {"cancel": KeyboardInterrupt, "trap": SystemExit, "timeout": TimeoutError}
        with suppress(*errors.values()), self.take(self.client(step), step, 0):
            if step["End"] in errors:
                raise errors[step["End"]]
        return "ended"

    def previous(self, step: Step) -> str:
        return "previous {run_id} {failure}".format_map(self.locks[step["Lock"]].previous_failure or {})

    def close(self, step: Step) -> str:
        self.client(step).close()
        return "closed"

    def holders(self, step: Step) -> str:
        client = self.client(step)
        found = (client.key_holders if step["Key"] else client.holders)(step["Names"][0])
        return "holders " + ";".join(sorted(
            f"{h.run_id},{h.token},{h.reason},{h.program},{h.host},{h.pid}" for h in found))

    def stops(self, step: Step) -> str:
        found = self.client(step).holders(step["Names"][0])
        return "stops " + ";".join(show(h.freeze) if h.freeze else f"{h.reason},{h.failure}" for h in found)

    def freezes(self, step: Step) -> str:
        try:
            return self.lock(step)
        except lockd.Refused as refusal:
            return "freezes " + ";".join(map(show, refusal.freezes))

    def churn(self, step: Step) -> str:
        for number in range(step["Count"]):
            self.take(lockd.Client(**values(step["Config"])), step, number).release()
        return "released"

    def exhaust(self, step: Step) -> str:
        try:
            while True:
                self.files.append(os.open(os.devnull, os.O_RDONLY))
        except OSError:
            return "exhausted"

    def block(self, step: Step) -> str:
        ctypes.PyDLL(None).sleep(step["Count"])  # PyDLL keeps the GIL
        return "blocked"


if job["Console"]:
    Console().run()
    sys.exit()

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
