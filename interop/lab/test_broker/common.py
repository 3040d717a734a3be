"""Empty projects of an ordinary user, and the search for what a killed test runner has left in them. Needs Linux, for /proc.

Started as root, the projects use the first `python3`, `node` and `java` on the `PATH` that are outside root's home directory.
"""

from __future__ import annotations

import contextlib
import os
import pwd
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parents[3]
SOURCES = REPOSITORY / "packaging" / "test-broker"

Arguments = Sequence[str | Path]


class Failure(Exception):
    """A check has failed."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def passed(check: str) -> None:
    """Prints the line of a check that has passed."""
    print(f"ok  {check}", flush=True)


def built(dist: Path, pattern: str) -> Path:
    """The only file in `dist` that matches the glob `pattern`."""
    files = sorted(dist.glob(pattern))
    require(len(files) == 1, f"{dist} must have one file {pattern}, but has {[file.name for file in files]}")
    return files[0]


def wait_until(condition: Callable[[], object], seconds: float) -> bool:
    """Polls `condition`, and returns whether it has become true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    return True


class Project:
    """An empty project whose path has a space, with its own HOME and TMPDIR.

    Its commands run as `nobody` if this process is root. That user must be able to enter `work`, and to read the programs.
    """

    def __init__(self, work: Path, name: str = "my project") -> None:
        self.root = work.resolve() / name
        self.directory, self.home, self.tmp = self.root / "code", self.root / "home", self.root / "tmp"
        for directory in (self.directory, self.home, self.tmp):
            directory.mkdir(parents=True)
        self.user = pwd.getpwnam("nobody") if os.geteuid() == 0 else None
        # The environment of every command. It keeps the caller's settings of package registries, proxies and certificates.
        self.env = {key: value for key, value in os.environ.items()
                    if not key.startswith(("OTTLA_", "KAFKA_", "XDG_", "PYTHON", "PYTEST_", "PYENV_"))}
        self.env.update(HOME=str(self.home), TMPDIR=str(self.tmp), KAFKA_LISTENERS="nonsense")
        if self.user:
            path = [entry for entry in os.get_exec_path() if not Path(entry).is_relative_to(Path.home())]
            self.env.update(USER=self.user.pw_name, LOGNAME=self.user.pw_name, PATH=os.pathsep.join(path))
        self.give(self.root)

    def give(self, path: Path) -> None:
        """Makes the user the owner of `path`, which is below the project's root, and of everything in it."""
        require(path.is_relative_to(self.root), f"{path} is not in {self.root}")
        if self.user:
            for entry in (path, *path.rglob("*")):
                os.lchown(entry, self.user.pw_uid, self.user.pw_gid)

    def copy(self, source: Path, name: str | None = None) -> Path:
        """Copies a file or a directory into the project's directory. The name "." merges a directory with it."""
        target = self.directory / (name or source.name)
        self._make_parents(target)
        if source.is_dir():
            shutil.copytree(source, target, dirs_exist_ok=True, ignore=shutil.ignore_patterns("__pycache__"))
        else:
            shutil.copy(source, target)
        self.give(target)
        return target

    def write(self, name: str, text: str, mode: int = 0o644) -> Path:
        """Writes a file in the project's directory."""
        target = self.directory / name
        self._make_parents(target)
        target.write_text(text)
        target.chmod(mode)
        self.give(target)
        return target

    def _make_parents(self, path: Path) -> None:
        for parent in reversed(path.parents):
            if not parent.exists():
                parent.mkdir()
                self.give(parent)

    def start(self, args: Arguments, env: Mapping[str, str] | None = None, **options: Any) -> subprocess.Popen[str]:
        """Starts a command as the user, in a new session. `env` adds variables, and `options` are those of Popen."""
        options = {"cwd": self.directory, "stdin": subprocess.DEVNULL, **options}
        if self.user:
            options.update(user=self.user.pw_uid, group=self.user.pw_gid, extra_groups=[])
        return subprocess.Popen(args, env={**self.env, **(env or {})}, text=True, start_new_session=True, **options)

    def run(self, args: Arguments, env: Mapping[str, str] | None = None, *, status: int | None = 0, seconds: float = 600) -> str:
        """Runs a command as the user, and returns its output and errors. It must exit with `status`, or fail if that is None."""
        # A file, unlike a pipe, does not make this call wait for a child that the command has left.
        with tempfile.TemporaryFile("w+", errors="replace") as log:
            process = self.start(args, env, stdout=log, stderr=subprocess.STDOUT)
            try:
                code = process.wait(seconds)
                ending = f"exited with {code}"
            except subprocess.TimeoutExpired:
                code, ending = None, f"did not end within {seconds} s"
            finally:
                _end_group(process)
            log.seek(0)
            output = log.read()
        expected = code not in (0, None) if status is None else code == status
        require(expected, f"{shlex.join(map(str, args))} {ending}:\n{output[-8000:]}")
        return output

    def processes(self) -> dict[int, str]:
        """The command lines of the processes whose working directory or executable is in the project, by process id."""
        found = {}
        for entry in Path("/proc").glob("[0-9]*"):
            # The process has ended, or belongs to another user.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
                if any((entry / link).readlink().is_relative_to(self.root) for link in ("cwd", "exe")):
                    found[int(entry.name)] = (entry / "cmdline").read_text(errors="replace").replace("\0", " ").strip()
        return found

    def brokers(self) -> list[int]:
        """The process ids of the project's running `ottla test-broker` commands."""
        return [pid for pid, line in self.processes().items() if " test-broker " in f"{line} "]

    def broker_files(self) -> list[Path]:
        """The entries of the project's TMPDIR that a broker or a wrapper has created. Test runners leave files of their own."""
        return sorted(self.tmp.glob("*ottla*"))

    def require_nothing_left(self, seconds: float = 60) -> None:
        """Waits until the project has no process, and its TMPDIR no file of a broker."""
        clean = wait_until(lambda: not self.processes() and not self.broker_files(), seconds)
        require(clean, f"left behind: {self.processes()} {self.broker_files()}")

    @contextlib.contextmanager
    def running(self, args: Arguments, ready: Path, env: Mapping[str, str] | None = None,
                seconds: float = 300) -> Iterator[subprocess.Popen[str]]:
        """Starts a command, and waits until it has created the file `ready`. Kills its process group at the end."""
        ready.unlink(missing_ok=True)
        log = self.root / "running.log"
        with log.open("w") as output:
            process = self.start(args, env, stdout=output, stderr=subprocess.STDOUT)
        try:
            wait_until(lambda: ready.exists() or process.poll() is not None, seconds)
            require(ready.exists(), f"{shlex.join(map(str, args))} did not create {ready}:\n{log.read_text(errors='replace')[-8000:]}")
            yield process
        finally:
            _end_group(process)

    def kill_runner(self, args: Arguments, ready: Path, *, group: bool, env: Mapping[str, str] | None = None) -> None:
        """Sends SIGKILL to a test runner, or to its process group, and requires that nothing is left.

        The runner's test must start a broker, create the file `ready`, and then wait.
        """
        with self.running(args, ready, env) as runner:
            require(self.brokers() and self.broker_files(), f"no broker runs in {self.tmp}: {self.processes()}")
            (os.killpg if group else os.kill)(runner.pid, signal.SIGKILL)
            runner.wait()
            self.require_nothing_left()


def _end_group(process: subprocess.Popen[str]) -> None:
    """Kills what remains of the process group that `process` leads."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
