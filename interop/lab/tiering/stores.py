"""MinIO and Azurite on loopback, each with one bucket and dummy credentials."""

from __future__ import annotations

import base64
import hashlib
import hmac
import http.client
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from email.utils import formatdate
from pathlib import Path
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

from .. import process
from ..default_cluster import PATIENCE_S
from ..process import Failure
from . import programs

BUCKET, PREFIX = "ottla-test", "cluster/"
USER, SECRET, REGION = "ottlatest", "ottla-test-secret", "us-east-1"
PLUGIN = "io.aiven.kafka.tieredstorage"
# The smallest part of an upload that S3 allows.
PART_BYTES = 5 << 20


class Store:
    name: str
    # The status of a request to create a bucket that has succeeded, now or before.
    _created: tuple[int, int]

    def __init__(self, home: Path) -> None:
        home.mkdir(parents=True)
        self.home, self.port = home, process.free_port()
        # A command in front of the server's. It must become the server, not start it.
        self.launcher: list[str] = []
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Starts the server, and creates the bucket unless it exists."""
        argv, variables = self._command()
        with (self.home / "store.log").open("ab") as log:
            self._process = process.start([*self.launcher, *argv], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=os.environ | variables)
        process.wait_until(self._has_bucket, PATIENCE_S, f"{self.name} has the bucket", 0.3)

    def kill(self) -> None:
        if self._process is not None:
            process.end(self._process, signal.SIGKILL)
            self._process = None

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Requests hang during the block, and are answered after it."""
        if self._process is None:
            raise Failure(f"{self.name} is not running")
        self._process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self._process.send_signal(signal.SIGCONT)

    def settings(self, port: int | None = None) -> list[str]:
        """The broker settings for this store, or for a proxy in front of it on `port`."""
        raise NotImplementedError

    def objects(self) -> dict[str, int]:
        """The size of each object, by its key."""
        raise NotImplementedError

    def _command(self) -> tuple[list[str | Path], dict[str, str]]:
        raise NotImplementedError

    def _create_bucket(self) -> int:
        raise NotImplementedError

    def _has_bucket(self) -> bool:
        if self._process is None or self._process.poll() is not None:
            raise Failure(f"{self.name} has ended{process.last_lines((self.home / 'store.log').read_bytes())}")
        try:
            return self._create_bucket() in self._created
        except (OSError, http.client.HTTPException):
            return False

    def _request(self, method: str, target: str, headers: dict[str, str]) -> tuple[int, bytes]:
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)) as connection:
            connection.request(method, target, headers=headers)
            response = connection.getresponse()
            return response.status, response.read()

    def _page(self, answer: tuple[int, bytes]) -> ElementTree.Element:
        if answer[0] != 200:
            raise Failure(f"{self.name} answers a listing with status {answer[0]}: {answer[1][:300]!r}")
        return ElementTree.fromstring(answer[1])


class Minio(Store):
    name = "MinIO"
    _created = (200, 409)

    def __init__(self, cache: Path, home: Path) -> None:
        self._binary = programs.minio(cache)
        # The user in the brokers' settings.
        self._cache, self._user = cache, USER
        super().__init__(home)

    def restrict(self, policy: str, lifecycle: str) -> None:
        """Turns versioning on with these lifecycle rules, and gives later `settings` a user who has only this policy."""
        self._user = "broker"
        policy_file, rules_file = self.home / "policy.json", self.home / "lifecycle.json"
        policy_file.write_text(policy)
        rules_file.write_text(lifecycle)
        client = [programs.minio_client(self._cache), "--quiet", "--config-dir", self.home / "client"]
        variables = os.environ | {f"MC_HOST_{it}": f"http://{it}:{SECRET}@127.0.0.1:{self.port}" for it in (USER, self._user)}
        for command in (["admin", "user", "add", USER, self._user, SECRET], ["admin", "policy", "create", USER, "guide", str(policy_file)],
                        ["admin", "policy", "attach", USER, "guide", "--user", self._user], ["version", "enable", f"{USER}/{BUCKET}"]):
            process.run([*client, *command], PATIENCE_S, env=variables)
        with rules_file.open("rb") as rules:
            process.run([*client, "ilm", "rule", "import", f"{USER}/{BUCKET}"], PATIENCE_S, stdin=rules, env=variables)
        # The policy must be in force, so a write outside the prefix fails.
        answer = process.run([*client, "--json", "cp", policy_file, f"{self._user}/{BUCKET}/other"], PATIENCE_S, env=variables, codes=(0, 1))
        if "Insufficient permissions" not in answer:
            raise Failure(f"a write outside the prefix was not denied: {answer}")

    def settings(self, port: int | None = None) -> list[str]:
        storage = [f"s3.endpoint.url=http://127.0.0.1:{port or self.port}", f"s3.region={REGION}", "s3.path.style.access.enabled=true",
                   f"s3.multipart.upload.part.size={PART_BYTES}", f"aws.access.key.id={self._user}", f"aws.secret.access.key={SECRET}"]
        return [f"ottla.tiering.url=s3://{BUCKET}/{PREFIX}", *(f"rsm.config.storage.{line}" for line in storage)]

    def objects(self) -> dict[str, int]:
        found: dict[str, int] = {}
        while True:
            query = urlencode({"list-type": "2", "start-after": max(found, default="")}, quote_via=quote)
            page = self._page(self._request("GET", f"/{BUCKET}?{query}", self.sign("GET", f"/{BUCKET}", query)))
            found |= {it.findtext("{*}Key", ""): int(it.findtext("{*}Size", "")) for it in page.iterfind("{*}Contents")}
            if page.findtext("{*}IsTruncated") != "true":
                return found

    def sign(self, method: str, path: str, query: str = "") -> dict[str, str]:
        """The headers of Signature Version 4. The query must be encoded and sorted."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
        names, scope = ";".join(headers), [now[:8], REGION, "s3", "aws4_request"]
        request = "\n".join([method, path, query, *(f"{name}:{it}" for name, it in headers.items()), "", names, "UNSIGNED-PAYLOAD"])
        signature = f"AWS4{SECRET}".encode()
        for part in [*scope, "\n".join(["AWS4-HMAC-SHA256", now, "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        credential = "/".join([USER, *scope])
        return headers | {"authorization": f"AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={names}, Signature={signature.hex()}"}

    def _command(self) -> tuple[list[str | Path], dict[str, str]]:
        offline = {"MINIO_UPDATE": "off", "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "off"}
        return ([self._binary, "server", "--address", f"127.0.0.1:{self.port}", "--certs-dir", self.home / "certs", self.home / "data"],
                offline | {"MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": SECRET})

    def _create_bucket(self) -> int:
        return self._request("PUT", f"/{BUCKET}", self.sign("PUT", f"/{BUCKET}"))[0]


class Azurite(Store):
    """Keeps its objects in memory."""

    name = "Azurite"
    _created = (201, 409)
    _key = base64.b64encode(SECRET.encode()).decode()

    def __init__(self, cache: Path, home: Path) -> None:
        self._binary = programs.azurite(cache)
        super().__init__(home)

    def settings(self, port: int | None = None) -> list[str]:
        """Only settings of Aiven's plugin."""
        azure = [f"container.name={BUCKET}", f"account.name={USER}", f"account.key={self._key}", f"upload.block.size={PART_BYTES}",
                 f"endpoint.url=http://127.0.0.1:{port or self.port}/{USER}"]
        return ["remote.log.storage.system.enable=true",
                f"remote.log.storage.manager.class.name={PLUGIN}.RemoteStorageManager",
                f"rsm.config.key.prefix={PREFIX}", "rsm.config.chunk.size=4194304",
                f"rsm.config.storage.backend.class={PLUGIN}.storage.azure.AzureBlobStorage",
                *(f"rsm.config.storage.azure.{line}" for line in azure)]

    def objects(self) -> dict[str, int]:
        found: dict[str, int] = {}
        query = {"comp": "list", "restype": "container"}
        while True:
            page = self._page(self._on_container("GET", query))
            found |= {it.findtext("Name", ""): int(it.findtext("Properties/Content-Length", "")) for it in page.iterfind("Blobs/Blob")}
            if not (marker := page.findtext("NextMarker")):
                return found
            query["marker"] = marker

    def _command(self) -> tuple[list[str | Path], dict[str, str]]:
        options = ["--inMemoryPersistence", "--disableTelemetry", "--skipApiVersionCheck", "--silent"]
        return [self._binary, "--blobHost", "127.0.0.1", "--blobPort", str(self.port), *options], {"AZURITE_ACCOUNTS": f"{USER}:{self._key}"}

    def _create_bucket(self) -> int:
        return self._on_container("PUT", {"restype": "container"})[0]

    def _on_container(self, method: str, query: dict[str, str]) -> tuple[int, bytes]:
        """A request with a Shared Key signature. The eleven empty lines are the standard headers that it does not have."""
        path, headers = f"/{USER}/{BUCKET}", {"x-ms-date": formatdate(usegmt=True), "x-ms-version": "2021-08-06"}
        lines = [method, *[""] * 11, *(f"{name}:{it}" for name, it in headers.items()), f"/{USER}{path}"]
        text = "\n".join(lines + [f"{name}:{it}" for name, it in sorted(query.items())])
        signature = base64.b64encode(hmac.digest(SECRET.encode(), text.encode(), "sha256")).decode()
        return self._request(method, f"{path}?{urlencode(query)}", headers | {"authorization": f"SharedKey {USER}:{signature}"})
