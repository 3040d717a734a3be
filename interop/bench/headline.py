#!/usr/bin/env python3
"""Measures the headline loads on Ottla, Apache Kafka and the null broker, and writes the tables and the chart.

It takes about half an hour on an otherwise idle Linux machine, and needs a JDK and Maven for Apache Kafka.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import math
import os
import shutil
import sys
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.apache import Apache, cache_folder
from lab.bench import command, counters, disk, headline, jvm, report, servers
from lab.bench.clusters import KAFKA, SYNCED
from lab.bench.headline import LOADS, Load
from lab.bench.model import MODEL, Shape, model
from lab.bench.report import Results, Run
from lab.bench.servers import NULL, Running
from lab.process import Failure

ROUNDS, SECONDS = 3, 10
# The JVM is warm if its compilers take less than this share of its CPU time.
WARM_SHARE = 0.1
# The limit applies to each load.
WARM_UP_STEP_S, MAX_WARM_UP_S = 8, 600
IDLE_S = 5


class Session:
    def __init__(self, options: argparse.Namespace, setup: str) -> None:
        """Continues the results in the output directory, if it has any."""
        self._options, self._setup = options, setup
        self.results: Results = {"setup": setup, "idle": [], "loads": {}}
        earlier, stamp = options.output / report.RESULTS.name, options.output / "setup.txt"
        identity = f"{setup}\nDirectory: {options.dir.resolve()}\nSHA-256: {hashlib.sha256(options.ottla.read_bytes()).hexdigest()}\n"
        if earlier.exists():
            if not stamp.exists() or stamp.read_text() != identity:
                raise Failure(f"{options.output} has the results of another binary, machine, --dir, --rounds or --seconds")
            self.results = json.loads(earlier.read_text())
        stamp.write_text(identity)
        missing = [name for name in LOADS if name not in self.results["loads"]]
        self._names = set(options.only or missing)
        self._names |= {LOADS[name].paced_by for name in self._names} & set(missing)
        if options.publish and (lacking := [name for name in missing if name not in self._names]):
            raise Failure(f"--publish also needs {', '.join(lacking)}")

    def measure_idle(self) -> None:
        if self.results["idle"]:
            return
        with ExitStack() as stack:
            nodes = [stack.enter_context(servers.started(SYNCED, 1, self._options.ottla)) for _ in range(self._options.rounds)]
            time.sleep(IDLE_S)
            self.results["idle"] = [round(counters.resident_megabytes(it.pids), 1) for it in nodes]

    def measure_loads(self, nodes: int) -> None:
        """Apache Kafka keeps running, so that it stays warm. The others start anew for each run."""
        names = [name for name, shape in LOADS.items() if name in self._names and shape.nodes == nodes]
        if not names:
            return
        print(f"Starting {nodes} node(s) of Apache Kafka for {', '.join(names)}", file=sys.stderr)
        with servers.started(KAFKA, nodes, self._options.ottla) as kafka:
            for name in names:
                shape = LOADS[name]
                if shape.paced_by:
                    rate = median(it["requests"] for it in self.results["loads"][shape.paced_by][KAFKA])
                    shape = shape._replace(options=shape.options.format(rate=round(rate)))
                deadline = time.monotonic() + MAX_WARM_UP_S
                if name == names[0]:
                    self._warm_up(name, shape, kafka, deadline)
                runs: dict[str, list[Run]] = {server: [] for server in shape.servers}
                for number in range(self._options.rounds):
                    for server in shape.servers[::-1] if number % 2 else shape.servers:
                        while is_cold(run := self._run(shape, server, kafka)) and time.monotonic() < deadline:
                            print(f"{name}: a run is repeated, since the JVM's compilers took {run['compiler_share']:.0%} of its CPU time", file=sys.stderr)
                        runs[server].append(run)
                        print(name, f"{report.NAMES[server]}:", *(f"{key}={value:g}" for key, value in run.items()), file=sys.stderr)
                self._record(name, runs)

    def _record(self, name: str, runs: dict[str, list[Run]]) -> None:
        loads = self.results["loads"] | {name: runs}
        self.results["loads"] = {it: loads[it] for it in LOADS if it in loads}
        cold = ", ".join(f"`{it}`" for it in loads if any(map(is_cold, loads[it][KAFKA])))
        self.results["setup"] = self._setup + (f" The JVM was still compiling in runs of {cold}." if cold else "")
        report.write(self.results, self._options.output)

    def _warm_up(self, name: str, shape: Load, kafka: Running, deadline: float) -> None:
        """Each step has new topics like a measured run, since their first creation and deletion can invalidate compiled code."""
        share = 1.0
        with jvm.compilers_preferred(kafka.pids):
            while share >= WARM_SHARE and time.monotonic() < deadline:
                with cleaned(kafka):
                    lines = headline.prepare(kafka, shape)
                    before = jvm.compiler_and_total_cpu(kafka.pids)
                    rate = headline.measure(self._options.tools / "load", shape, lines, WARM_UP_STEP_S).requests
                    share = jvm.compiler_share(kafka.pids, before)
                print(f"{name} warm-up: at {rate:.0f} requests/s, the JVM's compilers take {share:.0%} of its CPU time", file=sys.stderr)

    def _run(self, shape: Load, server: str, kafka: Running) -> Run:
        seconds = self._options.seconds
        if server == MODEL:
            os.sync()
            rate, slowest = disk.watched(lambda: model(Shape(16 << 10, shape.nodes * shape.partitions), seconds))
            figures = {"megabytes": rate}
        else:
            with self._server(shape, server, kafka) as running:
                lines = headline.prepare(running, shape)
                before = jvm.compiler_and_total_cpu(running.pids)
                measured, slowest = disk.watched(lambda: headline.measure(self._options.tools / "load", shape, lines, seconds), headline.WARM_UP_S)
                share = jvm.compiler_share(running.pids, before)
            figures = measured._replace(cpu=measured.cpu * (1 - share))._asdict() | {"compiler_share": share, "wanted": shape.rate}
        return {key: round(value, 3) for key, value in (figures | {"bare_write": slowest}).items() if not math.isnan(value)}

    def _server(self, shape: Load, server: str, kafka: Running) -> AbstractContextManager[Running]:
        if server == NULL:
            return servers.null_broker(self._options.tools / "null-broker", shape.is_acks_all)
        return cleaned(kafka) if server == KAFKA else servers.started(server, shape.nodes, self._options.ottla)


def is_cold(run: Run) -> bool:
    return run.get("compiler_share", 0) >= WARM_SHARE


@contextmanager
def cleaned(running: Running) -> Iterator[Running]:
    yield running
    running.delete_topics()


def parse() -> argparse.Namespace:
    parser = command.parser(__doc__)
    parser.add_argument("--output", type=Path, default=command.ROOT / "target" / "headline" / time.strftime("%Y%m%d-%H%M%S"),
                        help="the directory for the results. Those of an earlier run with the same binary are continued (default %(default)s)")
    parser.add_argument("--only", nargs="+", choices=LOADS, metavar="LOAD",
                        help=f"some of: {', '.join(LOADS)}. paced-128k needs produce-128k, and adds it. By default, all that --output lacks")
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="the runs of each load and server (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=SECONDS, help="the duration of a run (default %(default)s)")
    parser.add_argument("--publish", action="store_true", help="also replace the tables of the manual and the README's chart")
    options = parser.parse_args()
    if options.output.is_file():
        parser.error(f"--output {options.output} is a file")
    if options.rounds < 1 or options.seconds < 1:
        parser.error("--rounds and --seconds must be at least 1")
    if options.publish and (options.rounds < ROUNDS or options.seconds < SECONDS):
        parser.error(f"--publish needs at least {ROUNDS} rounds of {SECONDS} seconds")
    return options


def main() -> None:
    options = parse()
    options.output.mkdir(parents=True, exist_ok=True)
    # A fast machine writes 2 GB per second.
    setup = command.set_up(options, 2 * (options.seconds + headline.WARM_UP_S))
    if options.publish and "lean server" in setup:
        raise Failure("--publish needs a release build, not the lean server of the tune profile")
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
