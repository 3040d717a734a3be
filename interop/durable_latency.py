#!/usr/bin/env python3
"""Measures the latency of synced acks=all writes at a fixed rate, beside the model in benches/write-behind.c."""

from __future__ import annotations

import argparse
import os
import re
import statistics
import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from lab import process
from lab.bench import servers
from lab.bench.clusters import SYNCED, led_by

MODEL = Path(__file__).resolve().parent.parent / "benches" / "write-behind.c"
PARTITIONS = 6
# Requests per second, by the number of nodes.
RATES = {1: 2000, 3: 300}
# Long enough for each node to create its journal, which the model also does before it measures.
WARM_UP_S = 3


@dataclass(frozen=True)
class Load:
    nodes: int
    rate: int
    seconds: int


def percentiles(output: str) -> list[float]:
    """p50, p99 and p99.9 in milliseconds, from the output of the model or of `load`."""
    found = re.search(r"p50\D+([\d.]+),? p99\D+([\d.]+),? p99\.?9\D+([\d.]+)", output)
    if not found:
        raise process.Failure(f"no percentiles in {output!r}")
    return [float(value) for value in found.groups()]


def run_model(model: Path, mode: str, load: Load, home: Path) -> list[float]:
    """Runs one model for each node, at the same time. Returns the highest percentiles, since acks=all waits for all nodes."""
    copies = []
    for node in range(load.nodes):
        (home / str(node)).mkdir()
        copies.append(process.start([model, home / str(node), load.rate, load.seconds, mode], stdout=subprocess.PIPE, text=True))
    return [max(values) for values in zip(*(percentiles(copy.communicate()[0]) for copy in copies))]


def run_ottla(ottla: Path, generator: Path, load: Load, _: Path) -> list[float]:
    """Runs the load on a new cluster. Node 1 leads all partitions, because the generator connects to one node."""
    with servers.started(SYNCED, load.nodes, ottla) as running:
        if running.cluster:
            running.cluster.add_topic("load", [led_by(1)] * PARTITIONS)
        options = f"--topic load --partitions {PARTITIONS} --connections {PARTITIONS} --batch 16384 --acks all --limit-mib 100000"
        timing = ["--rate", load.rate, "--warm-up", WARM_UP_S, "--seconds", load.seconds]
        return percentiles(process.run([generator, "--server", running.addresses[0], *options.split(), *timing], load.seconds + 120))


def compare(contestants: dict[str, Callable[[Load, Path], list[float]]], load: Load, rounds: int, work: Path) -> None:
    runs: dict[str, list[list[float]]] = {name: [] for name in contestants}
    for number in range(rounds):
        for name in list(contestants)[:: (-1) ** number]:
            os.sync()
            with tempfile.TemporaryDirectory(dir=work) as home:
                runs[name].append(contestants[name](load, Path(home)))
    print(f"Nodes: {load.nodes}, {load.rate} requests/s. Milliseconds: medians of p50, p99 and p99.9; p99.9 of each run")
    for name, figures in runs.items():
        medians = " ".join(f"{statistics.median(values):7.2f}" for values in zip(*figures))
        print(f"  {name:14} {medians}   {', '.join(f'{run[2]:.1f}' for run in figures)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--before", type=Path, help="another build to compare with")
    parser.add_argument("--load", type=Path, help="the load generator of `benches`; by default beside --ottla")
    parser.add_argument("--nodes", type=int, nargs="+", choices=RATES, default=list(RATES))
    parser.add_argument("--rounds", type=int, default=3, help="runs of each contestant (default 3)")
    parser.add_argument("--seconds", type=int, default=20, help="the length of a run (default 20)")
    parser.add_argument("--dir", type=Path, help="a directory on the disk to measure; by default the temporary one")
    options = parser.parse_args()
    if min(options.rounds, options.seconds) < 1:
        parser.error("--rounds and --seconds must be at least 1")
    generator = options.load or options.ottla.with_name("load")
    with tempfile.TemporaryDirectory(prefix="ottla-durable-latency-", dir=options.dir) as work:
        # The nodes keep their data in temporary directories, which must be on the measured disk.
        tempfile.tempdir = work
        model = Path(work) / "model"
        contestants: dict[str, Callable[[Load, Path], list[float]]] = {
            f"model, {mode}": partial(run_model, model, mode) for mode in ("burst", "steady")
        }
        for name, ottla in (("before", options.before), ("Ottla", options.ottla)):
            if ottla:
                contestants[name] = partial(run_ottla, ottla, generator)
        try:
            process.run(["cc", "-std=c23", "-O2", "-pthread", MODEL, "-o", model], 60)
            for nodes in options.nodes:
                compare(contestants, Load(nodes, RATES[nodes], options.seconds), options.rounds, Path(work))
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
