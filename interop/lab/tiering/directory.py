"""A directory as the bucket of Aiven's plugin and of Ottla."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import NamedTuple

from .. import process
from ..process import Skipped
from . import programs
from .stores import PLUGIN, PREFIX


class Segment(NamedTuple):
    """What a manifest says."""

    start: int
    # The last offset, inclusive.
    end: int
    size: int
    broker: int
    is_compressed: bool
    is_encrypted: bool


class Directory:
    def __init__(self, cache: Path, home: Path, is_transformed: bool) -> None:
        """With `is_transformed`, segments are compressed and encrypted."""
        self.root, self.is_transformed = home / "bucket", is_transformed
        (self.root / PREFIX).mkdir(parents=True)
        self.url = (self.root / PREFIX).as_uri()
        plugin = [f"storage.backend.class={PLUGIN}.storage.filesystem.FileSystemStorage", f"storage.root={self.root}", f"key.prefix={PREFIX}",
                  "chunk.size=10000", "custom.metadata.fields.include=REMOTE_SIZE"]
        if is_transformed:
            plugin += ["compression.enabled=true", *_encryption(home)]
        self.settings = ["remote.log.storage.system.enable=true", "ottla.deleted.topic.retention.ms=0",
                         "remote.log.metadata.manager.listener.name=PLAINTEXT",
                         f"remote.log.storage.manager.class.path={programs.plugin(cache)}/*",
                         f"remote.log.storage.manager.class.name={PLUGIN}.RemoteStorageManager", *(f"rsm.config.{line}" for line in plugin)]

    def files(self, topic: str, index: int) -> list[Path]:
        # A topic id has 22 characters.
        return sorted(self.root.glob(f"{PREFIX}{topic}-{'?' * 22}/{index}/*"))

    def segments(self, topic: str, index: int) -> list[Segment]:
        """The segments with a manifest, by start offset."""
        found = []
        for path in self.files(topic, index):
            if path.suffix != ".rsm-manifest":
                continue
            try:
                manifest = json.loads(path.read_bytes())
            except (FileNotFoundError, json.JSONDecodeError):
                # A broker is deleting it, or the plugin is writing it.
                continue
            about = manifest["remoteLogSegmentMetadata"]
            found.append(Segment(about["startOffset"], about["endOffset"], manifest["chunkIndex"]["originalFileSize"], about["brokerId"],
                                 manifest["compression"], "encryption" in manifest))
        return found


def _encryption(home: Path) -> list[str]:
    """Generates a key pair, and returns the settings that use it."""
    if shutil.which("openssl") is None:
        raise Skipped("no openssl on the PATH")
    private, public = home / "private.pem", home / "public.pem"
    process.run(["openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048", "-out", private], 120)
    process.run(["openssl", "pkey", "-in", private, "-pubout", "-out", public], 120)
    return [f"encryption.{line}" for line in ("enabled=true", "key.pair.id=first", "key.pairs=first",
                                              f"key.pairs.first.public.key.file={public}", f"key.pairs.first.private.key.file={private}")]
