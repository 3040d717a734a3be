"""One node that offers every way to log in, and a right and a wrong credential for each.

Each way has a user of its own, and the ACLs allow each user only the topic and the groups with its name. So a client can only
produce and consume if the node has derived the right principal from its credential.
"""

from __future__ import annotations

import os
import secrets
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from . import process, servers
from .administrator import Administrator
from .apache import Apache
from .credentials import (
    AUDIENCE,
    ISSUER,
    SECURITY,
    CertificateAuthority,
    Login,
    TokenIssuer,
    jaas,
    write_properties,
)
from .kerberos import REALM, Kdc

SCRAM = ("SCRAM-SHA-256", "SCRAM-SHA-512")
SASL_LISTENERS = ("SASL_PLAINTEXT", "SASL_SSL")
ALLOWED_URLS = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="


@dataclass(frozen=True)
class Case:
    # The name of the user and of its topic.
    user: str
    login: Login
    # Empty for a credential that must be accepted.
    flaw: str = ""

    @property
    def name(self) -> str:
        return ".".join(filter(None, [self.user, self.login.mechanism, self.login.protocol, self.flaw]))


class LoginNode:
    def __init__(self, work: Path, kdc: Kdc | None) -> None:
        """Without a KDC, GSSAPI is left out."""
        self._work, self._kdc = work, kdc
        self._ca, self._issuer = CertificateAuthority(work / "ca"), TokenIssuer(work / "issuer")
        self._ports = {listener: process.free_port() for listener in (*SASL_LISTENERS, "SSL", "CONTROLLER")}
        self._password = secrets.token_hex()

    @contextmanager
    def running(self, apache: Apache, ottla: Path | None, server: str) -> Iterator[list[Case]]:
        home = self._work / "server"
        write_properties(home / "node-1.properties", self._settings(home))
        node = servers.ApacheNode(apache, home) if server == "apache" else servers.OttlaNode(ottla, home)
        options = ALLOWED_URLS + self._issuer.jwks.as_uri()
        if self._kdc:
            options += f" -Djava.security.krb5.conf={self._kdc.config}"
            node.environment["KRB5_CONFIG"] = str(self._kdc.config)
            # As on a read-only root, the Kerberos library has no directory for its replay cache.
            node.environment["TMPDIR"] = os.devnull
        node.environment["JAVA_TOOL_OPTIONS" if server == "apache" else "KAFKA_OPTS"] = options
        with process.lowered_on_exit(node):
            login = Login(self._address("SASL_PLAINTEXT"), "PLAIN", "admin", self._password)
            with closing(Administrator(apache, login, self._work)) as admin:
                cases = [*self._sasl_cases(admin), *self._certificate_cases()]
                for user in sorted({case.user for case in cases}):
                    admin.do("acl", "ALLOW", user, "ALL", "TOPIC", "LITERAL", user)
                    admin.do("acl", "ALLOW", user, "READ", "GROUP", "PREFIXED", f"{user}.")
                    admin.do("topic", user, 1, 1)
            yield cases

    def _address(self, listener: str) -> str:
        # The host is part of the broker's Kerberos name.
        return f"localhost:{self._ports[listener]}"

    def _settings(self, home: Path) -> dict[str, str]:
        password = self._password
        plain = jaas("PLAIN", username="admin", password=password, user_admin=password, user_plain=f"plain-{password}")
        entries = {"PLAIN": plain, **{mechanism: jaas(mechanism) for mechanism in (*SCRAM, "OAUTHBEARER")}}
        if self._kdc:
            keytab, principal = self._kdc.add("kafka/localhost"), f"kafka/localhost@{REALM}"
            entries["GSSAPI"] = jaas("GSSAPI", useKeyTab="true", storeKey="true", keyTab=keytab, principal=principal)
        settings = {
            "process.roles": "broker,controller",
            "node.id": "1",
            "log.dirs": str(home / "data-1"),
            "controller.quorum.voters": f"1@{self._address('CONTROLLER')}",
            "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in self._ports.items()),
            "advertised.listeners": ",".join(f"{name}://{self._address(name)}" for name in self._ports),
            "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL,CONTROLLER:SASL_PLAINTEXT",
            "inter.broker.listener.name": "SASL_PLAINTEXT",
            "offsets.topic.replication.factor": "1",
            "offsets.topic.num.partitions": "1",
            "group.initial.rebalance.delay.ms": "0",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin",
            **self._ca.server_settings("node"),
            "listener.name.ssl.ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
            "sasl.enabled.mechanisms": ",".join(entries),
            "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "sasl.mechanism.controller.protocol": "PLAIN",
            "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.controller.plain.sasl.jaas.config": plain,
            "sasl.kerberos.service.name": "kafka",
            "sasl.oauthbearer.jwks.endpoint.url": self._issuer.jwks.as_uri(),
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": AUDIENCE,
            "delegation.token.secret.key": secrets.token_hex(),
        }
        for listener in SASL_LISTENERS:
            prefix = f"listener.name.{listener.lower()}"
            settings |= {f"{prefix}.{mechanism.lower()}.sasl.jaas.config": entry for mechanism, entry in entries.items()}
            validator = f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler"
            settings[f"{prefix}.oauthbearer.sasl.server.callback.handler.class"] = validator
        return settings

    def _sasl_cases(self, admin: Administrator) -> list[Case]:
        address = self._address("SASL_PLAINTEXT")
        cases = []
        token_id, hmac = admin.do("token", "delegation")
        for mechanism in ("PLAIN", *SCRAM):
            user = mechanism.lower()
            login = Login(address, mechanism, user, f"{user}-{self._password}")
            cases.append(Case(user, login))
            if mechanism in SCRAM:
                admin.do("user", user, mechanism, login.password)
                cases.append(Case("delegation", Login(address, mechanism, token_id, hmac, delegated=True)))
        cases += [Case(case.user, replace(case.login, password="wrong"), "wrong-password") for case in cases]

        login = Login(address, "OAUTHBEARER", jwt=self._issuer.issue("oauth"))
        foreign = TokenIssuer(self._work / "foreign-issuer").issue("oauth")
        cases += [Case("oauth", login), Case("oauth", replace(login, jwt=foreign), "foreign-key")]
        if self._kdc:
            login = Login(address, "GSSAPI", f"kerberos@{REALM}", service="kafka", keytab=self._kdc.add("kerberos"))
            self._kdc.kinit(login.user, login.keytab)
            # The KDC would refuse a wrong key itself. A ticket for another service reaches the node.
            self._kdc.add("other/localhost")
            cases += [Case("kerberos", login), Case("kerberos", replace(login, service="other"), "other-service")]
        address, ca = self._address("SASL_SSL"), self._ca.certificate
        return cases + [replace(case, login=replace(case.login, bootstrap=address, ca=ca)) for case in cases]

    def _certificate_cases(self) -> list[Case]:
        login = Login(self._address("SSL"), ca=self._ca.certificate)
        foreign = CertificateAuthority(self._work / "foreign-ca").issue("certificate")
        return [
            Case("certificate", replace(login, certificate=self._ca.issue("certificate"))),
            Case("certificate", replace(login, certificate=foreign), "foreign-ca"),
            Case("certificate", login, "no-certificate"),
        ]
