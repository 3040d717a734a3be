"""Gives the same listeners and logins to Apache Kafka with Strimzi's library and to Ottla, and compares the principals."""

from __future__ import annotations

import os
import re
import socket
import time
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from random import Random, randrange

from .. import process, servers
from ..apache import Apache
from ..plugins import PluginNode, java
from ..process import Failure, Skipped
from ..table import Table
from . import cases, wire
from .cases import Options
from .provider import CLIENT_SECRET, Provider, Token

HERE = Path(__file__).resolve().parent
POM = HERE / "pom.xml"
NAME = "strimzi-oauth"
LISTENERS, TOKENS, LOGINS_PER_LISTENER, CLIENT_LOGINS = 80, 200, 40, 40
KAFKA, STRIMZI = "org.apache.kafka.common.security", "io.strimzi.kafka.oauth"
BUILDER = f"{STRIMZI}.server.OAuthKafkaPrincipalBuilder"
HANDLERS = {
    "oauthbearer": ("oauthbearer.OAuthBearerLoginModule", "JaasServerOauthValidatorCallbackHandler"),
    "plain": ("plain.PlainLoginModule", "plain.JaasServerOauthOverPlainValidatorCallbackHandler"),
}


@dataclass
class Login:
    listener: int
    token: Token
    # The mechanism and its message, or the way in which Strimzi's client gets the token.
    way: str


def jaas(options: Options) -> str:
    return " ".join(f'oauth.{name}="{value}"' for name, value in options.items())


def free_ports(count: int) -> list[int]:
    """Ports below those of outgoing connections, since a server fetches keys before it has bound all its listeners."""
    ports: list[int] = []
    while len(ports) < count:
        port = randrange(20_000, 32_000)
        with socket.socket() as probe, suppress(OSError):
            probe.bind(("127.0.0.1", port))
            ports += [] if port in ports else [port]
    return ports


def configure(node: servers.Node, sets: list[Options]) -> list[int]:
    """Adds a listener for each set of options, and returns their ports. Every fifth lacks the principal builder."""
    settings = dict(line.split("=", 1) for line in node.properties.read_text().splitlines())
    ports = free_ports(len(sets))
    settings |= {"sasl.enabled.mechanisms": "OAUTHBEARER,PLAIN", "principal.builder.class": BUILDER, "num.network.threads": "1",
                 "delegation.token.secret.key": "key", "connection.failed.authentication.delay.ms": "0"}
    for number, (port, options) in enumerate(zip(ports, sets)):
        for key in ("listeners", "advertised.listeners"):
            settings[key] += f",L{number}://127.0.0.1:{port}"
        settings["listener.security.protocol.map"] += f",L{number}:SASL_PLAINTEXT"
        prefix = f"listener.name.l{number}"
        if number % 5 == 4:
            settings[f"{prefix}.principal.builder.class"] = f"{KAFKA}.authenticator.DefaultKafkaPrincipalBuilder"
        for mechanism, (module, handler) in HANDLERS.items():
            entry = f'{KAFKA}.{module} required unsecuredLoginStringClaim_sub="unused" {jaas(options)};'
            settings[f"{prefix}.{mechanism}.sasl.jaas.config"] = entry
            settings[f"{prefix}.{mechanism}.sasl.server.callback.handler.class"] = f"{STRIMZI}.server.{handler}"
    node.properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return ports


class Comparison:
    def __init__(self, sets: list[Options]) -> None:
        self.sets = sets
        self.counts: Counter[str] = Counter()
        self.faults: list[str] = []

    def add(self, login: Login, of_apache: str | None, of_ottla: str | None) -> None:
        claims = login.token.claims
        if of_apache == of_ottla:
            self.counts["refused by both" if of_ottla is None else "with the same principal"] += 1
        elif of_ottla is None and claims.get("nbf", 0) > time.time():
            self.counts["refused only by Ottla for a future nbf"] += 1
        elif of_ottla is None and self.has_no_name(login):
            self.counts["refused only by Ottla for a null or empty name"] += 1
        elif of_ottla is None and self.tests_missing_item(login):
            self.counts["refused only by Ottla for an index beyond a list"] += 1
        else:
            self.faults.append(f"Apache Kafka {of_apache!r}, Ottla {of_ottla!r}: {login.way[:40]!r} with {self.sets[login.listener]}, "
                               f"{claims}, {login.token.user_info}")

    def tests_missing_item(self, login: Login) -> bool:
        """Whether the claim check tests that an item of an empty list exists, which Strimzi finds true."""
        conditions = re.split(r"&&|\|\|", self.sets[login.listener].get("custom.claim.check", ""))
        return login.token.claims.get("p") == [] and any(it.strip(" !()") == "@.p[0]" for it in conditions)

    def has_no_name(self, login: Login) -> bool:
        """Whether Strimzi reads the user name from a claim that is null, or from a `sub` without text."""
        options, token = self.sets[login.listener], login.token
        names = [options[key] for key in ("username.claim", "fallback.username.claim") if key in options]
        if not names:
            return token.claims.get("sub", "absent") in (None, "", ["x"], {"y": 1})
        sources = [token.claims, token.user_info] if "userinfo.endpoint.uri" in options else [token.claims]
        return any(source.get(name, "absent") is None for source in sources for name in names)

    def conclude(self) -> str:
        if self.faults:
            raise Failure(f"{len(self.faults)} logins differ:\n" + "\n".join(self.faults[:10]))
        if min(self.counts["refused by both"], self.counts["with the same principal"]) < sum(self.counts.values()) / 10:
            raise Failure(f"the logins are too one-sided to show anything: {dict(self.counts)}")
        return ", ".join(f"{count} {kind}" for kind, count in self.counts.most_common())


def compare_messages(random: Random, provider: Provider, sets: list[Options], ports: list[list[int]]) -> str:
    """Sends tokens with OAUTHBEARER, and then with PLAIN as a client secret, as a token and as another user's token."""
    comparison = Comparison(sets)

    def send(listener: int, token: Token, mechanism: str, message: str) -> str | None:
        of_apache, of_ottla = (wire.principal(own[listener], mechanism, message) for own in ports)
        comparison.add(Login(listener, token, f"{mechanism} {message}"), of_apache, of_ottla)
        return of_apache

    for listener in range(len(sets)):
        for number in random.sample(range(TOKENS), LOGINS_PER_LISTENER):
            token = provider.tokens[number]
            principal = send(listener, token, "OAUTHBEARER", f"n,,\x01auth=Bearer {token.text}\x01\x01")
            if listener % 2 == 0:
                name = (principal or "").removeprefix("User:") or "nobody"
                # Without its builder, Strimzi keeps the principal of a client id, and gives it to a login on another listener.
                client = f"app-{number}-{listener}"
                user, password = random.choice([
                    (client, CLIENT_SECRET), (client, CLIENT_SECRET), (client, "wrong"),
                    (name, f"$accessToken:{token.text}"), (name, token.text), ("other", f"$accessToken:{token.text}"),
                ])
                send(listener, token, "PLAIN", f"\0{user}\0{password}")
    return comparison.conclude()


def compare_clients(random: Random, apache: Apache, provider: Provider, sets: list[Options], ports: list[list[int]], work: Path) -> str:
    """Logs in with Strimzi's client library, which itself refuses a token without an expiry or a plain `sub`."""
    usable = [number for number, token in enumerate(provider.tokens)
              if isinstance(token.claims.get("exp"), int) and token.claims["exp"] > time.time()
              and token.claims.get("sub") == f"id-{number}"]
    logins = []
    for number in random.sample(usable, CLIENT_LOGINS):
        token = provider.tokens[number]
        client = {"token.endpoint.uri": f"{provider.http}/token", "client.id": f"app-{number}", "client.secret": CLIENT_SECRET}
        ways = [client, client | {"scope": "kafka rw"}, client | {"refresh.token": "refresh"}, {"access.token": token.text},
                client | {"password.grant.username": "ann", "password.grant.password": "password"}]
        logins.append(Login(random.randrange(0, len(sets), 2), token, jaas(random.choice(ways))))
    path = work / "client-logins.txt"
    path.write_text("".join(f"127.0.0.1:{own[login.listener]} {login.way}\n" for login in logins for own in ports))
    output = process.run([*java(apache, POM), HERE / "StrimziClient.java", path], 600, env=os.environ | {"LC_ALL": "C.UTF-8"})
    principals = [line[2:] or None for line in output.splitlines() if line.startswith("> ")]
    if len(principals) != 2 * len(logins):
        raise Failure(f"the client reported {len(principals)} of {2 * len(logins)} logins")
    comparison = Comparison(sets)
    for login, of_apache, of_ottla in zip(logins, principals[::2], principals[1::2]):
        comparison.add(login, of_apache, of_ottla)
    return comparison.conclude()


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    random = Random(seed)
    work.mkdir(parents=True)
    provider = Provider(work)
    nodes: list[PluginNode | servers.OttlaNode] = [PluginNode(apache, POM, work / "apache"), servers.OttlaNode(ottla, work / "ottla")]
    started: list[PluginNode | servers.OttlaNode] = []
    try:
        with table.row(NAME, "start") as shown:
            if ottla is None:
                raise Skipped("no --ottla to compare with")
            provider.tokens = [cases.token(random, provider, number) for number in range(TOKENS)]
            sets = [cases.options(random, provider, number) for number in range(LISTENERS)]
            ports = []
            for node in nodes:
                # Apache Kafka's storage tool runs without Strimzi's classes.
                node.format()
                ports.append(configure(node, sets))
                node.start(timeout_s=180)
                process.wait_until(lambda: servers.answers(f"127.0.0.1:{ports[-1][-1]}"), 60, "the last listener answers")
                started.append(node)
            shown.append(f"both servers accept {LISTENERS} sets of options")
        if len(started) == len(nodes):
            with table.row(NAME, "generated logins") as shown:
                shown.append(compare_messages(random, provider, sets, ports))
            with table.row(NAME, "Strimzi's client") as shown:
                shown.append(compare_clients(random, apache, provider, sets, ports, work))
    finally:
        for node in started:
            node.kill()
        provider.close()
