"""Compares logins after quiet times in which the provider rotates its key, fails, or answers oddly.

Each listener has its own URL and its own generated sequence of responses. The handlers are Strimzi's and Apache Kafka's own.
"""

from __future__ import annotations

import json
import time
from contextlib import ExitStack, closing
from pathlib import Path
from random import Random

from .. import process, servers
from ..apache import Apache
from ..plugins import PluginNode, Response, service
from ..process import Failure, Skipped
from ..table import Table
from . import wire
from .provider import Claims, Provider
from .scenario import HANDLERS, KAFKA, POM, STRIMZI, free_ports, jaas

REFRESH_S, EXPIRY_S = 2, 62
# Only the second quiet time outlasts Strimzi's keys.
QUIET_S = (12, EXPIRY_S + 5, 12)
KINDS = ["good", "201", "202", "203", "401", "503", "closed", "page", "empty", "standard", "sign", "encrypt"]
LISTENERS = [way for way in ("keys", "kafka", "introspection") for _ in KINDS]


class Script:
    def __init__(self, provider: Provider) -> None:
        self.provider = provider
        # The id of the only published key, and the kind of response for each listener.
        self.state = (0, ["good"] * len(LISTENERS))
        now = int(time.time())
        self.claims: Claims = {"iss": "issuer", "aud": "kafka", "sub": "ann", "typ": "Bearer", "iat": now, "exp": now + 3600}

    def answer(self, path: str, _body: bytes) -> Response:
        number, (key_id, kinds) = int(path[1:]), self.state
        kind, key = kinds[number], self.provider.key() | {"kid": str(key_id), "use": "sig"}
        if kind == "standard":
            key["n"] = key["n"].replace("-", "+").replace("_", "/") + "=="
        if kind in ("sign", "encrypt"):
            key["key_ops"] = [kind]
        body = self.claims | {"active": True} if LISTENERS[number] == "introspection" else {"keys": [key]}
        broken = {"closed": Response(None), "page": Response(200, "<html>"), "empty": Response(200, '{"keys":[]}')}
        return broken.get(kind, Response(int(kind) if kind.isdigit() else 200, json.dumps(body)))

    def compare(self, random: Random, ports: list[list[int]]) -> str:
        faults, principals = [], []
        for key_id, quiet_s in enumerate(QUIET_S, 1):
            kinds = [kind for _ in set(LISTENERS) for kind in random.sample(KINDS, len(KINDS))]
            self.state = (key_id, kinds)
            time.sleep(quiet_s)
            # The logins cannot fetch keys, so they show what the timers have fetched.
            self.state = (key_id, [kind if way == "introspection" else "503" for way, kind in zip(LISTENERS, kinds)])
            for signer in range(key_id + 1):
                token = self.provider.sign({"alg": "RS256", "kid": str(signer)}, self.claims)
                message = f"n,,\x01auth=Bearer {token}\x01\x01"
                for way, kind, *pair in zip(LISTENERS, kinds, *ports):
                    of_apache, of_ottla = (wire.principal(port, "OAUTHBEARER", message) for port in pair)
                    principals.append(of_apache)
                    if of_apache != of_ottla:
                        faults.append(f"{way}, {kind} with key {key_id}, token of key {signer}: Apache Kafka {of_apache}, Ottla {of_ottla}")
        if faults:
            raise Failure(f"{len(faults)} logins differ:\n" + "\n".join(faults[:20]))
        refused = principals.count(None)
        if refused in (0, len(principals)):
            raise Failure("all logins have the same result")
        return f"{len(principals) - refused} admitted and {refused} refused by both"


def handler_settings(way: str, url: str) -> dict[str, str]:
    """The settings of a listener's mechanism, without `sasl.`."""
    module, handler = HANDLERS["oauthbearer"]
    entry = f'{KAFKA}.{module} required unsecuredLoginStringClaim_sub="unused"'
    if way == "kafka":
        own = {"jwks.endpoint.url": url, "jwks.endpoint.refresh.ms": str(REFRESH_S * 1000), "jwks.endpoint.retry.backoff.max.ms": "200",
               "expected.issuer": "issuer", "expected.audience": "kafka"}
        return {"jaas.config": f"{entry};", "server.callback.handler.class": f"{KAFKA}.oauthbearer.OAuthBearerValidatorCallbackHandler",
                **{f"oauthbearer.{key}": value for key, value in own.items()}}
    options = {"valid.issuer.uri": "issuer", "client.id": "kafka", "client.secret": "secret"}
    if way == "keys":
        options |= {"jwks.endpoint.uri": url, "jwks.refresh.seconds": str(REFRESH_S), "jwks.expiry.seconds": str(EXPIRY_S)}
    else:
        options["introspection.endpoint.uri"] = url
    return {"jaas.config": f"{entry} {jaas(options)};", "server.callback.handler.class": f"{STRIMZI}.server.{handler}"}


def configure(node: servers.Node, url: str) -> list[int]:
    """Adds the listeners, and returns their ports."""
    settings = dict(line.split("=", 1) for line in node.properties.read_text().splitlines())
    settings |= {"sasl.enabled.mechanisms": "OAUTHBEARER", "num.network.threads": "1", "delegation.token.secret.key": "key",
                 "connection.failed.authentication.delay.ms": "0"}
    ports, urls = free_ports(len(LISTENERS)), [f"{url}/{number}" for number in range(len(LISTENERS))]
    for number, (port, way) in enumerate(zip(ports, LISTENERS)):
        for key in ("listeners", "advertised.listeners"):
            settings[key] += f",L{number}://127.0.0.1:{port}"
        settings["listener.security.protocol.map"] += f",L{number}:SASL_PLAINTEXT"
        settings |= {f"listener.name.l{number}.oauthbearer.sasl.{key}": value for key, value in handler_settings(way, urls[number]).items()}
    node.properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    node.environment["JAVA_TOOL_OPTIONS"] = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + ",".join(urls)
    return ports


def run(apache: Apache, ottla: Path | None, work: Path, seed: int, table: Table) -> None:
    with table.row("oauth-failures", "logins after quiet times") as shown, ExitStack() as stack:
        if ottla is None:
            raise Skipped("no --ottla to compare with")
        work.mkdir(parents=True)
        script = Script(stack.enter_context(closing(Provider(work))))
        url, ports = stack.enter_context(service(script.answer)), []
        for node in (PluginNode(apache, POM, work / "apache"), servers.OttlaNode(ottla, work / "ottla")):
            # Apache Kafka's storage tool runs without Strimzi's classes.
            node.format()
            ports.append(configure(node, url))
            node.start(timeout_s=180)
            stack.callback(node.kill)
            process.wait_until(lambda: servers.answers(f"127.0.0.1:{ports[-1][-1]}"), 60, "the last listener answers")
        shown.append(script.compare(Random(seed), ports))
