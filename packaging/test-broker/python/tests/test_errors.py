"""Each way to fail gives one error, which names the cause."""

from __future__ import annotations

import os
import re
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ottla import Broker, BrokerError, _binary, _process


def refusal(**options: Any) -> str:
    """The message of a start that fails. It must be one line, without a chain of other errors."""
    with pytest.raises(BrokerError) as caught:
        Broker(**options).start()
    assert caught.value.__context__ is None or caught.value.__suppress_context__
    assert "\n" not in str(caught.value)
    assert not _process._running
    return str(caught.value)


@pytest.fixture
def other(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """An executable copy of the binary, which OTTLA_BINARY names."""
    path = tmp_path / "ottla"
    path.write_bytes(_binary.find().read_bytes())
    path.chmod(0o755)
    monkeypatch.setenv("OTTLA_BINARY", str(path))
    yield path
    path.unlink(missing_ok=True)


@pytest.mark.parametrize("options, cause", [
    ({"settings": {"num.partitons": 3}}, "num.partitons"),
    ({"settings": {"num.partitions": "many"}}, "num.partitions"),
    ({"settings": {"listeners": "PLAINTEXT://127.0.0.1:0"}}, "listeners"),
    ({"topics": ["no spaces"]}, "no spaces"),
    ({"nodes": 10}, "nodes"),
])
def test_a_wrong_option(options: dict[str, Any], cause: str) -> None:
    assert re.match(f"The broker did not start: .*{cause}", refusal(**options))


def test_an_argument_of_the_wrong_type() -> None:
    with pytest.raises(TypeError, match=r"such as \['orders'\]"):
        Broker(topics="orders")
    with pytest.raises(TypeError, match=r"such as \[9092\]"):
        Broker(ports=9092)  # type: ignore[arg-type]
    with pytest.raises(TypeError, match="log.cleanup.policy must be a string"):
        Broker(settings={"log.cleanup.policy": ["compact"]})  # type: ignore[dict-item]


def test_a_taken_port() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        assert re.search(f"{port}.*in use", refusal(ports=[port]))


def test_an_unsupported_platform() -> None:
    # shutil and subprocess choose their own imports by the platform, so they come first.
    script = "import os, shutil, subprocess, sys; sys.platform = 'win32'; del os.fork, os.register_at_fork; import ottla; ottla.Broker().start()"
    errors = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, timeout=60, check=False).stderr
    assert errors.count("Traceback") == 1 and "Ottla runs on Linux and macOS, not on win32" in errors


def test_a_missing_binary(other: Path) -> None:
    other.unlink()
    assert refusal() == f"OTTLA_BINARY is {other}, which is not a file."


def test_a_lost_execute_bit(other: Path) -> None:
    other.chmod(0o644)
    assert "is not executable. Run `chmod +x`" in refusal()


@pytest.mark.parametrize("old, new, cause", [
    (b"/ld-linux-", b"/ld-other-", "needs the loader of glibc"),
    (b"GLIBC_2.17\0", b"GLIBC_9.99\0", "needs a newer glibc"),
    (b"libgcc_s.so.1\0", b"libnone_.so.1\0", "needs a library that this system lacks.*libnone_"),
    (b"\x7fELF", b"\xcf\xfa\xed\xfe", "was not built for linux"),
], ids=["loader", "glibc", "library", "format"])
def test_a_binary_for_another_system(other: Path, old: bytes, new: bytes, cause: str) -> None:
    other.write_bytes(other.read_bytes().replace(old, new, 1))
    assert re.search(cause, refusal())


def test_a_noexec_directory(other: Path) -> None:
    # The mount exists only in the namespace of this one command.
    script = 'mount -t tmpfs -o noexec tmpfs "$1" && cp "$2" "$1" && OTTLA_BINARY="$1/ottla" "$3" -c "import ottla; ottla.Broker().start()"'
    (directory := other.with_name("noexec")).mkdir()
    errors = subprocess.run(["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh", directory, other, sys.executable],
                            capture_output=True, text=True, timeout=60, check=False).stderr
    assert errors.count("Traceback") == 1 and "is on a file system that is mounted noexec" in errors, errors


@pytest.mark.parametrize("script, cause", [
    ("""echo '{"protocol": 2}'; exec cat""", "speaks protocol 2, but this package only 1"),
    ("echo Welcome; exec cat", "has printed b'Welcome', which is not a JSON object"),
    ("kill -ABRT $$", "did not start: .* was killed by SIGABRT"),
    ("exec cat", "did not start within 2 s"),
], ids=["protocol", "text", "crash", "silence"])
def test_a_binary_that_does_not_follow_the_protocol(other: Path, monkeypatch: pytest.MonkeyPatch, script: str, cause: str) -> None:
    monkeypatch.setattr(_process, "GRACE_SECONDS", 1)
    other.write_text(f"#!/bin/sh\nulimit -c 0\n{script}\n")
    assert re.search(cause, refusal(timeout=1 if "within" in cause else 60))


def test_a_broker_that_has_died() -> None:
    with Broker() as noticed:
        os.kill(noticed.pid, signal.SIGKILL)
        for _ in range(2):
            with pytest.raises(BrokerError, match="^The broker has died: it was killed by SIGKILL.$"):
                noticed.describe()
    with pytest.raises(BrokerError, match="has died"), Broker() as unnoticed:
        os.kill(unnoticed.pid, signal.SIGKILL)
    # The next broker removes the files.
    Broker().start().stop()
    assert not noticed.directory.exists() and not unnoticed.directory.exists()


def test_calls_in_the_wrong_state() -> None:
    broker = Broker()
    with pytest.raises(BrokerError, match="has not been started"):
        print(broker.bootstrap_servers)
    with broker.start(), pytest.raises(BrokerError, match="running already"):
        broker.start()
    with pytest.raises(BrokerError, match="is not running"):
        broker.reset()
    broker.stop()


def test_a_bad_request_leaves_the_broker_usable(kafka_broker: Broker) -> None:
    with pytest.raises(BrokerError, match="^kill_node: "):
        kafka_broker.kill_node("one")  # type: ignore[arg-type]
    with pytest.raises(BrokerError, match="^fail_next: .*NO_SUCH_ERROR"):
        kafka_broker.fail_next("Produce", "NO_SUCH_ERROR")
    with pytest.raises(BrokerError, match="^create_topic: "):
        kafka_broker.create_topic("x" * (2 << 20))
    assert kafka_broker.pending_faults() == 0


@pytest.mark.parametrize("name, value", [("directory", ""), ("secure", "false")])
def test_a_value_from_an_environment_variable(name: str, value: Any) -> None:
    with pytest.raises((TypeError, ValueError), match=name):
        Broker(**{name: value})
