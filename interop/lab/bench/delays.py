"""Delays system calls of a running server with strace, and changes its numbers of threads."""

from __future__ import annotations

import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path

from .. import process
from ..default_cluster import PATIENCE_S
from ..process import Failure
from ..tiering.admin import Admin

WRITES = "write,pwrite64,writev,pwritev,pwritev2"
# No request tells when a broker has resized a pool.
RESIZE_S = 0.5


@contextmanager
def delayed(pid: int, calls: str, milliseconds: float, files: Sequence[Path | str]) -> Iterator[None]:
    """Makes each of these calls wait if it uses one of the files. Fails if no call was delayed."""
    if not files:
        raise Failure(f"there are no files on which to delay {calls}")
    with tempfile.TemporaryDirectory(prefix="ottla-bench-") as home:
        trace, messages = Path(home, "trace"), Path(home, "messages")
        options = [f"--trace={calls}", f"--raw={calls}", "--signal=none", f"--inject={calls}:delay_enter={round(milliseconds * 1000)}"]
        with messages.open("wb") as errors:
            tracer = process.start(["strace", "-f", "-p", pid, "-o", trace, *options, *(f"--trace-path={it}" for it in files)],
                                   stdin=subprocess.DEVNULL, stderr=errors)

        def is_attached() -> bool:
            if tracer.poll() is not None:
                raise Failure(f"strace has ended. It needs root, or kernel.yama.ptrace_scope=0{process.last_lines(messages.read_bytes())}")
            return b" attached" in messages.read_bytes()

        try:
            process.wait_until(is_attached, PATIENCE_S, "strace has attached")
            yield
            is_attached()
        finally:
            process.end(tracer, signal.SIGINT)
        if b"DELAYED" not in trace.read_bytes():
            raise Failure(f"the server made no call of {calls} on {files[0]} or the other files")


def resize(address: str, setting: str, current: int, wanted: int) -> None:
    """Changes a number of threads on all brokers, in steps, since one change can at most double or halve it."""
    with closing(Admin(address, PATIENCE_S)) as admin:
        while True:
            current = min(max(wanted, (current + 1) // 2), current * 2)
            admin.configure_brokers({setting: str(current)})
            time.sleep(RESIZE_S)
            if current == wanted:
                return
