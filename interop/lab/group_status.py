"""Real consumers are killed, paused, slowed and outrun by retention, side by side in one window of ten minutes."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from . import clients, process
from .monitoring import Trial
from .process import Failure, Skipped
from .prometheus import Prometheus, fetch
from .table import Table

SCENARIO = "group-status"
PROGRAM = Path(__file__).resolve().parents[1] / "python" / "confluent_kafka_status.py"
# The topics that get records all the time, and their settings.
FED = {
    "busy": "",
    "backlog": "",
    "brief": "--config retention.ms=60000 --config segment.ms=30000",
    "aging": "--config retention.ms=1150000 --config segment.ms=60000",
    "small": "--config retention.bytes=3700000 --config segment.bytes=1048576",
    "tiered": "--config retention.ms=1150000 --config segment.ms=60000 --config remote.storage.enable=true --config local.retention.ms=1000",
}
# The role, the topic and the expected status of each group.
GROUPS = {
    "steady": ("steady", "busy", "OK"),
    "short-retention": ("steady", "brief", "OK"),
    "assigned": ("assigned", "busy", "OK"),
    "idle": ("steady", "idle", "OK"),
    "exactly-once": ("exactly-once", "busy", "OK"),
    "exactly-once-idle": ("exactly-once", "transactions", "OK"),
    "after-markers": ("steady", "transactions", "OK"),
    "moved-on": ("moving", "brief", "OK"),
    "batch": ("killed", "busy", "OK"),
    "recovering": ("recovering", "backlog", "OK"),
    "slow": ("slow", "busy", "WARN"),
    "paused": ("paused", "busy", "STALL"),
    "paused-848": ("paused", "busy", "STALL"),
    "first-record": ("stuck", "busy", "STALL"),
    "queue": ("holding", "busy", "STALL"),
    "killed": ("killed", "busy", "STOP"),
    "killed-848": ("killed", "busy", "STOP"),
    "by-time": ("killed", "aging", "EXPIRING"),
    "by-size": ("killed", "small", "EXPIRING"),
    "in-bucket": ("killed", "tiered", "EXPIRING"),
    "outrun": ("killed", "brief", "LOST"),
}
EXPECTED = {group: status for group, (_, _, status) in GROUPS.items()}


def run(ottla: Path | None, cache: Path, work: Path, table: Table) -> None:
    with table.row(SCENARIO, "three nodes") as shown, ExitStack() as stack:
        if ottla is None:
            raise Skipped("no --ottla")
        trial = stack.enter_context(process.lowered_on_exit(Trial(ottla, work / "cluster")))
        stage(trial, cache, work, stack)
        checks: dict[str, Callable[[Trial], str]] = {
            "window": check_window,
            "other views": check_views,
            "alerts": partial(check_alerts, Prometheus(cache, work / "prometheus", trial.admins)),
            "failover": check_failover,
            "restart": check_restart,
        }
        for name, check in checks.items():
            with table.row(SCENARIO, name) as details:
                details.append(check(trial))
        shown.append(f"{len(GROUPS)} groups of librdkafka")


def ask(trial: Trial, line: str) -> str:
    return process.run(trial.tool(line), 120)


def statuses(trial: Trial, selection: str = "") -> dict[str, str]:
    groups = json.loads(ask(trial, f"consumer-groups --list --status {selection} --output json"))["groups"]
    return {it["group"]: it["status"] for it in groups}


def stage(trial: Trial, cache: Path, work: Path, stack: ExitStack) -> None:
    for topic in (*FED, "idle", "transactions", "results"):
        ask(trial, f"topics --create --topic {topic} --replica-assignment 1:2:3 {FED.get(topic, '')}")
    ask(trial, "configs --alter --group batch --add-config ottla.consumer.batch.job=true")
    log = stack.enter_context((work / "clients.log").open("wb"))

    def start(*arguments: str) -> subprocess.Popen[bytes]:
        client = process.start([*clients.librdkafka(cache), PROGRAM, trial.bootstrap, *arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        stack.callback(process.end, client)
        return client

    def have_committed() -> bool:
        groups = json.loads(ask(trial, "consumer-groups --describe --all-groups --output json"))["groups"]
        return {it["group"] for it in groups if it["lag"] is not None} == set(GROUPS) - {"first-record", "queue"}

    start("feed", *FED)
    consumers = [(role, start(role, group, topic)) for group, (role, topic, _) in GROUPS.items()]
    process.wait_until(have_committed, 180, "all groups have committed", 5)
    for role, consumer in consumers:
        if role == "killed":
            process.end(consumer, signal.SIGKILL)


def compare(view: str, found: dict[str, str], expected: dict[str, str]) -> None:
    if wrong := {group: found.get(group) for group in found | expected if found.get(group) != expected.get(group)}:
        raise Failure(f"{view} has wrong statuses: {wrong}")


def check_window(trial: Trial) -> str:
    deadline = time.monotonic() + 840
    while (found := statuses(trial)) != EXPECTED and time.monotonic() < deadline:
        alarms = {group: it for group, it in found.items() if EXPECTED[group] == "OK" and it not in ("OK", "UNKNOWN")}
        compare("the list", alarms, {})
        time.sleep(15)
    compare("the list", found, EXPECTED)
    return "each group reaches its status, and no sound group raises an alarm on the way"


def check_views(trial: Trial) -> str:
    troubled = {group: it for group, it in EXPECTED.items() if it != "OK"}
    compare("--status attention", statuses(trial, "attention"), troubled)
    scrape = fetch(f"http://{trial.admins[0]}/metrics/cluster")
    compare("the first scrape", dict(re.findall(r'ottla_group_status\{consumergroup="(.*)",status="(.*)"} 1', scrape)), EXPECTED)
    compare("top", {it["groupId"]: it["status"] for it in json.loads(ask(trial, "top --once --output json"))["groups"]}, EXPECTED)
    compare("why lag", {it: json.loads(ask(trial, f"why lag {it} --interval-ms 0 --output json"))["status"] for it in GROUPS}, EXPECTED)
    page = fetch(f"http://{trial.admins[0]}/groups")
    compare("the console", dict(re.findall(r'>([\w-]+)</a></td>\s*<td><span class="badge[^>]*>([A-Z]+)<', page)), EXPECTED)
    health = ask(trial, "health --timeout-ms 20000")
    if not health.startswith("Healthy") or f"{len(troubled)} groups need attention" not in health:
        raise Failure(f"health says: {health}")
    return "the metric, top, why lag and the console agree; health has a note"


def check_alerts(prometheus: Prometheus, trial: Trial) -> str:
    alerts = {"STALL": "OttlaGroupStopped", "STOP": "OttlaGroupStopped", "EXPIRING": "OttlaGroupLosingRecords", "LOST": "OttlaGroupLosingRecords"}
    expected = [f'{{alertname="{alerts[it]}", consumergroup="{group}"}}' for group, it in EXPECTED.items() if it in alerts]
    # A group that is far behind may also raise OttlaConsumerLag.
    behind = "|".join(group for group, it in EXPECTED.items() if it != "OK" or group == "recovering")
    firing = 'ALERTS{alertstate="firing", consumergroup!=""}'
    query = f'count by (alertname, consumergroup) ({firing} unless ALERTS{{alertname="OttlaConsumerLag", consumergroup=~"{behind}"}})'
    prometheus.check_rules_on(fetch(f"http://{trial.admins[0]}/metrics/cluster"), query, expected)
    return f"promtool finds {len(expected)} alerts in a node's metrics, and none for a group that has read everything"


def settle(trial: Trial, expected: dict[str, str]) -> None:
    deadline = time.monotonic() + 60
    while (found := {group: it for group, it in statuses(trial).items() if group in expected}) != expected and time.monotonic() < deadline:
        time.sleep(5)
    compare("the list", found, expected)


def check_failover(trial: Trial) -> str:
    trial.control("kill 1")
    # Only the dead leader knew since when the share group stands still, and only a coordinator since when a group has members.
    settle(trial, {group: it for group, it in EXPECTED.items() if group not in ("queue", "first-record")})
    return "the statuses of groups with commits outlast the death of the leader and of a coordinator"


def check_restart(trial: Trial) -> str:
    for node in (1, 2, 3):
        trial.control(f"restart {node}")
    kept = {group: EXPECTED[group] for group in ("killed", "killed-848", "by-time", "outrun", "idle", "exactly-once-idle")}
    expected = kept | {"paused": "UNKNOWN", "slow": "UNKNOWN"}
    settle(trial, expected)
    return "STOP, EXPIRING and LOST outlast a restart of all nodes; WARN and STALL become UNKNOWN"
