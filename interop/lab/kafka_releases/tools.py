"""Runs the tools and Java programs of Kafka 4.4 against Apache Kafka 4.4 and Ottla, and compares what they print."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path

from .. import process, schemas, servers
from ..apache import NEWEST, Apache
from ..process import Failure
from ..table import Table
from .group_requests import join_streams
from .target import CLUSTER_ID, Target

SETTINGS = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.streams.initial.rebalance.delay.ms=0",
    "group.streams.session.timeout.ms=600000",
    "group.streams.max.session.timeout.ms=600000",
]
# `@` stands for the address of the broker, and `FILE` for a file with records to delete.
COMMANDS = [
    "topics @ --create --topic t --config max.decompressed.message.bytes=100000 --config remote.copy.lag.ms=0",
    "topics @ --create --topic dlq.t --config errors.deadletterqueue.group.enable=true",
    "topics @ --describe --topic t",
    "producer-perf-test @ --topic t --num-records 30 --throughput -1 --record-size 5 --key-distribution range --record-key-range 3",
    "console-consumer @ --topic t --group c --from-beginning --max-messages 4 --formatter-property print.key=true",
    "console-consumer @ --topic t --group n --from-beginning --max-messages 4 --command-property group.protocol=consumer",
    "consumer-groups @ --describe --all-groups",
    "consumer-groups @ --reset-offsets --group c --topic t --to-offset 7 --execute",
    "configs @ --alter --group s --add-config share.auto.offset.reset=earliest,errors.deadletterqueue.topic.name=dlq.t",
    "console-share-consumer @ --topic t --group s --reject --max-messages 30",
    "console-consumer @ --topic dlq.t --group d --from-beginning --max-messages 30 --formatter-property print.headers=true",
    "share-groups @ --reset-offsets --group s --topic t --to-offset 5 --execute",
    "share-groups @ --reset-offsets --group s --topic t --to-current --dry-run --export",
    "streams-groups @ --describe --group streamers --state",
    "streams-groups @ --describe --group streamers --members",
    "streams-groups @ --describe --group streamers --topology",
    "groups @ --list",
    "consumer-groups @ --delete --group n --group absent",
    "configs @ --describe --group s",
    "configs @ --alter --broker 1 --add-config sasl.kerberos.min.time.before.relogin=58000,listener.name.plaintext.max.connections=99",
    "configs @ --describe --broker 1",
    "acls @ --add --allow-principal User:a --allow-host 10.0.0.0/8 --operation Read --topic t",
    "acls @ --list",
    "features @ describe",
    "features @ downgrade --feature share.version=1 --dry-run",
    "cluster cluster-id @",
    "cluster unregister-controller @ --id 7",
    "cluster api-versions @",
    "metadata-quorum @ describe --replication",
    "delete-records @ --offset-json-file FILE",
    "get-offsets @ --topic t --time earliest",
    "log-dirs @ --describe --topic-list t",
    "leader-election @ --election-type preferred --all-topic-partitions",
    "transactions @ describe-producers --topic t --partition 0",
    "topics @ --delete --topic dlq.t",
]
# The ends of the commands that must fail.
REFUSED = ("--topology", "--id 7")
# The commands that print times, sizes, paths or Ottla's own APIs. Only their exit codes are compared.
VARYING = ("producer-perf-test", "cluster api-versions", "metadata-quorum", "log-dirs", "transactions")
# Ports, ids, epochs of the metadata, the header that Ottla adds to dead letters, and the lines of logs and stack traces.
NOISE = re.compile(
    r"(?<=127\.0\.0\.1:)\d+|(?<=TopicId: )\S+|(?<=Epoch: )\d+|,ottla\.dlq\.topic\.id:\S+|^\[\d{4}-.*\n|^\s+(at |\.\.\. ).*\n", re.MULTILINE
)


def run(cache: Path, ottla: Path, work: Path, table: Table) -> None:
    apache, outputs = Apache(cache, NEWEST), []
    for node in (servers.ApacheNode(apache, work / "apache", SETTINGS), servers.OttlaNode(ottla, work / "ottla", SETTINGS)):
        with table.row("tools-4.4", f"run on {node.name}") as shown:
            schemas.extract(apache)
            process.run(apache.tool("kafka-storage", "format", "-t", CLUSTER_ID, "-c", node.properties), 60)
            with process.lowered_on_exit(node):
                outputs.append(_run_all(apache, node, work))
            shown.append(f"{len(COMMANDS)} commands, and transactions")
    if len(outputs) == 2:
        with table.row("tools-4.4", "compare") as shown:
            lines = [f"{command}: apache {wanted}, ottla {got}" for command, wanted, got in zip(COMMANDS, *outputs) if wanted != got]
            if lines:
                raise Failure(f"{len(lines)} differences\n      " + "\n      ".join(lines))
            shown.append(f"{len(COMMANDS)} commands alike")


def _run_all(apache: Apache, node: servers.Node, work: Path) -> list[tuple[int, list[str]]]:
    target, file = Target(node.bootstrap, "", ""), work / "delete.json"
    file.write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "offset": 3}]}))
    target.wait_for_coordinators()
    target.create_topic("streamed")
    target.call("StreamsGroupHeartbeat", join_streams("streamers", "m", "streamed"))
    outputs = []
    for command in COMMANDS:
        name, *args = command.replace("@", f"--bootstrap-server {node.bootstrap}").replace("FILE", str(file)).split()
        args += ["--timeout-ms", "30000"] if name.startswith("console-") else []
        done = subprocess.run(apache.tool(f"kafka-{name}", *args), capture_output=True, text=True, timeout=180, check=False)
        with (node.home / "tools.log").open("a") as log:
            log.write(f"$ {command}\n{done.stdout}{done.stderr}exit {done.returncode}\n")
        if (done.returncode != 0) != command.endswith(REFUSED) or "TimeoutException" in done.stderr:
            raise Failure(f"`{command}` has ended with {done.returncode}{process.last_lines((done.stdout + done.stderr).encode())}")
        lines = NOISE.sub("", done.stdout + done.stderr).splitlines()
        outputs.append((done.returncode, [] if command.startswith(VARYING) else sorted(" ".join(line.split()) for line in lines)))
    target.create_topic("transacted", 6)
    process.run(apache.program("transact", node.bootstrap, "transacted"), 120)
    return outputs
