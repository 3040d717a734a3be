"""A release of the chart, as its operator sees it."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .. import process
from ..packages.chart_values import CHART
from ..packages.checks import Client, expect
from ..process import Failure
from .control_plane import DEADLINE_S
from .kubelet import Kubelet

NAME = "ottla"


class Release:
    def __init__(self, kubelet: Kubelet) -> None:
        self.kubelet, self.plane = kubelet, kubelet.plane
        self.home = self.plane.home / kubelet.namespace
        self.home.mkdir()

    def kubectl(self, *args: str) -> str:
        return self.plane.run("kubectl", f"--namespace={self.kubelet.namespace}", *args)

    def helm(self, command: str, *args: str) -> str:
        return self.plane.run("helm", command, NAME, f"--namespace={self.kubelet.namespace}", f"--timeout={DEADLINE_S}s", *args)

    def file(self, content: Any) -> str:
        path = self.home / "input.json"
        path.write_text(json.dumps(content))
        return str(path)

    def install(self, values: Any, *options: str, chart: Path = CHART) -> None:
        self.helm("install", str(chart), "--set=image.repository=ottla", "--values", self.file(values), "--wait", *options)

    def upgrade(self, values: Any, *options: str) -> None:
        self.helm("upgrade", str(CHART), "--reuse-values", "--values", self.file(values), *options)

    def get(self, path: str) -> Any:
        return self.plane.request("GET", f"{self.kubelet.api}/{path}")

    def pods(self, labels: str = "app.kubernetes.io/name=ottla") -> dict[str, Any]:
        """The pods that are not being deleted, by name. The default labels select the nodes."""
        return {pod["metadata"]["name"]: pod for pod in self.get(f"pods?labelSelector={labels}")["items"] if "deletionTimestamp" not in pod["metadata"]}

    def uids(self) -> dict[str, str]:
        return {name: pod["metadata"]["uid"] for name, pod in self.pods().items()}

    def is_ready(self, name: str) -> bool:
        return any(one["type"] == "Ready" and one["status"] == "True" for one in self.get(f"pods/{name}")["status"].get("conditions", []))

    def client(self, *options: str) -> Client:
        """The tools in the first controller's present container."""
        return Client(self.kubelet.containers[f"{NAME}-controller-0"].shell, ["ottla", "{}"], options=options)

    def log(self, component: str) -> str:
        """The log of the newest pod of the updater or the scale check."""
        paths = [path for name, path in list(self.kubelet.logs.items()) if name.startswith(f"{NAME}-{component}-")]
        return paths[-1].read_text() if paths else ""

    def wait_until(self, condition: Callable[[], object], what: str) -> None:
        def holds() -> object:
            self.kubelet.check()
            return condition()

        try:
            process.wait_until(holds, DEADLINE_S, what, 1)
        except Failure as failure:
            raise Failure(f"{failure}{process.last_lines(self.log('updater'))}") from None

    def wait_for_updater(self, text: str) -> None:
        self.wait_until(lambda: text in self.log("updater"), f"the updater logs {text!r}")

    def wait_for_update(self, tag: str) -> None:
        self.kubectl("rollout", "status", f"deployment/{NAME}-updater")
        self.expect_updated(tag)

    def expect_updated(self, tag: str) -> None:
        """Checks that all nodes run this tag, and that since the last check each has stopped only while all others served."""
        pods = self.pods()
        for name, pod in pods.items():
            expect(pod["spec"]["containers"][0]["image"] == f"ottla:{tag}" and self.is_ready(name), f"{name} is ready with the tag {tag}")
        while self.kubelet.stops:
            name, serving = self.kubelet.stops.pop()
            expect(serving >= pods.keys() - {name}, f"{name} does not stop while only {sorted(serving)} serve")

    def expect_refusal(self, change: Callable[[], object], reason: str) -> None:
        """Checks that a change fails with this reason from Helm or the scale check, and stops no node."""
        before, logs = self.uids(), len(self.kubelet.logs)
        try:
            change()
        except Failure as failure:
            output = f"{failure}\n{self.log('scale-check') if len(self.kubelet.logs) > logs else ''}"
            expect(reason in output, f"the refusal says {reason!r}: {output}")
        else:
            raise Failure(f"the change was not refused with {reason!r}")
        expect(self.uids() == before, "a refused change stops no node")
