"""The location of the `ottla` executable, and the reasons why it may not run."""

from __future__ import annotations

import errno
import os
import platform
import sys
from pathlib import Path

from ._types import BrokerError

_VARIABLE = "OTTLA_BINARY"
_OTHER_BUILD = f"Build Ottla on this system, and set {_VARIABLE} to that binary."
_REINSTALL = f"Install the wheel that `cargo xtask dist` builds, or set {_VARIABLE}."


def find() -> Path:
    """The executable of the installed wheel, or that of OTTLA_BINARY. The PATH may lack the environment, and is not searched."""
    if sys.platform not in ("linux", "darwin"):
        raise BrokerError(f"Ottla runs on Linux and macOS, not on {sys.platform}. On Windows, run the tests in WSL.")
    if override := os.environ.get(_VARIABLE):
        if not Path(override).is_file():
            raise BrokerError(f"{_VARIABLE} is {override}, which is not a file.")
        return Path(override).absolute()

    # This import is slow, and pytest loads the package in every run.
    from importlib import metadata

    site = Path(__file__).parents[1]
    listed = [Path(str(file.locate())) for distribution in metadata.distributions(name="ottla", path=[str(site)])
              for file in distribution.files or () if file.name == "ottla"]
    # `pip install --target` moves the scripts without correcting the file list.
    for path in (site / "bin" / "ottla", *listed):
        if path.is_file():
            return path.resolve()
    raise BrokerError(f"The package ottla in {site} has no executable. {_REINSTALL}")


def explain_exec_error(binary: Path, error: OSError) -> str:
    """The cause and the remedy of the operating system's refusal to run `binary`."""
    if error.errno == errno.EACCES and os.statvfs(binary).f_flag & getattr(os, "ST_NOEXEC", 0):
        return f"{binary} is on a file system that is mounted noexec. Install the package on another, or set {_VARIABLE} to a copy there."
    if error.errno == errno.EACCES:
        return f"{binary} is not executable. Run `chmod +x` on it, or install the wheel again."
    if error.errno == errno.ENOENT:
        return f"{binary} needs the loader of glibc, which this system lacks, as Alpine does. Use a system with glibc, such as Debian."
    if error.errno == errno.ENOEXEC:
        return f"{binary} was not built for {sys.platform} on {platform.machine()}. {_OTHER_BUILD}"
    return f"{binary} could not be started: {error.strerror}."


def explain_loader_error(binary: Path, errors: str) -> str | None:
    """The cause and the remedy if `errors`, the standard error of `binary`, is the dynamic loader's."""
    for line in errors.splitlines():
        if "version `GLIBC_" in line and "not found" in line:
            return f"{binary} needs a newer glibc than this system has. {_OTHER_BUILD} The loader said: {line}"
        if "error while loading shared libraries" in line:
            return f"{binary} needs a library that this system lacks. The loader said: {line}"
    return None
