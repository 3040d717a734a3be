"""The listener for outside clients, racks, the registry, volumes and the options of pods, on a single node."""

from __future__ import annotations

from .. import process
from ..packages.checks import expect
from .kubelet import ZONE
from .release import NAME, Release
from .scaling import bind_volume

POD = f"{NAME}-controller-0"


def outside_clients_and_pod_options(release: Release) -> str:
    mount = {"name": "shared", "mountPath": "/mnt/extra"}
    container = {"image": "ottla", "volumeMounts": [mount], "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
    release.kubectl("create", "priorityclass", "streaming", "--value=1000")
    release.install({
        "controller": {"replicaCount": 1, "persistence": {"size": "1.5Gi", "storageClass": release.kubelet.namespace}},
        "config": {"listener.security.protocol.map": "CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT"},
        "external": {"type": "NodePort", "annotations": {"node": "{id}"}},
        "rack": {"nodeLabel": ZONE},
        "schemaRegistry": {"enabled": True},
        "service": {"type": "NodePort", "annotations": {"team": "data"}},
        "serviceAccount": {"annotations": {"role": "bucket"}},
        "podLabels": {"team": "data"},
        "priorityClassName": "streaming",
        "extraVolumes": [{"name": "shared", "emptyDir": {}}],
        "extraVolumeMounts": [mount],
        "initContainers": [{"name": "prepare", "command": ["touch", "/mnt/extra/prepared"], **container}],
        "sidecars": [{"name": "agent", **container}],
    })
    _check_pod(release)
    _check_addresses(release)
    _check_growth(release)
    return "outside clients get the node port, the load balancer or the given host; the rack, registry, pod options and a larger volume apply"


def _check_pod(release: Release) -> None:
    spec, node = release.pods("team=data")[POD]["spec"], release.kubelet.containers[POD]
    expect(spec["priority"] == 1000 and spec["containers"][1]["name"] == "agent", "the pod has its priority and its sidecar")
    expect(spec["topologySpreadConstraints"][0]["topologyKey"] == ZONE, "the pods are spread over the racks")
    expect(release.get(f"serviceaccounts/{spec['serviceAccountName']}")["metadata"]["annotations"]["role"] == "bucket", "the account has its annotation")
    expect(node.shell.succeeds("test", "-e", "/mnt/extra/prepared", "-a", "!", "-e", "/run/secrets"), "the node has the extra volume, and no token")
    service = release.get(f"services/{NAME}")
    expect(service["spec"]["type"] == "NodePort" and service["metadata"]["annotations"]["team"] == "data", "the Service has its options")
    (target,) = (port["targetPort"] for port in service["spec"]["ports"] if port["port"] == 8081)
    release.wait_until(lambda: node.answers(target, "/subjects"), "the registry answers")
    expect(" broker.rack=zone-0 " in _settings(release), "the rack is the machine's zone")


def _check_addresses(release: Release) -> None:
    kubelet, path = release.kubelet, f"services/{POD}-external"
    service = release.get(path)
    expect(service["metadata"]["annotations"]["node"] == "0", "an annotation has the node id")
    expect(service["spec"]["selector"].items() <= release.pods()[POD]["metadata"]["labels"].items(), "the Service selects its pod")
    (ports,) = service["spec"]["ports"]
    expect(f"EXTERNAL://{release.plane.host}:{ports['nodePort']} " in _settings(release), "the node advertises its machine and node port")

    port = process.free_port()
    release.upgrade({"image": {"tag": "balanced"}, "external": {"type": "LoadBalancer", "port": port, "sourceRanges": ["127.0.0.0/8"]}})
    release.wait_until(lambda: "Waiting for the load balancer" in kubelet.logs[POD].read_text(), "the pod waits for its address")
    release.plane.request("PATCH", f"{kubelet.api}/{path}/status", {"status": {"loadBalancer": {"ingress": [{"ip": "127.0.0.1"}]}}})
    release.wait_for_update("balanced")
    expect(release.get(path)["spec"]["loadBalancerSourceRanges"] == ["127.0.0.0/8"], "the load balancer admits only the given networks")
    node = kubelet.containers[POD]
    kubelet.network.publish(port, node.machine, node.port(ports["targetPort"]))
    kubelet.image.host_client(kubelet.network, f"127.0.0.1:{port}").round_trip()

    release.upgrade({"image": {"tag": "named"}, "external": {"host": "kafka-{id}.test"}})
    release.wait_for_update("named")
    expect(f"EXTERNAL://kafka-0.test:{port} " in _settings(release), "the node advertises the given host")


def _check_growth(release: Release) -> None:
    before, claim = release.uids(), bind_volume(release, expandable=False)
    release.expect_refusal(lambda: release.upgrade({"controller": {"persistence": {"size": "1.5G"}}}), "volumes cannot shrink")
    release.upgrade({"controller": {"persistence": {"size": "2Gi"}}})
    release.wait_for_updater("must support resize")
    bind_volume(release, expandable=True)
    release.wait_for_update("named")
    expect(release.get(claim)["spec"]["resources"]["requests"]["storage"] == "2Gi" and release.uids() == before, "the claim grows without a restart")


def _settings(release: Release) -> str:
    return release.client().tool("configs", "--describe", "--all", "--broker", "0")
