"""etcd, the API server and the controller manager, in a network without a route to any other."""

from __future__ import annotations

import http.client
import json
import os
import signal
import ssl
import subprocess
from pathlib import Path
from typing import Any

from .. import process
from ..apache import cache_folder
from ..packages.machines import SUBNET_V6, Network, require
from ..process import Failure

KUBERNETES, HELM = "1.34.3", "4.2.0"
CONTROLLERS = "statefulset,deployment,replicaset,job,disruption,garbagecollector,serviceaccount,root-ca-cert-publisher,pvc-protection"
# For an update of all pods on a machine that is busy with other work.
DEADLINE_S = 600


class Outdated(Failure):
    """The object of a request is gone, or was replaced."""


def install() -> Path:
    """The folder with the programs."""
    home = cache_folder() / f"kubernetes-{KUBERNETES}-helm-{HELM}"
    if not (home / "complete").exists():
        require("micromamba")
        packages = [f"kubernetes-server={KUBERNETES}", f"kubernetes-client={KUBERNETES}", f"kubernetes-helm={HELM}", "etcd"]
        process.run(["micromamba", "create", "--yes", "--quiet", "--prefix", home, "--channel", "conda-forge", *packages], 900)
        (home / "complete").touch()
    return home / "bin"


class ControlPlane:
    """Starting it moves the calling thread, and the threads that it starts later, into the network."""

    def __init__(self, home: Path, programs: Path, network: Network) -> None:
        home.mkdir()
        _enter(network)
        self._servers: list[subprocess.Popen[bytes]] = []
        self.home, self.host, self.port = home, network.address, process.free_port()
        self.url_host = f"[{self.host}]" if network.ipv6 else self.host
        services = f"{SUBNET_V6}:1::/112" if network.ipv6 else "10.0.0.0/24"
        self._token, self._ca = os.urandom(16).hex(), home / "certs/apiserver.crt"
        self._environment = {"PATH": f"{programs}:{os.environ['PATH']}", "HOME": str(home), "KUBECONFIG": str(home / "config")}
        self.run("openssl", "genrsa", "-out", "accounts.key", "2048")
        (home / "tokens").write_text(f"{self._token},admin,1,system:masters\n")
        (home / "config").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": {"server": f"https://{self.url_host}:{self.port}", "certificate-authority": str(self._ca)}}],
            "users": [{"name": "test", "user": {"token": self._token}}],
        }))
        etcd, peer = (f"http://127.0.0.1:{process.free_port()}" for _ in range(2))
        self._serve("etcd", f"--listen-client-urls={etcd}", f"--advertise-client-urls={etcd}", f"--listen-peer-urls={peer}",
                    f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}", "--unsafe-no-fsync")
        self._serve("kube-apiserver", f"--etcd-servers={etcd}", "--cert-dir=certs", f"--bind-address={self.host}", f"--secure-port={self.port}",
                    f"--advertise-address={self.host}", "--token-auth-file=tokens", "--authorization-mode=RBAC",
                    "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
                    "--service-account-issuer=https://localhost", f"--service-cluster-ip-range={services}")
        process.wait_until(self._is_ready, DEADLINE_S, "the API server is ready", 2)
        self._tls = ssl.create_default_context(cafile=self._ca)
        self._serve("kube-controller-manager", "--kubeconfig=config", "--leader-elect=false", "--secure-port=0",
                    f"--controllers={CONTROLLERS}", f"--root-ca-file={self._ca}")

    def _serve(self, *argv: str) -> None:
        with (self.home / f"{argv[0]}.log").open("wb") as log:
            self._servers.append(process.start(argv, cwd=self.home, env=self._environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def stop(self) -> None:
        for server in reversed(self._servers):
            process.end(server, signal.SIGKILL)

    def _is_ready(self) -> bool:
        return self.run("kubectl", "get", "--raw=/readyz", codes=(0, 1)) == "ok"

    def run(self, *argv: str, codes: tuple[int, ...] = (0,)) -> str:
        return process.run(argv, DEADLINE_S + 30, env=self._environment, cwd=self.home, codes=codes)

    def request(self, method: str, path: str, body: Any = None) -> Any:
        kind = "merge-patch+json" if method == "PATCH" else "json"
        connection = http.client.HTTPSConnection(self.host, self.port, context=self._tls, timeout=DEADLINE_S)
        try:
            headers = {"Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"}
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            answer = json.load(response)
        finally:
            connection.close()
        if response.status >= 300:
            raise (Outdated if response.status in (404, 409) else Failure)(f"{method} {path}: {answer['message']}")
        return answer


def _enter(network: Network) -> None:
    member = process.start(network.command(["sh", "-c", "echo; exec cat"]), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    member.stdout.readline()
    with open(f"/proc/{member.pid}/ns/net") as namespace:
        os.setns(namespace, os.CLONE_NEWNET)
    process.end(member)
