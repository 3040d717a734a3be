#!/usr/bin/env python3
"""Measures the headline loads on Ottla, Apache Kafka and the null broker, and writes the tables and the chart.

It takes about an hour on an otherwise idle Linux machine, and needs a JDK and Maven for Apache Kafka.
"""

from __future__ import annotations

import argparse
import hashlib
import json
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
from lab.bench.headline import LOADS, Load, Run
from lab.bench.model import MODEL
from lab.bench.results import Results
from lab.bench.servers import NULL, Running
from lab.process import Failure

ROUNDS, SECONDS = 3, 10
# The duration of a short run, as a share of --seconds.
SHORT = 0.3
# The JVM is warm if its compilers take less than this share of its CPU time, or of one core if it has little to do.
WARM_SHARE, WARM_CORES = 0.1, 0.03
WARM_UP_STEP_S = 8
# The limits for the warm-up and the repeated runs of a JVM's first load, and of each later one.
FIRST_WARM_UP_S, LATER_WARM_UP_S = 600, 120
# A virtual disk may stall for about so long after bulk writes.
SETTLE_S = 20
IDLE_S = 5


class Session:
    def __init__(self, options: argparse.Namespace, setup: str) -> None:
        """Continues the results in the output directory, if it has any."""
        self._options, self._setup = options, setup
        # The loads that have warmed up a JVM.
        self._warm_ups: set[Load] = set()
        self.results: Results = {"setup": setup, "idle": [], "loads": {}}
        earlier, stamp = options.output / report.RESULTS.name, options.output / "setup.txt"
        identity = f"{setup}\nDirectory: {options.dir.resolve()}\nSHA-256: {hashlib.sha256(options.ottla.read_bytes()).hexdigest()}\n"
        if earlier.exists():
            if not stamp.exists() or stamp.read_text() != identity:
                raise Failure(f"{options.output} has the results of another binary, machine, --dir, --rounds or --seconds")
            self.results = json.loads(earlier.read_text())
        stamp.write_text(identity)
        unmeasured = [name for name in LOADS if name not in self.results["loads"]]
        missing = [name for name in unmeasured if not LOADS[name].is_optional]
        names = set(options.only or missing)
        names |= {LOADS[name].paced_by for name in names} & set(unmeasured)
        self._names = [name for name in LOADS if name in names]
        if options.publish and (lacking := [name for name in missing if name not in names]):
            raise Failure(f"--publish also needs {', '.join(lacking)}")

    def measure_idle(self) -> None:
        if self.results["idle"]:
            return
        with ExitStack() as stack:
            nodes = [stack.enter_context(servers.started(SYNCED, 1, self._options.ottla)) for _ in range(self._options.rounds)]
            time.sleep(IDLE_S)
            self.results["idle"] = [round(counters.resident_megabytes(it.pids), 1) for it in nodes]

    def measure_loads(self) -> None:
        """Apache Kafka runs from its first load on that many nodes to its last, so that it stays warm. The others start anew for each run."""
        last = {LOADS[name].nodes: name for name in self._names if KAFKA in LOADS[name].servers}
        kafkas: dict[int, Running] = {}
        with ExitStack() as one, ExitStack() as three:
            for name in self._names:
                shape, limit = LOADS[name], LATER_WARM_UP_S
                lifetime = one if shape.nodes == 1 else three
                if KAFKA in shape.servers and shape.nodes not in kafkas:
                    print(f"Starting {shape.nodes} node(s) of Apache Kafka", file=sys.stderr)
                    kafkas[shape.nodes] = lifetime.enter_context(servers.started(KAFKA, shape.nodes, self._options.ottla, has_tls=True))
                    limit = FIRST_WARM_UP_S
                self._measure(name, kafkas, time.monotonic() + limit)
                if name == last.get(shape.nodes):
                    lifetime.close()

    def _measure(self, name: str, kafkas: dict[int, Running], deadline: float) -> None:
        shape, start = LOADS[name], time.monotonic()
        if shape.paced_by:
            rate = median(it["requests"] for it in self.results["loads"][shape.paced_by][KAFKA])
            shape = shape._replace(options=shape.options.format(rate=round(rate)))
        if KAFKA in shape.servers and shape.warm_up not in self._warm_ups:
            self._warm_up(name, shape.warm_up, kafkas[shape.nodes], deadline)
        if shape.is_acks_all and not shape.work:
            os.sync()
            time.sleep(SETTLE_S)
        runs: dict[str, list[Run]] = {server: [] for server in shape.servers}
        for number in range(self._options.rounds):
            for server in shape.servers[::-1] if number % 2 else shape.servers:
                while is_cold(run := self._run(shape, server, kafkas)) and time.monotonic() < deadline:
                    print(f"{name}: a run is repeated, since the JVM's compilers took {run['compiler_share']:.0%} of its CPU time", file=sys.stderr)
                runs[server].append(run)
                print(name, f"{report.NAMES[server]}:", *(f"{key}={value:g}" for key, value in run.items()), file=sys.stderr)
        self._record(name, runs)
        print(f"{name} took {time.monotonic() - start:.0f} s", file=sys.stderr)

    def _record(self, name: str, runs: dict[str, list[Run]]) -> None:
        loads = self.results["loads"] | {name: runs}
        self.results["loads"] = {it: loads[it] for it in LOADS if it in loads}
        cold = ", ".join(f"`{it}`" for it in loads if any(map(is_cold, loads[it].get(KAFKA, []))))
        self.results["setup"] = self._setup + (f" The JVM was still compiling in runs of {cold}." if cold else "")
        report.write(self.results, self._options.output)

    def _warm_up(self, name: str, shape: Load, kafka: Running, deadline: float) -> None:
        """Each step has new topics like a measured run, since their first creation and deletion can invalidate compiled code."""
        self._warm_ups.add(shape)
        with jvm.compilers_preferred(kafka.pids):
            while time.monotonic() < deadline:
                with cleaned(kafka):
                    before = jvm.times(kafka.pids)
                    # The preparation of a real client's reads is a load too.
                    headline.prepare_work(kafka, shape, self._options.tools / "load", WARM_UP_STEP_S * (SHORT if shape.work else 1))()
                    use = jvm.compiler_use(kafka.pids, before)
                print(f"{name} warm-up: the JVM's compilers take {use['compiler_share']:.0%} of its CPU time", file=sys.stderr)
                if not is_cold(use):
                    return

    def _run(self, shape: Load, server: str, kafkas: dict[int, Running]) -> Run:
        seconds = self._options.seconds * (SHORT if shape.is_short else 1)
        if server == MODEL:
            figures, slowest = disk.watched(headline.prepare_model(shape, seconds))
        else:
            with self._server(shape, server, kafkas) as running:
                work = headline.prepare_run(running, shape, self._options.tools / "load", seconds)
                before = jvm.times(running.pids)
                figures, slowest = disk.watched(work, 0 if shape.work else headline.WARM_UP_S)
                figures |= jvm.compiler_use(running.pids, before) | {"wanted": shape.rate}
            if shape.cpu_key in figures:
                figures[shape.cpu_key] *= 1 - figures["compiler_share"]
        return {key: round(value, 4) for key, value in (figures | {"bare_write": slowest}).items()}

    def _server(self, shape: Load, server: str, kafkas: dict[int, Running]) -> AbstractContextManager[Running]:
        if server == NULL:
            return servers.null_broker(self._options.tools / "null-broker", shape.is_acks_all)
        if server == KAFKA:
            return cleaned(kafkas[shape.nodes])
        return servers.started(server, shape.nodes, self._options.ottla, has_tls=shape.has_tls)


def is_cold(run: Run) -> bool:
    return run.get("compiler_share", 0) >= WARM_SHARE and run.get("compiler_cores", 1) >= WARM_CORES


@contextmanager
def cleaned(running: Running) -> Iterator[Running]:
    yield running
    running.delete_topics()


def parse() -> argparse.Namespace:
    parser = command.parser(__doc__)
    parser.add_argument("--output", type=Path, default=command.ROOT / "target" / "headline" / time.strftime("%Y%m%d-%H%M%S"),
                        help="the directory for the results. Those of an earlier run with the same binary are continued (default %(default)s)")
    parser.add_argument("--only", nargs="+", choices=LOADS, metavar="LOAD",
                        help=f"some of: {', '.join(LOADS)}. paced-128k needs produce-128k, and adds it. By default, all that --output lacks, "
                             f"except {', '.join(name for name, it in LOADS.items() if it.is_optional)}")
    parser.add_argument("--rounds", type=int, default=ROUNDS, help="the runs of each load and server (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=SECONDS, help=f"the duration of a run; some loads take {SHORT} times that (default %(default)s)")
    parser.add_argument("--publish", action="store_true", help="also replace the tables and the chart of the manual and the README")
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
    session = Session(options, f"{setup} Apache Kafka {release}. Runs of up to {options.seconds} s, {options.rounds} for each row. "
                               "Memory is touched before each run.")
    print(session.results["setup"], f"The results of each finished load go to {options.output}.", file=sys.stderr)
    session.measure_idle()
    session.measure_loads()
    print(report.tables(session.results))
    print(f"The tables, the chart and the single runs are in {options.output}", file=sys.stderr)
    if options.publish:
        shutil.copyfile(options.output / report.RESULTS.name, report.RESULTS)
        for path, text in report.published().items():
            path.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    command.run(main)
