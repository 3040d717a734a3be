"""Installs Aiven's plugin, MinIO and Azurite into the suite's cache."""

from __future__ import annotations

import hashlib
import shutil
from pathlib import Path

from .. import process
from ..process import Failure, Skipped

MINIO, MINIO_CLIENT, AZURITE = "2025.01.20.14.49.07", "2025.08.13.08.35.41", "3.38.0"


def plugin(cache: Path) -> Path:
    """The folder with the jars of the plugin."""
    pom = Path(__file__).resolve().with_name("pom.xml")
    home = cache / f"tiering-plugin-{hashlib.sha256(pom.read_bytes()).hexdigest()[:16]}"
    install(home, ["mvn", "-B", "-q", "-f", pom, "dependency:copy-dependencies", "-DincludeScope=runtime", f"-DoutputDirectory={home}"])
    return home


def minio(cache: Path) -> Path:
    return _from_conda(cache / f"minio-{MINIO}", f"minio-server={MINIO}") / "minio"


def minio_client(cache: Path) -> Path:
    return _from_conda(cache / f"minio-client-{MINIO_CLIENT}", f"minio-client={MINIO_CLIENT}") / "mc"


def azurite(cache: Path) -> Path:
    """The blob service."""
    home = cache / f"azurite-{AZURITE}"
    install(home, ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", home, f"azurite@{AZURITE}"])
    return home / "node_modules" / ".bin" / "azurite-blob"


def _from_conda(home: Path, package: str) -> Path:
    """The folder with the programs of a package."""
    install(home, ["micromamba", "create", "--yes", "--quiet", "--prefix", home, "--channel", "conda-forge", package])
    return home / "bin"


def install(home: Path, argv: list[str | Path]) -> None:
    """Runs the command that fills `home`, unless it has succeeded before."""
    if (home / "complete").exists():
        return
    if shutil.which(argv[0]) is None:
        raise Skipped(f"no {argv[0]} on the PATH")
    shutil.rmtree(home, ignore_errors=True)
    try:
        process.run(argv, 900)
    except Failure as failure:
        raise Skipped(f"{home.name} could not be installed: {failure}") from None
    (home / "complete").touch()
