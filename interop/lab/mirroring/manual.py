"""Runs the pages on mirroring, or the guide to links, from top to bottom in one shell. Only the ports are replaced.

A `properties` block that begins with a comment is written to the file that the comment names. The lines of a `sh` block must
succeed. In a `console` block, each command must print what follows it, where `...` stands for any text and white space does
not count. Mirroring is asynchronous, so a command is repeated until it does.

`BEFORE` and `AFTER` add checks that a reader does not need, in the form of a `console` block.
"""

from __future__ import annotations

import os
import random
import re
import select
import shlex
import signal
import socket
import subprocess
import time
from pathlib import Path

from .. import process
from ..process import Failure
from ..table import Table

DOCS = Path(__file__).resolve().parents[3] / "docs"
PAGES = [DOCS / "guide" / "mirroring.md", DOCS / "reference" / "mirror-maker.md"]
PORT = re.compile(r"\b(?:[1-4]9092|9404)\b")
# The distances from `cluster up --port` to the client, controller and admin ports of three nodes.
NEIGHBOURS = [listener + node for listener in (0, 100, 552) for node in range(3)]
PATIENCE_S = 60

STOP = "kill $!"
START_SECURED = "ottla mirror-maker secured.properties 2> secured.log &"
# The keys are commands of the pages, without their comments.
BEFORE = {
    START_SECURED: r"""
$ printf '%s.interval.seconds = 5\n' refresh.topics sync.topic.configs emit.checkpoints sync.group.offsets >> secured.properties
$ ottla topics $north --create --topic orders --partitions 1 --replication-factor 3
Created topic orders.
$ ottla acls $north --add --allow-principal User:shop --topic orders --operation Read > /dev/null
$ echo book | ottla console-producer $north --topic orders
$ ottla console-consumer $north --topic orders --group billing --from-beginning --max-messages 1 2>/dev/null
book
""",
    # With only the ACLs of the page, no request was denied.
    "ottla cluster down --dir north": """
$ test -s secured.log && ! grep -i -e authoriz -e denie secured.log
""",
}
AFTER = {
    # The mirror exits with 0.
    STOP: """
$ wait $!
""",
    # Records, offsets, ACLs, partitions, settings and heartbeats arrive.
    START_SECURED: """
$ ottla consumer-groups $south --describe --group billing
... billing  north.orders  0  1 ...
$ ottla acls $south --list --topic north.orders
... principal=User:shop, host=*, operation=READ ...
$ ottla topics $north --alter --topic orders --partitions 2
$ ottla configs $north --alter --topic orders --add-config retention.ms=86400000
Completed updating config for topic orders.
$ ottla topics $south --describe --topic north.orders
... PartitionCount: 2 ... retention.ms=86400000 ...
$ ottla console-consumer $south --topic north.heartbeats --from-beginning --max-messages 1 > /dev/null
... Processed a total of 1 messages
""",
}


def run(ottla: Path, work: Path, table: Table) -> None:
    _run_pages(ottla, work, table, "mirror-manual", PAGES, {*BEFORE, *AFTER})


def run_linking(ottla: Path, work: Path, table: Table) -> None:
    _run_pages(ottla, work, table, "link-manual", [DOCS / "guide" / "linking.md"], set())


def _run_pages(ottla: Path, work: Path, table: Table, name: str, pages: list[Path], checked: set[str]) -> None:
    with table.row(name, ", ".join(page.name for page in pages)) as shown:
        text = with_free_ports("".join(page.read_text() for page in pages))
        seen: set[str] = set()
        shell = Shell(ottla, work)
        try:
            for kind, block in re.findall(r"^```(\w+)\n(.*?)^```", text, re.MULTILINE | re.DOTALL):
                seen |= follow(shell, work, kind, block)
        finally:
            shell.close()
            for properties in work.glob("*/node-1.properties"):
                process.run([ottla, "cluster", "down", "--dir", properties.parent], 120)
        if missing := checked - seen:
            raise Failure(f"checks did not run, because the pages lack their commands: {sorted(missing)}")
        shown.append(f"{shell.commands} commands print what is expected")


def follow(shell: Shell, work: Path, kind: str, block: str) -> set[str]:
    """Runs a block with the added checks, and returns its commands without their comments."""
    if kind == "properties":
        (work / block.splitlines()[0].removeprefix("# ")).write_text(block)
    seen = set()
    for step in steps(kind, block):
        key = step[0].partition(" # ")[0].strip()
        seen.add(key)
        for command, output, patience_s in [*steps("console", BEFORE.get(key, "")), step, *steps("console", AFTER.get(key, ""))]:
            shell.expect(command, output, patience_s)
    return seen


def steps(kind: str, block: str) -> list[tuple[str, str, int]]:
    """Each command of a block, with its expected output and the seconds for which it is repeated."""
    block = block.replace("\\\n", "")
    if kind == "sh":
        return [(command, "...", 0) for command in block.splitlines()]
    if kind == "console":
        examples = [example.split("\n", 1) for example in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]]
        return [(command, output, PATIENCE_S if output else 0) for command, output in examples]
    return []


def with_free_ports(page: str) -> str:
    ports: dict[str, str] = {}
    # Each cluster gets a thousand of its own, below the ephemeral ports.
    thousands = random.sample(range(10_000, 32_000, 1000), 22)
    for port in set(PORT.findall(page)):
        while port not in ports:
            if not thousands:
                raise Failure("there are no free ports")
            first = thousands.pop() + random.randrange(400)
            if all(_is_free(first + distance) for distance in NEIGHBOURS):
                ports[port] = str(first)
    return PORT.sub(lambda found: ports[found[0]], page)


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def matches(shown: str, output: str) -> bool:
    pattern = ".*".join(map(re.escape, "".join(shown.split()).split("...")))
    return re.fullmatch(pattern, "".join(output.split())) is not None


class Shell:
    """A bash that keeps its variables and background jobs from one command to the next."""

    # The time limit of one command.
    timeout_s = PATIENCE_S

    def __init__(self, ottla: Path, work: Path) -> None:
        self._outputs, binaries = work / ".outputs", work / ".bin"
        self._outputs.mkdir(parents=True)
        binaries.mkdir()
        (binaries / "ottla").symlink_to(ottla)
        process.run([ottla, "install-scripts", binaries], 60)
        env = os.environ | {"PATH": f"{binaries}{os.pathsep}{os.environ['PATH']}"}
        self._bash = process.start(["bash", "-o", "pipefail"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=work, env=env)
        self.commands = 0

    def close(self) -> None:
        """Kills the shell and its jobs."""
        os.killpg(self._bash.pid, signal.SIGKILL)
        process.end(self._bash)

    def expect(self, command: str, shown: str, patience_s: int) -> None:
        self.commands += 1
        deadline = time.monotonic() + patience_s
        results = []
        while True:
            code, output = self._run(command)
            if code == 0 and matches(shown, output):
                return
            results.append(f"ended with code {code}, and printed{process.last_lines(output, 20)}")
            if time.monotonic() > deadline:
                # The first run of a command that changes something has the cause.
                first = "" if results[0] == results[-1] else f"\nIts first run {results[0]}"
                raise Failure(f"`{command}` {results[-1]}{first}")
            time.sleep(1)

    def _run(self, command: str) -> tuple[int, str]:
        output = self._outputs / str(self.commands)
        self._bash.stdin.write(f"{{ {command}\n}} </dev/null >{shlex.quote(str(output))} 2>&1; echo $?\n".encode())
        self._bash.stdin.flush()
        code = self._bash.stdout.readline() if select.select([self._bash.stdout], [], [], self.timeout_s)[0] else b""
        if not code:
            raise Failure(f"`{command}` did not end within {self.timeout_s} s")
        return int(code), output.read_text()
