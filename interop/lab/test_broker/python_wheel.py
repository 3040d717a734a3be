"""The wheel, installed in an empty project: its examples, its tests in packaging/test-broker/python/tests, and killed runners."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

from .common import SOURCES, Project, built, passed, require

PACKAGE = SOURCES / "python"
WHEEL = "ottla-*.whl"
AUDITWHEEL = "auditwheel==6.8.2"
MYPY = "mypy==2.5.0"

TESTS = {
    "test_requests": "every option and request",
    "test_errors": "one error for each way to fail",
    "test_processes": "threads, forks, interruptions and exits",
    "test_plugin": "markers, logs of failed tests and pytest-xdist",
    "test_clients": "kafka-python, aiokafka, the secure mode, and fifty brokers at once",
    "test_build": "tags and versions",
}

WAITING_TEST = """\
import pathlib, time

def test_waits(kafka_broker, kafka_broker_session):
    pathlib.Path("ready").touch()
    time.sleep(600)
"""

WAITING_SCRIPT = """\
import pathlib, time, ottla

with ottla.Broker(nodes=3):
    pathlib.Path("ready").touch()
    time.sleep(600)
"""

MISTYPED = """\
import ottla

with ottla.Broker(topics={"orders": 3}) as broker:
    broker.kill_node(broker.bootstrap_servers)
"""


def run(dist: Path, work: Path) -> None:
    project = Project(work)
    scripts = install(project, dist)
    _examples(project, scripts)
    tests = project.copy(PACKAGE / "tests")
    project.run([scripts / "pip", "install", "--only-binary=:all:", "--requirement", tests / "requirements.txt", AUDITWHEEL, MYPY])
    project.run([scripts / "pytest", "-n", "2", "examples"])
    project.require_nothing_left()
    passed("python: the examples with pytest-xdist")

    project.copy(PACKAGE / "build.py", "tests/build.py")
    project.copy(PACKAGE / "examples" / "records.py", "tests/records.py")
    for name, subject in TESTS.items():
        output = project.run([scripts / "pytest", "-q", "-p", "pytester", f"tests/{name}.py"], seconds=900)
        project.require_nothing_left()
        passed(f"python: {subject} ({output.splitlines()[-1]})")
    _killed_runners(project, scripts)
    _other_tools(project, scripts, project.directory / built(dist, WHEEL).name)


def quick(binary: Path, work: Path) -> None:
    """Packs a stripped copy of a debug binary, installs the wheel and runs the examples."""
    stripped, notices = work / "ottla", work / "notices"
    subprocess.run(["strip", "-o", stripped, binary], check=True)
    notices.write_text("This wheel is only for a test, and has no third-party notices.\n")
    version = subprocess.check_output([stripped, "--version"], text=True).split()[1]
    subprocess.run([sys.executable, PACKAGE / "build.py", "--fast", stripped, notices, work, version, "linux", platform.machine()], check=True)
    project = Project(work)
    _examples(project, install(project, work))


def install(project: Project, dist: Path) -> Path:
    """Installs only the wheel in a new environment, and returns its directory of scripts, which is not on the PATH."""
    # The project's user may have no access to this interpreter, and the system's python3 may be too old for the wheel.
    name = f"python{sysconfig.get_python_version()}"
    python = shutil.which(name, path=os.pathsep.join([project.env["PATH"], str(Path(sys.executable).resolve().parent)]))
    require(python, f"the tests need a {name} on the PATH that is outside the home directory of root")
    project.run([str(python), "-m", "venv", "venv"])
    scripts = project.directory / "venv" / "bin"
    project.run([scripts / "pip", "install", "--no-index", project.copy(built(dist, WHEEL))])
    return scripts


def _examples(project: Project, scripts: Path) -> None:
    examples = project.copy(PACKAGE / "examples")
    project.run([scripts / "pip", "install", "--only-binary=:all:", "--requirement", examples / "requirements.txt"])
    output = project.run([scripts / "pytest", "-q", "--strict-markers", "-W", "error", "examples"])
    project.require_nothing_left()
    passed(f"python: the examples on {project.run([scripts / 'python', '--version']).strip()} ({output.splitlines()[-1]})")


def _killed_runners(project: Project, scripts: Path) -> None:
    project.write("waiting/test_waits.py", WAITING_TEST)
    runners: dict[str, list[str | Path]] = {
        "pytest": [scripts / "pytest", "waiting"],
        "pytest-xdist": [scripts / "pytest", "-n", "1", "waiting"],
        "a script": [scripts / "python", "-c", WAITING_SCRIPT],
    }
    for name, args in runners.items():
        for group in (False, True):
            project.kill_runner(args, project.directory / "ready", group=group)
            passed(f"python: nothing is left after SIGKILL of {'the process group of ' if group else ''}{name}")


def _other_tools(project: Project, scripts: Path, wheel: Path) -> None:
    project.run([scripts / "pip", "install", "--no-index", "--target", "flat", wheel])
    project.run([scripts / "python", "-S", "-c", "import ottla; ottla.Broker().start().stop()"], {"PYTHONPATH": "flat"})
    passed("python: the executable is found after `pip install --target`")

    tag = wheel.stem.split("-")[-1]
    verdict = " ".join(project.run([scripts / "auditwheel", "show", wheel]).split())
    require(f'platform tag: "{tag}"' in verdict, f"auditwheel does not confirm {tag}: {verdict}")
    passed(f"python: auditwheel confirms {tag}")
    findings = project.run([scripts / "mypy", "--strict", project.write("mistyped.py", MISTYPED)], status=1)
    require("[arg-type]" in findings and "Found 1 error" in findings, findings)
    passed("python: mypy sees the types of the installed package")

    project.run([scripts / "pip", "uninstall", "--yes", "ottla"])
    # The .pyc files that pytest writes for a plugin are unknown to pip.
    left = [path for path in scripts.parent.rglob("*") if "ottla" in str(path.relative_to(scripts.parent))
            and path.is_file() and path.suffix != ".pyc"]
    require(not left, f"pip has left {left}")
    passed("python: pip uninstalls the package and the executable")
