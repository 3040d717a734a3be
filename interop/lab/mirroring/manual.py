"""Runs docs/guide/mirroring.md from top to bottom in one shell. Only the ports are replaced.

A `properties` block that begins with a comment is written to the file that the comment names. The lines of a `sh` block must
succeed. In a `console` block, each command must print what follows it, where `...` stands for any text and white space does
not count. Mirroring is asynchronous, so a command is repeated until it does.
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

PAGE = Path(__file__).resolve().parents[3] / "docs" / "guide" / "mirroring.md"
PORT = re.compile(r"\b(?:[1-4]9092|9404)\b")
# The distances from `cluster up --port` to the client, controller and admin ports of three nodes.
NEIGHBOURS = [listener + node for listener in (0, 100, 552) for node in range(3)]
PATIENCE_S = 60


def run(ottla: Path, work: Path, table: Table) -> None:
    with table.row("mirror-manual", PAGE.name) as shown:
        shell = Shell(ottla, work)
        try:
            for kind, block in re.findall(r"^```(\w+)\n(.*?)^```", with_free_ports(PAGE.read_text()), re.MULTILINE | re.DOTALL):
                follow(shell, work, kind, block)
        finally:
            shell.close()
            for properties in work.glob("*/node-1.properties"):
                process.run([ottla, "cluster", "down", "--dir", properties.parent], 120)
        shown.append(f"{shell.commands} commands print what the page shows")


def follow(shell: Shell, work: Path, kind: str, block: str) -> None:
    if kind == "properties":
        (work / block.splitlines()[0].removeprefix("# ")).write_text(block)
    elif kind == "sh":
        for command in block.replace("\\\n", "").splitlines():
            shell.expect(command, "...", patience_s=0)
    elif kind == "console":
        for example in re.split(r"^\$ ", block.replace("\\\n", ""), flags=re.MULTILINE)[1:]:
            command, output = example.split("\n", 1)
            shell.expect(command, output, PATIENCE_S if output else 0)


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

    def __init__(self, ottla: Path, work: Path) -> None:
        self._outputs, binaries = work / ".outputs", work / ".bin"
        self._outputs.mkdir(parents=True)
        binaries.mkdir()
        (binaries / "ottla").symlink_to(ottla)
        process.run([ottla, "links", binaries], 60)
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
        while True:
            code, output = self._run(command)
            if code == 0 and matches(shown, output):
                return
            if time.monotonic() > deadline:
                raise Failure(f"`{command}` ended with code {code}, and printed{process.last_lines(output, 20)}")
            time.sleep(1)

    def _run(self, command: str) -> tuple[int, str]:
        output = self._outputs / str(self.commands)
        self._bash.stdin.write(f"{{ {command}\n}} </dev/null >{shlex.quote(str(output))} 2>&1; echo $?\n".encode())
        self._bash.stdin.flush()
        code = self._bash.stdout.readline() if select.select([self._bash.stdout], [], [], PATIENCE_S)[0] else b""
        if not code:
            raise Failure(f"`{command}` did not end within {PATIENCE_S} s")
        return int(code), output.read_text()
