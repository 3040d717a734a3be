#!/usr/bin/env python3
"""Measures the time from the start of a JVM test fixture to the first record that a group consumes.

Compares the test broker's jar with Spring's embedded Apache broker, in alternating fresh JVMs with default clients. Each JVM uses two
fixtures in turn: the first includes class loading, and the second shows what remains without it. Needs a JDK and Maven.
"""

from __future__ import annotations

import argparse
import os
import platform
import statistics
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from lab import process

HERE = Path(__file__).resolve().parent
JVM = HERE.parents[1] / "packaging" / "test-broker" / "jvm"
BROKERS = ("ottla", "apache")
PHASES = ("start", "new producer", "send", "new consumer", "join and fetch", "total")
LOGBACK = """<configuration>
  <appender name="out" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%relative %logger{0} %msg%n</pattern></encoder></appender>
  <root level="WARN"><appender-ref ref="out"/></root>
  <logger name="org.apache.kafka.clients" level="LEVEL"/>
</configuration>
"""


def prepare(binary: Path, work: Path, level: str) -> str:
    """Builds the jar and the measured program, and returns the class path."""
    system = "macos" if sys.platform == "darwin" else "linux"
    notices = work / "NOTICES"
    notices.touch()
    names = process.run([JVM / "build.sh", binary, notices, work, "0", system, platform.machine().replace("arm64", "aarch64")], 600)
    process.run(["mvn", "-B", "-q", "-f", JVM / "tests" / "pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={work}/libraries"], 600)
    classes = work / "classes"
    path = f"{classes}:{work / names.split()[0]}:{work}/libraries/*"
    process.run(["javac", "-proc:none", "-cp", path, "-d", classes, HERE / "FirstRecord.java"], 300)
    (classes / "logback.xml").write_text(LOGBACK.replace("LEVEL", level))
    return path


def run_jvm(path: str, work: Path, broker: str) -> str:
    env = {key: value for key, value in os.environ.items() if key != "OTTLA_BINARY"}
    env["OTTLA_CACHE_DIR"] = str(work / "cache")
    return process.run(["java", f"-Djava.io.tmpdir={work}", "-cp", path, "FirstRecord", broker], 600, env=env)


def rounds(output: str) -> list[list[int]]:
    """The milliseconds of each phase and their total, for the first and the second fixture."""
    phases = [[int(word) for word in line.split()[1:]] for line in output.splitlines() if line.startswith("phases ")]
    return [[*times, sum(times)] for times in phases]


def report(title: str, samples: dict[str, list[list[int]]]) -> None:
    print(f"\n{title}: medians in ms\n{'':8}" + "".join(f"{phase:>16}" for phase in PHASES) + "   range of the total")
    totals = {broker: [times[-1] for times in runs] for broker, runs in samples.items()}
    for broker, runs in samples.items():
        medians = "".join(f"{statistics.median(column):16.0f}" for column in zip(*runs))
        print(f"{broker:8}{medians}   {min(totals[broker])} to {max(totals[broker])}")
    print(f"Ottla takes {statistics.median(totals['ottla']) / statistics.median(totals['apache']):.2f} of Apache's time")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True, help="the ottla binary to pack into the jar")
    parser.add_argument("--runs", type=int, default=5, help="the number of JVMs for each broker")
    parser.add_argument("--trace", action="store_true", help="print the clients' debug log of one JVM with Ottla, which shows back-offs")
    args = parser.parse_args()
    if args.runs < 1:
        parser.error("--runs must be at least 1")
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        path = prepare(args.binary.resolve(), work, "DEBUG" if args.trace else "WARN")
        first = run_jvm(path, work, "ottla")
        if args.trace:
            print(first)
            return
        print(f"The first start on a machine unpacks the binary, and is not counted below: {rounds(first)[0][0]} ms", flush=True)
        samples: dict[str, list[list[list[int]]]] = {broker: [] for broker in BROKERS}
        for _ in range(args.runs):
            for broker in BROKERS:
                samples[broker].append(rounds(run_jvm(path, work, broker)))
    for index, title in enumerate(("The first fixture of a JVM", "The second fixture")):
        report(title, {broker: [jvm[index] for jvm in jvms] for broker, jvms in samples.items()})
    print(f"\nLoad average {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores")


if __name__ == "__main__":
    main()
