"""Binaries of earlier releases, built once from this repository's history.

A binary that the cache already has as `ottla-COMMIT/ottla` is used without a build.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from . import process
from .process import Failure, Skipped

REPOSITORY = Path(__file__).resolve().parents[2]
# The quickest build. The manifests of the releases optimize their dependencies.
UNOPTIMIZED = ["--config=profile.dev.debug=false", '--config=profile.dev.package."*".opt-level=0']


def binary(cache: Path, commit: str) -> Path:
    """The `ottla` binary of a commit."""
    built = cache / f"ottla-{commit}" / "ottla"
    if built.exists():
        return built
    source = built.parent / "source"
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir(parents=True)
    try:
        process.run(["git", "-C", REPOSITORY, "archive", "--output", source / "source.tar", commit], 60)
    except Failure as failure:
        raise Skipped(f"this checkout does not have commit {commit}: {failure}") from None
    process.run(["tar", "-xf", "source.tar"], 60, cwd=source)
    environment = {name: value for name, value in os.environ.items() if not name.endswith("RUSTFLAGS")}
    build = ["cargo", *UNOPTIMIZED, "build", "--locked", "--package", "ottla", "--target-dir", "target"]
    process.run(build, 3600, env=environment | {"CARGO_INCREMENTAL": "0"}, cwd=source)
    (source / "target/debug/ottla").rename(built)
    shutil.rmtree(source)
    return built
