"""Clients that put a cluster into the states that the pages on groups and transactions show."""

from __future__ import annotations

import os
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager

from harness import PATIENCE, Cluster, eventually
from playwright.sync_api import Locator, Page

#: A name that breaks pages, links and shell commands that do not escape it.
AWKWARD = "a/../<img src=x onerror=alert(1)>'%2F?#&\"$(id)"


@contextmanager
def running(cluster: Cluster, tool: str, *arguments: str) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a tool in the background, and stops it cleanly."""
    quiet = subprocess.DEVNULL
    with subprocess.Popen(cluster.command(tool, *arguments), stdin=quiet, stdout=quiet) as process:
        try:
            yield process
        finally:
            process.terminate()


def run_shown(cluster: Cluster, line: str) -> str:
    """Runs a command line as the console shows it."""
    result = subprocess.run(
        ["bash", "-c", f'ottla() {{ "$OTTLA" "$@"; }}; {line}'],
        cwd=cluster.directory,
        env={**os.environ, "OTTLA": os.path.abspath(cluster.ottla)},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
        check=False,
    )
    assert result.returncode == 0, f"{line} failed:\n{result.stdout}{result.stderr}"
    return result.stdout


def shown_commands(page: Page) -> list[str]:
    """The command lines of the preview that `page` shows."""
    page.locator("#confirm").wait_for()
    return page.locator("#confirmation .command code").all_inner_texts()


def words_of(diagnosis: Locator) -> list[str]:
    """The words of a diagnosis, without the labels of its buttons."""
    diagnosis.wait_for()
    return " ".join(diagnosis.locator("p, code").all_text_contents()).split()


def reload_until(page: Page, part: Locator, count: int = 1) -> None:
    """Reloads `page` until `part` matches `count` elements."""

    def matches() -> bool:
        if part.count() != count:
            page.reload()
        return part.count() == count

    eventually(matches)


def call(cluster: Cluster, node: int, api: int, version: int, body: bytes) -> bytes:
    """Sends a request to the `node`th broker of a cluster without security. Returns what follows the correlation id."""
    request = struct.pack(">hhih", api, version, 1, 0) + body
    with socket.create_connection(("127.0.0.1", cluster.port + node), PATIENCE) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        with connection.makefile("rb") as stream:
            (size,) = struct.unpack(">i", stream.read(4))
            return stream.read(size)[4:]


@contextmanager
def streams_member(cluster: Cluster, group: str, topic: str) -> Iterator[None]:
    """Joins a streams group that reads `topic`, and leaves it. No tool is a streams client."""
    empty, null, no_tags = b"\x01", b"\x00", b"\x00"

    def text(value: str) -> bytes:
        return bytes([len(value) + 1]) + value.encode()

    def heartbeat(epoch: int, topology: bytes) -> None:
        body = no_tags + text(group) + text("member-1") + struct.pack(">ii", epoch, 0) + null * 2
        body += struct.pack(">i", 60_000) + topology + empty * 3 + text("process-1") + b"\xff" + empty + null * 2
        body += b"\x00" + no_tags
        # No error, or UNKNOWN_MEMBER_ID after the session has timed out.
        accepted = (b"\x00\x00", b"\x00\x19")
        eventually(lambda: any(call(cluster, node, 88, 0, body)[5:7] in accepted for node in range(cluster.nodes)))

    subtopology = text("0") + b"\x02" + text(topic) + empty * 5 + no_tags
    heartbeat(0, b"\x01" + struct.pack(">i", 0) + b"\x02" + subtopology + no_tags)
    yield
    heartbeat(-1, b"\xff")


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def leave_hanging_transaction(cluster: Cluster, topic: str, producer_id: int) -> None:
    """Writes a transactional record to partition 0 that no coordinator knows of, dated 20 minutes ago."""
    brokers = ["configs", "--alter", "--entity-type", "brokers", "--entity-default"]
    cluster.run(*brokers, "--add-config", "transaction.partition.verification.enable=false")
    written = int(time.time() * 1000) - 20 * 60_000
    record = bytes([14, 0, 0, 0, 1, 2]) + b"x" + bytes([0])
    checked = struct.pack(">hiqqqhii", 0x10, 0, written, written, producer_id, 0, 0, 1) + record
    batch = struct.pack(">qiibI", 0, 9 + len(checked), -1, 2, crc32c(checked)) + checked
    body = struct.pack(">h4shiih", 4, b"lost", -1, 10_000, 1, len(topic)) + topic.encode()
    body += struct.pack(">iii", 1, 0, len(batch)) + batch
    error = slice(14 + len(topic), 16 + len(topic))
    eventually(lambda: any(call(cluster, node, 0, 3, body)[error] == b"\0\0" for node in range(cluster.nodes)))
    cluster.run(*brokers, "--delete-config", "transaction.partition.verification.enable")
