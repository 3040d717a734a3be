"""`ottla cluster init` and `ottla apply`: the production guide on three hosts, and a cluster file on Apache Kafka."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from . import clients, process
from .apache import HERE, Apache
from .default_cluster import IDS, PATIENCE_S
from .procedures import script
from .process import Failure, Skipped
from .servers import ApacheNode
from .single_faults import hosts
from .table import Table

DOCS = HERE.parent / "docs"
PASSWORD = "a password, with \"quotes\""
LIBRDKAFKA = """
import sys
from confluent_kafka import Producer
servers, ca, password = sys.argv[1:]
producer = Producer({"bootstrap.servers": servers, "security.protocol": "SASL_SSL", "ssl.ca.location": ca,
                     "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": "shop.checkout", "sasl.password": password})
errors = []
producer.produce("shop.orders", b"librdkafka", on_delivery=lambda error, _: errors.append(error))
assert producer.flush(60) == 0 and errors == [None], errors
"""
PYTHON_TLS = """
import ssl, sys
from kafka import KafkaProducer
servers, ca, password = sys.argv[1:]
producer = KafkaProducer(bootstrap_servers=servers, security_protocol="SASL_SSL", ssl_context=ssl.create_default_context(cafile=ca),
                         sasl_mechanism="SCRAM-SHA-512", sasl_plain_username="shop.checkout", sasl_plain_password=password)
producer.send("shop.orders", b"python").get(60)
"""
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"


def example(page: str) -> str:
    return (DOCS / page).read_text().split("```yaml\n")[1].split("```")[0]


def expect(condition: bool, what: str) -> None:
    if not condition:
        raise Failure(f"expected: {what}")


class Operator:
    """Runs ottla in a directory, with profiles of its own."""

    def __init__(self, ottla: Path | None, work: Path) -> None:
        if ottla is None:
            raise Skipped("needs the ottla binary")
        (work / "bin").mkdir(parents=True)
        (work / "bin/ottla").symlink_to(ottla.resolve())
        self.work = work
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "OTTLA_"))} | {
            "PATH": f"{work / 'bin'}:{os.environ['PATH']}", "XDG_CONFIG_HOME": str(work / "config"), "CHECKOUT_PASSWORD": PASSWORD}

    def run(self, line: str, codes: Sequence[int] = (0,), enter: Sequence[str] = ()) -> str:
        output: str = process.run([*enter, "bash", "-ec", f"cd {self.work}; {line} 2>&1"], PATIENCE_S, env=self.environment, codes=codes)
        return output


def run_steps(name: str, steps: dict[str, Callable[[], str]], table: Table) -> None:
    for step, function in steps.items():
        with table.row(name, step) as shown:
            shown.append(function())
        if not shown:
            return


def real_hosts(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    operator = Operator(ottla, work)
    hosts.require()
    programs = {LIBRDKAFKA: clients.librdkafka(apache.cache), PYTHON_TLS: clients.kafka_python(apache.cache)}
    guide = (it.text for it in script.commands() if it.section == script.ON_THREE_HOSTS)
    init, copy, install, profile, apply = (re.sub(r"kafka([\d{,}]+)\.example\.com", rf"{hosts.SUBNET}.\1", it) for it in guide)
    (work / "cluster.yaml").write_text(example("guide/cluster-file.md"))
    with ExitStack() as stack:
        places = hosts.Hosts(stack, work).places
        servers = ",".join(place.broker for place in places.values())
        # Each host mounts its own disk here, in its own mount namespace. The checklist refuses a temporary directory.
        disk = Path("/srv")

        def start() -> str:
            operator.run(f"{init} --config-dir {disk}/etc --data-dir {disk}/data")
            for id, place in places.items():
                operator.run(f"mkdir {hosts.SUBNET}.{id}; mount --bind {place.data.parent} {disk}", enter=place.enter)
            logins = "".join(f'{hosts.SUBNET}.{id}) {shlex.join(map(str, place.enter))} sh -c "cd $PWD/$2 && ${{*:4}}";; ' for id, place in places.items())
            # A host's home is the directory with its name, and a login enters its namespaces as root.
            operator.run(f'scp() {{ cp -r "$2" "${{3/://}}"; }}; ssh() {{ case $2 in {logins}esac; }}; {copy}; {install}')
            for id, place in places.items():
                log = stack.enter_context((work / f"node-{id}.log").open("wb"))
                argv = [*place.enter, "ottla", "server-start", disk / "etc/server.properties"]
                stack.callback(process.end, process.start(argv, env=operator.environment, stdout=log, stderr=subprocess.STDOUT))
            operator.run(profile)
            brokers = "ottla cluster list-endpoints --profile production"
            process.wait_until(lambda: operator.run(brokers, (0, 1)).count(hosts.SUBNET) == len(IDS), PATIENCE_S, "three brokers")
            return "three nodes run with the files of `ottla cluster init`"

        def use() -> str:
            operator.run(apply)
            for program, python in programs.items():
                process.run([*python, "-c", program, servers, work / "ottla-cluster/ca.pem", PASSWORD], PATIENCE_S)
            values = operator.run("ottla consume shop.orders --until-end --profile production").split()
            expect({"librdkafka", "python"} <= set(values), f"both records in {values}")
            return "the file's user produces with librdkafka and with Python's ssl"

        def check() -> str:
            for place in places.values():
                operator.run(f"ottla check {disk}/etc/server.properties --production --accept limits,backup", enter=place.enter)
            return "each node passes the production checklist, apart from `limits` and `backup`"

        run_steps("cluster-init", {"start": start, "apply and produce": use, "check": check}, table)


def on_apache(apache: Apache, ottla: Path | None, work: Path, table: Table) -> None:
    operator = Operator(ottla, work)
    node = ApacheNode(apache, work / "node", [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
        f'listener.name.plaintext.scram-sha-512.sasl.jaas.config={SCRAM} username="admin" password="admin";',
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
    ], ["--add-scram", "SCRAM-SHA-512=[name=admin,password=admin]"])
    (work / "admin.properties").write_text(
        f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config={SCRAM} username="admin" password="admin";\n')
    operator.run(f"ottla profile add apache -b {node.bootstrap} --command-config admin.properties")
    operator.environment["OTTLA_PROFILE"] = "apache"
    first = example("guide/cluster-file.md").replace("replicas: 3", "replicas: 1") + example("reference/cluster-file.md")
    states = {
        "first state": first + "brokers: {config: {log.retention.ms: 14d}}\n",
        "changed state": first.replace("partitions: 12", "partitions: 13").replace("retention.ms: 30d", "cleanup.policy: 'compact, delete'")
        .replace("CHECKOUT_PASSWORD", "HOME").replace("10MiB", "1.5MB").replace("produce:", "transactions:") + "brokers: {}\n",
        "empty state": "owns: [shop.]\ntopics: {}\ngroups: {}\nusers: {}\n",
    }

    def reach(text: str) -> str:
        (work / "state.yaml").write_text(text)
        operator.run("ottla apply state.yaml --prune --check", (3,))
        operator.run("ottla apply state.yaml --prune --execute --accept-loss")
        operator.run("ottla export --prefix shop. > export.yaml; ottla apply export.yaml --prune --check")
        operator.run("ottla export > export.yaml; ottla apply export.yaml --check")
        expect(operator.run("ottla apply state.yaml --prune --execute").startswith("No changes"), "a second run changes nothing")
        return "the file is applied, and it and the export need no further change"

    def remove_user() -> str:
        operator.run("ottla users create copy --like ops --password-env CHECKOUT_PASSWORD")
        process.wait_until(lambda: "SCRAM" in operator.run("ottla users describe copy", (0, 1)), PATIENCE_S, "the new user")
        operator.run("ottla users delete copy")
        process.wait_until(lambda: "copy" not in operator.run("ottla users list"), PATIENCE_S, "the deletion")
        return "a user is created with another's rights, and deleted with them"

    node.format()
    node.start()
    try:
        steps: dict[str, Callable[[], str]] = {name: partial(reach, text) for name, text in states.items()}
        run_steps("apply-on-apache", steps | {"users": remove_user}, table)
    finally:
        node.stop()
