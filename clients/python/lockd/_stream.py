"""Learns of lost locks between two keepalives, from a stream (docs/STREAM.md).

No lease depends on the stream. Without one, the next keepalive reports the loss.
"""

from __future__ import annotations

import base64
import json
import os
import socket
from contextlib import closing, suppress
from typing import Callable
from urllib.parse import urlsplit

from ._cluster import ATTEMPT, Cluster, now

TEXT, CLOSE, PING = 1, 8, 9  # opcodes of RFC 6455
TICK = 0.1  # how soon a new lock is watched


def frame(opcode: int, payload: bytes) -> bytes:
    """Encodes a frame of fewer than 126 bytes."""
    mask = os.urandom(4)
    return bytes([0x80 | opcode, 0x80 | len(payload)]) + mask + bytes(b ^ mask[i % 4] for i, b in enumerate(payload))


def take_frame(received: bytearray) -> tuple[int, bytes] | None:
    """Removes the first frame if it is complete, and returns its opcode and payload."""
    if len(received) < 2:
        return None
    start = {126: 4, 127: 10}.get(received[1], 2)
    end = start + (received[1] if start == 2 else int.from_bytes(received[2:start], "big"))
    if len(received) < end:
        return None
    taken = received[0] & 0x0F, bytes(received[start:end])
    del received[:end]
    return taken


def watch(cluster: Cluster, sessions: Callable[[], set[str]], on_loss: Callable[[str], None]) -> None:
    """Calls `on_loss` with each of `sessions` that has lost something, until none is left or the stream fails."""
    address = cluster.pick()
    with closing(cluster.connect(address, ATTEMPT)) as connection:
        connection.request("GET", urlsplit(address).path + "/v1/stream", headers={
            "Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(), **cluster.headers()})
        stream, header = connection.sock, b""
        while not header.endswith(b"\r\n\r\n") and len(header) < 16384 and (byte := stream.recv(1)):
            header += byte
        if not header.startswith(b"HTTP/1.1 101"):
            return
        stream.settimeout(TICK)
        received, heard, pinged, last_id = bytearray(), now(), now(), 0
        watched: set[str] = set()
        unanswered: dict[int, str] = {}
        while (wanted := sessions()) and now() - heard < 2 * ATTEMPT:
            for session in wanted - watched:  # the node watches what was kept alive over the stream
                last_id += 1
                unanswered[last_id] = session
                stream.sendall(frame(TEXT, json.dumps([{"id": last_id, "path": f"/v1/sessions/{session}/keepalive"}]).encode()))
            watched = wanted
            if now() - pinged > ATTEMPT:
                stream.sendall(frame(PING, b""))
                pinged = now()
            with suppress(socket.timeout):
                if not (more := stream.recv(65536)):
                    return
                received += more
                heard = now()
            while taken := take_frame(received):
                for entry in json.loads(taken[1]) if taken[0] == TEXT else []:
                    session = unanswered.pop(entry.get("id"), "")
                    if "lost" in entry:
                        on_loss(entry["lost"]["session"])
                    elif session and (entry["status"] == 404 or entry["body"].get("lost")):
                        on_loss(session)
                    elif session and entry["status"] != 200:
                        return
                if taken[0] == CLOSE:
                    return
