"""The Helm chart without Kubernetes: it is rendered, and its pods are started from the rendered objects."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from .. import process
from ..process import Failure
from ..releases import REPOSITORY
from .checks import STARTED, expect
from .image import Container, Image, read_yaml, start_all
from .machines import PATIENCE_S, Network, Volume, require

CHART = REPOSITORY / "packaging/helm/ottla"
NAMESPACE = "streaming"


def render(*values: str) -> list[Any]:
    require("helm")
    options = [f"--set={value}" for value in ("image.repository=ottla", *values)]
    return read_yaml(process.run(["helm", "template", "events", CHART, f"--namespace={NAMESPACE}", *options], PATIENCE_S))


def lint(version: str) -> str:
    require("helm")
    process.run(["helm", "lint", "--strict", CHART, "--set=image.repository=ottla"], PATIENCE_S)
    (chart,) = read_yaml((CHART / "Chart.yaml").read_text())
    expect(chart["appVersion"] == version, f"the chart's appVersion is {version}")
    extras = ["existingSecret=tls", "image.pullSecrets={pull}", "nodeSelector.disk=ssd", "podAnnotations.a=b", "tolerations[0].key=a",
              "extraEnvVars[0].name=A", "controller.persistence.storageClass=fast", "broker.replicaCount=2"]
    objects = render(*extras)
    (budget,) = _all(objects, "PodDisruptionBudget")
    selectors = [budget["spec"]["selector"]["matchLabels"], *(service["spec"]["selector"] for service in _all(objects, "Service"))]
    expect(len(_all(objects, "StatefulSet")) == 2, "brokers have a StatefulSet of their own")
    for nodes in _all(objects, "StatefulSet"):
        labels = nodes["spec"]["template"]["metadata"]["labels"]
        for selector in (*selectors, nodes["spec"]["selector"]["matchLabels"]):
            expect(selector.items() <= labels.items(), f"{selector} selects the pods")
    wrong = {"controller.replicaCount=2": "replicaCount", "replicas=3": "replicas", "clusterId=short": "clusterId",
             "image.repository=": "image.repository", r"config.node\.id=1": "node.id"}
    for value, named in wrong.items():
        try:
            render(value)
        except Failure as failure:
            expect(named in str(failure).partition("\n")[2], f"the error for {value} names {named}: {failure}")
        else:
            raise Failure(f"the chart accepts {value}")
    return f"the chart renders, and refuses {len(wrong)} wrong values"


def cluster(network: Network, image: Image, controllers: int, brokers: int) -> str:
    objects = render(f"controller.replicaCount={controllers}", f"broker.replicaCount={brokers}", r"config.log\.retention\.ms=777000000")
    pods = [Pod(network, image, objects, nodes, index) for nodes in _all(objects, "StatefulSet") for index in range(nodes["spec"]["replicas"])]
    expect(len(pods) == controllers + brokers, "each node has a pod")
    first, *others = pods

    # The first node waits for a quorum, and the last one for a controller. Neither may be restarted for that.
    alone = first if controllers > 1 else others[-1]
    alone.container.start()
    alone.wait_for("startupProbe")
    expect((alone.probe("livenessProbe"), alone.probe("readinessProbe")) == (200, 503), "a lone node is live, but not ready")
    start_all([pod.container for pod in pods if pod is not alone])
    alone.container.server.wait_for(STARTED)
    for pod in pods:
        pod.wait_for("readinessProbe")
    expect(first.get(9644, "/metrics") == 200 and first.get(9644, "/groups") == 404, "the metrics are on, and the console is off")

    client = Container(network, image, "application", {}).client(f"{others[0].host}:9092")
    client.round_trip(replicas=3)
    described = client.tool("configs", "--describe", "--all", "--topic", "events")
    expect(" retention.ms=777000000 " in described and " min.insync.replicas=2 " in described, "the settings apply")
    for pod in reversed(pods):
        pod.container.server.stop()
        pod.container.start()
        pod.wait_for("readinessProbe")
    client.check_records()
    return "the probes pass with a read-only root; produced, restarted each pod, and consumed"


class Pod:
    """One pod of a StatefulSet, with the variables, volumes and name that Kubernetes would give it."""

    def __init__(self, network: Network, image: Image, objects: list[Any], nodes: Any, index: int) -> None:
        self._network = network
        spec = nodes["spec"]["template"]["spec"]
        (self._spec,) = spec["containers"]
        expect(spec["securityContext"]["runAsUser"] == image.uid, "the pod runs as the image's user")
        name, service = f"{nodes['metadata']['name']}-{index}", nodes["spec"]["serviceName"]
        (headless,) = (one["spec"] for one in _all(objects, "Service") if one["metadata"]["name"] == service)
        expect(headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"], "pods have names before they are ready")
        self.host = f"{name}.{service}.{NAMESPACE}.svc.cluster.local"

        fields = {"metadata.name": name, "metadata.labels['apps.kubernetes.io/pod-index']": str(index)}
        environment: dict[str, str] = {}
        for variable in self._spec["env"]:
            value = variable["value"] if "value" in variable else fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            environment[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda found: environment[found[1]], value)

        maps = {volume["name"]: volume["configMap"]["name"] for volume in spec["volumes"]}
        volumes = []
        for mount in self._spec["volumeMounts"]:
            folder = network.work / f"{mount['name']}-{name}"
            if mount["name"] in maps:
                (files,) = (one["data"] for one in _all(objects, "ConfigMap") if one["metadata"]["name"] == maps[mount["name"]])
                volumes.append(Volume(_write(folder, files), mount["mountPath"], True))
            else:
                volumes.append(image.volume(folder, mount["mountPath"]))
                (folder / "lost+found").mkdir(mode=0o700)
        read_only = self._spec["securityContext"]["readOnlyRootFilesystem"]
        self.container = Container(network, image, name, environment, volumes, aliases=[self.host], read_only=read_only)

    def get(self, port: int, path: str) -> int:
        return self._network.http_status(f"{self.container.machine.address}:{port}", path)

    def probe(self, kind: str) -> int:
        self.container.server.check_running()
        request = self._spec[kind]["httpGet"]
        (port,) = (port["containerPort"] for port in self._spec["ports"] if port["name"] == request["port"])
        return self.get(port, request["path"])

    def wait_for(self, kind: str) -> None:
        process.wait_until(lambda: self.probe(kind) == 200, PATIENCE_S, f"the {kind} of {self.container.machine.name} passes", 1)


def _all(objects: list[Any], kind: str) -> list[Any]:
    return [one for one in objects if one["kind"] == kind]


def _write(folder: Path, files: dict[str, str]) -> Path:
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder
