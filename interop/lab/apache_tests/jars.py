"""Apache Kafka's test jars, which stay in Maven's cache, and the shim that is compiled against them."""

from __future__ import annotations

import functools
import hashlib
import os
import shutil
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from .. import process
from ..apache import cache_folder
from ..process import Failure

FILES = Path(__file__).resolve().parents[2] / "apache-tests"
NEWEST, PREVIOUS = "4.4.0", "4.3.1"
# The artifact of each module.
MODULES = {
    "core": "kafka_2.13",
    "server": "kafka-server",
    "storage": "kafka-storage",
    "clients": "kafka-clients-integration-tests",
    "tools": "kafka-tools",
    "streams": "kafka-streams-integration-tests",
    "connect": "connect-runtime",
    "mirror": "connect-mirror",
}
# Options that save CPU in a JVM whose speed does not matter.
LIGHT = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]


@dataclass(frozen=True)
class TestClass:
    name: str
    module: str
    release: str
    methods: tuple[str, ...]
    # Whether only some of the methods are chosen.
    is_partial: bool = False


def class_path(release: str, patched: bool) -> str:
    """The class path of the tests. With `patched`, Kafka's server classes start Ottla."""
    home = _prepared(release)
    folders = ["patched", "classes"] if patched else ["classes"]
    return os.pathsep.join([*(str(home / folder) for folder in folders), (home / "libraries").read_text()])


def test_classes() -> list[TestClass]:
    """All classes that use a cluster: those of the newest release, and those of the previous one that it lacks."""
    newest, previous = _catalogue(NEWEST), _catalogue(PREVIOUS)
    names, old_names = {test.name for test in newest}, {test.name for test in previous}
    moved = {name.rsplit(".", 1)[-1] for name in names - old_names}
    shared = {test.module for test in newest}
    return newest + [
        test for test in previous if test.name not in names and not (test.module in shared and test.name.rsplit(".", 1)[-1] in moved)
    ]


def _catalogue(release: str) -> list[TestClass]:
    modules = {f"{artifact}-{release}-test.jar": module for module, artifact in MODULES.items()}
    rows = (line.split("\t") for line in (_prepared(release) / "catalogue").read_text().splitlines())
    return [TestClass(name, modules[Path(jar).name], release, tuple(methods.split(","))) for jar, name, methods in rows]


def _digest(files: list[Path]) -> str:
    return hashlib.sha256(b"".join(file.read_bytes() for file in files)).hexdigest()[:16]


def _libraries(release: str) -> str:
    """The paths of the jars in Maven's cache."""
    listing = cache_folder() / f"apache-tests-{release}-{_digest([FILES / 'pom.xml'])}.classpath"
    if not listing.exists() or not all(map(os.path.exists, listing.read_text().split(os.pathsep))):
        print(f"Fetching the tests of Apache Kafka {release}", file=sys.stderr)
        partial = listing.with_suffix(f".{os.getpid()}")
        goal = ["dependency:build-classpath", "-DincludeScope=runtime", f"-Dmdep.outputFile={partial}"]
        process.run(["mvn", "-B", "-q", "-f", FILES / "pom.xml", f"-Drelease={release}", *goal], timeout_s=1200)
        partial.rename(listing)
    return listing.read_text()


@functools.cache
def _prepared(release: str) -> Path:
    """The folder with the compiled shim, the patched classes and the catalogue. Each state of the sources has its own."""
    libraries = _libraries(release)
    sources = sorted((FILES / "shim").glob("*.java"))
    home = cache_folder() / f"apache-tests-{release}-{_digest([FILES / 'pom.xml', *sources])}"
    if home.exists():
        return home
    print(f"Compiling the shim for Apache Kafka {release}", file=sys.stderr)
    with tempfile.TemporaryDirectory(dir=cache_folder()) as scratch:
        building = Path(scratch, "home")
        services = building / "classes/META-INF/services"
        services.mkdir(parents=True)
        (services / "org.junit.jupiter.api.extension.Extension").write_text("shim.Cases\n")
        (building / "libraries").write_text(libraries)
        lint = ["-Xlint:all,-path,-classfile,-try", "-Werror", "-proc:none"]
        process.run(["javac", *(f"-J{option}" for option in LIGHT), *lint, "-cp", libraries, "-d", building / "classes", *sources], timeout_s=600)
        java = ["java", *LIGHT, "-Dlog4j2.level=OFF", "-cp", f"{building / 'classes'}{os.pathsep}{libraries}"]
        process.run([*java, "shim.Patch", building / "patched", building / "classes"], timeout_s=600)
        wanted = {f"{artifact}-{release}-test.jar" for artifact in MODULES.values()}
        jars = sorted(jar for jar in libraries.split(os.pathsep) if Path(jar).name in wanted)
        lines = process.run([*java, "shim.Catalogue", *jars], timeout_s=600).splitlines(keepends=True)
        (building / "catalogue").write_text("".join(line for line in lines if line.split("\t")[0] in jars))
        # Another run may have been faster.
        if not home.exists():
            building.rename(home)
    return home


def check_programs() -> None:
    for program, package in {"java": "a JDK, 25 or later", "javac": "a JDK, 25 or later", "mvn": "Maven", "ip": "iproute2", "unshare": "util-linux"}.items():
        if shutil.which(program) is None:
            raise Failure(f"there is no {program} on the PATH; install {package}")
