"""Child processes: each bounded in time, each ended by its own id, none left behind."""

import itertools
import os
import secrets
import signal
import socket
import subprocess
import time
from contextlib import contextmanager


class Failure(Exception):
    """Something that had to hold did not."""


class Skipped(Exception):
    """Something that the machine lacks, in words for the table."""


_live = set()
# Below the ports that the system hands out, which another socket could get before a server starts or restarts.
_PORTS = range(12000, 30000)
_port_numbers = itertools.count(secrets.randbelow(len(_PORTS)))


def start(argv, **options):
    """Starts a process in a session of its own, known to `end_all`."""
    try:
        process = subprocess.Popen([str(arg) for arg in argv], start_new_session=True, **options)
    except FileNotFoundError as error:
        raise Failure(f"there is no {error.filename}") from None
    _live.add(process)
    return process


def end(process, how=signal.SIGTERM, wait_s=30):
    """Signals a process, waits, and kills it (with what it started) when it does not end."""
    if process.poll() is None:
        process.send_signal(how)
    try:
        process.wait(wait_s)
        late = False
    except subprocess.TimeoutExpired:
        _kill_session(process)
        late = True
    _live.discard(process)
    return late


def end_all():
    for process in list(_live):
        if process.poll() is None:
            _kill_session(process)
        _live.discard(process)


def _kill_session(process):
    try:
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass
    process.wait(10)


def run(argv, timeout_s, stdin=subprocess.DEVNULL, stdout=None, env=None, cwd=None, codes=(0,)):
    """Runs to the end and gives stdout as text (or fills the file `stdout`); Failure unless the code is expected."""
    process = start(argv, stdin=stdin, stdout=stdout or subprocess.PIPE, stderr=subprocess.PIPE, env=env, cwd=cwd)
    try:
        out, err = process.communicate(timeout=timeout_s)
    except subprocess.TimeoutExpired:
        _kill_session(process)
        out, err = process.communicate()
        raise Failure(f"{describe(argv)} did not end within {timeout_s} s{last_lines(err)}") from None
    finally:
        if process.poll() is None:
            _kill_session(process)
        _live.discard(process)
    if process.returncode not in codes:
        raise Failure(f"{describe(argv)} ended with code {process.returncode}{last_lines(err or out)}")
    return (out or b"").decode("utf-8", "replace")


def describe(argv):
    """The command in one short line."""
    words = [os.path.basename(str(argv[0]))] + [str(word) for word in argv[1:]]
    line = " ".join(words)
    return line if len(line) < 160 else line[:157] + "..."


def last_lines(text, count=6):
    if isinstance(text, bytes):
        text = text.decode("utf-8", "replace")
    lines = [line for line in (text or "").splitlines() if line.strip()]
    return "".join("\n      " + line[:300] for line in lines[-count:])


def wait_until(condition, timeout_s, what, every_s=0.1):
    """Asks until the condition gives something true, and gives that."""
    deadline = time.monotonic() + timeout_s
    while True:
        answer = condition()
        if answer:
            return answer
        if time.monotonic() > deadline:
            raise Failure(f"{what}: not within {timeout_s} s")
        time.sleep(every_s)


def free_port():
    """A loopback port that nobody listens on now, and that no recent call has returned."""
    for _ in _PORTS:
        port = _PORTS[next(_port_numbers) % len(_PORTS)]
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise Failure(f"no loopback port in {_PORTS} can be bound")


@contextmanager
def lowered_on_exit(server):
    """Starts a server for the block and stops it after, whatever happened."""
    server.start()
    try:
        yield server
    finally:
        server.stop()
