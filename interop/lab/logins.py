"""Each client produces and consumes with every mechanism that it supports, with and without TLS.

A client is a program whose argument is a JSON file with a list of attempts. An attempt has a `name`, a `topic`, `values`, the
fields of a `Login` in `login`, its `protocol`, and the path of the same settings as Java `properties`. The program writes the
values, reads them in the group `name`, and commits. It prints a line of JSON for each attempt, with the `name` and either the
values that it has `received` or an `error`.
"""

from __future__ import annotations

import json
import os
import re
import shutil
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from . import clients, debian, kerberos_replay, process
from .apache import HERE, Apache
from .kerberos import Kdc
from .login_node import ALLOWED_URLS, Case, LoginNode
from .process import Failure, Skipped
from .table import Table

RECORDS = 20


@dataclass(frozen=True)
class Client:
    name: str
    # The command line for some cases.
    command: Callable[[list[Case]], list[Any]]
    # Patterns of the errors after a refused SASL login and a refused certificate. A timeout is no refusal.
    sasl_refusal: str
    tls_refusal: str
    has_delegation_tokens: bool


def run(apache: Apache, ottla: Path | None, server: str, work: Path, table: Table) -> None:
    with table.row("logins", f"one node of {server}") as shown, ExitStack() as stack:
        kdc, no_kdc = None, None
        try:
            kdc = stack.enter_context(Kdc(work / "kdc").running())
        except Skipped as reason:
            no_kdc = reason
        cases = stack.enter_context(LoginNode(work, kdc).running(apache, ottla, server))
        for client in all_clients(apache, server, kdc):
            supported = [case for case in cases if client.has_delegation_tokens or not case.login.delegated]
            with table.row("logins", client.name) as row:
                row.append(attempt(client, [case for case in supported if not case.login.keytab], work / client.name, {}))
            with table.row("logins", f"{client.name} with GSSAPI") as row:
                if kdc is None:
                    raise Skipped(no_kdc)
                folder = work / f"{client.name}-gssapi"
                row.append(attempt(client, [case for case in supported if case.login.keytab], folder, kdc.environment))
        with table.row("logins", "a replayed GSSAPI login") as row:
            if kdc is None:
                raise Skipped(no_kdc)
            login = next(case.login for case in cases if case.login.keytab and not case.flaw and not case.login.ca)
            row.append(kerberos_replay.check(login, kdc.environment))
        shown.append("it has served all clients, and stops cleanly")


def attempt(client: Client, cases: list[Case], folder: Path, environment: dict[str, str]) -> str:
    """Runs a client once for all cases, and checks the outcomes."""
    attempts = [
        {
            "name": f"{case.name}.{client.name}",
            "topic": case.user,
            "values": [f"{client.name} {case.name} {number}" for number in range(RECORDS)],
            "login": asdict(case.login),
            "protocol": case.login.protocol,
            "properties": str(case.login.write_properties(folder / f"{case.name}.properties")),
        }
        for case in cases
    ]
    (folder / "attempts.json").write_text(json.dumps(attempts))
    output = folder / "outcomes.jsonl"
    with output.open("wb") as out:
        process.run([*client.command(cases), folder / "attempts.json"], 600, stdout=out, env=os.environ | environment)
    outcomes = {outcome["name"]: outcome for outcome in map(json.loads, output.read_text().splitlines())}
    faults = []
    for case, tried in zip(cases, attempts):
        outcome = outcomes.get(tried["name"], {"error": "no outcome"})
        if case.flaw:
            holds = bool(re.search(client.sasl_refusal if case.login.mechanism else client.tls_refusal, outcome.get("error", "")))
        else:
            holds = "error" not in outcome and outcome.get("received") == tried["values"]
        if not holds:
            faults.append(f"{case.name}: {outcome.get('error') or ('accepted' if case.flaw else 'other records were read')}")
    if faults:
        raise Failure("\n      ".join([f"{len(faults)} of {len(cases)} cases", *faults]))
    users = dict.fromkeys(case.user for case in cases)
    refused = sum(bool(case.flaw) for case in cases)
    return f"{len(cases) - refused} logins work and {refused} wrong ones are refused: {', '.join(users)}"


def all_clients(apache: Apache, server: str, kdc: Kdc | None) -> list[Client]:
    cache, scripts = apache.cache, HERE / "python"

    def java(cases: list[Case]) -> list[Any]:
        tokens = ",".join(Path(case.login.jwt).as_uri() for case in cases if case.login.jwt)
        options = ["-XX:TieredStopAtLevel=1", ALLOWED_URLS + tokens]
        if kdc:
            options.append(f"-Djava.security.krb5.conf={kdc.config}")
        return apache.program("logins", options=options)

    def librdkafka(cases: list[Case]) -> list[Any]:
        python = debian_python(cache) if cases[0].login.keytab else clients.librdkafka(cache)
        return [*python, scripts / "confluent_kafka_logins.py"]

    def kafka_python(cases: list[Case]) -> list[Any]:
        python = clients.kafka_python(cache)
        if cases[0].login.keytab:
            python = debian_python(cache, *python[0].parent.parent.glob("lib/*/site-packages"))
        return [*python, scripts / "kafka_python_logins.py"]

    # Apache Kafka closes the connection right after its refusal, and kafka-python then discards the refusal.
    discarded = "|socket disconnected" if server == "apache" else ""
    return [
        Client("java", java, "SaslAuthenticationException", "SslAuthenticationException", True),
        Client("confluent-kafka", librdkafka, "SASL authentication error", "alert", False),
        Client("franz-go", lambda _: [build_go(cache)], "SASL_AUTHENTICATION_FAILED", "remote error: tls", True),
        Client("kafka-python", kafka_python, f"SaslAuthenticationFailedError{discarded}", "ALERT", False),
    ]


def debian_python(cache: Path, *modules: Path) -> list[Any]:
    """Debian's Python with its librdkafka and gssapi modules. PyPI has no builds of them with Kerberos."""
    home = debian.unpack(cache / "gssapi", "python3-confluent-kafka", "python3-gssapi", "libsasl2-modules-gssapi-mit")
    if not Path("/usr/bin/python3").exists():
        raise Skipped("no /usr/bin/python3")
    plugins = [*home.glob("usr/lib/*/sasl2"), *Path("/usr/lib").glob("*/sasl2")]
    return [
        "env",
        f"LD_LIBRARY_PATH={debian.libraries(home)}",
        f"SASL_PATH={':'.join(map(str, plugins))}",
        f"PYTHONPATH={':'.join(map(str, [home / 'usr/lib/python3/dist-packages', *modules]))}",
        "/usr/bin/python3",
    ]


def build_go(cache: Path) -> Path:
    if shutil.which("go") is None:
        raise Skipped("no go on the PATH")
    try:
        process.run(["go", "mod", "download"], 300, cwd=HERE / "go")
    except Failure as failure:
        raise Skipped(f"franz-go could not be fetched: {failure}") from None
    process.run(["go", "build", "-o", cache / "go-logins", "."], 600, cwd=HERE / "go")
    return cache / "go-logins"
