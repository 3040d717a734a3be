"""A release that has every option of the chart at once."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ..credentials import jaas
from ..packages.chart_values import CHART
from ..packages.checks import expect
from ..packages.image import read_yaml
from .kubelet import ZONE
from .release import NAME, Release
from .upgrades import CONTROLLERS, SECRETS, secured_values

LOGIN = ("--command-config", f"{SECRETS}/client")
# These exclude node ports at the machine's address, or replace the nodes' login. The scenarios `options` and `secured` have them.
ALTERNATIVES = {"external.host", "external.sourceRanges", "updater.commandConfig"}


def whole_life(release: Release) -> str:
    values = _values(release)
    (defaults,) = read_yaml((CHART / "values.yaml").read_text())
    unused = set(_unused(defaults, values)) - ALTERNATIVES
    expect(not unused, f"the release has every option, also {unused}")
    release.kubectl("create", "priorityclass", "streaming", "--value=1000")
    release.install(values)
    release.client(*LOGIN).round_trip(replicas=4)
    expect("from-file" in release.client(*LOGIN).tool("topics", "--list"), "the cluster file is applied")
    _check_listeners(release)

    release.expect_refusal(lambda: release.upgrade({"broker": {"replicaCount": 0}}), "ottla drain 100")
    release.upgrade({"image": {"tag": "next"}, "rollingUpdate": {"holdBrokers": False}}, "--wait")
    release.expect_updated("next")
    release.upgrade({"service": {"annotations": {"team": "other"}}})
    release.helm("rollback", "--wait")
    expect("No broker is removed" in release.log("scale-check"), "the scale check allows the rollback")
    release.client(*LOGIN).check_records()
    return "four nodes with all options are installed, refuse a scale-down, and are upgraded and rolled back"


def _check_listeners(release: Release) -> None:
    node = release.kubelet.containers[CONTROLLERS[0]]
    release.wait_until(lambda: node.answers("registry", "/subjects", "HTTPS", 401), "the registry asks for a login at the pod's address")
    subjects = ("curl", "--fail", "--cacert", f"{SECRETS}/ca.pem", "--user", "admin:secret", "https://127.0.0.1:8081/subjects")
    release.wait_until(lambda: node.shell.succeeds(*subjects), "the registry also answers over IPv4")
    expect(node.answers("admin", "/login", "HTTPS"), "the console answers at the pod's address")
    (ports,) = release.get(f"services/{CONTROLLERS[0]}-external")["spec"]["ports"]
    endpoints = node.shell.run("ottla", "cluster", "list-endpoints", "--bootstrap-server", "localhost:9092", *LOGIN)
    expect(all(f"zone-{index}" in endpoints for index in range(3)), f"the nodes have their racks: {endpoints}")
    settings = release.client(*LOGIN).tool("configs", "--describe", "--all", "--broker", "0")
    expect(f"EXTERNAL://{release.plane.url_host}:{ports['nodePort']} " in settings, "the node advertises an address of its Service's family")


def _unused(defaults: Any, values: Any, prefix: str = "") -> Iterator[str]:
    """The options that are empty or off by default, and that `values` does not turn on."""
    for key, default in defaults.items():
        if default and isinstance(default, dict):
            yield from _unused(default, values.get(key, {}), f"{prefix}{key}.")
        elif not default and not values.get(key):
            yield prefix + key


def _values(release: Release) -> dict[str, Any]:
    secured, team = secured_values(release), {"team": "data"}
    persistence = {"size": "2Gi", "initialSize": "2Gi", "storageClass": "fast"}
    mounts = [{"name": "shared", "mountPath": "/mnt/extra"}, {"name": "more-keys", "mountPath": "/mnt/keys", "readOnly": True}]
    restricted = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
    container = {"image": "ottla", "volumeMounts": mounts, "securityContext": restricted}
    peers = [{"podSelector": {"matchLabels": team}}, {"ipBlock": {"cidr": "2001:db8::/64"}}]
    in_a_zone = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "Exists"}]}]}
    return secured | {
        "config": secured["config"] | {
            "listener.security.protocol.map": "CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SSL,EXTERNAL:SASL_SSL",
            "listener.name.external.scram-sha-512.sasl.jaas.config": jaas("SCRAM-SHA-512"),
            "ottla.admin.tls": True,
        },
        "image": {"repository": "ottla", "tag": "first", "pullSecrets": ["pull"]},
        "clusterId": "q1Sh-9_ISia_zwGINzRvyQ",
        "controller": {"persistence": persistence},
        "broker": {"replicaCount": 1, "persistence": persistence},
        "rollingUpdate": {"holdBrokers": True, "allowPauses": True},
        "updater": {"image": "ottla:updater", "podAnnotations": team},
        "external": {"type": "NodePort", "annotations": {"node": "{id}"}},
        "service": {"type": "NodePort", "annotations": team},
        "rack": {"nodeLabel": ZONE},
        "schemaRegistry": {"enabled": True},
        "serviceAccount": {"create": True, "name": f"{NAME}-nodes", "annotations": team, "automountToken": True},
        "console": {"mode": "on"},
        "networkPolicy": {"enabled": True, "clientPeers": peers, "innerPeers": peers},
        "clusterFile": {"content": "topics: {from-file: {replicas: 4}}", "options": ["--fit"]},
        "podAnnotations": team,
        "podLabels": team,
        "priorityClassName": "streaming",
        "extraVolumes": [{"name": "shared", "emptyDir": {}}, {"name": "more-keys", "secret": {"secretName": "keys"}}],
        "extraVolumeMounts": mounts,
        "initContainers": [{"name": "prepare", "command": ["touch", "/mnt/extra/prepared"], **container}],
        "sidecars": [{"name": "agent", **container}],
        "topologySpreadConstraints": [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}],
        "nodeSelector": team,
        "tolerations": [{"key": "team", "value": "data"}],
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": in_a_zone}},
    }
