#!/usr/bin/env python3
"""Runs one load on Ottla, and prints its CPU time and hottest functions. Loads of the load generator are compared with the null broker,
and the uncompressed writes of real clients with a model.
"""

from __future__ import annotations

import argparse
import math
import os
import re
import shutil
import sys
from contextlib import AbstractContextManager
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab.bench import command, headline, perf, report, servers
from lab.bench.clusters import SYNCED, UNSYNCED
from lab.bench.headline import LOADS, Load, Run
from lab.bench.model import MODEL
from lab.bench.servers import NULL, Running
from lab.process import Failure

# The other loads need Apache Kafka's rate, or run two generators whose CPU times cannot be told apart.
NAMED = {name: shape for name, shape in LOADS.items() if not shape.paced_by and not shape.beside}
HOTTEST = 20
# The loads with `work` use little CPU time, and so need the higher rate.
SAMPLES_PER_SECOND, MANY_SAMPLES_PER_SECOND = 2000, 10_000
COLUMNS = {"cpu": ("CPU µs/request", ".1f"), "cpu_per_gb": ("CPU s/GB", ".4f"), "requests": ("requests/s", ",.0f"), "megabytes": ("MB/s", ",.0f"),
           "p99": ("p99 ms", ".2f")}
# The options of `load` that this script sets.
OWN_OPTIONS = ("--server", "--server-pid", "--topic", "--partitions", "--warm-up", "--seconds", "--limit-mib")


def started(server: str, shape: Load, options: argparse.Namespace) -> AbstractContextManager[Running]:
    if server == NULL:
        return servers.null_broker(options.tools / "null-broker", shape.is_acks_all and is_synced(options))
    return servers.started(server, shape.nodes, options.ottla, options.set, shape.has_tls)


def is_synced(options: argparse.Namespace) -> bool:
    return dict(it.lower().split("=", 1) for it in options.set).get("ottla.acks.all.sync") != "false"


def refuse_unknown_settings(running: Running) -> None:
    """A server only warns about a setting that resembles none of its own, which would then seem to have no effect."""
    for log in running.home.glob("node-*.log"):
        if unknown := re.findall(r"\S+ is not a known configuration", log.read_text(errors="replace")):
            raise Failure(", ".join(unknown))


def measure(server: str, shape: Load, options: argparse.Namespace) -> Run:
    if server == MODEL:
        return headline.prepare_model(shape, options.seconds)()
    # The null broker has no replication, so a cluster is compared with a single null broker.
    shape = shape._replace(nodes=1) if server == NULL else shape
    with started(server, shape, options) as running:
        refuse_unknown_settings(running)
        return headline.prepare_run(running, shape, options.tools / "load", options.seconds)()


def summary(values: list[float], digits: int = 2) -> tuple[str, str]:
    return f"{median(values):.{digits}f}", f"(rounds: {', '.join(f'{it:.{digits}f}' for it in values)})"


def print_figures(shape: Load, options: argparse.Namespace) -> None:
    runs: dict[str, list[Run]] = {SYNCED: []} if shape.work else {SYNCED: [], NULL: []}
    if shape.client and MODEL in shape.servers:
        runs[MODEL] = []
    if UNSYNCED in shape.servers and not shape.rate and is_synced(options):
        runs[UNSYNCED] = []
    for number in range(options.rounds):
        for server in list(runs)[:: (-1) ** number]:
            runs[server].append(measure(server, shape, options))
    if not all(it.get(shape.cpu_key) for figures in runs.values() for it in figures):
        raise Failure("a run has used too little CPU time to measure. Raise --seconds or the rate")

    def ratios(other: str, key: str) -> list[float]:
        return [own[key] / it[key] for own, it in zip(runs[SYNCED], runs[other])]

    if NULL in runs:
        print("Ottla needs {} times the CPU of the null broker {}.".format(*summary(ratios(NULL, "cpu"))))
    else:
        print("Ottla needs {} CPU seconds per GB {}.".format(*summary([it["cpu_per_gb"] for it in runs[SYNCED]], 4)))
    if MODEL in runs:
        print("Ottla needs {} times the CPU of the model {}.".format(*summary(ratios(MODEL, "cpu_per_gb"))))
    if UNSYNCED in runs:
        print("Syncing leaves {} of the unsynced throughput {}.".format(*summary(ratios(UNSYNCED, "megabytes"))))
    columns = {key: it for key, it in COLUMNS.items() if key in runs[SYNCED][0]}
    print(f"\n{'':15}", *(f"{title:>14}" for title, _ in columns.values()))
    for server, figures in runs.items():
        print(f"{report.NAMES[server]:15}", *(f"{median(it[key] for it in figures):14{form}}" for key, (_, form) in columns.items()), flush=True)


def print_profile(shape: Load, options: argparse.Namespace) -> None:
    """Profiles a run of its own, because sampling costs CPU time."""
    if not shutil.which("perf"):
        print("\nThe hottest functions are skipped, because `perf` is not installed. On Debian, it is in the package linux-perf.")
        return
    file = options.tools / "perf.data"
    with started(SYNCED, shape, options) as running:
        work = headline.prepare_run(running, shape, options.tools / "load", options.seconds)
        rate, last_seconds = (MANY_SAMPLES_PER_SECOND, math.inf) if shape.work else (SAMPLES_PER_SECOND, options.seconds)
        functions = perf.profile(running.pids, work, file, rate, last_seconds)
    kernel = sum(it.percent for it in functions if it.is_kernel)
    print(f"\nThe kernel has {kernel:.0f}% of the samples." if kernel else "\nThe kernel was not sampled; see kernel.perf_event_paranoid.")
    for it in functions[:HOTTEST]:
        print(f"{it.percent:6.1f}%  {'kernel' if it.is_kernel else '':6}  {it.name}")
    print(f"\nThe whole recording, which includes any warm-up: perf report --input {os.path.relpath(file)}")


def setting(text: str) -> str:
    if "=" not in text:
        raise argparse.ArgumentTypeError(f"{text!r} is not KEY=VALUE")
    return text


def parse() -> tuple[Load, argparse.Namespace]:
    parser = command.parser(__doc__)
    parser.prog, parser.formatter_class = "cargo xtask tune", argparse.RawDescriptionHelpFormatter
    parser.usage = "%(prog)s LOAD [OPTION...] | [OPTION...] -- OPTIONS_OF_LOAD | --build"
    parser.epilog = "loads:\n" + "".join(f"  {name:34} {it.label}, {it.detail}\n" for name, it in NAMED.items())
    parser.epilog += "\nAny other load, with the options of benches' `load`:\n  %(prog)s -- --fetch 1048576 --connections 2"
    parser.add_argument("load", nargs="?", choices=NAMED, metavar="LOAD", help="one of the loads below")
    parser.add_argument("--rounds", type=int, default=3, help="the runs of each server (default %(default)s)")
    parser.add_argument("--seconds", type=int, default=3, help="the duration of a run (default %(default)s)")
    parser.add_argument("--partitions", type=int, help="the partitions that each node leads (default: those of the load, or 4)")
    parser.add_argument("--set", action="append", default=[], type=setting, metavar="KEY=VALUE", help="a setting of Ottla; repeatable")
    parser.add_argument("--check", action="store_true", help=argparse.SUPPRESS)
    words = sys.argv[1:]
    at = words.index("--") if "--" in words else len(words)
    options, custom = parser.parse_args(words[:at]), words[at + 1:]
    if bool(options.load) == bool(custom):
        parser.error("give either one of the loads that --help lists, or the options of `load` after --")
    if own := [it for it in custom if it in OWN_OPTIONS]:
        parser.error(f"{own[0]} cannot follow --, because this command sets it")
    # The null broker syncs only for a load that spells it "all".
    shape = NAMED[options.load] if options.load else Load("", "", " ".join(custom).replace("--acks -1", "--acks all"))
    if options.partitions is not None:
        shape = shape._replace(partitions=options.partitions)
    if min(options.rounds, options.seconds, shape.partitions) < 1:
        parser.error("--rounds, --seconds and --partitions must be at least 1")
    return shape, options


def main() -> None:
    shape, options = parse()
    if options.check:
        return
    # A fast machine writes 2 GB per second.
    setup = command.set_up(options, 2 * (options.seconds + headline.WARM_UP_S))
    mode = f", sync {'on' if is_synced(options) else 'off'}" if shape.is_acks_all else ""
    what = f"{shape.label}, {shape.detail}" if shape.work else f"`load {shape.options}`"
    print(f"Measuring: {what}{mode}", *options.set, setup, sep=", ", file=sys.stderr)
    if shape.nodes > 1:
        print(f"Each of Ottla's {shape.nodes} nodes gets that load, and their CPU times are added. There is only one null broker.", file=sys.stderr)
    print_figures(shape, options)
    print_profile(shape, options)


if __name__ == "__main__":
    command.run(main)
