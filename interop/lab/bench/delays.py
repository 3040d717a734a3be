"""Delays system calls of a running server with strace, and changes its numbers of threads."""

from __future__ import annotations

import os
import re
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
from ..servers import OttlaNode
from ..tiering.admin import Admin

WRITES = "write,pwrite64,writev,pwritev,pwritev2"
READS, SYNCS, SENDS = "read,pread64,preadv,preadv2,sendfile", "fsync,fdatasync", "write,writev,sendto,sendmsg"
MAX_PROCESSORS = 64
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


def start_with_processors(node: OttlaNode, count: int) -> None:
    """Starts Ottla with the threads of a machine that has `count` processors. A cgroup's CPU quota still limits them."""
    mask = ((1 << count) - 1).to_bytes(MAX_PROCESSORS // 8, "little").hex()
    node.run_through(["strace", "-D", "-f", "-I2", "-o", os.devnull, "--trace=sched_getaffinity", f"--inject=sched_getaffinity:poke_exit=@arg3={mask}"])
    node.start(PATIENCE_S)

    def tracer() -> int:
        return int(re.findall(r"TracerPid:\s*(\d+)", Path(f"/proc/{node.pid}/status").read_text())[0])

    # A process has only one tracer, and `delayed` needs its own.
    if not (pid := tracer()):
        raise Failure(f"strace has not attached{process.last_lines(node.log.read_bytes())}")
    os.kill(pid, signal.SIGTERM)
    process.wait_until(lambda: not tracer(), PATIENCE_S, "strace has detached")


def resize(address: str, setting: str, current: int, wanted: int) -> None:
    """Changes a number of threads on all brokers, in steps, since one change can at most double or halve it."""
    with closing(Admin(address, PATIENCE_S)) as admin:
        while True:
            current = min(max(wanted, (current + 1) // 2), current * 2)
            admin.configure_brokers({setting: str(current)})
            time.sleep(RESIZE_S)
            if current == wanted:
                return
