"""The Helm chart without Kubernetes: it is rendered, and its pods are started from the rendered objects."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from .. import process
from ..credentials import SECURITY, CertificateAuthority, Login
from ..process import Failure
from .chart_values import CHART, NAMESPACE, helm, of_kind
from .checks import STARTED, Client, expect
from .image import Container, Image, read_yaml, start_all
from .machines import PATIENCE_S, Network, User, Volume, require


def render(*values: str) -> list[Any]:
    return read_yaml(helm("template", "", *(f"--set={value}" for value in values)))


def lint(version: str) -> str:
    require("helm")
    process.run(["helm", "lint", "--strict", CHART, "--set=image.repository=ottla"], PATIENCE_S)
    (chart,) = read_yaml((CHART / "Chart.yaml").read_text())
    expect(chart["appVersion"] == version, f"the chart's appVersion is {version}")
    extras = ["existingSecret=tls", "image.pullSecrets={pull}", "nodeSelector.disk=ssd", "podAnnotations.a=b", "tolerations[0].key=a",
              "extraEnvVars[0].name=A", "controller.persistence.storageClass=fast", "broker.replicaCount=2"]
    objects = render(*extras)
    (budget,) = of_kind(objects, "PodDisruptionBudget")
    selectors = [budget["spec"]["selector"]["matchLabels"], *(service["spec"]["selector"] for service in of_kind(objects, "Service"))]
    expect(len(of_kind(objects, "StatefulSet")) == 2, "brokers have a StatefulSet of their own")
    for nodes in of_kind(objects, "StatefulSet"):
        labels = nodes["spec"]["template"]["metadata"]["labels"]
        for selector in (*selectors, nodes["spec"]["selector"]["matchLabels"]):
            expect(selector.items() <= labels.items(), f"{selector} selects the pods")
    for values, path in (([], "/syncz?once"), (["rollingUpdate=null"], "/syncz?once"), (["rollingUpdate.waitForReplicas=false"], "/readyz")):
        specs = [nodes["spec"] for nodes in of_kind(render("broker.replicaCount=2", *values), "StatefulSet")]
        probes = {spec["template"]["spec"]["containers"][0]["readinessProbe"]["httpGet"]["path"] for spec in specs}
        expect(probes == {path}, f"with {values}, the readiness probe is {path}")
    for helper in of_kind(objects, "Deployment") + of_kind(objects, "Job"):
        labels = helper["spec"]["template"]["metadata"]["labels"]
        expect(not any(selector.items() <= labels.items() for selector in selectors), f"no Service or budget selects {labels}")
    external = r"config.listener\.security\.protocol\.map=EXTERNAL:SSL,external.type="
    wrong = {"controller.replicaCount=2": "replicaCount", "replicas=3": "replicas", "clusterId=short": "clusterId",
             "image.repository=": "image.repository", r"config.node\.id=1": "node.id",
             "external.type=NodePort": "a protocol for EXTERNAL", f"{external}ClusterIP": "{id}", f"{external}LoadBalancer,external.host=a": "{id}",
             f"{external}NodePort,external.sourceRanges[0]=127.0.0.0/8": "sourceRanges",
             r"rack.nodeLabel=zone,config.broker\.rack=a": "broker.rack", r"podLabels.app\.kubernetes\.io/name=a": "podLabels",
             "serviceAccount.name=a,serviceAccount.annotations.b=c": "serviceAccount.create", "controller.persistence.initialSize=1Ti": "shrink"}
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
    pods = [Pod(network, image, objects, nodes, index) for nodes in of_kind(objects, "StatefulSet") for index in range(nodes["spec"]["replicas"])]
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
        expect(pod.get(9644, "/syncz") == 200, "a restarted pod is in sync when it is ready")
    client.check_records()
    return "the probes pass with a read-only root; produced, restarted each pod, and consumed"


def secured(network: Network, image: Image) -> str:
    """Three nodes with a first SCRAM user, and settings that have backslashes and line breaks."""
    ca = CertificateAuthority(network.work / "ca")
    key, marker, chain = Path(ca.issue("node")).read_text().partition("-----BEGIN CERTIFICATE")
    entry = f"{SECURITY}.plain.PlainLoginModule required\n  user_plain=\"back\\\\slash\";\n"
    values = {
        "scram": {"existingSecret": "first-user"},
        "config": {
            "listener.security.protocol.map": ["CLIENT:SASL_SSL", "INTERNAL:SSL", "CONTROLLER:SSL"],
            "sasl.enabled.mechanisms": ["SCRAM-SHA-512", "PLAIN"],
            "listener.name.client.scram-sha-512.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule\n  required;\n",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": ["User:admin", "User:node", "User:plain"],
            "ssl.keystore.type": "PEM",
            "ssl.truststore.type": "PEM",
            "ssl.keystore.certificate.chain": marker + chain,
            "ssl.truststore.certificates": Path(ca.certificate).read_text(),
            "ssl.client.auth": "required",
            "ssl.endpoint.identification.algorithm": "",
            "listener.name.internal.ssl.principal.mapping.rules": r"RULE:^CN=(\w+)$/$1/",
        },
        "extraEnvVars": [
            {"name": "KAFKA_SSL_KEYSTORE_KEY", "value": key},
            {"name": "KAFKA_SSL_PRINCIPAL_MAPPING_RULES", "value": r"RULE:^CN=(\w+)$/$1/"},
            {"name": "KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG", "value": entry},
        ],
    }
    objects = read_yaml(helm("template", json.dumps(values)))
    (nodes,) = of_kind(objects, "StatefulSet")
    pods = [Pod(network, image, objects, nodes, index) for index in range(3)]
    password = "a, $(b) =]"
    for wrong in ({}, {"username": "admin", "password": 'a",b'}):
        pods[0].initialize(wrong, code=1)
    for pod in pods:
        output = pod.initialize({"username": "admin", "password": f"{password}\n"})
        expect(output == "Formatted the volume with the first SCRAM user.\n", f"the init container prints no secret: {output}")
    start_all([pod.container for pod in pods])

    shell = Container(network, image, "application", {}).shell
    shell.write("/tmp/ca.pem", Path(ca.certificate).read_text())

    def client(mechanism: str, user: str, secret: str) -> Client:
        login = Login(f"{pods[1].host}:9092", mechanism, user, secret, ca="/tmp/ca.pem")
        text = login.write_properties(network.work / f"{user}.properties").read_text()
        shell.write(f"/tmp/{user}", f"{text}\nssl.endpoint.identification.algorithm=\n")
        return Client(shell, ["kafka-{}.sh"], login.bootstrap, ["--command-config", f"/tmp/{user}"])

    admin = client("SCRAM-SHA-512", "admin", password)
    admin.round_trip(replicas=3)
    pods[1].container.server.stop()
    expect("the volume is not new" in pods[1].initialize({}), "a formatted volume needs no Secret")
    pods[1].container.start()
    pods[1].wait_for("readinessProbe")
    admin.check_records()
    # The client's file doubles the backslash twice: for JAAS, and as a properties file.
    expect("events" in client("PLAIN", "plain", r"back\\\\slash").tool("topics", "--list"), "a password keeps its backslash")
    return "the first SCRAM user produces and consumes; PEM, JAAS and mapping rules arrive intact in the file and in variables"


class Pod:
    """One pod of a StatefulSet, with the variables, volumes and name that Kubernetes would give it."""

    def __init__(self, network: Network, image: Image, objects: list[Any], nodes: Any, index: int) -> None:
        self._network = network
        spec = nodes["spec"]["template"]["spec"]
        (self._spec,) = spec["containers"]
        expect(spec["securityContext"]["runAsUser"] == image.uid, "the pod runs as the image's user")
        name, service = f"{nodes['metadata']['name']}-{index}", nodes["spec"]["serviceName"]
        (headless,) = (one["spec"] for one in of_kind(objects, "Service") if one["metadata"]["name"] == service)
        expect(headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"], "pods have names before they are ready")
        self.host = f"{name}.{service}.{NAMESPACE}.svc.cluster.local"

        self._image, self._init = image, spec.get("initContainers", [])
        self._fields = {"metadata.name": name, "metadata.labels['apps.kubernetes.io/pod-index']": str(index)}

        maps = {volume["name"]: volume["configMap"]["name"] for volume in spec["volumes"]}
        volumes = []
        for mount in self._spec["volumeMounts"]:
            folder = network.work / f"{mount['name']}-{name}"
            if mount["name"] in maps:
                (files,) = (one["data"] for one in of_kind(objects, "ConfigMap") if one["metadata"]["name"] == maps[mount["name"]])
                volumes.append(Volume(_write(folder, files), mount["mountPath"], True))
            else:
                volumes.append(image.volume(folder, mount["mountPath"]))
                (folder / "lost+found").mkdir(mode=0o700)
        read_only = self._spec["securityContext"]["readOnlyRootFilesystem"]
        self.container = Container(network, image, name, self._environment(self._spec, {}), volumes, aliases=[self.host], read_only=read_only)

    def _environment(self, container: Any, secret: Mapping[str, str]) -> dict[str, str]:
        environment: dict[str, str] = {}
        for variable in container["env"]:
            name, source = variable["name"], variable.get("valueFrom", {})
            if "value" in variable:
                environment[name] = re.sub(r"\$\((\w+)\)", lambda found: environment[found[1]], variable["value"])
            elif "fieldRef" in source:
                environment[name] = self._fields[source["fieldRef"]["fieldPath"]]
            elif source["secretKeyRef"]["key"] in secret or not source["secretKeyRef"].get("optional"):
                environment[name] = secret[source["secretKeyRef"]["key"]]
        return environment

    def initialize(self, secret: Mapping[str, str], code: int = 0) -> str:
        """Runs the init container with these entries in its Secret, and returns its output."""
        (init,) = self._init
        expect(all(init[key] == self._spec[key] for key in ("image", "volumeMounts", "securityContext")), "both containers have one root")
        expect(not any("$(" in word or "$$" in word for word in init["command"]), "Kubernetes expands nothing in the command")
        user = User(self._image.uid, self._image.gid, {**self._image.environment, **self._environment(init, secret)})
        return self.container.machine.login(user).run(*init["command"], codes=(code,))

    def get(self, port: int, path: str) -> int:
        return self._network.http_status(f"{self.container.machine.address}:{port}", path)

    def probe(self, kind: str) -> int:
        self.container.server.check_running()
        request = self._spec[kind]["httpGet"]
        (port,) = (port["containerPort"] for port in self._spec["ports"] if port["name"] == request["port"])
        return self.get(port, request["path"])

    def wait_for(self, kind: str) -> None:
        process.wait_until(lambda: self.probe(kind) == 200, PATIENCE_S, f"the {kind} of {self.container.machine.name} passes", 1)


def _write(folder: Path, files: dict[str, str]) -> Path:
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder
