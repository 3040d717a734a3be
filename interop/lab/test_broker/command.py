"""`ottla test-broker -- COMMAND`, with the executable that the wheel installs."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

from .common import Project, passed, require, wait_until
from .python_wheel import install

# The script prints its variables, and the answer to a request on the control socket.
REPORT = """\
import json, os, socket
first_line = json.loads(os.environ["OTTLA_TEST_BROKER"])
with socket.socket(socket.AF_UNIX) as control:
    control.connect(first_line["control_socket"])
    control.sendall(b'{"id": 7, "command": "leader", "topic": "orders", "partition": 2}\\n')
    answer = json.loads(control.makefile().readline())
print(json.dumps([first_line, answer, os.environ["KAFKA_BOOTSTRAP_SERVERS"], os.environ.get("SCHEMA_REGISTRY_URL")]))
"""

ROUND_TRIP = """\
"$0" console-producer --bootstrap-server "$KAFKA_BOOTSTRAP_SERVERS" --topic orders --create-topic &&
"$0" console-consumer --bootstrap-server "$KAFKA_BOOTSTRAP_SERVERS" --topic orders --group g --from-beginning --max-messages 1
"""

# The script writes its process id to the file `ready`, and waits. SIGTERM and SIGINT make it use the broker once more, and exit with 42.
WAITING = """\
import os, pathlib, signal, socket, sys, time

def end(*_):
    host, port = os.environ["KAFKA_BOOTSTRAP_SERVERS"].split(":")
    socket.create_connection((host, int(port))).close()
    sys.exit(42)

signal.signal(signal.SIGTERM, end)
signal.signal(signal.SIGINT, end)
pathlib.Path("pid").write_text(str(os.getpid()))
os.rename("pid", "ready")
time.sleep(600)
"""


def run(dist: Path, work: Path) -> None:
    project = Project(work)
    project.env.pop("SCHEMA_REGISTRY_URL", None)
    scripts = install(project, dist)
    for check in (_exit_codes, _failed_starts, _variables, _streams, _signals, _killed_group, _killed_parent, _killed_broker):
        subject = check(project, scripts / "ottla")
        project.require_nothing_left()
        passed(f"command: {subject}")


def _exit_codes(project: Project, ottla: Path) -> str:
    for code in (0, 1, 37):
        output = project.run([ottla, "test-broker", "--", "sh", "-c", f"exit {code}"], status=code)
        require(output == "", f"a silent command has printed {output!r}")
        require(not project.broker_files(), "the files outlast the command")
    return "the exit code is returned, and nothing is printed"


def _failed_starts(project: Project, ottla: Path) -> str:
    output = project.run([ottla, "test-broker", "--set=num.partitons=1", "--", "touch", "ran"], status=1)
    require(len(output.splitlines()) == 1 and "num.partitons" in output and not (project.directory / "ran").exists(), output)
    output = project.run([ottla, "test-broker", "--", "./missing-program"], status=None)
    require(len(output.splitlines()) == 1 and "missing-program" in output, output)
    return "a wrong setting and a missing program give one line each"


def _variables(project: Project, ottla: Path) -> str:
    for options in ([], ["--schema-registry"]):
        output = project.run([ottla, "test-broker", "--topic=orders:3", *options, "--", ottla.with_name("python"), "-c", REPORT])
        first_line, answer, servers, registry = json.loads(output)
        require(first_line["protocol"] == 1 and servers == first_line["bootstrap_servers"], output)
        require(registry == first_line["schema_registry_url"] and bool(registry) == bool(options), output)
        require(answer == {"id": 7, "ok": True, "leader": 1}, output)
    return "the variables describe the broker, and the control socket answers"


def _streams(project: Project, ottla: Path) -> str:
    process = project.start([ottla, "test-broker", "--topic=orders", "--", "sh", "-c", ROUND_TRIP, ottla],
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    try:
        output, errors = process.communicate("tea\n", 120)
    finally:
        process.terminate()
    require((process.returncode, output) == (0, "tea\n") and "1 messages" in errors, f"{process.returncode} {output!r} {errors!r}")
    return "the command has the standard streams, and the tools produce and consume"


def _signals(project: Project, ottla: Path) -> str:
    ready = project.directory / "ready"
    for receiver, number, expected in (("command", signal.SIGKILL, 128 + signal.SIGKILL), ("parent", signal.SIGTERM, 42),
                                       ("parent", signal.SIGINT, 42)):
        with project.running([ottla, "test-broker", "--", ottla.with_name("python"), "-c", WAITING], ready) as parent:
            require(project.broker_files(), "the broker has no files in TMPDIR")
            os.kill(parent.pid if receiver == "parent" else int(ready.read_text()), number)
            code = parent.wait(60)
            require(code == expected, f"the exit code after {number.name} of the {receiver} is {code}, not {expected}")
            project.require_nothing_left()
    return "SIGTERM and SIGINT reach the command, and its SIGKILL leaves nothing"


def _killed_group(project: Project, ottla: Path) -> str:
    project.kill_runner([ottla, "test-broker", "--", ottla.with_name("python"), "-c", WAITING], project.directory / "ready", group=True)
    return "nothing is left after SIGKILL of the process group"


def _killed_parent(project: Project, ottla: Path) -> str:
    with project.running([ottla, "test-broker", "--", ottla.with_name("python"), "-c", WAITING], project.directory / "ready") as parent:
        parent.kill()
        require(wait_until(lambda: not project.brokers() and not project.broker_files(), 60), f"left behind: {project.processes()}")
    return "the broker ends and removes its files after SIGKILL of its parent"


def _killed_broker(project: Project, ottla: Path) -> str:
    with project.running([ottla, "test-broker", "--", ottla.with_name("python"), "-c", WAITING], project.directory / "ready") as parent:
        files = project.broker_files()
        broker, = set(project.brokers()) - {parent.pid}
        project.run([ottla, "test-broker", "--", "true"])
        require(files and project.broker_files() == files, "a start has removed the files of a running broker")
        os.kill(broker, signal.SIGKILL)
        parent.terminate()
        require(parent.wait(60) == 1, f"the exit code after the broker's death is {parent.returncode}")
    project.run([ottla, "test-broker", "--", "true"])
    return "the next start removes the files of a killed broker, and only those"
