"""Requests on a stream that the client replaces."""

from __future__ import annotations

import asyncio
import json
import os
import tempfile
from pathlib import Path
from urllib.parse import urlsplit

import lockd
from support import PATIENCE, TTL, ask, eventually, raises, run, until


class Relay:
    """Passes connections to the node, and can lose the responses on the first stream."""

    def __init__(self) -> None:
        self.connections = 0
        self.loses_responses = False
        self.has_stream = asyncio.Event()  # set when the client uses it
        self._stream: asyncio.StreamWriter | None = None

    async def serve(self, reader: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        url = urlsplit(os.environ["NODE_URL"])
        self.connections += 1
        responses, node = await asyncio.open_connection(url.hostname, url.port)
        await asyncio.gather(self._carry(reader, node, client), self._carry(responses, client, node))
        self.connections -= 1

    async def _carry(self, source: asyncio.StreamReader, to: asyncio.StreamWriter, back: asyncio.StreamWriter) -> None:
        try:
            while data := await source.read(1 << 16):
                if back is self._stream:
                    self.has_stream.set()
                if data.startswith(b"GET /v1/stream") and not self._stream:
                    self._stream = back
                if to is not self._stream or not self.loses_responses:
                    to.write(data)
        except ConnectionError:
            pass
        finally:
            to.close()


async def test_a_request_with_latest_does_not_start_again_after_its_stream_has_moved() -> None:
    def waiters() -> list[dict[str, str]]:
        return ask("/v1/locks/x")["waiters"]

    relay, other = Relay(), lockd.AsyncClient(ttl=TTL)
    server = await asyncio.start_server(relay.serve, "127.0.0.1", 0)
    with tempfile.TemporaryDirectory() as folder:
        credentials = Path(folder, "credentials")
        credentials.write_text(json.dumps({"token": "first"}))
        client = lockd.AsyncClient(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}",
                                   credentials=str(credentials), ttl=TTL)
        async with other.lock("x", "crowd"):
            # The crowd makes commands use the stream. It fills a session, so the next request is alone in another.
            crowd = [asyncio.ensure_future(client.lock("crowd")) for _ in range(900)]
            await until("crowd", 1, len(crowd))
            await asyncio.wait_for(relay.has_stream.wait(), PATIENCE)
            relay.loses_responses = True
            older = asyncio.ensure_future(client.lock("x", latest=True))
            await until("x", 1, 1)
            session = waiters()[0]["session"]
            newer = asyncio.ensure_future(other.lock("x", latest=True, run_id="newer"))
            await asyncio.to_thread(eventually, lambda: [waiter["run_id"] for waiter in waiters()] == ["newer"])
            ask("/v1/sessions/" + session, method="DELETE")
            credentials.write_text(json.dumps({"token": "second"}))  # the client replaces its stream
            await asyncio.wait([older, newer], timeout=PATIENCE, return_when=asyncio.FIRST_COMPLETED)
            assert not newer.done(), "the older request has superseded the newer one"
            with raises(lockd.Error):
                older.result()
            for task in crowd:
                task.cancel()
            await asyncio.wait(crowd)
        await (await newer).release()
        await client.close()
    server.close()
    await asyncio.to_thread(eventually, lambda: not relay.connections)  # asyncio would warn of them


run(globals())
