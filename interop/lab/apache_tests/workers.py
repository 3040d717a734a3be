"""The JVMs that run the tests, each in namespaces of its own."""

from __future__ import annotations

import os
import queue
import shutil
import signal
import subprocess
import tempfile
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from .. import process
from ..process import Failure
from . import jars
from .jars import TestClass
from .results import Result, Results

# The seconds that a case may take, and that a JVM may be silent.
CASE_LIMIT_S = 600
SILENCE_LIMIT_S = CASE_LIMIT_S + 120
# Only loopback, no name service, and data in memory. $0 is the worker's folder.
SET_UP = """
ip link set lo up
hostname localhost
mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf
mount --bind "$0/hosts" /etc/hosts
mount -t tmpfs -o size=4g tmpfs "$0/tmp"
cd "$0/tmp"
HOME=$PWD exec "$@"
"""


@dataclass(frozen=True)
class Run:
    """The parts of a run that all workers share."""

    # None runs the tests on Apache Kafka.
    ottla: Path | None
    build: str
    folder: Path
    results: Results
    # The classes and methods that must not run.
    excluded: list[str]
    on_result: Callable[[Result], None]

    def add(self, case: str, outcome: str, seconds: str = "", note: str = "") -> None:
        row = Result(case, outcome, seconds, note, self.build)
        self.results.add(row)
        self.on_result(row)


class Jvm:
    def __init__(self, run: Run, release: str) -> None:
        self.release = release
        self._home = Path(tempfile.mkdtemp(prefix="worker-", dir=run.folder))
        (self._home / "tmp").mkdir()
        (self._home / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        (self._home / "hosts").write_text("127.0.0.1 localhost\n")
        properties = {
            "java.io.tmpdir": self._home / "tmp",
            "log4j2.configurationFile": jars.FILES / "log4j2.properties",
            "junit.jupiter.extensions.autodetection.enabled": "true",
            "shim.logs": run.folder / "logs",
            "shim.client.log": self._home / "clients.log",
            "shim.limit": CASE_LIMIT_S,
            **({"shim.ottla": run.ottla} if run.ottla else {}),
        }
        java = ["java", *jars.LIGHT, "-Xms512m", "-Xmx2g", "-Xss4m", "-XX:ReservedCodeCacheSize=200m", "-XX:+ExitOnOutOfMemoryError", "-ea"]
        java += ["--add-opens=java.security.jgss/sun.security.krb5=ALL-UNNAMED", *(f"-D{key}={value}" for key, value in properties.items())]
        class_path = jars.class_path(release, patched=run.ottla is not None)
        # Mockito cannot attach its agent to a JVM in this namespace.
        java += [f"-javaagent:{jar}" for jar in class_path.split(os.pathsep) if Path(jar).name.startswith("byte-buddy-agent")]
        # No process outlives the namespace of process ids.
        unshare = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]), "--net", "--uts", "--mount", "--pid", "--mount-proc", "--kill-child"]
        argv = [*unshare, "bash", "-ec", SET_UP, self._home, *java, "shim.Worker"]
        environment = {key: value for key, value in os.environ.items() if key in ("PATH", "JAVA_HOME", "CLIENT_LOG_LEVEL")}
        environment |= {"CLASSPATH": class_path, "LANG": "C.UTF-8"}
        with (self._home / "console.log").open("wb") as console:
            self._process = process.start(
                argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=console, env=environment, encoding="utf-8", errors="replace"
            )
        self._lines: queue.Queue[str | None] = queue.Queue()
        threading.Thread(target=self._read, daemon=True).start()
        if self.receive() != ["ready"]:
            raise Failure(f"the JVM of the tests did not start:{self.end()}")

    def _read(self) -> None:
        for line in self._process.stdout:
            self._lines.put(line.rstrip("\n"))
        self._lines.put(None)

    def send(self, *fields: str) -> None:
        print(*fields, sep="\t", file=self._process.stdin, flush=True)

    def receive(self) -> list[str] | None:
        """The fields of the next line, or None if the JVM has ended or hangs."""
        try:
            line = self._lines.get(timeout=SILENCE_LIMIT_S)
        except queue.Empty:
            return None
        return None if line is None else line.split("\t")

    def end(self) -> str:
        """Ends the JVM with its nodes, and returns the last lines that it has printed."""
        process.end(self._process, signal.SIGKILL)
        said: str = process.last_lines((self._home / "console.log").read_bytes()[-4000:])
        shutil.rmtree(self._home)
        return said


def run_classes(run: Run, classes: list[TestClass], jobs: int) -> None:
    """Runs the cases of the classes that have no result yet."""
    # Long classes start first, so that the workers end at about the same time.
    waiting = sorted((test for test in classes if not run.results.is_finished(test)), key=lambda test: -len(test.methods))
    lock, stopped = threading.Lock(), threading.Event()

    def take(release: str | None) -> TestClass | None:
        with lock:
            test = next((test for test in waiting if test.release == release), waiting[0] if waiting else None)
            if test is None or stopped.is_set():
                return None
            waiting.remove(test)
            return test

    def work() -> None:
        jvm = None
        try:
            while test := take(jvm.release if jvm else None):
                while not run.results.is_finished(test) and not stopped.is_set():
                    if jvm and jvm.release != test.release:
                        jvm.end()
                        jvm = None
                    running, jvm = jvm or Jvm(run, test.release), None
                    jvm = _run_class(run, running, test, stopped)
        except BaseException:
            stopped.set()
            raise
        finally:
            if jvm:
                jvm.end()

    with ThreadPoolExecutor(jobs) as pool:
        try:
            for worker in [pool.submit(work) for _ in range(jobs)]:
                worker.result()
        finally:
            stopped.set()
            process.end_all()


def _run_class(run: Run, jvm: Jvm, test: TestClass, stopped: threading.Event) -> Jvm | None:
    """Runs a class until it ends or the JVM does. Returns the JVM if it can run another class."""
    jvm.send(test.name, ",".join(test.methods), ",".join([*run.excluded, *(row.case for row in run.results.of_class(test.name))]))
    running = None
    while (fields := jvm.receive()) is not None:
        if fields[0] == "start":
            running = fields[1]
        elif fields[0] == "end":
            running = None
            run.add(fields[1] or test.name, *fields[2:])
        elif fields[0] == "done":
            run.results.finish(test, run.build)
            if fields[1] == "ready":
                return jvm
            jvm.end()
            return None
    said = " ".join(jvm.end().split())
    if not stopped.is_set():
        run.add(running or test.name, "fail", note=f"the JVM has ended or hangs: {said}")
        if running is None:
            run.results.finish(test, run.build)
    return None
