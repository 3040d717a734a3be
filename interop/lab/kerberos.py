"""MIT's KDC on a free loopback port, with its configuration and database in one folder."""

from __future__ import annotations

import os
import secrets
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import process
from .process import Failure, Skipped

REALM = "OTTLA.TEST"
CLIENT_CONFIG = """\
[libdefaults]
  default_realm = {realm}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  qualify_shortname = ""
  rdns = false
  udp_preference_limit = 1
[realms]
  {realm} = {{
    kdc = 127.0.0.1:{port}
  }}
"""
KDC_CONFIG = """\
[kdcdefaults]
  kdc_listen = 127.0.0.1:{port}
  kdc_tcp_listen = 127.0.0.1:{port}
[realms]
  {realm} = {{
    database_name = {home}/principal
    key_stash_file = {home}/stash
  }}
[logging]
  kdc = STDERR
"""


class Kdc:
    def __init__(self, home: Path) -> None:
        path = f"{os.environ['PATH']}{os.pathsep}/usr/sbin"
        for program in ("krb5kdc", "kdb5_util", "kadmin.local", "kinit"):
            if shutil.which(program, path=path) is None:
                raise Skipped(f"no {program}: install krb5-kdc and krb5-admin-server")
        home.mkdir(parents=True)
        self._home, self._port = home, process.free_port()
        self.config = home / "krb5.conf"
        self.config.write_text(CLIENT_CONFIG.format(realm=REALM, port=self._port))
        (home / "kdc.conf").write_text(KDC_CONFIG.format(realm=REALM, port=self._port, home=home))
        # The variables that keep MIT's library away from the machine's own configuration and caches.
        self.environment = {"KRB5_CONFIG": str(self.config), "KRB5CCNAME": f"FILE:{home}/tickets", "KRB5RCACHEDIR": str(home)}
        self._env = os.environ | self.environment | {"KRB5_KDC_PROFILE": str(home / "kdc.conf"), "PATH": path}
        self._run("kdb5_util", "create", "-s", "-r", REALM, "-P", secrets.token_hex())

    def add(self, principal: str) -> str:
        """Creates a principal, and returns the path of its keytab."""
        keytab = str(self._home / f"{principal.split('/')[0]}.keytab")
        self._run("kadmin.local", "addprinc", "-randkey", principal)
        self._run("kadmin.local", "ktadd", "-k", keytab, principal)
        return keytab

    def kinit(self, principal: str, keytab: str) -> None:
        """Fills the ticket cache that `environment` names."""
        self._run("kinit", "-k", "-t", keytab, principal)

    @contextmanager
    def running(self) -> Iterator[Kdc]:
        log = self._home / "kdc.log"
        with log.open("wb") as out:
            kdc = process.start(["krb5kdc", "-n"], stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=self._env)

        def listens() -> bool:
            if kdc.poll() is not None:
                raise Failure(f"the KDC has ended{process.last_lines(log.read_bytes())}")
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self._port)) == 0

        try:
            process.wait_until(listens, 30, "the KDC listens")
            yield self
        finally:
            process.end(kdc)

    def _run(self, *argv: str) -> None:
        process.run(argv, 60, env=self._env)
