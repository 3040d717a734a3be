"""One `ottla test-broker` process.

Responsible for its pipes, the matching of answers to requests, and its end. Not responsible for the meaning of options or requests.

I1  Only the process that has started the broker holds the broker's standard input, so the broker ends with that process.
I2  Every wait has a deadline.
I3  An unexpected exit is raised by every request, and by `stop` only if no request has raised it.
"""

from __future__ import annotations

import atexit
import json
import os
import selectors
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Mapping, Sequence
from typing import IO, Any, cast

from . import _binary
from ._types import BrokerError

PROTOCOL = 1

# The time beyond the command's own limit, so that its more exact error arrives first.
GRACE_SECONDS = 10.0

# The processes that have not been stopped. The references keep the garbage collector from closing their pipes.
_running: set[Process] = set()
# The lock that keeps a fork from happening while a pipe is open but not in `_running`.
_fork_lock = threading.RLock()


class Process:
    def __init__(self, options: Sequence[str], timeout: int) -> None:
        self._binary = _binary.find()
        self._seconds = timeout + GRACE_SECONDS
        self._owner = os.getpid()
        self._lock = threading.Lock()
        self._unsent, self._received = bytearray(), bytearray()
        self._last_request = self._last_answer = 0
        self._ready = self._stopping = self._exit_raised = False
        # A file, since a pipe that nobody reads would block the broker.
        self._errors = tempfile.TemporaryFile()  # noqa: SIM115
        with _fork_lock:
            try:
                self._child = subprocess.Popen([self._binary, "test-broker", *options], bufsize=0,
                                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._errors)
            except OSError as error:
                self._errors.close()
                raise BrokerError(_binary.explain_exec_error(self._binary, error)) from None
            self._stdin, self._stdout = cast("IO[bytes]", self._child.stdin), cast("IO[bytes]", self._child.stdout)
            _running.add(self)
        os.set_blocking(self._stdin.fileno(), False)

    @property
    def pid(self) -> int:
        return self._child.pid

    @property
    def is_ours(self) -> bool:
        """False in a forked child of the process that has started the broker."""
        return self._owner == os.getpid()

    def first_line(self) -> dict[str, Any]:
        with self._lock:
            line = self._read("start")
        if line.get("protocol") != PROTOCOL:
            raise BrokerError(f"{self._binary} speaks protocol {line.get('protocol')}, but this package only {PROTOCOL}. "
                              "Use the package and the binary of the same release.")
        self._ready = True
        return line

    def request(self, command: str, arguments: Mapping[str, object]) -> dict[str, Any]:
        """Sends a request without the arguments that are None, and returns its successful answer."""
        if not self.is_ours:
            raise BrokerError(f"Only process {self._owner}, which has started the broker, can control it. This is a fork of it.")
        if not self._lock.acquire(timeout=2 * self._seconds):
            raise BrokerError(f"The broker did not get {command} within {2 * self._seconds:g} s, because it is busy with other calls.")
        try:
            if self._stopping:
                raise BrokerError("The broker has been stopped.")
            number = self._last_request + 1
            request = {"id": number, "command": command, **{key: value for key, value in arguments.items() if value is not None}}
            line = json.dumps(request).encode() + b"\n"
            self._last_request = number
            self._unsent += line
            while True:
                answer = self._read(f"answer {command}")
                # Answers come in order, and that to an unreadable request has no id. Earlier ones are those of interrupted calls.
                self._last_answer = answer.get("id") or self._last_answer + 1
                if self._last_answer == number:
                    break
        finally:
            self._lock.release()
        if not answer["ok"]:
            raise BrokerError(f"{command}: {answer['error']}")
        return answer

    def stop(self) -> None:
        """Ends the broker, and waits for it. Does nothing in a forked child, or a second time."""
        with _fork_lock:
            if self._stopping or not self.is_ours:
                return
            self._stopping = True
        # A signal, since another thread may be using the pipe, and a fork by C code may hold a copy of it.
        self._child.terminate()
        try:
            hung = not self._wait()
            # The exit has woken any call that holds the lock, unless a signal handler has interrupted that call to get here.
            locked = self._lock.acquire(timeout=GRACE_SECONDS)
            try:
                if hung and self._ready:
                    raise BrokerError(f"The broker did not stop within {self._seconds:g} s, and was killed.")
                if self._child.returncode != 0 and self._ready and not self._exit_raised:
                    raise self._exit_error()
            finally:
                if locked:
                    self._lock.release()
        finally:
            self._close()

    def _wait(self) -> bool:
        """Waits for the exit, and returns False if the broker had to be killed."""
        try:
            self._child.wait(self._seconds)
            return True
        except subprocess.TimeoutExpired:
            self._child.kill()
        try:
            self._child.wait(GRACE_SECONDS)
        except subprocess.TimeoutExpired:
            raise BrokerError(f"The broker, process {self.pid}, did not end after SIGKILL.") from None
        return False

    def _close(self) -> None:
        with _fork_lock:
            for file in (self._stdin, self._stdout, self._errors):
                file.close()
            _running.discard(self)

    def _read(self, action: str) -> dict[str, Any]:
        """Writes what is unsent, until a line has arrived."""
        deadline = time.monotonic() + self._seconds
        while (end := self._received.find(b"\n")) < 0:
            if not self._transfer(deadline - time.monotonic()):
                raise BrokerError(f"The broker did not {action} within {self._seconds:g} s.")
        line = bytes(self._received[:end])
        del self._received[:end + 1]
        try:
            value = json.loads(line)
        except ValueError:
            value = None
        if not isinstance(value, dict):
            raise BrokerError(f"{self._binary} has printed {line[:200]!r}, which is not a JSON object.")
        return value

    def _transfer(self, seconds: float) -> bool:
        """Reads or writes once, and returns False if neither was possible in time."""
        with selectors.DefaultSelector() as selector:
            selector.register(self._stdout, selectors.EVENT_READ)
            if self._unsent:
                selector.register(self._stdin, selectors.EVENT_WRITE)
            ready = [key.fileobj for key, _ in selector.select(seconds)] if seconds > 0 else []
        if self._stdout in ready:
            data = os.read(self._stdout.fileno(), 1 << 16)
            self._received += data
            if not data:
                self._wait()
                raise self._exit_error()
        elif ready:
            try:
                del self._unsent[:os.write(self._stdin.fileno(), self._unsent)]
            except BrokenPipeError:
                # The broker has exited, which the end of its output reports next.
                self._unsent.clear()
        return bool(ready)

    def _exit_error(self) -> BrokerError:
        code = self._child.returncode
        if self._stopping and code == 0:
            return BrokerError("The broker has been stopped.")
        self._exit_raised = True
        self._errors.seek(0)
        errors = self._errors.read().decode(errors="replace").strip()[-4000:]
        names = {-number: number.name for number in signal.Signals}
        ending = f"was killed by {names[code]}" if code in names else f"exited with code {code}"
        if self._ready:
            return BrokerError(f"The broker has died: it {ending}. {errors}".strip())
        cause = errors if code == 1 and errors else f"{self._binary} {ending}. {errors}".strip()
        return BrokerError(_binary.explain_loader_error(self._binary, errors) or f"The broker did not start: {cause}")

    def _forget(self) -> None:
        """Drops a forked child's copies of the pipes."""
        self._close()
        # The broker is not a child of this process. Popen notices that here, and then does not warn that it still runs.
        self._child.poll()


def _after_fork_in_child() -> None:
    _fork_lock.release()
    for process in list(_running):
        process._forget()


@atexit.register
def _stop_all() -> None:
    """Makes the exit wait for the removal of the brokers' files. After an error, the other brokers end with their pipes."""
    for process in list(_running):
        process.stop()


# Windows has no fork, and must get as far as the error of `_binary.find`.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_fork_lock.acquire, after_in_parent=_fork_lock.release, after_in_child=_after_fork_in_child)
