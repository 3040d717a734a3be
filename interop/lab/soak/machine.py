"""Disks that can lose power or fill up, and a loopback interface that can drop a node's packets.

Both exist only in namespaces of this process, so the machine's own mounts and packet filter never change.
"""

from __future__ import annotations

import errno
import fcntl
import os
import shutil
import struct
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

from .. import process
from ..process import Failure
from .waiting import PATIENCE_S

# XFS and ext4 have the same numbers.
IOC_SHUTDOWN = 0x8004587D
GOING_FLAGS_NOLOGFLUSH = 2
DISK_BYTES = 1 << 30
MKFS = {"ext4": ["-m0", "-E", "lazy_journal_init"], "xfs": [], "btrfs": []}
# Each node runs with this group id plus its node id, by which the filter recognizes the connections that it opens.
FIRST_GROUP = 61000
FILTER = """\
add table ip soak
add chain ip soak owners { type filter hook output priority 0; }
add chain ip soak silence { type filter hook input priority 0; }
"""


class Disk:
    """A file system image on a loop device."""

    def __init__(self, path: Path, kind: str = "xfs") -> None:
        self._path, self._image = path, path.with_suffix(".img")
        path.mkdir(parents=True)
        with self._image.open("wb") as file:
            file.truncate(DISK_BYTES)
        _run(f"mkfs.{kind}", "-q", *MKFS[kind], self._image)
        self._mount()

    def cut_power(self) -> None:
        """Drops everything that is not synced. The disk is unusable until `restore_power`."""
        self._require_mounted()
        descriptor = os.open(self._path, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, IOC_SHUTDOWN, struct.pack("I", GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(descriptor)

    def restore_power(self) -> None:
        _run("umount", self._path)
        self._mount()

    def fill(self, leave: int = 0) -> None:
        """Takes all free blocks but `leave` bytes. Other writers find the disk full only if that is 0."""
        self._require_mounted()
        with (self._path / "filler").open("ab") as file:
            if leave:
                _run("sync", "--file-system", self._path)
                os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self._path).free - leave)
                return
            size = DISK_BYTES
            while size >= 4096:
                try:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    size //= 2

    def free(self) -> None:
        (self._path / "filler").unlink(missing_ok=True)

    def close(self) -> None:
        """Replaces the mount and its image with an ordinary directory that has the same files."""
        copy = self._path.with_suffix(".copy")
        try:
            self.free()
            _run("cp", "-a", "--sparse=always", self._path, copy)
        finally:
            _run("umount", "--lazy", self._path)
        copy.replace(self._path)
        self._image.unlink()

    def _mount(self) -> None:
        _run("mount", "-o", "loop", self._image, self._path)

    def _require_mounted(self) -> None:
        # Otherwise the fault would hit the file system that holds the mount point.
        if not self._path.is_mount():
            raise Failure(f"{self._path} is not mounted")


def isolate(home: Path, ids: Iterable[int]) -> dict[str, str]:
    """Enters new namespaces, before any thread starts. Returns the reasons for which `disks` or `filter` are unavailable."""
    steps: dict[str, Callable[[], None]] = {"disks": lambda: _isolate_disks(home), "filter": lambda: _isolate_network(ids)}
    if sys.platform != "linux" or os.geteuid() != 0:
        return dict.fromkeys(steps, "needs root on Linux")
    missing = {}
    for name, step in steps.items():
        try:
            step()
        except (Failure, OSError) as error:
            missing[name] = str(error)
    return missing


def silence(id: int, ports: Iterable[int]) -> None:
    """Drops all packets from and to a node, including the resets of its closed ports."""
    listed = ",".join(map(str, ports))
    matches = (f"ct mark {id}", f"tcp sport {{ {listed} }}", f"tcp dport {{ {listed} }}")
    _run("nft", "\n".join(f"add rule ip soak silence {match} drop" for match in matches))


def end_silence() -> None:
    _run("nft", "flush chain ip soak silence")


def isolate_mounts() -> None:
    """Moves the calling thread into a mount namespace of its own."""
    try:
        os.unshare(os.CLONE_NEWNS)
    except OSError as error:
        raise Failure(f"unshare failed: {error.strerror}") from None
    _run("mount", "--make-rprivate", "/")


def _isolate_disks(home: Path) -> None:
    isolate_mounts()
    disk, unsynced = Disk(home / "probe"), home / "probe" / "unsynced"
    try:
        unsynced.write_text("data")
        disk.cut_power()
        disk.restore_power()
        if unsynced.exists() and unsynced.read_text() == "data":
            raise Failure("a power cut keeps unsynced data")
    finally:
        disk.close()
        shutil.rmtree(home / "probe")


def _isolate_network(ids: Iterable[int]) -> None:
    # Without `ip`, the new namespace would have no working interface.
    _run("ip", "-Version")
    os.unshare(os.CLONE_NEWNET)
    _run("ip", "link", "set", "lo", "up")
    rules = (f"add rule ip soak owners ct direction original meta skgid {FIRST_GROUP + id} ct mark set {id}" for id in ids)
    _run("nft", FILTER + "\n".join(rules))


def _run(*argv: object) -> None:
    process.run(argv, PATIENCE_S)
