"""Sends generated frames and settings to one node of each server. Ottla may refuse more than Apache Kafka, but not accept more.

Java's consumer must then read each batch that Ottla has accepted. Finally Ottla stores the settings that only it accepts, and
Apache Kafka must start on its directory, describe these settings, and serve the same records.
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from random import Random

from .. import process
from ..apache import Apache
from ..process import Failure
from ..servers import ApacheNode, Node, OttlaNode
from . import admin, settings
from .client import CONTROLLER, TIMEOUT_S, Client, Message, Side
from .frames import Frame
from .pair import Pair
from .report import Report
from .servers import JVM_ENVIRONMENT
from .settings import Change

FRAMES_TOPIC = "frames"
# The number of frames of each seed. An exhaustive run has twenty times as many.
FRAMES = 500


def run(apache: Apache, binary: Path, home: Path, seeds: range, parts: Collection[str], is_exhaustive: bool, report: Report) -> None:
    ottla, kafka = _start(OttlaNode(binary, home / "ottla")), _start(ApacheNode(apache, home / "apache"))
    for client in (ottla, kafka):
        admin.create(client, FRAMES_TOPIC, [CONTROLLER], {"retention.ms": -1, "max.message.bytes": 1 << 23})
        admin.create(client, settings.NAME, [CONTROLLER], {})
    records, exceptions = 0, []
    for seed in seeds:
        pair = Pair(f"s{seed}-inputs", ottla.side, kafka.side, report)
        if "frames" in parts:
            records += _send_frames(pair, Random(seed), FRAMES * (20 if is_exhaustive else 1))
        if "settings" in parts:
            exceptions += _send_settings(pair, Random(seed), is_exhaustive)
        pair.pause()
    kafka.side.nodes[CONTROLLER].kill()
    if report.unexpected:
        return
    served = _read_with_java(apache, ottla, home / "read-from-ottla.txt")
    if len(served) != records:
        raise Failure(f"Java's consumer has read {len(served)} of the {records} records that Ottla has accepted")
    stored = _store(ottla, exceptions)
    ottla.side.nodes[CONTROLLER].stop(TIMEOUT_S)
    successor = _start(ApacheNode(apache, home / "ottla"))
    if _read_with_java(apache, successor, home / "read-from-apache.txt") != served:
        raise Failure("Apache Kafka serves other records from Ottla's directory")
    for scope in stored:
        settings.describe(successor, scope)
    successor.side.nodes[CONTROLLER].kill()
    print(f"Java has read {records} records, also from Apache Kafka on Ottla's directory with {len(stored)} listed settings", flush=True)


def _start(node: Node) -> Client:
    node.environment = JVM_ENVIRONMENT if node.name == "apache" else {}
    node.start(TIMEOUT_S)
    client = Client(Side(node.name, {CONTROLLER: node}, {CONTROLLER}))
    client.wait_until("the broker registers", lambda: client.ask_node(CONTROLLER, "Metadata", 12)["brokers"])
    return client


def _compare(pair: Pair, subject: str, request: Message, ottla: Message, apache: Message) -> None:
    """Two refusals count as equal, since an input with several faults can be refused for any of them."""
    answers = {"ottla": ottla, "apache": apache}
    pair.compare(subject, request | answers, {"accepted": not ottla["error"]}, {"accepted": not apache["error"]})


def _send_frames(pair: Pair, random: Random, count: int) -> int:
    """Returns the number of records that Ottla has accepted."""
    records = 0
    for number in range(count):
        frame = Frame(random)
        responses = (client.produce(FRAMES_TOPIC, frame.batch) for client in (pair.ottla, pair.apache))
        ottla, apache = ({"error": response["errorCode"], "message": response["errorMessage"]} for response in responses)
        if not frame.oddities and (ottla["error"] or apache["error"]):
            raise Failure(f"frame {number} is an ordinary one of codec {frame.codec}, but Ottla answers {ottla}, and Apache Kafka {apache}")
        _compare(pair, f"frame of codec {frame.codec}", {"number": number, "oddities": frame.oddities}, ottla, apache)
        records += 0 if ottla["error"] else len(frame.records)
    return records


def _send_settings(pair: Pair, random: Random, is_exhaustive: bool) -> list[Change]:
    """Both servers only validate the changes, so that each finds the same state. Returns those that only Ottla accepts."""
    exceptions = []
    for scope in settings.SCOPES:
        of_apache = settings.listed(pair.apache, scope)
        entries = settings.hidden_keys(scope) | settings.listed(pair.ottla, scope) | of_apache
        common = 0
        for change in settings.generate(random, scope, entries, is_exhaustive):
            ottla, apache = (settings.send(client, change, validate_only=True) for client in (pair.ottla, pair.apache))
            request: Message = {"change": str(change)}
            if apache["error"] and not ottla["error"]:
                exceptions.append(change)
                request["additional_keys"] = sorted(change.entries.keys() - of_apache.keys())
                if change.operation == settings.APPEND:
                    # The list was empty, and an append drops the empty items at the end of its value.
                    result = {key: value and value.rstrip(",") for key, value in change.entries.items()}
                    request["error_of_set"] = settings.send(pair.apache, Change(scope, change.api, result), validate_only=True)["error"]
            _compare(pair, f"{scope.label} setting {' '.join(change.entries)}", request, ottla, apache)
            common += not ottla["error"] and not apache["error"]
        if not common:
            raise Failure(f"no generated change of a {scope.label} is accepted by both servers")
    return exceptions


def _store(client: Client, changes: list[Change]) -> list[settings.Scope]:
    """Applies one of the changes of each set of keys to a resource of its own, and returns these resources."""
    scopes = []
    for number, change in enumerate({(it.scope, it.operation, *it.entries): it for it in changes}.values()):
        scope = change.scope._replace(name=f"stored-{number}")
        if scope.type == settings.TOPIC and change.api != "CreateTopics":
            admin.create(client, scope.name, [CONTROLLER], {})
        if (answer := settings.send(client, change._replace(scope=scope), validate_only=False))["error"]:
            raise Failure(f"Ottla has validated {change}, but does not apply it: {answer}")
        scopes.append(scope)
    return scopes


def _read_with_java(apache: Apache, client: Client, file: Path) -> list[str]:
    """Reads all topics to their ends, searches them by time, and returns a line for each record."""
    process.run(apache.program("read", client.side.nodes[CONTROLLER].bootstrap, file), TIMEOUT_S)
    return [line for line in file.read_text().splitlines() if line.startswith("record\t")]
