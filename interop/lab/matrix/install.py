"""Installs the client libraries and builds their drivers, in the suite's cache."""

from __future__ import annotations

import fcntl
import hashlib
import os
import shutil
import sys
from collections.abc import Callable
from pathlib import Path

from .. import process
from ..apache import cache_folder

DRIVERS = Path(__file__).resolve().parent / "drivers"
TIMEOUT_S = 900


def _cached(name: str, sources: list[Path], build: Callable[[Path], object]) -> Path:
    """A directory that `build` fills once for each state of the sources."""
    state = hashlib.sha256(b"".join(source.read_bytes() for source in sorted(sources))).hexdigest()[:12]
    home = cache_folder() / f"matrix-{name}-{state}"
    with (cache_folder() / f"matrix-{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (home / "complete").exists():
            print(f"matrix: installing {name}", flush=True)
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir()
            build(home)
            (home / "complete").touch()
    return home


def python_libraries() -> Path:
    requirements = DRIVERS / "python/requirements.txt"
    pip = [sys.executable, "-m", "pip", "install", "--quiet", "--requirement", requirements, "--target"]
    return _cached(sys.implementation.cache_tag, [requirements], lambda home: process.run([*pip, home], TIMEOUT_S))


def _python(_client: str) -> list[str | Path]:
    return ["env", f"PYTHONPATH={python_libraries()}", sys.executable, DRIVERS / "python/matrix_driver.py"]


def go_program(client: str) -> list[str | Path]:
    module = DRIVERS / "go"

    def build(home: Path) -> None:
        process.run(["go", "build", "-buildvcs=false", "-o", home, f"./{client}"], TIMEOUT_S, cwd=module, env=os.environ | {"CGO_ENABLED": "0"})

    return [_cached(client, [module / "go.mod", *module.rglob("*.go")], build) / client]


def _javascript(_client: str) -> list[str | Path]:
    sources = [DRIVERS / "node/package.json", DRIVERS / "node/driver.js"]

    def build(home: Path) -> None:
        for source in sources:
            shutil.copy(source, home)
        process.run(["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts"], TIMEOUT_S, cwd=home)

    return ["node", _cached("javascript", sources, build) / "driver.js"]


def _java(client: str) -> list[str | Path]:
    pom, source = DRIVERS / "java/pom.xml", DRIVERS / "java/Driver.java"

    def build(home: Path) -> None:
        shutil.copy(pom, home)
        goal = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
        process.run(["mvn", "-B", "-q", goal, f"-DoutputDirectory={home}"], TIMEOUT_S, cwd=home)
        process.run(["javac", "-Xlint:all", "-Werror", "-cp", f"{home}/*", "-d", home, source], TIMEOUT_S)

    home = _cached(client, [pom, source], build)
    return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx200m", "-cp", f"{home}{os.pathsep}{home}/*", "Driver"]


CLIENTS: dict[str, Callable[[str], list[str | Path]]] = {
    "kafka-go": go_program,
    "sarama": go_program,
    "franz-go": go_program,
    "kafkajs": _javascript,
    "platformatic": _javascript,
    "kafka-python": _python,
    "aiokafka": _python,
    "confluent-kafka": _python,
    "java-2.8": _java,
}


def command(client: str) -> list[str | Path]:
    """The command line of a client's driver, which is installed if necessary."""
    return CLIENTS[client](client)
