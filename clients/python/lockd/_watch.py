"""Keeps a stream open while a client holds or wants locks."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import Any, Callable, TypeVar

from ._calls import Caller
from ._cluster import now
from ._http import FAILURES, Response, connect, discard
from ._limits import ATTEMPT
from ._loop import sleep
from ._session import Session
from ._stream import Moved, Stream
from ._worker import TICK, worker

# A proxy may answer pings itself, so the probe is a request. Nodes answer it without their leader.
PROBE_PATH = "/v1/runs?run_id=probe&consistency=stale"
PROBE_EVERY = 1.0
MAX_HANDSHAKE = 10.0

T = TypeVar("T")


async def watch(caller: Caller, sessions: Callable[[], list[Session]]) -> None:
    """Passes the reports of a stream to `sessions`, until none is left."""
    pause, due = TICK, now()
    while before := {claim for session in sessions() for claim in session.claims}:  # short locks need no stream
        await sleep(TICK)
        is_wanted = any(session.id and (caller.is_crowded or session.claims & before) for session in sessions())
        if is_wanted and now() >= due:
            began = now()
            with suppress(asyncio.TimeoutError, *FAILURES):
                await use_stream(caller, sessions)
            pause = TICK if now() - began > 1 else min(2 * pause, ATTEMPT)
            due = now() + pause
    caller.pool.keep_reserve(False)  # also if lost locks are never released


async def use_stream(caller: Caller, sessions: Callable[[], list[Session]]) -> None:
    def on_loss(report: dict[str, Any]) -> None:
        for session in sessions():
            if session.id == report["session"]:
                session.note_losses(report)

    def on_response(session: Session, future: asyncio.Future[Response]) -> None:
        if not future.cancelled() and not future.exception():
            status, body, _ = future.result()
            if status == 200 or body.get("code") == "session_not_found":
                session.note_losses(body if status == 200 else {"ended": True})
            else:
                stream.close()

    async def while_wanted(work: asyncio.Task[T]) -> T:
        """Waits for a step of the handshake, which is slow while a fleet reconnects."""
        try:
            while not work.done():
                await asyncio.wait([work], timeout=ATTEMPT)
                if not work.done() and (now() >= end or not sessions() or address != caller.choice.pick()):
                    raise asyncio.TimeoutError()
            return work.result()
        finally:
            work.cancel()

    headers, address, end = caller.cluster.headers(), caller.choice.pick(), now() + MAX_HANDSHAKE
    opening = caller.spawn(connect(address, caller.cluster.tls))
    try:
        stream = Stream(await while_wanted(opening), on_loss)
    except (asyncio.CancelledError, asyncio.TimeoutError):
        opening.add_done_callback(discard)
        raise
    try:
        await while_wanted(caller.spawn(stream.greet(headers)))
        caller.stream, listener = stream, caller.spawn(stream.listen())
        watched: set[Session] = set()
        probed = worker.awake()
        # After a new token, the waiting requests must be sent again before the old one is revoked.
        while (stream.is_open and sessions() and headers == caller.cluster.headers()
               and stream.address == caller.choice.pick()):
            wanted = {session for session in sessions() if session.id and not session.to_open}
            for session in wanted - watched:  # the node watches what was kept alive over the stream
                response = stream.send("POST", f"/v1/sessions/{session.id}/keepalive")
                response.add_done_callback(partial(on_response, session))
            watched, time = wanted, worker.awake()
            if time - stream.heard > PROBE_EVERY + ATTEMPT:
                caller.note_silence()
                return
            if time - max(stream.heard, probed) > PROBE_EVERY:
                stream.send("GET", PROBE_PATH)
                probed = time
            if worker.is_quiet:
                # Waking a little late avoids a second sleep for the time that the response took.
                next_probe = max(stream.heard, probed) + PROBE_EVERY + TICK
                await worker.rest(min(next_probe, stream.heard + PROBE_EVERY + ATTEMPT) - time, listener)
            else:
                await asyncio.wait([listener], timeout=TICK)
        stream.close(Moved)
    finally:
        caller.stream = None
        stream.close()
