#!/usr/bin/env python3
"""Measures the plan of a restore in a growing bucket, and the requests that quiet partitions cause. A MB is 10^6 bytes.

The first bucket is a directory, and the second is in MinIO. It needs Linux.
"""

from __future__ import annotations

import argparse
import http.client
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from statistics import mean, median
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.apache import Apache, cache_folder
from lab.process import Failure
from lab.tiering.admin import LATEST_TIERED, Admin
from lab.tiering.cluster import OTTLA, Cluster, wait
from lab.tiering.stores import Minio
from recordings.wire import batch

SEGMENTS_PER_TOPIC, RUNS = 20, 5
BACKUP = ["ottla.backup.enable=true", "log.index.size.max.bytes=4096"]
KINDS = ("PUT", "LIST", "GET", "HEAD", "DELETE")
# The target for the writes of a round, and for its reads.
MAX_REQUESTS = 10


class Request(NamedTuple):
    kind: str
    path: str
    size: int


@contextmanager
def counting(port: int, requests: list[Request]) -> Iterator[int]:
    """Yields the port of a proxy that notes all requests to the store on `port`."""

    class Proxy(BaseHTTPRequestHandler):
        def forward(self) -> None:
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as store:
                store.request(self.command, self.path, sent, dict(self.headers.items()))
                response = store.getresponse()
                body = response.read()
            requests.append(Request("LIST" if "list-type" in self.path else self.command, self.path, len(sent) + len(body)))
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name.lower() != "transfer-encoding":
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = forward

    with ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_port
        server.shutdown()


def append(cluster: Cluster, partitions: list[tuple[str, int]], size: int) -> None:
    with closing(Admin(cluster.bootstrap, 60)) as admin:
        for topic, index in partitions:
            admin.append(topic, index, batch(bytes(size)))


class Site:
    """One node with the default settings of the backup."""

    def __init__(self, cluster: Cluster, bucket: Path) -> None:
        self.cluster, self._bucket = cluster, bucket

    def objects(self) -> set[Path]:
        return {Path(folder, name) for folder, _, names in os.walk(self._bucket) for name in names}

    def await_backup(self) -> None:
        """Waits for a restore point that begins after now."""
        now = time.time() * 1000
        roots = "ottla/backup/*/*/states/*"
        wait(lambda: any(it.name.isdigit() and int(it.name) > now for it in self._bucket.glob(roots)), "a backup is written")

    def add_uploaded_topics(self, numbers: range) -> None:
        """Each batch fills a segment."""
        topics = [f"topic-{number}" for number in numbers]
        for topic in topics:
            self.cluster.create(topic, [[1]], {"internal.segment.bytes": "1024", "local.retention.ms": "-2"})
            append(self.cluster, [(topic, 0)] * (SEGMENTS_PER_TOPIC + 1), 600)
        wait(lambda: all(self.cluster.offset(it, 0, LATEST_TIERED) >= SEGMENTS_PER_TOPIC - 1 for it in topics), "all is uploaded")
        self.await_backup()

    def plan(self) -> tuple[float, float]:
        """The CPU seconds and the peak memory of the plan for one topic."""
        argv = [str(self.cluster.ottla), "restore", "--bootstrap-server", self.cluster.bootstrap, "--bucket", self._bucket.as_uri(),
                "--topic", "topic-0", "--as", "copy"]
        _, status, usage = os.wait4(subprocess.Popen(argv, stdout=subprocess.DEVNULL).pid, 0)
        if status != 0:
            raise Failure(f"{process.describe(argv)} has failed")
        return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


@contextmanager
def started(ottla: Path) -> Iterator[Site]:
    with tempfile.TemporaryDirectory() as work:
        bucket = Path(work, "bucket")
        bucket.mkdir()
        settings = [f"ottla.tiering.url={bucket.as_uri()}", *BACKUP]
        with Cluster(Apache(cache_folder()), ottla, Path(work), [OTTLA], settings).started() as cluster:
            yield Site(cluster, bucket)


def measure_plan(ottla: Path, topics: int) -> None:
    with started(ottla) as site:
        for numbers in (range(topics), range(topics, 10 * topics)):
            site.add_uploaded_topics(numbers)
            seconds, megabytes = (median(column) for column in zip(*(site.plan() for _ in range(RUNS))))
            print(f"{numbers.stop} topics, {len(site.objects())} objects: the plan for one topic takes {seconds * 1000:.0f} ms of CPU "
                  f"and {megabytes:.1f} MB.", flush=True)


def next_round(requests: list[Request], start: int) -> int:
    """Waits until a root is written after the first `start` requests, and returns the number of requests up to it."""

    def roots() -> list[int]:
        return [at for at, it in enumerate(requests[start:], start + 1) if it.kind == "PUT" and "/states/" in it.path]

    wait(lambda: bool(roots()), "a backup is written")
    return roots()[0]


def measure_rounds(cluster: Cluster, requests: list[Request], partitions: list[tuple[str, int]], count: int) -> None:
    """Every partition gets a small record in every round, which is the worst case."""
    rounds, start = [], next_round(requests, len(requests))
    first = start
    for _ in range(count):
        append(cluster, partitions, 100)
        end = next_round(requests, start)
        rounds.append(Counter(it.kind for it in requests[start:end]))
        start = end
    for kind in KINDS:
        print(f"{kind} in a round: mean {mean(it[kind] for it in rounds):.1f}, most {max(it[kind] for it in rounds)}")
    for folder in ("packs", "parts", "states"):
        size = sum(it.size for it in requests[first:start] if it.kind == "PUT" and f"/{folder}/" in it.path)
        print(f"Written to {folder}/ in a round: {size / count / 1e6:.2f} MB", flush=True)
    if any(max(it["PUT"], it["GET"] + it["HEAD"]) > MAX_REQUESTS for it in rounds):
        raise Failure(f"a round has more than {MAX_REQUESTS} writes or reads")


def measure_restore(cluster: Cluster, store: Minio, own: int) -> None:
    """Restores one topic of `own` bytes."""
    requests: list[Request] = []
    with counting(store.port, requests) as port:
        url, *properties = store.settings(port)
        options = [f"--bucket-property={it.removeprefix('rsm.config.')}" for it in properties]
        process.run([str(cluster.ottla), "restore", "--bootstrap-server", cluster.bootstrap, "--bucket", url.split("=")[1], *options,
                     "--topic", "topic-0", "--as", "copy", "--execute"], 300)
    records, manifests = ([it.size for it in requests if it.kind == "GET" and ("/packs/" in it.path) == wanted] for wanted in (True, False))
    print(f"The restore of a topic of {own} bytes reads {sum(records)} bytes of records in {len(records)} requests, "
          f"and {sum(manifests)} bytes of manifests in {len(manifests)}.")
    if sum(records) > 2 * own:
        raise Failure("the restore reads more than twice the bytes of its topic")


def measure_quiet(ottla: Path, topics: int, width: int, rounds: int, interval_ms: int) -> None:
    requests: list[Request] = []
    with tempfile.TemporaryDirectory() as work:
        store = Minio(cache_folder(), Path(work, "store"))
        store.start()
        with counting(store.port, requests) as port:
            settings = [*store.settings(port), *BACKUP, f"ottla.backup.interval.ms={interval_ms}"]
            with Cluster(Apache(cache_folder()), ottla, Path(work), [OTTLA], settings).started() as cluster:
                names = [f"topic-{number}" for number in range(topics)]
                for name in names:
                    cluster.create(name, [[1]] * width, {"local.retention.ms": "-2"})
                measure_rounds(cluster, requests, [(name, index) for name in names for index in range(width)], rounds)
                next_round(requests, next_round(requests, len(requests)))
                measure_restore(cluster, store, rounds * width * len(batch(bytes(100))))
        store.kill()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, metavar="BINARY")
    parser.add_argument("--topics", type=int, default=10, help="the topics in the smaller bucket; 0 skips the plan (default 10)")
    parser.add_argument("--partitions", type=int, default=1000, help="the quiet partitions (default 1,000)")
    parser.add_argument("--quiet-topics", type=int, default=100, help="the topics that share those partitions (default 100)")
    parser.add_argument("--rounds", type=int, default=20, help="the rounds that are counted (default 20)")
    parser.add_argument("--interval-ms", type=int, default=30_000, help="the time between those rounds (default 30,000)")
    options = parser.parse_args()
    if options.rounds < 1 or not 1 <= options.quiet_topics <= options.partitions:
        parser.error("it needs at least one round, one quiet topic, and a partition for each")
    try:
        if options.topics > 0:
            measure_plan(options.ottla.resolve(), options.topics)
        width = options.partitions // options.quiet_topics
        measure_quiet(options.ottla.resolve(), options.quiet_topics, width, options.rounds, options.interval_ms)
    except Failure as failure:
        sys.exit(f"error: {failure}")
    finally:
        process.end_all()


if __name__ == "__main__":
    main()
