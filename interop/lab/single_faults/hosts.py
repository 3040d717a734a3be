"""Three hosts on a private bridge, each with its own network namespace and its own data disk.

The bridge, its packet filter and the clients are in a fourth namespace, which has no route to anything else. Each disk is
mounted only in its host's mount namespace. So the caller's interfaces, routes, rules and mounts never change.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from .. import process
from ..default_cluster import IDS, PATIENCE_S, Place
from ..process import Failure, Skipped

# Reserved for documentation.
SUBNET = "192.0.2"
CLIENT = 100
DISK_BYTES = 4 << 30
FILTER = """\
add table bridge faults
add chain bridge faults between_hosts { type filter hook forward priority 0; }
add chain bridge faults to_clients { type filter hook input priority 0; }
add chain bridge faults from_clients { type filter hook output priority 0; }
"""
HUB = f"""\
ip link set lo up
ip link add hub type bridge
ip address add {SUBNET}.{CLIENT}/24 dev hub
ip link set hub up
nft "$1"
echo
exec cat
"""
# The shell thaws and unmounts the disk when its input ends, so also if the scenario is killed. Unmounting detaches the
# loop device. fsfreeze acts on whichever file system holds its path, so it runs only here, and only on the mount point.
HOST = """\
mount -o loop,noinit_itable "$1" "$2"
trap 'set +e; mountpoint -q "$2" && fsfreeze --unfreeze "$2" 2>/dev/null; umount --lazy "$2"' EXIT
trap exit HUP INT PIPE TERM
echo
while read -r action; do
  mountpoint -q "$2"
  fsfreeze "--$action" "$2"
  echo
done
"""


def require() -> None:
    """Raises Skipped unless this machine can stage the faults."""
    if sys.platform != "linux" or os.geteuid() != 0:
        raise Skipped("namespaces and loop devices need root on Linux")
    for tool in ("unshare", "nsenter", "ip", "nft", "losetup", "mkfs.ext4", "mountpoint", "fsfreeze"):
        if shutil.which(tool) is None:
            raise Skipped(f"no {tool} on the PATH")
    for what, argv in {
        "no network namespace with a bridge and nftables": ["unshare", "--net", "--mount", "sh", "-ec", HUB, "sh", FILTER],
        "no free loop device": ["sh", "-ec", 'test -b "$(losetup --find)"'],
    }.items():
        try:
            process.run(argv, PATIENCE_S)
        except Failure as failure:
            raise Skipped(f"{what}: {str(failure).splitlines()[-1].strip()}") from None


class Keeper:
    """A shell that keeps new namespaces alive until its input ends. It confirms each step with an empty line."""

    def __init__(self, namespaces: Sequence[str], script: str, *args: object) -> None:
        argv = ["unshare", *namespaces, "sh", "-ec", script, "sh", *args]
        self._shell = process.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0)
        self._confirm()
        self.pid: int = self._shell.pid
        self.enter = ["nsenter", f"--target={self.pid}", *namespaces]

    def tell(self, action: str) -> None:
        self._shell.stdin.write(f"{action}\n".encode())
        self._confirm()

    def close(self) -> None:
        self._shell.stdin.close()
        process.end(self._shell, 0, PATIENCE_S)

    def _confirm(self) -> None:
        if (line := self._shell.stdout.readline()) != b"\n":
            raise Failure(f"a test host failed{process.last_lines(line + self._shell.communicate()[0])}")


class Hosts:
    def __init__(self, stack: ExitStack, home: Path) -> None:
        """Creates the hosts, and moves the calling thread into the clients' namespace, until `stack` is closed."""
        self._hub = stack.enter_context(closing(Keeper(["--net"], HUB, FILTER)))
        self._hosts: dict[int, Keeper] = {}
        self.places: dict[int, Place] = {}
        for id in IDS:
            image, mount, address = home / f"disk-{id}.img", home / f"disk-{id}", f"{SUBNET}.{id}"
            mount.mkdir(parents=True)
            with image.open("wb") as file:
                file.truncate(DISK_BYTES)
            process.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init,lazy_journal_init", image], PATIENCE_S)
            host = self._hosts[id] = stack.enter_context(closing(Keeper(["--net", "--mount"], HOST, image, mount)))
            plug = f"ip link add port{id} type veth peer name eth0 netns {host.pid}; ip link set port{id} master hub up"
            process.run([*self._hub.enter, "sh", "-ec", plug], PATIENCE_S)
            configure = f"ip link set lo up; ip address add {address}/24 dev eth0; ip link set eth0 up"
            process.run([*host.enter, "sh", "-ec", configure], PATIENCE_S)
            self.places[id] = Place(f"{address}:9092", f"{address}:9093", f"{address}:9644", mount / "data", host.enter)
        stack.enter_context(_in_network_of(self._hub.pid))

    @contextmanager
    def without_links(self, id: int, peers: Iterable[int]) -> Iterator[None]:
        """Drops all IP packets between a host and its `peers`, which may include CLIENT."""
        rules = []
        for peer in peers:
            one, other = f"{SUBNET}.{id}", f"{SUBNET}.{peer}"
            there, back = ("to_clients", "from_clients") if peer == CLIENT else ("between_hosts", "between_hosts")
            rules.append(f"add rule bridge faults {there} ip saddr {one} ip daddr {other} drop")
            rules.append(f"add rule bridge faults {back} ip saddr {other} ip daddr {one} drop")
        process.run([*self._hub.enter, "nft", "\n".join(rules)], PATIENCE_S)
        try:
            yield
        finally:
            process.run([*self._hub.enter, "nft", "flush table bridge faults"], PATIENCE_S)

    @contextmanager
    def with_frozen_disk(self, id: int) -> Iterator[None]:
        """Blocks all writes to a host's data disk."""
        try:
            self._hosts[id].tell("freeze")
            yield
        finally:
            self._hosts[id].tell("unfreeze")


@contextmanager
def _in_network_of(pid: int) -> Iterator[None]:
    """Moves the calling thread into a process's network namespace. The threads and processes that it starts inherit that."""
    with open("/proc/thread-self/ns/net") as own, open(f"/proc/{pid}/ns/net") as other:
        os.setns(other, os.CLONE_NEWNET)
        try:
            yield
        finally:
            os.setns(own, os.CLONE_NEWNET)
