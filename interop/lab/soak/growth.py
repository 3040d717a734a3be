"""Limits on the growth of each node's memory, threads, descriptors and files."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from .context import Context
from .nodes import Node
from .waiting import NotYet

# The allowed growth over the highest figure of any node before the first fault.
ALLOWANCE = {"MiB": 64, "threads": 24, "descriptors": 100, "files": 40, "strays": 3}
SEGMENT_SUFFIXES = (".log", ".index", ".timeindex", ".txnindex", ".snapshot")
# The server keeps these for the operator.
SET_ASIDE = (".quarantined", ".truncated")


class Growth:
    def __init__(self, context: Context, is_enforced: bool) -> None:
        self._context, self._is_enforced = context, is_enforced
        self._baseline: dict[str, int] = {}

    def check(self) -> str:
        """Returns the highest figures. A node may exceed a limit briefly, since threads and deleted files expire."""
        return self._context.timeline.eventually("growth to recede", self._attempt, 90)

    def _attempt(self) -> str:
        cluster, replicas = self._context.cluster, self._context.in_sync_replicas()
        highest = dict.fromkeys(ALLOWANCE, 0)
        for id, node in cluster.nodes.items():
            usage = _process_usage(node) | disk_usage(node.data, {str(partition) for partition, ids in replicas.items() if id in ids})
            with (cluster.home / "growth.log").open("a") as log:
                print(f"node {id}, process {node.process and node.process.pid}:", {name: dict(it) for name, it in usage.items()}, file=log)
            for name, kinds in usage.items():
                total = sum(kinds.values())
                highest[name] = max(highest[name], total)
                if self._is_enforced and self._baseline and total > self._baseline[name] + ALLOWANCE[name]:
                    raise NotYet(f"node {id} has grown from {self._baseline[name]} to {total} {name}: {dict(kinds.most_common(6))}")
        self._baseline = self._baseline or highest
        return ", ".join(f"{total} {name}" for name, total in highest.items())


def disk_usage(data: Path, hosted: Collection[str]) -> dict[str, Counter[str]]:
    """The directories of no hosted replica, and the files that grow with neither the segments nor the replicas."""
    files: Counter[str] = Counter()
    strays: Counter[str] = Counter()
    for folder, _, names in os.walk(data):
        directory = Path(folder)
        if directory != data and directory.name not in (*hosted, "__cluster_metadata-0"):
            strays[directory.name] += 1
            continue
        segments = {name.removesuffix(".log") for name in names if name.endswith(".log")}
        others = Counter(suffix or stem for stem, suffix in map(os.path.splitext, names)
                         if suffix not in SET_ASIDE and not (stem in segments and suffix in SEGMENT_SUFFIXES))
        # Any replica may have one file of a kind, such as its leader epochs, and a second snapshot of its producers.
        for kind, count in (others - Counter([*others, ".snapshot"])).items():
            files[f"{directory.name}/*{kind}"] = count
    return {"files": files, "strays": strays}


def _process_usage(node: Node) -> dict[str, Counter[str]]:
    node.guard()
    assert node.process
    proc = Path(f"/proc/{node.process.pid}")
    threads: Counter[str] = Counter()
    targets: Counter[str] = Counter()
    for task in (proc / "task").iterdir():
        with suppress(OSError):
            threads[(task / "comm").read_text().rstrip("-0123456789\n")] += 1
    for descriptor in (proc / "fd").iterdir():
        with suppress(OSError):
            targets[os.readlink(descriptor).split(":")[0]] += 1
    # Each file of a live segment may be open once.
    targets -= Counter(target for target in targets if target.startswith(str(node.data)) and target.endswith(SEGMENT_SUFFIXES))
    anonymous_kib = int(re.findall(r"RssAnon:\s*(\d+)", (proc / "status").read_text())[0])
    return {"MiB": Counter(anonymous=anonymous_kib >> 10), "threads": threads, "descriptors": targets}
