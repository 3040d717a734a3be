#!/usr/bin/env python3
"""Compares Ottla's authorization with recordings of Apache Kafka 4.3.1, alone and in mixed clusters.

The judges and their recordings are in `interop/recordings`. Each layout has one broker:

  combined           one Ottla node; the judges also use its controller listener
  split              an Ottla broker and an Ottla controller
  apache-controller  an Ottla broker and an Apache Kafka controller
  apache-broker      an Apache Kafka broker and an Ottla controller

In the last three, the judge sends only the requests that a broker forwards.
With --record, the judges replace the recordings with the responses of one Apache Kafka node.
"""

from __future__ import annotations

import argparse
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from lab import schemas
from lab.apache import Apache, cache_folder
from lab.process import Skipped

JUDGES = Path(__file__).resolve().parent / "recordings"
# The server of each role.
LAYOUTS = {
    "combined": {"broker,controller": "ottla"},
    "split": {"controller": "ottla", "broker": "ottla"},
    "apache-controller": {"controller": "apache", "broker": "ottla"},
    "apache-broker": {"controller": "ottla", "broker": "apache"},
}
# Differences that docs/reference/security.md explains, by the judge's name for the case: INVALID_CONFIG (40) becomes 0.
KNOWN = (
    "incremental alter configs, broker logger",
    "controller: incremental alter configs, broker logger",
)
# For stories: the text in Apache Kafka's steps, and that in Ottla's.
KNOWN_STEPS = {
    "what CreateAcls refuses": (", -1]", ", 42]"),
    "regex subscription": ("given to her', 1]", "given to her', 0]"),
}
FORWARDED = (
    "auto-creation",
    "topics to create",
    "create topics",
    "delete topics",
    "create partitions",
    "alter configs, topic",
    "acls",
    "elect leaders",
    "reassignments",
    "alter client quotas",
    "alter scram",
    "update features",
    "unregister",
    "describe quorum",
    "raft voter",
    "token",
)
FORWARDED_ACLS = ("none", "all", "other host", "only cluster:ALTER", "only topic:CREATE", "only topic:DESCRIBE topic:CREATE")
CLUSTER = "MkU3OEVBNTcwNTJENDM2Qk"
JAAS = (
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin-secret" '
    'user_admin="admin-secret" user_alice="alice-secret" user_bob="bob-secret";'
)
# The recording includes InitProducerId with two-phase commit, which Apache Kafka accepts only with these settings.
RECORDING = "unstable.api.versions.enable=true\ntransaction.two.phase.commit.enable=true\n"
# Runs the judge on some cases and sets of ACLs, which its command line cannot select together.
SOME_CASES = """
import sys, judge
broker, words, sets = sys.argv[1], sys.argv[2].split("|"), sys.argv[3].split("|")
judge.CASES[:] = [case for case in judge.CASES if any(word in case[0] for word in words)]
judge.SETS[:] = sets
judge.check(broker, "-", "authorization.jsonl")
"""


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def settings(roles: str, home: Path, ports: dict[str, int]) -> str:
    """The configuration of a node. The judge needs the broker to have the id 1."""
    listeners = ",".join(f"{role.upper()}://127.0.0.1:{ports[role]}" for role in roles.split(","))
    controller_id = 1 if "," in roles else 9
    values = {
        "process.roles": roles,
        "node.id": 1 if "broker" in roles else controller_id,
        "log.dirs": home / "data",
        "controller.quorum.voters": f"{controller_id}@127.0.0.1:{ports['controller']}",
        "listeners": listeners,
        "controller.listener.names": "CONTROLLER",
        "inter.broker.listener.name": "BROKER",
        "listener.security.protocol.map": "BROKER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.broker.plain.sasl.jaas.config": JAAS,
        "listener.name.controller.plain.sasl.jaas.config": JAAS,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
        "delegation.token.secret.key": "secret",
        "group.streams.initial.rebalance.delay.ms": 0,
    }
    for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic"):
        values |= {f"{topic}.num.partitions": 1, f"{topic}.replication.factor": 1}
    values |= {"transaction.state.log.min.isr": 1, "share.coordinator.state.topic.min.isr": 1}
    return "".join(f"{key}={value}\n" for key, value in values.items())


@contextmanager
def node(storage: list[str], server: list[str], config: Path) -> Iterator[None]:
    """Formats and runs a node. It is killed at the end, since its data is not kept."""
    subprocess.run([*storage, "format", "-t", CLUSTER, "-c", config], check=True, stdout=subprocess.DEVNULL)
    with config.with_name("log").open("w") as log:
        process = subprocess.Popen(server, stdout=log, stderr=log)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def wait_for_broker(port: int) -> None:
    """Waits until the broker answers an ApiVersions request."""
    deadline = time.monotonic() + 180
    while True:
        try:
            with socket.create_connection(("127.0.0.1", port), timeout=60) as connection:
                connection.sendall(bytes([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 255, 255]))
                if connection.recv(1):
                    return
        except OSError:
            pass  # It does not listen yet.
        if time.monotonic() > deadline:
            raise TimeoutError("the broker has not started")
        time.sleep(0.2)


def is_known(title: str, expected: str, got: str) -> bool:
    if title in KNOWN_STEPS:
        return expected.split(maxsplit=1)[1].replace(*KNOWN_STEPS[title]) == got.split(maxsplit=1)[1]
    return title.split(" | ")[0] in KNOWN and expected.split(maxsplit=1)[1].replace(": 40", ": 0") == got.split(maxsplit=1)[1]


def judge(arguments: list[str]) -> bool:
    """Runs a judge, and prints the differences that are not known. Returns whether there are none."""
    done = subprocess.run([sys.executable, "-B", *arguments], cwd=JUDGES, capture_output=True, text=True, check=False)
    lines = done.stdout.splitlines()
    blocks = [lines[at - 1 : at + 2] for at, line in enumerate(lines) if line.startswith("   expected")]
    unknown = [block for block in blocks if not is_known(*block)]
    for block in unknown:
        print(*block, sep="\n")
    print(done.stderr, end="")
    totals = [line for line in lines if line.endswith(" differ")]
    print(*totals, f"({len(blocks) - len(unknown)} known, {len(unknown)} unknown differences)", flush=True)
    return not unknown and "Traceback" not in done.stderr and bool(totals or arguments[0] == "stories.py")


@contextmanager
def cluster(servers: dict[str, str], ottla: str, apache: Apache, work: Path, more: str = "") -> Iterator[tuple[str, str]]:
    """Runs the given server in each role, with `more` settings. Yields the addresses of the broker and the controller."""
    ports = {"broker": free_port(), "controller": free_port()}
    with ExitStack() as nodes:
        for roles, server in servers.items():
            home = work / roles.replace(",", "-")
            home.mkdir(parents=True)
            config = home / "server.properties"
            config.write_text(settings(roles, home, ports) + more)
            if server == "ottla":
                config.write_text(config.read_text() + "\nottla.admin.listener=\n")
                nodes.enter_context(node([ottla, "storage"], [ottla, "server-start", str(config)], config))
            else:
                nodes.enter_context(node(apache.tool("kafka-storage"), apache.server(str(config)), config))
        wait_for_broker(ports["broker"])
        yield f"127.0.0.1:{ports['broker']}", f"127.0.0.1:{ports['controller']}"


def run(layout: str, ottla: str, apache: Apache, work: Path) -> bool:
    print(f"{layout}:", flush=True)
    with cluster(LAYOUTS[layout], ottla, apache, work / layout) as (broker, controller):
        if layout != "combined":
            return judge(["-c", SOME_CASES, broker, "|".join(FORWARDED), "|".join(FORWARDED_ACLS)])
        matrix = judge(["judge.py", "check", broker, controller, "authorization.jsonl"])
        return judge(["stories.py", "check", broker, "stories.jsonl"]) and matrix


def record(apache: Apache, work: Path) -> None:
    with cluster({"broker,controller": "apache"}, "", apache, work / "record", RECORDING) as (broker, controller):
        commands = {
            "authorization.jsonl": ["judge.py", "record", broker, controller],
            "stories.jsonl": ["stories.py", "record", broker],
        }
        for name, arguments in commands.items():
            (JUDGES / name).write_bytes(subprocess.check_output([sys.executable, "-B", *arguments], cwd=JUDGES))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("ottla", nargs="?", help="the binary")
    mode.add_argument("--record", action="store_true", help="record Apache Kafka again")
    parser.add_argument("--only", action="append", choices=LAYOUTS, help="a layout; by default all")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep settings, data and logs in this directory")
    options = parser.parse_args()
    apache = Apache(cache_folder())
    try:
        schemas.extract(apache)
    except Skipped as reason:
        print(f"skipped: {reason}", file=sys.stderr)
        return 2
    with tempfile.TemporaryDirectory(prefix="ottla-authorization-") as temporary:
        work = options.keep or Path(temporary)
        if options.record:
            record(apache, work)
            return 0
        passed = [run(layout, options.ottla, apache, work) for layout in options.only or LAYOUTS]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
