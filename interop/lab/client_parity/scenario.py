"""Runs the faults one after the other on one cluster, with a row in the table for each.

Only the findings of ottla-client fail a row, even if the Java client has them too.
"""

from __future__ import annotations

from contextlib import ExitStack, closing
from pathlib import Path

from .. import rust_client
from ..apache import Apache
from ..process import Failure
from ..table import Table
from . import brokers
from .faults import FAULTS
from .programs import Program
from .trial import Trial
from .workloads import JAVA, RUST

NAME = "client-parity"
SMALL_JVM = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


def run(
    apache: Apache, ottla: Path | None, server: str, work: Path, faults: list[str], workload: Path | None, table: Table
) -> None:
    """`workload` is a build of the example parity_workload, to use instead of building it."""
    with ExitStack() as stack:
        programs: list[Program] = []
        with table.row(NAME, f"start of {server}") as shown:
            example = str(workload or rust_client.build_examples()["parity_workload"])
            cluster = stack.enter_context(brokers.started(apache, ottla, server, work))
            commands = {RUST: [example], JAVA: apache.program("parity-workload", options=SMALL_JVM)}
            programs = [stack.enter_context(closing(Program(client, argv, work))) for client, argv in commands.items()]
            shown.append("three brokers")
        for fault in faults if programs else []:
            with table.row(NAME, fault) as shown:
                shown.append(compare(fault, cluster, programs))


def compare(fault: str, cluster: brokers.Brokers, programs: list[Program]) -> str:
    """Fails if ottla-client breaks a guarantee, whether or not the Java client does. Returns the findings of both."""
    cluster.restore()
    trial = Trial(fault, cluster, programs)
    problems = []
    with closing(trial):
        try:
            FAULTS[fault](trial)
            trial.finish()
        except Failure as failure:
            problems.append(str(failure))
    if problems or any(workload.stalled_at for workload in trial.findings):
        # Workloads that were not closed would disturb the next fault.
        for program in programs:
            program.restart()
    for workload, findings in trial.findings.items():
        broken = [finding.what for finding in findings.values() if not finding.is_allowed]
        if broken and workload.program.client == RUST:
            problems.append(f"{workload.kind.name} ({', '.join(broken)})")
    if problems:
        raise Failure("; ".join(problems) + comparison(trial))
    records = sum(len(producer.sent) for producer in trial.producers)
    return f"{records} records; longest waits: {slowest(trial, RUST)}, {slowest(trial, JAVA)}{comparison(trial)}"


def slowest(trial: Trial, client: str) -> str:
    workload = max((it for it in trial.findings if it.program.client == client), key=lambda it: it.longest_wait_s)
    return f"{client} {workload.longest_wait_s:.0f} s ({workload.kind.name})"


def comparison(trial: Trial) -> str:
    """One line for each kind of workload and type of finding, with the amount in each client."""
    cells: dict[tuple[str, str], dict[str, str]] = {}
    for workload, findings in trial.findings.items():
        for finding in findings.values():
            row = cells.setdefault((workload.kind.name, finding.what), dict.fromkeys(workload.kind.clients, "0"))
            row[workload.program.client] = f"{finding.amount}" + ("" if finding.is_allowed else f" ({finding.example})")
    return "".join(
        f"\n      {kind}, {what}: {', '.join(f'{client} {amount}' for client, amount in row.items())}"
        for (kind, what), row in cells.items()
    )
