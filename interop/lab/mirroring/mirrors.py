"""A process of MirrorMaker 2 or of `ottla mirror-maker`."""

from __future__ import annotations

import signal
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path

from .. import process
from ..apache import Apache
from ..process import Failure
from .sides import Side

MM2, OURS = "MirrorMaker 2", "ottla mirror-maker"
QUICK_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx1g")
PATIENCE_S = 240
INTERVALS = ("refresh.topics", "refresh.groups", "sync.topic.configs", "sync.topic.acls", "sync.group.offsets", "emit.checkpoints")
REPLICATED = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage.")


def write_file(path: Path, sides: Sequence[Side], lines: Sequence[str], replicas: int = 1) -> Path:
    """Writes a properties file with short intervals, in which MirrorMaker 2 too leaves out aborted records. `lines` replace its settings."""
    common = [f"clusters = {', '.join(side.alias for side in sides)}", "sync.group.offsets.enabled = true"]
    for side in sides:
        common += [f"{side.alias}.bootstrap.servers = {side.bootstrap}", f"{side.alias}.consumer.isolation.level = read_committed"]
    common += [f"{job}.interval.seconds = 2" for job in INTERVALS]
    common += [f"{prefix}replication.factor = {replicas}" for prefix in REPLICATED]
    by_key = {line.partition("=")[0].strip(): line for line in [*common, *lines]}
    path.write_text("".join(f"{line}\n" for line in by_key.values()))
    return path


class Mirror:
    def __init__(self, argv: Sequence[object], log: Path) -> None:
        """Starts the process."""
        self._argv, self.log = argv, log
        self.start()

    @classmethod
    def of(cls, kind: str, apache: Apache, ottla: Path, file: Path, log: Path) -> Mirror:
        return cls(apache.mirror_maker(file, QUICK_JVM) if kind == MM2 else [ottla, "mirror-maker", file], log)

    @property
    def pid(self) -> int:
        return self._process.pid

    def start(self) -> None:
        with self.log.open("ab") as log:
            self._process = process.start(self._argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def signal(self, number: int) -> None:
        self._process.send_signal(number)

    def kill(self) -> None:
        process.end(self._process, signal.SIGKILL)

    def stop(self) -> None:
        """Sends SIGTERM, which must end the process with code 0 (143 for a JVM)."""
        self.check()
        if process.end(self._process, wait_s=120) or self._process.returncode not in (0, 143):
            raise Failure(f"the mirror ended with code {self._process.returncode} after SIGTERM{self._last_lines()}")

    def check(self) -> None:
        if self._process.poll() is not None:
            raise Failure(f"the mirror ended with code {self._process.returncode}{self._last_lines()}")

    def eventually[T](self, check: Callable[[], T]) -> T:
        """Repeats a check until it raises no Failure, and returns its result. The mirror must keep running."""
        results: list[T] = []
        failures: list[Failure] = []

        def passes() -> bool:
            self.check()
            try:
                results.append(check())
            except Failure as failure:
                failures[:] = [failure]
            return bool(results)

        try:
            process.wait_until(passes, PATIENCE_S, "the mirror", 1)
        except Failure:
            self.check()
            raise Failure(f"after {PATIENCE_S} s: {failures[0]}{self._last_lines()}") from None
        return results[0]

    def _last_lines(self) -> str:
        return process.last_lines(self.log.read_bytes())
