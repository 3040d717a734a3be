"""Upgrades and rollbacks of healthy and damaged clusters."""

from __future__ import annotations

import itertools
from pathlib import Path
from typing import Any

from .. import process
from ..credentials import CertificateAuthority, Login, jaas
from ..packages.chart_values import CHART
from ..packages.checks import expect
from ..packages.machines import PATIENCE_S
from ..releases import REPOSITORY
from ..upgrade import RELEASE
from .release import NAME, Release

# The last release whose StatefulSets have rolling updates.
EARLIER = "5b66f9c"
CONTROLLERS = [f"{NAME}-controller-{index}" for index in range(3)]
SECRETS = "/etc/kafka/secrets"


def each_pod_down(release: Release) -> str:
    release.install({"broker": {"replicaCount": 1}})
    release.client().round_trip(replicas=3)
    release.upgrade({"image": {"tag": "healthy"}}, "--wait")
    release.expect_updated("healthy")
    for name in release.pods():
        _upgrade_without(release, name)
    release.client().check_records()
    return "four nodes are updated one at a time, from a healthy start and with each pod down"


def _upgrade_without(release: Release, name: str) -> None:
    others = release.uids()
    del others[name]
    release.kubelet.down.add(name)
    release.upgrade({"image": {"tag": name}})
    _wait_for_replacement(release, name, tag=name)
    release.wait_for_updater(f"Waiting for {name} to become ready")
    expect(others.items() <= release.uids().items(), f"no other pod is replaced while {name} is down")
    release.kubelet.down.clear()
    release.wait_for_update(name)


def _wait_for_replacement(release: Release, name: str, tag: str) -> None:
    release.wait_until(lambda: name in (pods := release.pods()) and pods[name]["spec"]["containers"][0]["image"] == f"ottla:{tag}", f"{name} is replaced")


def repair(release: Release) -> str:
    first, second, third = CONTROLLERS
    kubelet = release.kubelet
    release.install({"image": {"tag": "good"}})
    release.client().round_trip(replicas=3)

    before = release.uids()
    release.upgrade({"config": {"num.partitions": "many"}})
    release.wait_until(lambda: "many" in kubelet.logs[third].read_text() and third not in kubelet.containers, "a node refuses the setting")
    release.helm("rollback", "--wait")
    release.expect_updated("good")
    expect(all(release.uids()[name] == before[name] for name in (first, second)), "a bad revision and its rollback replace only one pod")

    kubelet.down.add(first)
    kubelet.unready.add(before[second])
    release.upgrade({"image": {"tag": "unready"}})
    release.wait_for_updater(f"{second} is not replaced yet. No: node 1 cannot stop")
    kubelet.down.clear()
    release.wait_for_update("unready")

    kubelet.down.update(release.uids()[name] for name in (first, second))
    release.upgrade({"image": {"tag": "quorum"}})
    release.wait_for_update("quorum")

    # A node that starts without a quorum runs, but serves nobody.
    kubelet.down.update(CONTROLLERS)
    release.wait_until(lambda: not any(map(release.is_ready, CONTROLLERS)), "all nodes are down")
    kubelet.down.remove(third)
    release.wait_until(lambda: "running" in release.pods()[third]["status"]["containerStatuses"][0]["state"], "one node runs")
    release.upgrade({"image": {"tag": "alone"}})
    _wait_for_replacement(release, third, "alone")
    kubelet.down.clear()
    release.wait_for_update("alone")
    release.client().check_records()
    return "a rollback repairs a bad setting, and an upgrade two broken voters; a needed voter that is not ready keeps running"


def earlier_chart(release: Release, commit: str = EARLIER) -> Path:
    archive, chart = release.home / "chart.tar", CHART.relative_to(REPOSITORY)
    process.run(["git", "-C", REPOSITORY, "archive", f"--output={archive}", commit, chart], PATIENCE_S)
    process.run(["tar", "-xf", archive, "-C", release.home, f"--one-top-level={commit}"], PATIENCE_S)
    return release.home / commit / chart


def earlier_charts(release: Release) -> str:
    """Helm 3 patches objects on the client's side, and Helm 4 keeps doing so for its releases."""
    for commit, server_side in itertools.product(("af7c19b", EARLIER, "f140516", RELEASE), ("true", "false")):
        release.install({"controller": {"replicaCount": 1}}, f"--server-side={server_side}", chart=earlier_chart(release, commit))
        options = []
        if commit == "af7c19b" and server_side == "true":
            # That chart leaves the strategy to its default, which a server-side apply cannot remove.
            release.expect_refusal(lambda: release.upgrade({}), "spec.updateStrategy.rollingUpdate")
            options = ["--server-side=false"]
        if commit in ("f140516", RELEASE):
            # Those charts have a NetworkPolicy that admits every client.
            release.expect_refusal(lambda: release.upgrade({}), "networkPolicy.clientPeers")
        release.upgrade({"image": {"tag": "next"}, "networkPolicy": {"clientPeers": [{"namespaceSelector": {}}]}}, "--wait", *options)
        release.expect_updated("next")
        release.helm("uninstall")
        release.wait_until(lambda: not release.get("pods")["items"], "the pods are gone")
    return "releases of the earlier charts are upgraded, with patches from the client's and the server's side"


def secured_values(release: Release) -> dict[str, Any]:
    """Creates a Secret with an administrator's properties in `client`, and returns the values for four nodes with TLS, SCRAM and ACLs."""
    ca = CertificateAuthority(release.home / "ca")
    store = ca.server_settings("node")
    login = jaas("SCRAM-SHA-512", username="admin", password="secret")
    client = Login("localhost:9092", "SCRAM-SHA-512", "admin", "secret", ca=f"{SECRETS}/ca.pem").write_properties(release.home / "client")
    entries = {"username": "admin", "password": "secret", "login": login, "store-password": store["ssl.keystore.password"],
               "client": f"{client.read_text()}ssl.endpoint.identification.algorithm=\n", "jaas.conf": f"KafkaServer {{\n{login}\n}};\n"}
    release.kubectl("create", "secret", "generic", "keys", f"--from-file={ca.certificate}", f"--from-file={store['ssl.keystore.location']}",
                    *(f"--from-literal={key}={value}" for key, value in entries.items()))
    key_store = [{"name": "KAFKA_SSL_KEYSTORE_FILENAME", "value": "node.p12"}, {"name": "KAFKA_SSL_KEYSTORE_CREDENTIALS", "value": "store-password"}]
    variable = {"name": "KAFKA_LISTENER_NAME_INTERNAL_SCRAM___SHA___512_SASL_JAAS_CONFIG", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "login"}}}
    return {
        "broker": {"replicaCount": 1},
        "existingSecret": "keys",
        "scram": {"existingSecret": "keys"},
        "extraEnvVars": [*key_store, variable],
        "config": {
            "listener.security.protocol.map": "CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SSL",
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
            "listener.name.client.scram-sha-512.sasl.jaas.config": jaas("SCRAM-SHA-512"),
            "listener.name.internal.ssl.client.auth": "required",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": ["User:admin", "User:CN=node"],
            "ssl.keystore.type": "PKCS12",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.certificates": Path(ca.certificate).read_text(),
            "ssl.client.auth": "required",
            "ssl.endpoint.identification.algorithm": "",
        },
    }


def secured_release_of_earlier_chart(release: Release) -> str:
    values = secured_values(release)
    key_store = [variable for variable in values["extraEnvVars"] if "KEYSTORE" in variable["name"]]
    release.install(values, chart=earlier_chart(release))
    options = ("--command-config", f"{SECRETS}/client")
    release.client(*options).round_trip(replicas=3)
    _upgrade_without(release, CONTROLLERS[0])

    jaas_file = {"name": "KAFKA_OPTS", "value": f"-Djava.security.auth.login.config={SECRETS}/jaas.conf"}
    release.expect_refusal(lambda: release.upgrade({"broker": {"replicaCount": 0}, "extraEnvVars": [*key_store, jaas_file]}), "ottla drain 100")

    # These properties lack the certificate that INTERNAL requires.
    before = release.uids()
    release.upgrade({"image": {"tag": "refused"}, "updater": {"commandConfig": f"{SECRETS}/client"}})
    release.wait_for_updater("Unknown: it could not be checked")
    release.expect_refusal(lambda: release.upgrade({"broker": {"replicaCount": 0}}), "could not be checked")
    expect(release.uids() == before, "no node stops without an answer")
    release.client(*options).check_records()
    return f"a release of {EARLIER} with TLS, SCRAM and ACLs is upgraded with a pod down; a refused login stops no node"
