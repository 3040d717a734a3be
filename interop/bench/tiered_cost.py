#!/usr/bin/env python3
"""Measures cold reads from MinIO behind a slow link, their effect on a producer, and the start of a node with many remote segments.

The store, the link and the readers stand for other machines, so they run at the lowest priority. A MB is 10^6 bytes.
It needs Linux, micromamba, and three times --mib in the temporary directory.
"""

from __future__ import annotations

import argparse
import base64
import http.client
import multiprocessing
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from statistics import median, quantiles

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process
from lab.apache import Apache, cache_folder
from lab.client_parity.wire import Unavailable
from lab.process import Failure
from lab.tiering import catalogue
from lab.tiering.admin import EARLIEST, LATEST_TIERED, Admin
from lab.tiering.cluster import OTTLA, Cluster
from lab.tiering.slow_link import SlowLink
from lab.tiering.stores import BUCKET, Minio
from lab.timing import cpu_of
from recordings.wire import batch

COLD, LIVE, MIB, RECORD_BYTES = "cold", "live", 1 << 20, 1024
# The defaults of the AWS command line tool.
CONNECTIONS, RANGE_BYTES = 10, 8 * MIB
REQUESTS_PER_SECOND = 100
ROUNDS = 3


class ColdReads:
    """One node, and one partition that is only in the bucket."""

    def __init__(self, cluster: Cluster, store: Minio, link: SlowLink, mib: int) -> None:
        self._cluster, self._store, self._link = cluster, store, link
        self._records = mib * MIB // RECORD_BYTES
        self._consumer = ["nice", "-n", "19", *self._tool(f"consumer-perf-test --topic {COLD} --num-records {self._records} --timeout 60000")]
        cluster.create(LIVE, [[1]], {"internal.segment.bytes": str(1 << 30), "local.retention.ms": "-2", "index.interval.bytes": "4096"})
        cluster.create(COLD, [[1]], {"internal.segment.bytes": str(mib * MIB // 8), "local.retention.ms": "-2", "index.interval.bytes": "4096"})
        load = f"--num-records {self._records} --record-size {RECORD_BYTES} --throughput -1 --command-property batch.size=262144 linger.ms=100"
        process.run(self._tool(f"producer-perf-test --topic {COLD} {load}"), 600)
        self._local_s = self._consume()
        cluster.configure(COLD, {"local.retention.ms": "1000"})
        cluster.wait_until_remote(COLD, 1)
        self._objects = {key: size for key, size in store.objects().items() if f"/{COLD}-" in key and key.endswith(".log")}
        self._megabytes = sum(self._objects.values()) / 1e6
        os.sync()

    def report_rates(self) -> None:
        plain, cold = [], []
        for _ in range(ROUNDS):
            start = time.monotonic()
            self._download()
            plain.append(self._megabytes / (time.monotonic() - start))
            # A restart empties the node's cache.
            self._cluster.stop(1)
            self._cluster.start(1)
            self._cluster.wait_until_remote(COLD, 1)
            pid = self._cluster.running[1].pid
            before, cpu = self._link.totals(), cpu_of(pid)
            cold.append(self._megabytes / self._consume())
            requests, received = (now - then for now, then in zip(self._link.totals(), before))
            if received < self._megabytes * 1e6:
                raise Failure(f"the consumer has read {self._megabytes:.0f} MB, but the store has sent only {received / 1e6:.0f} MB")
            print(f"  plain {plain[-1]:.0f} MB/s, consumer {cold[-1]:.0f} MB/s: {requests} requests for {received / 1e6:.0f} MB, "
                  f"{cpu_of(pid) - cpu:.2f} CPU s of the node, {memory_of(pid, 'VmHWM'):.0f} MB resident at most", flush=True)
        print(f"{self._megabytes:.0f} MB in {len(self._objects)} segments. The consumer reads them from the local log at "
              f"{self._megabytes / self._local_s:.0f} MB/s, and from the bucket at {median(cold):.0f} MB/s.")
        print(f"That is {median(it / base for it, base in zip(cold, plain)):.0%} of a plain download with {CONNECTIONS} connections "
              f"and ranges of {RANGE_BYTES // MIB} MiB, at {median(plain):.0f} MB/s.\n", flush=True)

    def report_latencies(self, seconds: float) -> None:
        """The plain download does not involve the node. It shows what sharing the machine with the store costs."""
        loads: dict[str, Callable[[], AbstractContextManager[None]]] = {
            "alone": nullcontext, "beside a cold reader": self._reading, "beside a plain download": self._downloading}
        rounds: dict[str, list[tuple[float, float, float]]] = {name: [] for name in loads}
        for _ in range(ROUNDS):
            for name, load in loads.items():
                with load():
                    self._produce(1)
                    before, start = self._link.totals()[1], time.monotonic()
                    cuts = quantiles(self._produce(seconds), n=100)
                    rounds[name].append((cuts[49], cuts[98], (self._link.totals()[1] - before) / 1e6 / (time.monotonic() - start)))
        print(f"A producer with acks=all, {REQUESTS_PER_SECOND} requests of {RECORD_BYTES} bytes per second (target: p99 at most +20%):")
        for name, found in rounds.items():
            p50, p99, rate = (median(column) for column in zip(*found))
            change = median(it[1] / base[1] for it, base in zip(found, rounds["alone"])) - 1
            print(f"  {name:24} p50 {p50:.3f} ms, p99 {p99:.3f} ms ({change:+.0%}; rounds {', '.join(f'{it[1]:.3f}' for it in found)}), "
                  f"{rate:.0f} MB/s from the store")
        print(flush=True)

    def _tool(self, line: str) -> list[str]:
        return [str(self._cluster.ottla), *line.split(), "--bootstrap-server", self._cluster.bootstrap]

    def _consume(self) -> float:
        """The seconds for all records, without the time to join the group."""
        names, values = ([it.strip() for it in line.split(",")] for line in process.run(self._consumer, 600).splitlines()[-2:])
        result = dict(zip(names, values))
        if int(result["data.consumed.in.nMsg"]) != self._records:
            raise Failure(f"the consumer has not read {self._records} records: {result}")
        return int(result["fetch.time.ms"]) / 1000

    def _download(self) -> None:
        ranges = iter([(key, start, min(RANGE_BYTES, size - start)) for key, size in self._objects.items() for start in range(0, size, RANGE_BYTES)])

        def work(_: int) -> None:
            os.nice(19)
            buffer = bytearray(RANGE_BYTES)
            with closing(http.client.HTTPConnection("127.0.0.1", self._link.port, timeout=60)) as connection:
                for key, start, size in ranges:
                    path = f"/{BUCKET}/{key}"
                    connection.request("GET", path, headers=self._store.sign("GET", path) | {"range": f"bytes={start}-{start + size - 1}"})
                    response = connection.getresponse()
                    if response.status != 206 or response.readinto(buffer) != size:
                        raise Failure(f"the download of {key} has failed with status {response.status}")

        with ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(work, range(CONNECTIONS)))

    @contextmanager
    def _reading(self) -> Iterator[None]:
        reader = process.start(["sh", "-c", 'while "$@"; do :; done', "sh", *self._consumer], stdout=subprocess.DEVNULL)
        try:
            yield
            if reader.poll() is not None:
                raise Failure("the cold reader has failed")
        finally:
            if reader.poll() is None:
                os.killpg(reader.pid, signal.SIGKILL)
            process.end(reader)

    @contextmanager
    def _downloading(self) -> Iterator[None]:
        def repeat() -> None:
            while True:
                self._download()

        downloader = multiprocessing.get_context("fork").Process(target=repeat, daemon=True)
        downloader.start()
        try:
            yield
            if not downloader.is_alive():
                raise Failure("the download has failed")
        finally:
            downloader.kill()
            downloader.join()

    def _produce(self, seconds: float) -> list[float]:
        """The milliseconds of each request. The time that it waits for a late predecessor counts too.

        A producer that cannot keep its rate would measure only its own backlog, so it gives up after twice the time.
        """
        records, latencies = batch(bytes(RECORD_BYTES)), []
        with closing(Admin(self._cluster.bootstrap, 60)) as admin:
            start = answered = time.monotonic()
            for number in range(int(seconds * REQUESTS_PER_SECOND)):
                due = start + number / REQUESTS_PER_SECOND
                time.sleep(max(due - time.monotonic(), 0))
                sent = due if answered > due else time.monotonic()
                admin.append(LIVE, 0, records)
                latencies.append(((answered := time.monotonic()) - sent) * 1000)
                if answered > start + 2 * seconds and number:
                    print(f"  The producer has sent only {len(latencies)} requests in {answered - start:.1f} s. Its figures are not valid.")
                    break
        return latencies


def memory_of(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) * 1024 / 1e6


def measure_reads(options: argparse.Namespace, work: Path) -> None:
    store = Minio(cache_folder(), work / "store")
    store.launcher = ["nice", "-n", "19"]
    with closing(SlowLink(store.port, options.delay_ms / 1000, options.connection_mb_s and options.connection_mb_s * 1e6)) as link:
        store.start()
        # The data must be much larger than the cache, or a reader that starts again would find it there.
        settings = [*store.settings(link.port), f"ottla.tiering.cache.bytes={min(128, options.mib // 4) * MIB}"]
        with Cluster(Apache(cache_folder()), options.ottla, work, [OTTLA], settings).started() as cluster:
            reads = ColdReads(cluster, store, link, options.mib)
            print(f"Each request to the store takes {options.delay_ms} ms longer.", flush=True)
            reads.report_rates()
            reads.report_latencies(options.seconds)
        store.kill()


def measure_start(ottla: Path, work: Path, count: int) -> list[float]:
    """The medians of the seconds until a node reports the last of `count` uploaded segments, of its CPU seconds, and of its memory.

    All segments belong to one partition. Only their records exist, since a start reads no objects.
    """
    (work / "bucket").mkdir(parents=True)
    settings = [f"ottla.tiering.url={(work / 'bucket').as_uri()}", "rlmm.config.remote.log.metadata.topic.num.partitions=1",
                "remote.log.manager.task.interval.ms=30000"]
    with Cluster(Apache(cache_folder()), ottla, work, [OTTLA], settings).started() as cluster:
        cluster.create(COLD, [[1]])
        folder, end = cluster.data(1) / f"{COLD}-0", count * catalogue.OFFSETS_PER_SEGMENT
        topic_id = base64.urlsafe_b64decode((folder / "partition.metadata").read_text().split()[-1] + "==")
        # The records come first, since a node raises its log start past offsets that are neither local nor listed.
        for records in catalogue.batches(COLD, topic_id, range(count)):
            cluster.ask(partial(Admin.append, topic=catalogue.TOPIC, index=0, batch=records), (catalogue.TOPIC, 0))
        # Leaves the files of a replica whose records are all in the bucket.
        cluster.stop(1)
        for path in [*folder.glob("0*")]:
            path.unlink()
        (folder / f"{end:020}.log").touch()
        (folder / "leader-epoch-checkpoint").write_text("0\n1\n0 0\n")
        cluster.start(1)
        runs = [timed_restart(cluster, end - 1) for _ in range(ROUNDS)]
        if start := cluster.offset(COLD, 0, EARLIEST):
            raise Failure(f"the log starts at {start}, after some of the remote segments")
    return [median(column) for column in zip(*runs)]


def timed_restart(cluster: Cluster, last_uploaded: int) -> tuple[float, float, float, float]:
    def is_loaded() -> bool:
        try:
            with closing(Admin(cluster.bootstrap, 60)) as admin:
                return admin.list_offset(COLD, 0, LATEST_TIERED).offset == last_uploaded
        except Unavailable:
            return False

    cluster.stop(1)
    with ThreadPoolExecutor() as pool:
        start, started = time.monotonic(), pool.submit(cluster.start, 1)
        process.wait_until(lambda: is_loaded() or started.done() and started.result(), 120, "the node knows the last segment", 0.005)
        elapsed, pid = time.monotonic() - start, cluster.running[1].pid
        return elapsed, cpu_of(pid), memory_of(pid, "VmRSS"), memory_of(pid, "VmHWM")


def measure_starts(options: argparse.Namespace, work: Path) -> None:
    counts = (1, options.segments // 10, options.segments)
    results = [measure_start(options.ottla, work / str(count), count) for count in counts]
    for count, (elapsed, cpu, resident, peak) in zip(counts, results):
        print(f"{count:7} remote segments: start in {elapsed:.3f} s, {cpu:.2f} CPU s, {resident:.1f} MB resident, {peak:.1f} MB at most")
    for count, result in zip(counts[1:], results[1:]):
        print(f"Each of {count} segments adds {(result[0] - results[0][0]) / count * 1e6:.1f} µs and "
              f"{(result[2] - results[0][2]) / count * 1e6:.0f} bytes.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--only", choices=("reads", "starts"))
    parser.add_argument("--mib", type=int, default=2048, help="the size of the cold partition (default %(default)s)")
    parser.add_argument("--delay-ms", type=float, default=30, help="added to each request to the store (default %(default)s)")
    parser.add_argument("--connection-mb-s", type=float, help="limits the download rate of each connection, as cloud stores do")
    parser.add_argument("--seconds", type=float, default=15, help="the duration of each run of the producer (default %(default)s)")
    parser.add_argument("--segments", type=int, default=100_000, help="the largest number of remote segments (default %(default)s)")
    options = parser.parse_args()
    if options.mib < 64 or options.seconds < 1 or options.segments < 20:
        parser.error("the least values are --mib 64, --seconds 1 and --segments 20")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    for name, measure in (("reads", measure_reads), ("starts", measure_starts)):
        if options.only in (None, name):
            with tempfile.TemporaryDirectory(prefix="ottla-tiered-cost-") as work:
                try:
                    measure(options, Path(work))
                except Failure as failure:
                    sys.exit(f"tiered_cost.py: {failure}")
                finally:
                    process.end_all()


if __name__ == "__main__":
    main()
