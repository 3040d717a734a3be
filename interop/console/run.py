"""Runs the browser tests of the console: `run.py --ottla BINARY [PYTEST OPTIONS]`, or `cargo xtask console`.

Playwright and pytest are installed into a virtual environment in the cache of the interop suite. If there is no
Chromium, Debian's package is installed, which needs root.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

PACKAGES = ["playwright==1.66.1", "pytest==9.2.0"]


def install_packages() -> Path:
    """The Python of an environment with `PACKAGES`."""
    cache = Path(os.environ.get("OTTLA_INTEROP_CACHE") or Path.home() / ".cache/ottla-interop")
    home = cache / "console"
    python, stamp = home / "bin/python", home / "packages"
    if not stamp.exists() or stamp.read_text().split() != PACKAGES:
        subprocess.run([sys.executable, "-m", "venv", "--clear", home], check=True)
        subprocess.run([python, "-m", "pip", "install", "--quiet", *PACKAGES], check=True)
        stamp.write_text("\n".join(PACKAGES))
    return python


def install_chromium() -> None:
    if os.environ.get("CHROMIUM") or shutil.which("chromium"):
        return
    if os.geteuid() != 0 or not shutil.which("apt-get"):
        sys.exit("console: install chromium, or set CHROMIUM to the path of Chromium or Chrome")
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    for arguments in (["update"], ["install", "--no-install-recommends", "chromium"]):
        subprocess.run(["apt-get", "-qq", "--yes", *arguments], check=True, env=environment)


def main() -> int:
    install_chromium()
    pytest = [str(install_packages()), "-B", "-m", "pytest", "-p", "no:cacheprovider", "--quiet"]
    # Some tests start Apache Kafka or a KDC with the modules in `lab`.
    pytest += ["-o", f"pythonpath={Path(__file__).resolve().parents[1]}"]
    return subprocess.run([*pytest, str(Path(__file__).parent), *sys.argv[1:]], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
