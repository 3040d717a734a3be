"""Threads, forks, interruptions and exits."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from ottla import Broker, BrokerError, _process


def python(script: str) -> str:
    """The output of a script that must succeed without a warning."""
    done = subprocess.run([sys.executable, "-X", "dev", "-c", textwrap.dedent(script)], capture_output=True, text=True, timeout=120, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.strip()


@contextlib.contextmanager
def paused(broker: Broker) -> Iterator[None]:
    os.kill(broker.pid, signal.SIGSTOP)
    os.waitpid(broker.pid, os.WUNTRACED)
    try:
        yield
    finally:
        os.kill(broker.pid, signal.SIGCONT)


def test_a_broker_outlives_the_thread_that_started_it() -> None:
    with ThreadPoolExecutor(1) as pool:
        broker = pool.submit(Broker(topics=["t"]).start).result()
    with broker:
        assert broker.leader("t") == 1


def test_each_thread_gets_its_own_answers(kafka_broker: Broker) -> None:
    def ask(number: int) -> None:
        with pytest.raises(BrokerError, match=f"missing-{number}-topic"):
            kafka_broker.run_retention(f"missing-{number}-topic")
        assert kafka_broker.pending_faults() == 0

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(ask, range(200)))


@pytest.mark.parametrize("name", ["x", "x" * 500_000], ids=["while reading", "while writing"])
def test_the_answer_to_an_interrupted_call_is_skipped(kafka_broker: Broker, name: str) -> None:
    previous = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        with paused(kafka_broker), pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.2)
            kafka_broker.run_retention(name)
    finally:
        signal.signal(signal.SIGALRM, previous)
    assert kafka_broker.pending_faults() == 0


def test_no_call_waits_forever(monkeypatch: pytest.MonkeyPatch) -> None:
    broker = Broker().start()
    with monkeypatch.context() as patch, paused(broker), pytest.raises(BrokerError, match="did not answer leader within 0.2 s"):
        patch.setattr(broker._process, "_seconds", 0.2)
        broker.leader("missing")
    assert broker.pending_faults() == 0

    monkeypatch.setattr(broker._process, "_seconds", 0.2)
    os.kill(broker.pid, signal.SIGSTOP)
    os.waitpid(broker.pid, os.WUNTRACED)
    with pytest.raises(BrokerError, match="did not stop within 0.2 s, and was killed"):
        broker.stop()
    assert not _process._running
    Broker().start().stop()
    assert not broker.directory.exists()


def test_a_stop_ends_the_calls_of_other_threads() -> None:
    def ask() -> None:
        while True:
            broker.describe()

    with ThreadPoolExecutor(4) as pool:
        with Broker() as broker:
            calls = [pool.submit(ask) for _ in range(4)]
            broker.create_topic("meanwhile")
        for call in calls:
            with pytest.raises(BrokerError, match="has been stopped|is not running"):
                call.result(60)


def test_a_forked_child_neither_controls_nor_stops_the_broker() -> None:
    assert python("""
        import os, sys, ottla
        with ottla.Broker(topics=["t"]) as broker:
            if os.fork() == 0:
                try:
                    broker.reset()
                except ottla.BrokerError as error:
                    print("This is a fork" in str(error), flush=True)
                with ottla.Broker() as own:
                    print(own.pending_faults(), flush=True)
                sys.exit()
            print(os.wait()[1], broker.leader("t"))
    """) == "True\n0\n0 1"


def test_a_forked_child_does_not_keep_the_broker_of_a_dead_parent() -> None:
    assert python("""
        import os, time, ottla
        broker = ottla.Broker().start()
        if os.fork() != 0:
            os._exit(0)
        deadline = time.monotonic() + 60
        while broker.directory.exists() and time.monotonic() < deadline:
            time.sleep(0.05)
        print(broker.directory.exists())
    """) == "False"


def test_the_exit_stops_a_forgotten_broker() -> None:
    directory = python("""
        import gc, socket, ottla
        facts = ottla.Broker().start().describe()
        gc.collect()
        host, port = facts.bootstrap_servers.split(":")
        socket.create_connection((host, int(port))).close()
        print(facts.directory)
    """)
    assert directory and not Path(directory).exists()


def test_ctrl_c_reaches_only_the_tests() -> None:
    assert python("""
        import os, signal, time, ottla
        os.setpgid(0, 0)
        with ottla.Broker() as broker:
            try:
                os.killpg(0, signal.SIGINT)
                time.sleep(60)
            except KeyboardInterrupt:
                broker.create_topic("t")
                print(broker.leader("t"), os.getpgid(broker.pid) != os.getpid())
    """) == "1 True"
