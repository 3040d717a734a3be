"""Runs `load`, the load generator in benches/, and reads its figures."""

from __future__ import annotations

import re
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..process import Failure

OUTPUT = re.compile(r"([\d.]+) MB/s, (\d+) requests/s.*? p50 ([\d.]+), p99 ([\d.]+), p99.9 ([\d.]+)", re.DOTALL)
CPU = re.compile(r"([\d.]+) CPU us/request")


class Figures(NamedTuple):
    """Rates are per second, and latencies in milliseconds."""

    megabytes: float
    requests: float
    p50: float
    p99: float
    p999: float
    # The server's CPU microseconds per request. NaN without --server-pid.
    cpu: float


def run(binary: Path, options: str, warm_up: float, seconds: float, limit_mib: int = 1 << 30) -> Figures:
    line = f"{options} --warm-up {warm_up} --seconds {seconds} --limit-mib {limit_mib}"
    output = process.run([binary, *line.split()], warm_up + seconds + 300)
    found, cpu = OUTPUT.search(output), CPU.search(output)
    if not found:
        raise Failure(f"{binary} has printed no figures: {output}")
    return Figures._make(map(float, [*found.groups(), cpu[1] if cpu else "nan"]))


def combined(parts: list[Figures]) -> Figures:
    """The figures of simultaneous loads, one for each node: the total rates and CPU time, and the highest percentiles."""
    megabytes, requests, p50, p99, p999, _ = zip(*parts)
    cpu = sum(it.cpu * it.requests for it in parts) / sum(requests)
    return Figures(sum(megabytes), sum(requests), max(p50), max(p99), max(p999), cpu)
