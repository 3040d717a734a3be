"""Three nodes under load, scraped by Prometheus: the set of metrics, the dashboard and the alert rules."""

from __future__ import annotations

import json
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import process, required_metrics
from .process import Failure, Skipped
from .prometheus import FILES, Prometheus, fetch
from .table import Table

SCENARIO = "monitoring"
VARIABLES = {"$job": "ottla", "$cluster_job": "ottla-cluster", "$instance": ".*", "$__rate_interval": "1m"}
UNDER_REPLICATED = "OttlaUnderReplicatedPartitions"
PRODUCE = "producer-perf-test --topic load --num-records 100000 --record-size 500"
LOAD = [
    f"{PRODUCE} --throughput 50 --command-property acks=all compression.type=lz4 client.id=limited",
    f"{PRODUCE} --throughput 5 --transaction-duration-ms 1000 --transactional-id payments",
    "console-consumer --topic load --group classic --from-beginning --command-property client.id=limited",
    "console-consumer --topic load --group modern --from-beginning --command-property group.protocol=consumer",
    "console-share-consumer --topic load --group queue",
]


class Trial:
    """A cluster of `ottla cluster up`."""

    def __init__(self, ottla: Path, home: Path) -> None:
        self._ottla, self._home = ottla, home
        self.bootstrap = ""
        self.admins: list[str] = []

    def control(self, line: str) -> str:
        return process.run([self._ottla, "cluster", *line.split(), "--dir", self._home], 120)

    def start(self) -> None:
        output = self.control("up --nodes 3 --port 0 --tiered")
        self.bootstrap = output.split()[-1]
        self.admins = re.findall(r"http://(\S+)/metrics", output)

    def stop(self) -> None:
        self.control("down")

    def tool(self, line: str) -> list[str]:
        return [str(self._ottla), *line.split(), "--bootstrap-server", self.bootstrap]

    @contextmanager
    def under_load(self) -> Iterator[None]:
        process.run(self.tool("topics --create --topic load --partitions 6 --replication-factor 3"), 60)
        quotas = "producer_byte_rate=10000000,consumer_byte_rate=10000000,request_percentage=200"
        process.run(self.tool(f"configs --alter --user-defaults --client limited --add-config {quotas}"), 60)
        with (self._home / "clients.log").open("wb") as log:
            quiet = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": log}
            clients = [process.start(self.tool(line), **quiet) for line in LOAD]
        try:
            yield
        finally:
            for client in clients:
                process.end(client, wait_s=5)


def run(ottla: Path | None, cache: Path, work: Path, table: Table) -> None:
    with table.row(SCENARIO, "three nodes") as shown:
        if ottla is None:
            raise Skipped("no --ottla")
        with process.lowered_on_exit(Trial(ottla, work / "cluster")) as trial, trial.under_load():
            prometheus = Prometheus(cache, work / "prometheus", trial.admins)
            prometheus.check_files()
            with process.lowered_on_exit(prometheus):
                checks = {"dashboard": check_dashboard, "set of metrics": check_set, "cruise control": check_recordings, "alerts": check_alerts}
                for name, check in checks.items():
                    with table.row(SCENARIO, name) as details:
                        details.append(check(trial, prometheus))
        shown.append("promtool accepts the sample configuration and the rules")


def without_data(prometheus: Prometheus, queries: list[str], timeout_s: float) -> list[str]:
    """The queries that return no number until the timeout."""
    deadline = time.monotonic() + timeout_s
    while (queries := [it for it in queries if not prometheus.has_data(it)]) and time.monotonic() < deadline:
        time.sleep(2)
    return queries


def check_dashboard(_: Trial, prometheus: Prometheus) -> str:
    dashboard = json.loads((FILES / "dashboard.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    variables = [it["query"] for it in dashboard["templating"]["list"] if it["type"] == "query"]
    queries += [re.sub(r"label_values\((.*), \w+\)", r"\1", it) for it in variables]
    queries = [re.sub(r"\$\w+", lambda found: VARIABLES[found[0]], it) for it in queries]
    if empty := without_data(prometheus, queries, 90):
        raise Failure("no data for:\n      " + "\n      ".join(empty))
    targets = prometheus.api("targets")["activeTargets"]
    if failed := [f"{it['scrapeUrl']}: {it['lastError']}" for it in targets if it["health"] != "up"]:
        raise Failure(f"scrapes fail: {failed}")
    return f"{len(targets)} targets are up, and all {len(queries)} queries return data"


def check_set(trial: Trial, _: Prometheus) -> str:
    urls = [f"http://{admin}/metrics" for admin in trial.admins] + [f"http://{trial.admins[0]}/metrics/cluster"]
    texts = [fetch(url) for url in urls]
    for url, text in zip(urls, texts):
        series = [line.rsplit(" ", 1)[0] for line in text.splitlines() if not line.startswith("#")]
        if len(series) != len(set(series)):
            raise Failure(f"{url} has a series twice")
    scrape, rows = required_metrics.Scrape("\n".join(texts)), required_metrics.rows()
    if faults := [fault for row in rows for fault in scrape.faults(row)]:
        raise Failure("required metrics differ:\n      " + "\n      ".join(faults))
    return f"all {len(rows)} required metrics have their types and labels"


def check_recordings(_: Trial, prometheus: Prometheus) -> str:
    """Cruise Control's sampler selects the recorded series by their labels, and takes the broker from `instance`."""
    queries = []
    for rule in prometheus.rules("recording"):
        labels = "".join(f',{key}="{value}"' for key, value in rule["labels"].items())
        requests = [f',request="{it}"' for it in ("Produce", "FetchConsumer", "FetchFollower")] if "RequestMetrics" in rule["name"] else [""]
        queries += [f'{rule["name"]}{{instance!=""{labels}{request}}}' for request in requests]
    if not queries or (empty := without_data(prometheus, queries, 60)):
        raise Failure("no data for:\n      " + "\n      ".join(empty if queries else ["any recording rule"]))
    return f"all {len(queries)} selections of the recording rules return data"


def check_alerts(trial: Trial, prometheus: Prometheus) -> str:
    rules = prometheus.rules()
    names = {name for rule in rules for name in re.findall(r"\b(?:kafka|ottla|process)_\w+", rule["query"])}
    # The trial cluster has no TLS, no backup and no link.
    absent = ("ottla_backup_", "ottla_certificate_", "ottla_link_", "ottla_revocation_")
    names = {name for name in names if not name.startswith(absent)}
    if unknown := without_data(prometheus, sorted(names), 10):
        raise Failure(f"the rules use metrics that no node serves: {unknown}")
    if active := [rule["name"] for rule in rules if rule["state"] == "firing" or rule["health"] != "ok"]:
        raise Failure(f"on a healthy cluster, these rules fire or fail: {active}")

    def has_state(state: str) -> bool:
        return any(rule["name"] == UNDER_REPLICATED and rule["state"] == state for rule in prometheus.rules())

    trial.control("kill 3")
    process.wait_until(lambda: has_state("firing"), 150, f"{UNDER_REPLICATED} fires", 2)
    if not prometheus.has_data("kafka_topic_partition_under_replicated_partition == 1"):
        raise Failure("/metrics/cluster does not show the under-replicated partitions")
    if not prometheus.has_data('ottla_health_check{check="brokers",status="degraded"} == 1'):
        raise Failure("the health metrics do not show the dead broker")
    trial.control("restart 3")
    process.wait_until(lambda: has_state("inactive"), 90, f"{UNDER_REPLICATED} ends", 2)
    return f"none of {len(rules)} rules fires at first; {UNDER_REPLICATED} fires after a kill, and ends after the restart"
