"""Runs the examples of README.md, the tutorial and the tool reference in their order, and checks the tools' default of the local server.

The pages use the default ports, so each shell has namespaces of its own for the network and for process ids. Only the commands that
may download packages run outside. A Python or Java block is written to the file that its first line names. Commands are compared as
in mirroring/manual.py. A comment "exits with N" gives the exit code, and a command that reports a state is repeated until it matches.

Nothing is compiled: the binary under test stands in for `cargo build` and `cargo run`, and the xtask that is already built for
`cargo xtask`. The README's `cargo test` is left out. The result has the seconds that each section took.
"""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import process
from .mirroring import manual
from .process import Failure, Skipped
from .table import Table

ROOT = Path(__file__).resolve().parents[2]
UNSHARE = ["unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]), "--net", "--pid", "--mount-proc", "--kill-child"]
XTASK = ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "debug" / "xtask"
DOWNLOADS = ("python3 -m venv", "venv/bin/pip install", "mvn ", "(cd ~/ottla && cargo xtask dist --binary ")
STATES = ("ottla health", "ottla backup list", "curl ")

START_SERVER = """
$ ottla server-start 2> server.log & server=$!
$ until grep -qs 'Listening on PLAINTEXT' server.log; do sleep 0.1; done
"""
STOP_SERVER = """
$ kill $server; wait $server
"""
# What runs in place of a command that compiles, in the form of a `console` block.
INSTEAD = {"cargo run -- server-start": START_SERVER, "cargo test --workspace": "", "(cd ~/ottla && cargo build --bin ottla)": ""}

TRIED = "error: No cluster is named, so the default localhost:9092 was tried, but"
UNUSED = "error: The default localhost:9092 is not used, since"
# A command line of each kind of parser, and of each command that only Ottla has.
COMMANDS = ["topics --list", "broker-api-versions", "features describe", "cluster cluster-id", "replica-verification --time -1",
            "console-consumer --topic t", "health", "top", "why lag g", "search t", "balance", "drain 1", "console", "schema-registry",
            "restore --bucket file:///none", "tiering audit --bucket file:///none"]
NO_SERVER = "".join(f"$ timeout 4 ottla {it} # exits with 1\n{TRIED} nothing listens there. ...\n" for it in COMMANDS) + """
$ ottla schemas list # exits with 1
error: No cluster is named, so the default http://127.0.0.1:8081 was tried, but nothing listens there. ...
$ ottla drain # exits with 2
error: the following required arguments were not provided: <BROKER...
$ ottla consumer-groups --validate-regex 'a.*'
The regular expression `a.*` is valid.
$ ottla features version-mapping
metadata.version=...
"""
WITH_SERVER = START_SERVER + f"""
$ ottla topics --create --topic kept
Created topic kept.
$ ottla cluster cluster-id
Cluster ID: ...
$ ottla health
Healthy...
$ echo '"string"' | ottla schemas register kept-value - --type avro
...
$ echo '"book"' | ottla console-producer --topic kept --reader-property value.format=schema
$ ottla search kept --decode --quiet
{{..."data":"book"}}}}
$ KAFKA_BOOTSTRAP_SERVERS=localhost:9092 ottla schemas list
... kept-value ...
$ SCHEMA_REGISTRY_URL=http://localhost:8081 ottla topics --list --exclude-internal
... kept
$ ottla console 2> console.log > /dev/null & console=$!
$ curl -s http://127.0.0.1:8080/schemas
... kept-value ...
$ kill $console; wait $console
$ kill -STOP $server; timeout 20 ottla health; kill -CONT $server
{TRIED} it did not answer within 5 s. ...
"""
DELETE = "topics --delete --topic kept"
OTHER_CLUSTER = f"""
$ kafka-topics.sh --delete --topic kept # exits with 1
... --bootstrap-server must be specified ...
$ ottla kafka-topics.sh --delete --topic kept # exits with 1
... --bootstrap-server must be specified ...
$ ottla {DELETE} localhost:1 # exits with 1
error: "localhost:1" belongs to no option ...
$ ottla {DELETE} -- localhost:1 # exits with 1
error: "localhost:1" belongs to no option ...
$ ottla {DELETE} --bootstrap-servr localhost:1 # exits with 1
error: --bootstrap-servr is not an option of this tool ...
$ echo bootstrap.servers=localhost:1 > other.properties
$ ottla {DELETE} --command-config other.properties # exits with 1
... --bootstrap-server must be specified ...
$ ottla restore --server-config other.properties # exits with 2
error: the following required arguments were not provided: --bootstrap-server ...
$ ottla schemas delete kept-value --command-config other.properties # exits with 2
error: No schema registry is named. Add ...
$ echo lost | ottla console-producer --topic kept --command-property security.protocol=SSL # exits with 1
error: --bootstrap-server must be specified...
$ OTTLA_PROFILE= ottla {DELETE} # exits with 1
... --bootstrap-server must be specified ...
$ OTTLA_PROFILE=gone ottla {DELETE} # exits with 1
error: There is no profile gone. ...
$ ottla {DELETE} --profile gone # exits with 1
error: There is no profile gone. ...
$ KAFKA_BOOTSTRAP_SERVERS= ottla {DELETE} # exits with 1
{UNUSED} KAFKA_BOOTSTRAP_SERVERS is set, but empty. ...
$ SCHEMA_REGISTRY_URL=http://localhost:1 ottla {DELETE} # exits with 1
{UNUSED} SCHEMA_REGISTRY_URL names another cluster. ...
$ KAFKA_BOOTSTRAP_SERVERS=localhost:1 ottla schemas delete kept-value # exits with 2
error: The default http://127.0.0.1:8081 is not used, since KAFKA_BOOTSTRAP_SERVERS names another cluster. ...
$ ottla search kept --schema-registry http://localhost:1 # exits with 2
{UNUSED} the command names the schema registry of another cluster. ...
$ ottla console-consumer --topic kept --formatter-property schema.registry.url=http://localhost:1 # exits with 1
{UNUSED} the command names the schema registry of another cluster. ...
$ ottla search kept --value-format schema --bootstrap-server 127.0.0.1:9092 # exits with 1
error: No schema registry is named. Add ...
$ ottla profile add prod --bootstrap-server localhost:1
...
$ ottla {DELETE} # exits with 1
{UNUSED} you have profiles, and none is selected. ...
$ ottla profile use prod
...
$ ottla schemas delete kept-value # exits with 2
error: No schema registry is named. Add ...
$ echo broken > ~/.config/ottla/profiles/prod.properties; ottla {DELETE} # exits with 1
error: ... bootstrap.servers must be HOST:PORT...
$ rm ~/.config/ottla/profiles/prod.properties; ottla {DELETE} # exits with 1
error: There is no profile prod. ...
$ rm -r ~/.config/ottla; ottla search kept --decode --quiet | wc -l
1
$ ottla schemas list
... kept-value ...
""" + STOP_SERVER
SECURED = f"""
$ ottla cluster up --secure --nodes 1 --dir secured
...
$ timeout 4 ottla topics --list # exits with 1
{TRIED} the server there needs TLS or a login...
$ timeout 4 ottla schemas list # exits with 1
error: No cluster is named, so the default http://127.0.0.1:8081 was tried, but the server there needs TLS...
$ ottla cluster down --dir secured
...
$ ottla server-start --override "log.dirs=$PWD/sasl" --override listeners=SASL_PLAINTEXT://localhost:9092 \\
  --override sasl.enabled.mechanisms=PLAIN --override sasl.mechanism.inter.broker.protocol=PLAIN \\
  --override 'listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \\
  username="a" password="b" user_a="b";' 2> sasl.log & server=$!
$ until grep -qs 'Listening on SASL_PLAINTEXT' sasl.log; do sleep 0.1; done
$ timeout 4 ottla topics --list # exits with 1
{TRIED} the server there needs TLS or a login...
""" + STOP_SERVER
TIERED = """
$ KAFKA_OTTLA_BACKUP_ENABLE=true ottla cluster up --tiered --nodes 1 --dir tiered
...
$ ottla topics --create --topic old --config remote.storage.enable=true
Created topic old.
$ ottla backup list --bucket file://$PWD/tiered/bucket --output json
..."ownBackup":"...
$ ottla cluster down --dir tiered
...
$ ottla backup list --bucket file://$PWD/tiered/bucket --output json
..."ownBackup":null...
"""
STAND_IN = "note: Nothing listens at localhost:9092, so"
# The registry of another cluster has the default port. Then another server takes the port of a node.
NEIGHBOURS = f"""
$ mkfifo input; ottla test-broker --set ottla.schema.registry.listener=127.0.0.1:8081 < input > other.json & other=$!
$ exec 9> input; until test -s other.json; do sleep 0.1; done
$ echo '"int"' | ottla schemas register theirs-value - --type avro --schema-registry http://127.0.0.1:8081
...
$ ottla schemas list # exits with 1
... was tried, but it is not known to belong to the local broker (nothing listens there). ...
$ ottla test-broker --port 9092 -- env -u KAFKA_BOOTSTRAP_SERVERS ottla schemas list # exits with 1
... was tried, but it belongs to another cluster than localhost:9092. ...
$ ottla test-broker --port 9092 --topic t -- env -u KAFKA_BOOTSTRAP_SERVERS ottla search t --value-format schema # exits with 1
... was tried, but it belongs to another cluster than localhost:9092. ...
$ ottla cluster up 9>&-
...
$ echo '"string"' | ottla schemas register mine-value - --type avro
...
$ ottla schemas list | grep -o '[a-z]*-value'
mine-value
$ ottla schemas list --schema-registry http://127.0.0.1:8081 | grep -o '[a-z]*-value'
theirs-value
$ SCHEMA_REGISTRY_URL=http://127.0.0.1:8081 ottla topics --list # exits with 1
{UNUSED} SCHEMA_REGISTRY_URL names another cluster. ...
$ ottla cluster kill 1
Node 1 was killed.
$ ottla schemas list
{STAND_IN} http://127.0.0.1:8082 of the same local cluster is used... mine-value ...
$ ottla topics --list
{STAND_IN} localhost:9093 of the same local cluster is used...
$ ottla test-broker --port 9092 --secure -- env -u KAFKA_BOOTSTRAP_SERVERS ottla topics --list # exits with 1
{TRIED} the server there needs TLS or a login...
$ exec 9>&-; wait $other; ottla cluster down
...
"""


def run(ottla: Path, work: Path, table: Table) -> None:
    try:
        process.run([*UNSHARE, "ip", "link", "set", "lo", "up"], 30)
    except Failure as failure:
        raise Skipped(f"no network namespace: {failure}") from None
    with table.row("first-hour", "default address") as shown, user(ottla, work / "defaults") as shell:
        require("curl")
        for block in (NO_SERVER, WITH_SERVER, OTHER_CLUSTER, SECURED, TIERED, NEIGHBOURS):
            shell.follow("console", block)
        shown.append(f"{shell.commands} commands print what is expected")
    # One user reads all pages, so the tutorial meets the data that the README has left.
    with user(ottla, work / "pages") as shell:
        with table.row("first-hour", "README.md") as shown:
            require("kcat")
            shell.enter("ottla")
            shown.append(shell.read(ROOT / "README.md"))
            shell.follow("console", STOP_SERVER)
        with table.row("first-hour", "tutorial.md") as shown:
            require("java", "mvn")
            if not XTASK.exists():
                raise Skipped(f"no {XTASK}; `cargo xtask interop` builds it")
            shell.enter("tutorial")
            shown.append(shell.read(ROOT / "docs/guide/tutorial.md"))
        with table.row("first-hour", "reference/tools.md") as shown:
            shell.enter("clusters")
            shown.append(shell.read(ROOT / "docs/reference/tools.md"))


def require(*programs: str) -> None:
    for program in programs:
        if shutil.which(program) is None:
            raise Skipped(f"no {program} on the PATH")


@contextmanager
def user(ottla: Path, home: Path) -> Iterator[Shell]:
    shell = Shell(ottla, home)
    try:
        yield shell
    finally:
        shell.close()


class Shell(manual.Shell):
    """The shell of a new user, on a machine with only loopback. No process outlives it."""

    def __init__(self, ottla: Path, home: Path) -> None:
        self.home = self._directory = home
        self._outputs, binaries = home / ".outputs", home / "ottla" / "target" / "debug"
        self._outputs.mkdir(parents=True)
        binaries.mkdir(parents=True)
        (binaries / "ottla").symlink_to(ottla)
        process.run([ottla, "install-scripts", binaries], 60)
        env = {"HOME": str(home), "PATH": f"{binaries}{os.pathsep}{os.environ['PATH']}", "LANG": "C.UTF-8"}
        argv = [*UNSHARE, "sh", "-ec", "ip link set lo up; exec bash -o pipefail"]
        self._bash = process.start(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=home, env=env)
        self.commands = 0
        self._reads_page = False

    def _run(self, command: str) -> tuple[int, str]:
        code, output = super()._run(command)
        # The pages leave out the note about a node that stands in.
        return code, re.sub(f"^{STAND_IN}.*", "", output, flags=re.MULTILINE) if self._reads_page else output

    def enter(self, directory: str) -> None:
        self._directory = self.home / directory
        self.expect(f"mkdir -p ~/{directory} && cd ~/{directory}", "", 0)

    def read(self, page: Path) -> str:
        """Follows a page, and describes what ran."""
        self._reads_page = True
        before, times = self.commands, []
        for section in re.split(r"^## ", page.read_text(), flags=re.MULTILINE):
            start = time.monotonic()
            blocks = re.findall(r"^```(\w+)\n(.*?)^```", section, re.MULTILINE | re.DOTALL)
            for kind, block in blocks:
                self.follow(kind, block)
            if blocks:
                times.append(f"{time.monotonic() - start:.0f}")
        if self.commands == before:
            raise Failure("the page has no commands")
        return f"{self.commands - before} commands do what the page shows; its sections took {', '.join(times)} s"

    def _run_outside(self, command: str) -> None:
        self.commands += 1
        xtask = f'CARGO_TARGET_DIR="$PWD/target" {shlex.quote(str(XTASK))}'
        script = command.replace("~", '"$0"').replace("cargo xtask", xtask)
        process.run(["bash", "-c", script, self.home], 600, cwd=self._directory)

    def follow(self, kind: str, block: str) -> None:
        if kind in ("python", "java"):
            (self._directory / block.split()[1]).write_text(block)
        for line, output, _ in manual.steps(kind, block):
            command, _, comment = (part.strip() for part in line.partition(" # "))
            if command in INSTEAD:
                self.follow("console", INSTEAD[command])
            elif command.startswith(DOWNLOADS):
                self._run_outside(command)
            else:
                code = re.match(r"exits with (\d+)", comment)
                checked = f"{command}; test $? = {code[1]}" if code else command
                self.expect(checked, output.replace("/home/you", "..."), manual.PATIENCE_S if command.startswith(STATES) else 0)
