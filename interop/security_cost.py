#!/usr/bin/env python3
"""Measures the server CPU time that ACLs cost. The load comes from Ottla's perf tools."""

import argparse
import statistics
import tempfile
from pathlib import Path

from lab import process, servers
from lab.timing import cpu_of

AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
REQUESTS = 30_000


def server_cpu(ottla: Path, node: servers.Node, line: str) -> float:
    """Runs a tool, and returns the CPU seconds that the node used meanwhile."""
    before = cpu_of(node.pid)
    process.run([ottla, *line.split(), "--bootstrap-server", node.bootstrap], 600)
    return cpu_of(node.pid) - before


def add_acls(ottla: Path, node: servers.Node) -> None:
    """Adds 10,000 ACLs of other users, 200 of them on the topic of the load, and one that allows the load."""
    topics = " ".join(f"--topic load{number or ''}" for number in range(50))
    users = " ".join(f"--allow-principal User:u{number}" for number in range(100))
    server_cpu(ottla, node, "acls --add --cluster --topic load --allow-principal User:ANONYMOUS")
    for pattern in ("literal", "prefixed"):
        server_cpu(ottla, node, f"acls --add {topics} {users} --operation Write --resource-pattern-type {pattern}")


def compare_requests(ottla: Path, before: Path, work: Path, rounds: int) -> None:
    nodes = {
        "no authorizer": servers.OttlaNode(ottla, work / "open"),
        "10,000 ACLs": servers.OttlaNode(ottla, work / "acls", [AUTHORIZER, "allow.everyone.if.no.acl.found=true"]),
        "the other build": servers.OttlaNode(before, work / "before"),
    }
    for node in nodes.values():
        node.start()
        server_cpu(ottla, node, "topics --create --topic load")
    add_acls(ottla, nodes["10,000 ACLs"])
    one_by_one = "acks=1 batch.size=1 linger.ms=0 max.in.flight.requests.per.connection=1"
    line = f"producer-perf-test --topic load --num-records {REQUESTS} --record-size 1000 --throughput -1 --command-property {one_by_one}"
    runs = [{name: server_cpu(ottla, node, line) for name, node in nodes.items()} for _ in range(rounds * 3)]
    print("Server CPU µs per plaintext request with one record of 1 KB, acks=1; median ratio to no authorizer")
    for name in nodes:
        micros = statistics.median(run[name] for run in runs) / REQUESTS * 1e6
        print(f"{name:30} {micros:6.1f} {statistics.median(run[name] / run['no authorizer'] for run in runs):6.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--ottla", type=Path, required=True, help="a release build")
    parser.add_argument("--before", type=Path, help="another build to compare plaintext requests with; by default the same")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="ottla-security-cost-") as work:
        try:
            compare_requests(options.ottla, options.before or options.ottla, Path(work), options.rounds)
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
