#!/usr/bin/env python3
"""Measures the server CPU time that TLS and ACLs cost. The load comes from Ottla's perf tools."""

import argparse
import statistics
import tempfile
from pathlib import Path

from lab import process, servers
from lab.apache import Apache, cache_folder
from lab.timing import cpu_of

AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
RECORDS = 500_000
REQUESTS = 30_000


def server_cpu(ottla: Path, node: servers.Node, line: str, address: str = "") -> float:
    """Runs a tool, and returns the CPU seconds that the node used meanwhile."""
    before = cpu_of(node.pid)
    process.run([ottla, *line.split(), "--bootstrap-server", address or node.bootstrap], 600)
    return cpu_of(node.pid) - before


def add_tls_listener(node: servers.Node, work: Path) -> str:
    """Returns the address of the new listener."""
    address = f"127.0.0.1:{process.free_port()}"
    text = node.properties.read_text().replace("protocol.map=", "protocol.map=SSL:SSL,")
    lines = [f"{line},SSL://{address}" if "listeners=" in line else line for line in text.splitlines()]
    lines += ["ssl.keystore.type=PEM", f"ssl.keystore.location={work / 'node.pem'}", ""]
    node.properties.write_text("\n".join(lines))
    return address


def compare_tls(ottla: Path, work: Path, rounds: int) -> None:
    key, certificate, client = work / "key.pem", work / "certificate.pem", work / "client.properties"
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    process.run([*request.split(), "-keyout", key, "-out", certificate], 60)
    (work / "node.pem").write_text(key.read_text() + certificate.read_text())
    client.write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={certificate}\n")
    load = f"--topic load --num-records {RECORDS} --command-config {client}"
    produce = f"producer-perf-test {load} --record-size 1000 --throughput -1 --command-property acks=1 batch.size=131072"
    print("Server CPU seconds per GB over TLS, acks=1: produce, fetch")
    for node in (servers.OttlaNode(ottla, work / "tls"), servers.ApacheNode(Apache(cache_folder()), work / "apache")):
        address = add_tls_listener(node, work)
        node.start()
        server_cpu(ottla, node, "topics --create --topic load --partitions 4")
        figures = []
        for line in (produce, f"consumer-perf-test {load}"):
            # The first run warms up the JVM.
            runs = [server_cpu(ottla, node, line, address) for _ in range(rounds + 1)]
            figures.append(statistics.median(runs[1:]) / (RECORDS / 1e6))
        print(f"{node.name:30} {figures[0]:6.2f} {figures[1]:6.2f}")
        node.kill()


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
    print("\nServer CPU µs per plaintext request with one record of 1 KB, acks=1; median ratio to no authorizer")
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
            compare_tls(options.ottla, Path(work), options.rounds)
            compare_requests(options.ottla, options.before or options.ottla, Path(work), options.rounds)
        finally:
            process.end_all()


if __name__ == "__main__":
    main()
