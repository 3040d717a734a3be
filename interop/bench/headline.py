#!/usr/bin/env python3
"""Measures the headline loads on Ottla, Apache Kafka and the null broker, and writes the tables and the chart.

It takes about half an hour on an otherwise idle Linux machine, and needs a JDK and Maven for Apache Kafka.
"""

from __future__ import annotations

import argparse
import math
import os
import shutil
import sys
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.apache import Apache, cache_folder
from lab.bench import command, counters, disk, headline, report, servers
from lab.bench.clusters import KAFKA, SYNCED
from lab.bench.headline import LOADS, Load
from lab.bench.model import MODEL, Shape, model
from lab.bench.report import Results, Run
from lab.bench.servers import NULL, Running

ROUNDS, SECONDS = 3, 10
# The JVM is warm once its compilers take less than this share of its CPU time in a step.
WARM_SHARE, WARM_UP_STEP_S, MAX_WARM_UP_STEPS = 0.1, 4, 40
IDLE_S = 5


class Session:
    def __init__(self, options: argparse.Namespace, setup: str) -> None:
        self._options = options
        self.results: Results = {"setup": setup, "idle": [], "loads": {}}

    def measure_idle(self) -> None:
        for _ in range(self._options.rounds):
            with servers.started(SYNCED, 1, self._options.ottla) as running:
                time.sleep(IDLE_S)
                self.results["idle"].append(round(counters.resident_megabytes(running.pids), 1))

    def measure_loads(self, nodes: int) -> None:
        """Apache Kafka keeps running, so that it stays warm. The others start anew for each run."""
        names = [name for name, shape in LOADS.items() if name in self._options.only and shape.nodes == nodes]
        if not names:
            return
        print(f"Starting {nodes} node(s) of Apache Kafka for {', '.join(names)}", file=sys.stderr)
        with servers.started(KAFKA, nodes, self._options.ottla) as kafka:
            for name in names:
                shape = LOADS[name]
                if shape.paced_by:
                    rate = median(it["requests"] for it in self.results["loads"][shape.paced_by][KAFKA])
                    shape = shape._replace(options=shape.options.format(rate=round(rate)))
                self._warm_up(name, shape, kafka)
                runs: dict[str, list[Run]] = {server: [] for server in shape.servers}
                for number in range(self._options.rounds):
                    for server in shape.servers[::-1] if number % 2 else shape.servers:
                        runs[server].append(self._run(shape, server, kafka))
                        print(name, f"{report.NAMES[server]}:", *(f"{key}={value:g}" for key, value in runs[server][-1].items()), file=sys.stderr)
                self.results["loads"][name] = runs
                report.write(self.results, self._options.output)

    def _warm_up(self, name: str, shape: Load, kafka: Running) -> None:
        for _ in range(MAX_WARM_UP_STEPS):
            with cleaned(kafka):
                lines = headline.prepare(kafka, shape)
                before = counters.compiler_and_total_cpu(kafka.pids)
                headline.measure(self._options.tools / "load", shape, lines, WARM_UP_STEP_S)
                share = compiler_share(kafka, before)
            print(f"{name} warm-up: the JVM's compilers take {share:.0%} of its CPU time", file=sys.stderr)
            if share < WARM_SHARE:
                return
        self.results["setup"] += f" Before `{name}`, the JVM's compilers still took {share:.0%} of its CPU time."

    def _run(self, shape: Load, server: str, kafka: Running) -> Run:
        seconds = self._options.seconds
        if server == MODEL:
            os.sync()
            rate, slowest = disk.watched(lambda: model(Shape(16 << 10, shape.nodes * shape.partitions), seconds))
            figures = {"megabytes": rate}
        else:
            with self._server(shape, server, kafka) as running:
                lines = headline.prepare(running, shape)
                before = counters.compiler_and_total_cpu(running.pids)
                measured, slowest = disk.watched(lambda: headline.measure(self._options.tools / "load", shape, lines, seconds), headline.WARM_UP_S)
                share = compiler_share(running, before)
            figures = measured._replace(cpu=measured.cpu * (1 - share))._asdict() | {"compiler_share": share, "wanted": shape.rate}
        return {key: round(value, 3) for key, value in (figures | {"bare_write": slowest}).items() if not math.isnan(value)}

    def _server(self, shape: Load, server: str, kafka: Running) -> AbstractContextManager[Running]:
        if server == NULL:
            return servers.null_broker(self._options.tools / "null-broker", shape.is_acks_all)
        return cleaned(kafka) if server == KAFKA else servers.started(server, shape.nodes, self._options.ottla)


def compiler_share(running: Running, before: tuple[float, float]) -> float:
    """The share of the JVM's compilers in a server's CPU time since `before`. It is 0 for the other servers."""
    compilers, total = (now - then for now, then in zip(counters.compiler_and_total_cpu(running.pids), before))
    return compilers / total


@contextmanager
def cleaned(running: Running) -> Iterator[Running]:
    yield running
    running.delete_topics()


def parse() -> argparse.Namespace:
    parser = command.parser(__doc__)
    parser.add_argument("--output", type=Path, default=command.ROOT / "target" / "headline" / time.strftime("%Y%m%d-%H%M%S"),
                        help="a new directory for the results (default %(default)s)")
    parser.add_argument("--only", nargs="+", choices=LOADS, default=list(LOADS), metavar="LOAD",
                        help=f"some of: {', '.join(LOADS)}. paced-128k needs produce-128k, and adds it")
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="the runs of each load and server (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=SECONDS, help="the duration of a run (default %(default)s)")
    parser.add_argument("--publish", action="store_true", help="also replace the tables of the manual and the README's chart")
    options = parser.parse_args()
    options.only += [LOADS[name].paced_by for name in options.only if LOADS[name].paced_by]
    if options.output.is_file() or (options.output / report.RESULTS.name).exists():
        parser.error(f"--output {options.output} is a file, or has the results of another run")
    if options.rounds < 1 or options.seconds < 1:
        parser.error("--rounds and --seconds must be at least 1")
    if options.publish and (options.rounds < ROUNDS or options.seconds < SECONDS or set(options.only) != set(LOADS)):
        parser.error(f"--publish needs all loads, and at least {ROUNDS} rounds of {SECONDS} seconds")
    return options


def main() -> None:
    options = parse()
    options.output.mkdir(parents=True, exist_ok=True)
    # A fast machine writes 2 GB per second.
    setup = command.set_up(options, 2 * (options.seconds + headline.WARM_UP_S))
    release = Apache(cache_folder()).fetch().parent.name.removeprefix("apache-kafka-")
    session = Session(options, f"{setup} Apache Kafka {release}. Runs of {options.seconds} s, {options.rounds} for each row.")
    print(session.results["setup"], f"The results of each finished load go to {options.output}.", file=sys.stderr)
    session.measure_idle()
    for nodes in (1, 3):
        session.measure_loads(nodes)
    print(report.tables(session.results))
    print(f"The tables, the chart and the single runs are in {options.output}", file=sys.stderr)
    if options.publish:
        shutil.copyfile(options.output / report.RESULTS.name, report.RESULTS)
        for path, text in report.published().items():
            path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    command.run(main)
