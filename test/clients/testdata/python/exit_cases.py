"""Ways out of a block that record no success, although the program sees no error."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from typing import Any, AsyncGenerator, Generator

import lockd
from support import PATIENCE, TTL, collect_warnings, counts, run, until

JOB: dict[str, Any] = {"wait": 0, "min_hold": 3600, "until_success": True}
NO_SUCCESS = "no success is recorded for job"


def test_an_exit_with_code_0_warns_before_the_program_stops() -> None:
    program = f"import lockd, sys\nwith lockd.Client().lock('job', **{JOB}):\n    sys.exit(0)"
    result = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)
    assert NO_SUCCESS in result.stderr, result.stderr
    assert counts("job") == (0, 0)


def test_a_closed_generator_warns_unless_it_has_claimed_a_success() -> None:
    def rows(claims: bool) -> Generator[None, None, None]:
        with client.lock("job", **JOB) as lock:
            if claims:
                lock.succeed()
            yield

    client, warnings = lockd.Client(ttl=TTL), collect_warnings()
    for claims in False, True:
        generator = rows(claims)
        next(generator)
        generator.close()
        assert len(warnings) == 1 and NO_SUCCESS in warnings[0], warnings


async def test_a_closed_async_generator_warns() -> None:
    async def rows() -> AsyncGenerator[None, None]:
        async with lockd.AsyncClient(ttl=TTL).lock("job", **JOB):
            yield

    generator, warnings = rows(), collect_warnings()
    await generator.__anext__()
    await generator.aclose()
    assert len(warnings) == 1 and NO_SUCCESS in warnings[0], warnings
    await until("job", 0, 0)


async def test_a_timeout_inside_a_block_leaves_its_success() -> None:
    client = lockd.AsyncClient(ttl=TTL)
    async with client.lock("job", **JOB):
        try:
            await asyncio.wait_for(asyncio.sleep(PATIENCE), 0.01)
        except asyncio.TimeoutError:
            pass
    assert counts("job") == (1, 0)  # the min_hold


run(globals())
