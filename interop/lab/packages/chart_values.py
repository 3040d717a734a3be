"""The objects and notes that the Helm chart renders from a file of values. No node is started."""

from __future__ import annotations

import tempfile
from typing import Any

from .. import process
from ..process import Failure
from ..releases import REPOSITORY
from .checks import expect
from .image import read_yaml
from .machines import PATIENCE_S, require

CHART = REPOSITORY / "packaging/helm/ottla"
NAMESPACE = "streaming"

# Values as people type them, with a part of the output.
RENDERED = {
    "console: {mode: on}": "ottla.console.mode=on\n",
    "console: {mode: off}": "ottla.console.mode=off\n",
    "image: {tag: '1.10'}": '"ottla:1.10"',
    "config: {log.retention.ms: '9223372036854775807'}": "log.retention.ms=9223372036854775807\n",
    "config: {log.retention.bytes: 9007199254740991}": "log.retention.bytes=9007199254740991\n",
    "config: {log.retention.ms: -1}": "log.retention.ms=-1\n",
    "config: {log.cleaner.min.cleanable.ratio: 0.25}": "ratio=0.25\n",
    "config: {auto.create.topics.enable: no}": "enable=false\n",
    "config: {initial.broker.registration.timeout.ms: 0}": "timeout.ms=0\n",
    "config: {ssl.endpoint.identification.algorithm: ''}": "algorithm=\n",
    "config: {log.cleanup.policy: [compact, delete]}": "policy=compact,delete\n",
    "config: {super.users: ['User:CN=a,O=b', 'User:c']}": "super.users=User:CN=a,O=b;User:c\n",
    "config: {broker.rack: 7}": "broker.rack=7\n",
    r'config: {broker.rack: "\u00fc\U0001F600\t\\"}': "broker.rack=\\u00fc\\ud83d\\ude00\\u0009\\\\\n",
    r'extraEnvVars: [{name: KAFKA_BROKER_RACK, value: "a\\b\nc"}]': r"value: a\\b\nc",
    r"extraEnvVars: [{name: KAFKA_OPTS, value: 'a\b'}]": r"value: a\b",
    "serviceAccount: {name: own, automountToken: true}": 'serviceAccountName: "own"\n      automountServiceAccountToken: true\n',
    "terminationGracePeriodSeconds: 1000000": "terminationGracePeriodSeconds: 1000000\n",
    "topologySpreadConstraints: [{topologyKey: a, labelSelector: {matchLabels: {b: c}}}]": '{"matchLabels":{"b":"c"}},"topologyKey":"a"}',
    "updater: {image: 'tools:1'}": 'image: "tools:1"',
    "{networkPolicy: null, scram: null}": "kind: StatefulSet",
}
# Values whose text is lost before the chart sees them, with the name in the error.
NEED_QUOTES = {
    "image: {tag: 20261226}": "image.tag",
    "image: {tag: 1.10}": "image.tag",
    "image: {tag: 0}": "image.tag",
    "clusterId: 1234567890123456789012": "clusterId",
    "existingSecret: 2026": "existingSecret",
    "config: {log.retention.ms: 9223372036854775807}": "log.retention.ms",
    "config: {log.retention.ms: -9007199254740993}": "log.retention.ms",
    "config: {broker.rack: no}": "broker.rack",
    "config: {ssl.key.password: 1.50}": "ssl.key.password",
    "config: {ssl.endpoint.identification.algorithm: }": "algorithm",
    "config: {log: {retention: {ms: 1}}}": "config.log",
    "podAnnotations: {prometheus.io/port: 9644}": "prometheus.io/port",
    "podLabels: {version: 1.10}": "podLabels.version",
    "nodeSelector: {ssd: yes}": "nodeSelector.ssd",
    "tolerations: [{key: a, value: true}]": "tolerations",
    "extraEnvVars: [{name: KAFKA_NUM_PARTITIONS, value: 3}]": "KAFKA_NUM_PARTITIONS",
}


def helm(command: str, values: str, *options: str) -> str:
    """The output of `helm template` or `helm install` with this YAML text as values."""
    require("helm")
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(values)
        file.flush()
        common = [f"--namespace={NAMESPACE}", "--set=image.repository=ottla", f"--values={file.name}"]
        return process.run(["helm", command, "events", CHART, *common, *options], PATIENCE_S)


def of_kind(objects: list[Any], kind: str) -> list[Any]:
    return [one for one in objects if one["kind"] == kind]


def plain_values() -> str:
    for values, part in RENDERED.items():
        expect(part in helm("template", values), f"{values} gives {part!r}")
    expect('"ottla:20261226"' in helm("template", "", "--set=image.tag=20261226"), "--set keeps a tag of digits")
    for values, name in NEED_QUOTES.items():
        try:
            helm("template", values)
        except Failure as failure:
            error = str(failure).partition("\n")[2]
            expect(name in error and "quotes" in error, f"the error for {values} names {name}, and advises quotes: {failure}")
        else:
            raise Failure(f"the chart accepts {values}")
    return f"{len(RENDERED)} values are rendered as typed, and {len(NEED_QUOTES)} are refused with advice"


def warnings() -> str:
    key, everyone = "listener.security.protocol.map", ["CLIENT", "INTERNAL", "CONTROLLER"]
    tls = f"{key}: 'CLIENT:SSL,INTERNAL:SSL,CONTROLLER:SSL'"
    variable = "extraEnvVars: [{name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, "
    cases = {
        "": everyone,
        f"config: {{{key}: 'CLIENT:SASL_SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT'}}": everyone[1:],
        f"config: {{{key}: 'client:sasl_plaintext, INTERNAL : SASL_SSL, controller:plaintext'}}": ["CONTROLLER"],
        f"config: {{{tls}, ssl.client.auth: requested}}": everyone,
        f"config: {{{tls}, ssl.client.auth: required}}": [],
        f"config: {{{tls}, ssl.client.auth: required, listener.name.client.ssl.client.auth: none}}": ["CLIENT"],
        f"{{external: {{type: NodePort}}, config: {{{key}: 'EXTERNAL:PLAINTEXT'}}}}": [*everyone, "EXTERNAL"],
        variable + "value: 'CLIENT:SASL_SSL,INTERNAL:SASL_SSL,CONTROLLER:SSL'}]": ["CONTROLLER"],
        variable + "valueFrom: {secretKeyRef: {name: a, key: b}}}]": everyone,
    }
    for values, expected in cases.items():
        notes = helm("install", values, "--dry-run=client", "--set=networkPolicy.enabled=false").partition("\nNOTES:")[2]
        named = [line.split()[3] for line in notes.splitlines() if line.startswith("WARNING: The listener")]
        expect(named == expected, f"the notes for {values!r} warn of {expected}: {notes}")
    for kind in ("ClusterIP", "NodePort", "LoadBalancer"):
        notes = helm("install", f"{{service: {{type: {kind}}}, schemaRegistry: {{enabled: true}}}}", "--dry-run=client")
        for part in ("CLIENT has no login and no encryption: everyone", "and the schema registry outside Kubernetes"):
            expect((part in notes) == (kind != "ClusterIP"), f"the notes for {kind} have {part!r} only if the Service is published")
    return f"the notes name each listener without a login, in {len(cases)} configurations"


def network_policy() -> str:
    ports = {7071, 9092, 9093, 9094, 9644}
    own = {"app.kubernetes.io/name": "ottla", "app.kubernetes.io/instance": "events"}
    tool, stranger = {"app": "tool"}, {**own, "app.kubernetes.io/instance": "other"}
    peers = "[{podSelector: {matchLabels: {app: tool}}}]"

    def reached(labels: dict[str, str], values: str, *options: str) -> set[int]:
        """The ports that a pod of the same namespace with these labels reaches."""
        policies = of_kind(read_yaml(helm("template", values, *options)), "NetworkPolicy")
        if not policies:
            return ports
        expect(policies[0]["spec"]["podSelector"]["matchLabels"] == own, "the policy selects the release's pods")
        rules = [rule for rule in policies[0]["spec"]["ingress"]
                 if "from" not in rule or any(peer["podSelector"]["matchLabels"].items() <= labels.items() for peer in rule["from"])]
        ranges = [range(entry["port"], entry.get("endPort", entry["port"]) + 1) for rule in rules for entry in rule["ports"]]
        return {port for port in ports if any(port in one for one in ranges)}

    outer = ports - {9093, 9094}
    expect(reached(stranger, "") == ports, "there is no policy by default")
    found = [reached(labels, "networkPolicy: {enabled: on}") for labels in (stranger, own)]
    expect(found == [set(), {9092, 9093, 9094}], "a policy without peers admits only the release's pods")
    expect(reached(stranger, f"networkPolicy: {{enabled: false, clientPeers: {peers}}}") == ports, "the policy can be turned off")
    expect(reached(tool, f"networkPolicy: {{innerPeers: {peers}, clientPeers: {peers}}}") == ports, "inner peers reach the inner ports")
    limited = f"networkPolicy: {{clientPeers: {peers}}}"
    found = [reached(labels, limited, "--is-upgrade") for labels in (tool, stranger, own)]
    expect(found == [outer, set(), {9092, 9093, 9094}], "client peers limit the other ports")
    (updater,) = of_kind(read_yaml(helm("template", limited)), "Deployment")
    expect(reached(updater["spec"]["template"]["metadata"]["labels"], limited) == {9094}, "the updater reaches the listener INTERNAL")
    logins = "config: {listener.security.protocol.map: 'CLIENT:SASL_SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT'}"
    for values in (logins, f"networkPolicy: {{innerPeers: {peers}}}"):
        try:
            helm("template", values)
        except Failure as failure:
            expect("networkPolicy.clientPeers" in str(failure), f"the error for {values} names the remedy: {failure}")
        else:
            raise Failure(f"the chart accepts {values}")
    return "the inner ports are open only to the release's pods, and no port is opened unasked"
