"""Debian packages, unpacked into the cache instead of installed."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from . import process
from .process import Failure, Skipped


def unpack(home: Path, *packages: str) -> Path:
    """Unpacks the packages and their dependencies into `home`, except those that the machine has already."""
    if not (home / "complete").exists():
        names = ", ".join(packages)
        for tool in ("apt-get", "dpkg"):
            if shutil.which(tool) is None:
                raise Skipped(f"no {tool} on the PATH to fetch {names}")
        home.mkdir(parents=True, exist_ok=True)
        try:
            planned = process.run(["apt-get", "--simulate", "install", "--no-install-recommends", *packages], 120)
            if missing := re.findall(r"^Inst (\S+)", planned, re.MULTILINE):
                process.run(["apt-get", "download", *missing], 300, cwd=home)
            for package in home.glob("*.deb"):
                process.run(["dpkg", "-x", package, home], 60)
        except Failure as failure:
            raise Skipped(f"{names} could not be fetched: {failure}") from None
        (home / "complete").touch()
    return home


def libraries(home: Path) -> str:
    """The LD_LIBRARY_PATH of unpacked packages."""
    return ":".join(str(folder) for folder in home.glob("usr/lib/*"))
