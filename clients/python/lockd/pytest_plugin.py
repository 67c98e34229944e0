"""pytest loads this by itself if the package is installed."""

from typing import Iterator

import pytest

from .testing import node


@pytest.fixture
def lockd_node() -> Iterator[str]:
    """The URL of an empty node, which lockd.Client() uses during the test, even if it was created earlier."""
    with node() as url:
        yield url
