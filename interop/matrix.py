#!/usr/bin/env python3
"""Runs nine client libraries against shapes of logs and events in a cluster. See "Client matrix" in README.md."""

from __future__ import annotations

import argparse
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from lab import process, releases
from lab.apache import cache_folder
from lab.matrix import install, situations
from lab.matrix.driver import Drivers
from lab.matrix.runner import Runner
from lab.matrix.stage import SITUATIONS

# 0.1.1, the last release that ends compacted segments with empty batches.
OLD_RELEASE = "f140516"
GROUPS = {group: [name for name, situation in SITUATIONS.items() if situation.group == group] for group in situations.__all__}
QUICK = {"compacted": ["kafka-go", "kafkajs"], "compacted-transactions": ["kafka-python"]}


def existing(text: str) -> Path:
    if not Path(text).is_file():
        raise argparse.ArgumentTypeError(f"{text} is not a file")
    return Path(text).resolve()


def names(text: str) -> list[str]:
    chosen = [name for word in text.split(",") for name in GROUPS.get(word, [word])]
    if unknown := set(chosen) - {*SITUATIONS, *install.CLIENTS}:
        raise argparse.ArgumentTypeError(f"unknown: {', '.join(sorted(unknown))}; see --list")
    return chosen


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    action, choice = parser.add_mutually_exclusive_group(required=True), parser.add_mutually_exclusive_group()
    action.add_argument("--binary", type=existing, help="the ottla binary, whose tools also administer Apache Kafka")
    action.add_argument("--list", action="store_true", help="print the clients, and the situations of each group")
    choice.add_argument("--only", type=names, default=[], help="clients, situations and groups, separated by commas")
    choice.add_argument("--quick", action="store_true", help="read two compacted topics with the three most sensitive clients")
    parser.add_argument("--old-binary", type=existing, help=f"release {OLD_RELEASE}; by default it is built from the Git history")
    parser.add_argument("--server-kind", choices=["ottla", "apache"], default="ottla")
    parser.add_argument("--repeat", type=int, default=1, help="the number of runs of each situation")
    parser.add_argument("--record", action="store_true", help="write Apache Kafka's cells to lab/matrix/apache.tsv")
    parser.add_argument("--keep", action="store_true", help="keep data and logs after a successful run too")
    options = parser.parse_args()
    if options.record and options.server_kind != "apache":
        parser.error("--record needs --server-kind apache")
    if options.repeat < 1 or not plan(options):
        parser.error("nothing would run: --repeat must be positive, and the server must have one of the situations")
    return options


def plan(options: argparse.Namespace) -> dict[str, list[str]]:
    """The clients of each situation."""
    if options.quick:
        return QUICK
    clients = [name for name in install.CLIENTS if name in options.only] or list(install.CLIENTS)
    chosen = [name for name in options.only if name in SITUATIONS] or list(SITUATIONS)
    return {name: clients for name in chosen if options.server_kind == "ottla" or SITUATIONS[name].runs_on_apache}


def run(options: argparse.Namespace, work: Path) -> bool:
    def old_binary() -> Path:
        return options.old_binary or releases.binary(cache_folder(), OLD_RELEASE)

    # The logs are written with the confluent-kafka that is installed for the drivers.
    sys.path.insert(0, str(install.python_libraries()))
    drivers = Drivers(sorted({client for clients in plan(options).values() for client in clients}), work / "drivers")
    runner = Runner(options.binary, old_binary, options.server_kind == "apache", drivers, work)
    for situation, clients in plan(options).items():
        runner.run(situation, clients, options.repeat, options.record)
    print("\ncells:", ", ".join(f"{count} {result}" for result, count in runner.counts.most_common()) or "none")
    if runner.failed:
        print("FAILED:", ", ".join(runner.failed))
    return not runner.failed


def main() -> int:
    options = parse()
    if options.list:
        for group, members in {"clients": list(install.CLIENTS), **GROUPS}.items():
            print(f"{group}: {' '.join(members)}")
        return 0
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    work, has_passed = Path(tempfile.mkdtemp(prefix="ottla-matrix-")), False
    try:
        has_passed = run(options, work)
    except process.Failure as failure:
        print(f"FAILED: {failure}")
    finally:
        process.end_all()
        if has_passed and not options.keep:
            shutil.rmtree(work)
        else:
            print(f"The data, the logs and the drivers' output are in {work}")
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
