"""Machines with their own root, processes, host name and network, made of Linux namespaces.

Nothing is mounted or bound in the caller's namespaces, so everything disappears with the processes.
"""

from __future__ import annotations

import fcntl
import os
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Self

from .. import process
from ..process import Failure, Skipped

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# Reserved for documentation. The network has no route to any other.
SUBNET, SUBNET_V6 = "192.0.2", "2001:db8"
# For a machine that is busy with other work.
PATIENCE_S = 120


def require(*tools: str) -> None:
    for tool in tools:
        if shutil.which(tool) is None:
            raise Skipped(f"no {tool} on the PATH")


def minimal_debian(cache: Path, packages: Sequence[str] = ()) -> Path:
    """A cached root of this machine's Debian release, with only the required packages and `packages`."""
    if os.geteuid() != 0:
        raise Skipped("namespaces and clean roots need root")
    require("unshare", "nsenter", "setpriv", "ip")
    release = dict(line.partition("=")[::2] for line in Path("/etc/os-release").read_text().splitlines())
    if release.get("ID") != "debian" or not (suite := release.get("VERSION_CODENAME")):
        raise Skipped("this machine does not run a release of Debian")
    root = cache / "+".join([f"debian-{suite}", *packages])
    with open(f"{root}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            require("debootstrap")
            making = Path(tempfile.mkdtemp(dir=cache))
            making.chmod(0o755)
            include = [f"--include={','.join(packages)}"] if packages else []
            process.run(["unshare", "--mount", "debootstrap", "--variant=minbase", *include, suite, making], 1800)
            making.rename(root)
    return root


@dataclass(frozen=True)
class Volume:
    source: Path
    target: str
    read_only: bool = False


@dataclass(frozen=True)
class User:
    """The identity, variables and working directory of a machine's processes."""

    uid: int = 0
    gid: int = 0
    environment: Mapping[str, str] = field(default_factory=dict)
    directory: str = "/"


ROOT = User()


class Shell:
    """A place where commands run."""

    def command(self, argv: Sequence[str]) -> list[str]:
        raise NotImplementedError

    def run(self, *argv: str, stdin: str = "", codes: Iterable[int] = (0,)) -> str:
        with tempfile.TemporaryFile() as text:
            text.write(stdin.encode())
            text.seek(0)
            try:
                return process.run(self.command(argv), PATIENCE_S, stdin=text, codes=codes)
            except Failure as failure:
                raise Failure(f"{process.describe(argv)}: {failure}") from None

    def succeeds(self, *argv: str) -> bool:
        try:
            self.run(*argv)
        except Failure:
            return False
        return True


class Network(Shell):
    """A bridge between machines. As a shell, it is the host that runs them, with the caller's files."""

    def __init__(self, work: Path, ipv6: bool = False) -> None:
        """With `ipv6`, the only IPv4 address of a machine is that of its loopback interface."""
        self.work, self.ipv6 = work, ipv6
        # Without `nodad`, a new IPv6 address is unusable for a second.
        self._prefix, self._suffix = (f"{SUBNET_V6}::", "/64 nodad") if ipv6 else (f"{SUBNET}.", "/24")
        self.address = f"{self._prefix}1"
        work.mkdir(parents=True)
        self.hosts = work / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n")
        self.hosts.chmod(0o644)
        self._machines: list[Machine] = []
        self._processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        # A bridge without its own MAC address borrows that of a port, and is unreachable for a while when the ports change.
        bridge = "ip link add hub address 02:00:00:00:00:01 type bridge mcast_snooping 0"
        setup = f"ip link set lo up; {bridge}; ip address add {self.address}{self._suffix} dev hub; ip link set hub up"
        self._holder = _hold(["unshare", "--net"], setup)
        self._processes.append(self._holder)
        return self

    def __exit__(self, *_: object) -> None:
        for machine in self._machines:
            machine.halt()
        for running in self._processes:
            process.end(running, signal.SIGKILL)

    def command(self, argv: Sequence[str]) -> list[str]:
        return ["nsenter", f"--target={self._holder.pid}", "--net", *argv]

    def machine(self, name: str, layers: Sequence[Path], volumes: Sequence[Volume] = (), aliases: Sequence[str] = (),
                read_only: bool = False) -> Machine:
        """Boots a machine whose root consists of `layers`, the topmost first."""
        number = len(self._machines) + 2
        machine = Machine(self, name, f"{self._prefix}{number}", layers, volumes, read_only)
        self._machines.append(machine)
        with self.hosts.open("a") as hosts:
            hosts.write(f"{machine.address} {' '.join([*aliases, name])}\n")
        self.run("sh", "-ec", f"ip link add port{number} type veth peer name eth0 netns {machine.pid}; ip link set port{number} master hub up")
        setup = f"ip link set lo up; ip address add {machine.address}{self._suffix} dev eth0; ip link set eth0 up"
        process.run(["nsenter", f"--target={machine.pid}", "--net", "sh", "-ec", setup], PATIENCE_S)
        return machine

    def http_status(self, address: str, path: str) -> int:
        """The status of a GET request from the host, or 0 without a response."""
        program = "import http.client as h, sys; c = h.HTTPConnection(sys.argv[1], timeout=30); c.request('GET', sys.argv[2])"
        return int(self.run(sys.executable, "-c", f"{program}; print(c.getresponse().status)", address, path, codes=(0, 1)) or 0)

    def publish(self, port: int, machine: Machine, target: int) -> None:
        """Forwards a loopback port of the host to a machine, like `docker run -p`."""
        argv = [sys.executable, str(Path(__file__).with_name("forward.py")), str(port), machine.address, str(target)]
        self._processes.append(_announced(self.command(argv)))


class Machine:
    def __init__(self, network: Network, name: str, address: str, layers: Sequence[Path], volumes: Sequence[Volume],
                 read_only: bool) -> None:
        self.name, self.address = name, address
        self.home = network.work / name
        # The files that differ from the layers.
        self.changes, root = self.home / "changes", self.home / "root"
        for folder in (self.changes, root, self.home / "overlay"):
            folder.mkdir(parents=True)
            folder.chmod(0o755)
        options = f"lowerdir={':'.join(map(str, layers))},upperdir={self.changes},workdir={self.home / 'overlay'}"
        steps = [["mount", "-t", "overlay", "-o", options, "overlay", str(root)], ["mount", "-t", "proc", "proc", f"{root}/proc"]]
        for volume in (Volume(network.hosts, "/etc/hosts", True), *volumes):
            target = f"{root}{volume.target}"
            steps += [["mkdir", "-p", target]] if volume.source.is_dir() else [["mkdir", "-p", os.path.dirname(target)], ["touch", target]]
            steps.append(["mount", "--bind", *(["-r"] if volume.read_only else []), str(volume.source), target])
        steps.append(["rm", "-f", f"{root}/etc/resolv.conf"])
        if read_only:
            steps.append(["mount", "-o", "remount,bind,ro", str(root)])
        steps.append(["hostname", name])
        unshare = ["unshare", "--mount", "--uts", "--net", "--pid", "--fork", "--kill-child"]
        self._holder = _hold(unshare, "; ".join(map(shlex.join, steps)), ["chroot", str(root)])
        (self.pid,) = _children(self._holder.pid)
        self._started: list[subprocess.Popen[bytes]] = []

    def login(self, user: User = ROOT) -> Session:
        return Session(self, user)

    def start(self, command: Sequence[str]) -> Server:
        """Starts a command of one of this machine's sessions in the background."""
        log = self.home / f"output-{len(self._started)}"
        with log.open("wb") as out, log.with_suffix(".err").open("wb") as err:
            self._started.append(process.start(command, stdin=subprocess.DEVNULL, stdout=out, stderr=err))
        return Server(self._started[-1], log)

    def halt(self) -> None:
        """Ends all processes of the machine."""
        if self._holder.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
        for running in (*self._started, self._holder):
            process.end(running, 0)


class Session(Shell):
    """Runs commands in a machine, as one user."""

    def __init__(self, machine: Machine, user: User) -> None:
        self._machine, self._user = machine, user

    def command(self, argv: Sequence[str]) -> list[str]:
        user = self._user
        enter = ["nsenter", f"--target={self._machine.pid}", "--mount", "--uts", "--net", "--pid", "--root", "--wd"]
        become = ["/usr/bin/setpriv", f"--reuid={user.uid}", f"--regid={user.gid}", "--clear-groups", "--no-new-privs"]
        variables = [f"{name}={value}" for name, value in {"PATH": PATH, **user.environment}.items()]
        return [*enter, *become, "/usr/bin/env", "-i", f"--chdir={user.directory}", *variables, *argv]

    def start(self, *argv: str) -> Server:
        return self._machine.start(self.command(argv))

    def write(self, path: str, text: str, mode: str = "644") -> None:
        self.run("sh", "-ec", 'cat >"$1.new"; chmod "$2" "$1.new"; mv "$1.new" "$1"', "sh", path, mode, stdin=text)


class Server:
    """A process in the background of a machine."""

    def __init__(self, running: subprocess.Popen[bytes], log: Path) -> None:
        self._running, self._log = running, log

    def output(self, stdout_only: bool = False) -> str:
        return self._log.read_text() + ("" if stdout_only else self._log.with_suffix(".err").read_text())

    def check_running(self) -> None:
        if self._running.poll() is not None:
            raise Failure(f"the server ended with code {self._running.returncode}{process.last_lines(self.output())}")

    def wait_for(self, text: str, stdout_only: bool = False) -> None:
        def has_printed() -> bool:
            self.check_running()
            return text in self.output(stdout_only)

        process.wait_until(has_printed, PATIENCE_S, f"{self._log} has {text!r}")

    def wait(self, code: int = 0) -> None:
        if process.end(self._running, 0, PATIENCE_S) or self._running.returncode != code:
            raise Failure(f"the server ended with code {self._running.returncode}, not {code}{process.last_lines(self.output())}")

    def stop(self) -> None:
        """Sends SIGTERM to the started process alone, as Docker and systemd do, and expects a clean end."""
        self.check_running()
        # nsenter does not pass signals on.
        (pid,) = _children(self._running.pid)
        os.kill(pid, signal.SIGTERM)
        self.wait()


def _hold(unshare: Sequence[str], setup: str, enter: Sequence[str] = ()) -> subprocess.Popen[bytes]:
    """Starts a process that keeps new namespaces alive until the caller ends."""
    return _announced([*unshare, "sh", "-ec", f"{setup}; exec {shlex.join(enter)} sh -c 'echo; exec cat'"])


def _announced(argv: Sequence[str]) -> subprocess.Popen[bytes]:
    """Starts a process, and waits for the empty line that says it is ready."""
    running = process.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if (line := running.stdout.readline()) != b"\n":
        raise Failure(f"{process.describe(argv)} failed{process.last_lines(line + running.communicate()[0])}")
    return running


def _children(pid: int) -> list[int]:
    return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
