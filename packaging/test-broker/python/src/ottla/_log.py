"""A broker's log, which stays readable after the broker has removed its files."""

from __future__ import annotations

import os
import threading
import weakref
from pathlib import Path


class Log:
    """An open file until `close`, and then its content in memory."""

    def __init__(self, path: Path) -> None:
        self._descriptor = os.open(path, os.O_RDONLY)
        self._close = weakref.finalize(self, os.close, self._descriptor)
        # Other exit handlers may still stop the broker and read the log.
        self._close.atexit = False
        self._content: bytes | None = None
        self._lock = threading.RLock()

    def size(self) -> int:
        with self._lock:
            return os.fstat(self._descriptor).st_size if self._content is None else len(self._content)

    def read(self, start: int = 0) -> bytes:
        with self._lock:
            return os.pread(self._descriptor, max(self.size() - start, 0), start) if self._content is None else self._content[start:]

    def close(self) -> None:
        with self._lock:
            self._content = self.read()
            self._close()
