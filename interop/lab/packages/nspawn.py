"""The Debian package under a real systemd, and the image as buildah builds it, both in systemd-nspawn."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from .. import process
from ..apache import cache_folder
from ..process import wait_until
from .checks import STARTED, Client, expect
from .deb import DATA, PROPERTIES
from .image import DOCKER, base_root
from .machines import PATH, PATIENCE_S, Network, Server, Shell, minimal_debian, require

NSPAWN = ["systemd-nspawn", "--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--timezone=off"]
BUILD_S = 900


class Guest(Shell):
    """Runs commands as root in a container of systemd-nspawn."""

    def __init__(self, nspawn: int) -> None:
        self.pid = int(Path(f"/proc/{nspawn}/task/{nspawn}/children").read_text())

    def command(self, argv: Sequence[str]) -> list[str]:
        return ["nsenter", "--all", f"--target={self.pid}", "/usr/bin/env", "-i", f"PATH={PATH}", *argv]


@contextmanager
def _spawn(network: Network, root: Path, arguments: Sequence[str], awaited: str) -> Iterator[Guest]:
    """Runs a container, which must end cleanly when it is stopped after the block."""
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    log = network.work / "console"
    argv = network.command(["unshare", "--mount", *NSPAWN, f"--directory={root}", f"--machine=ottla-{os.getpid()}", *arguments])
    with log.open("wb") as out, log.with_suffix(".err").open("wb") as err:
        running = process.start(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=err)
    server = Server(running, log)
    try:
        server.wait_for(awaited)
        yield Guest(running.pid)
    finally:
        process.end(running, wait_s=PATIENCE_S)
    server.wait()


def _copy_offline(base: Path, root: Path) -> Path:
    process.run(["cp", "--archive", "--no-target-directory", base, root], BUILD_S)
    for name in ("resolv.conf", "apt/sources.list"):
        (root / "etc" / name).write_text("")
    return root


def service(network: Network, package: Path) -> str:
    require("systemd-nspawn")
    root = _copy_offline(minimal_debian(cache_folder(), ["dbus", "systemd", "systemd-sysv"]), network.work / "root")
    shutil.copy(package, root / "root/ottla.deb")
    with _spawn(network, root, ["--boot", "--private-network", "--console=read-only"], "multi-user.target") as guest:
        def show(name: str) -> str:
            return guest.run("systemctl", "show", "--value", f"--property={name}", "ottla").strip()

        def journal(priority: str) -> str:
            return guest.run("journalctl", "--identifier=ottla", f"--priority={priority}")

        guest.run("dpkg", "--install", "/root/ottla.deb")
        expect(show("ActiveState") == "inactive", "the installation starts nothing")
        guest.run("systemctl", "enable", "--now", "ottla")
        client = Client(guest, ["ottla", "{}"])
        client.round_trip()
        pid = show("MainPID")
        expect("Seccomp:\t2" in guest.run("cat", f"/proc/{pid}/status"), "the system call filter is on")
        guest.run("dpkg", "--install", "/root/ottla.deb")
        expect(show("MainPID") == pid, "an upgrade restarts nothing")

        guest.run("systemctl", "kill", "--signal=KILL", "ottla")
        wait_until(lambda: show("NRestarts") == "1" and show("ActiveState") == "active", PATIENCE_S, "the killed server is restarted", 1)
        client.check_records()

        guest.run("sh", "-c", f"echo num.partitions=many >>{PROPERTIES}")
        guest.run("systemctl", "restart", "ottla", codes=(1,))
        state = (show("ActiveState"), show("ExecMainStatus"))
        expect(state == ("failed", "78"), f"an invalid setting fails the unit with status 78, not {state}")
        wait_until(lambda: "num.partitions" in journal("err"), PATIENCE_S, "the journal has the cause as an error", 1)
        expect(STARTED in journal("info") and STARTED not in journal("notice"), "other lines have the priority info")

        guest.run("sed", "-i", "$d", PROPERTIES)
        guest.run("systemctl", "start", "ottla")
        guest.run("dpkg", "--purge", "ottla")
        expect(show("ActiveState") == "inactive", "a purge stops the service")
        guest.run("ls", f"{DATA}/meta.properties")
    return "started in its sandbox, restarted after a kill, failed on an invalid setting, logged with priorities, and purged"


def image(network: Network, archive: Path) -> str:
    require("systemd-nspawn", "buildah")
    work = network.work
    buildah = ["buildah", f"--root={work}/images", f"--runroot={work}/run", "--storage-driver=vfs"]

    def build(*arguments: object) -> str:
        return process.run(network.command(["unshare", "--mount", *buildah, *map(str, arguments)]), BUILD_S).strip()

    # Debian's image is replaced by a root that has the packages already. There is no image with Rust.
    base = build("from", "scratch")
    _copy_offline(base_root(), Path(build("mount", base)))
    build("commit", "--rm", base, "debian:bookworm-slim")
    shutil.copytree(DOCKER, work / "source/packaging/docker")
    (work / "dist").mkdir()
    shutil.copy(archive, work / "dist")
    build("build", "--isolation=chroot", "--pull-never", f"--build-context=dist={work}/dist", "--tag=ottla",
          f"--file={work}/source/packaging/docker/Dockerfile", work / "source")
    config = json.loads(build("inspect", "--type=image", "ottla"))["OCIv1"]["config"]
    root = Path(build("mount", build("from", "--pull-never", "ottla")))

    uid, gid = map(int, config["User"].split(":"))
    (work / "data").mkdir()
    os.chown(work / "data", uid, gid)
    arguments = ["--console=pipe", "--kill-signal=SIGTERM", "--read-only", f"--user={uid}", f"--bind={work}/data:/var/lib/kafka/data",
                 *(f"--setenv={variable}" for variable in config["Env"]), *config["Cmd"]]
    client = Client(network, [f"{root}/opt/kafka/bin/ottla", "{}"])
    with _spawn(network, root, arguments, STARTED) as guest:
        expect(guest.run("cat", "/proc/1/comm") == "ottla\n", "the server is process 1")
        client.round_trip()
    with _spawn(network, root, arguments, STARTED):
        client.check_records()
    return "built from the archive; ran as process 1 on a read-only root, stopped cleanly, and kept its records"
