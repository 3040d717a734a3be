"""The time from the start of a node until it serves its data."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from ... import process
from ...servers import Node
from ..counters import exact_cpu, peak_megabytes
from .load import Sample
from .stage import TIMEOUT_S

POLL_S = 0.005


def starting(node: Node, is_ready: Callable[[], bool]) -> Sample:
    """Starts a stopped node, and times it until the condition holds."""
    start = time.monotonic()
    # The node's own wait for its listener polls too slowly for a short start, so it runs beside this one.
    with ThreadPoolExecutor() as pool:
        started = pool.submit(node.start, TIMEOUT_S)
        process.wait_until(lambda: (started.done() and started.exception()) or is_ready(), TIMEOUT_S, f"{node.name} is ready", POLL_S)
        wall = time.monotonic() - start
        if started.done():
            started.result()
        sample = Sample(wall=wall, cpu=exact_cpu([node.pid]), megabytes=peak_megabytes(node.pid))
        started.result()
    return sample
