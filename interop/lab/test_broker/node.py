"""The acceptance tests of the npm package. The tests in JavaScript are in packaging/test-broker/node/test."""

from __future__ import annotations

import contextlib
import gzip
import json
import re
import subprocess
import tarfile
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .common import SOURCES, Project, built, passed, require

PACKAGE = SOURCES / "node"
TOOLS = ["kafkajs@2.2.4", "jest@30.5.2", "vitest@5.1.2", "vite@8.4.6", "typescript@7.1.2", "@types/node@26.6.13"]
NODE_TEST = ["node", "--test", "--test-reporter=tap"]
JEST = ["node", "node_modules/jest/bin/jest.js"]
VITEST = ["node", "node_modules/vitest/vitest.mjs", "run"]
JEST_TESTS = [*JEST, "--config=test/jest/jest.config.cjs"]
VITEST_TESTS = [*VITEST, "--root=test/vitest"]
START = ["node", "--eval", "require('ottla').start().then((broker) => broker.stop(), (error) => console.log(String(error)))"]


def run(dist: Path, work: Path) -> None:
    project = Project(work)
    project.env.update(npm_config_ignore_scripts="true", npm_config_update_notifier="false", npm_config_fund="false", NO_COLOR="1")
    tarball = project.copy(built(dist, "ottla-*.tgz"))
    check_contents(tarball)
    check_installation(project, tarball)
    project.run(["npm", "install", "--no-audit", "--save-dev", "--save-exact", *TOOLS])
    project.copy(project.directory / "node_modules/ottla/examples")
    project.copy(PACKAGE / "test")
    check_examples(project)
    check_types(project)
    check_requests_and_errors(project)
    check_fake_timers(project)
    check_permissions(project)
    check_killed_runners(project)


def check_contents(tarball: Path) -> None:
    with tarfile.open(tarball) as archive:
        names = archive.getnames()
        file = archive.extractfile("package/package.json")
        manifest = json.load(file) if file else {}
    missing = [name for name in ("LICENSE", "THIRD-PARTY-NOTICES", "README.md", "bin/ottla") if f"package/{name}" not in names]
    require(not missing, f"{tarball.name} lacks {missing}")
    unwanted = [key for key in manifest if key == "scripts" or key.lower().endswith("dependencies")]
    require(manifest.get("name") == "ottla" and not unwanted, f"unexpected package.json: {manifest}")
    passed("the package has its licences, no scripts and no dependencies")


@contextlib.contextmanager
def empty_registry() -> Iterator[tuple[str, list[str]]]:
    """A registry on loopback that has no packages. Gives its URL, and a list of the requests with their bodies."""
    requests: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if self.headers.get("Content-Encoding") == "gzip":
                body = gzip.decompress(body)
            requests.append(f"{self.command} {self.path} {body.decode()}")
            self.send_error(404)

        do_POST = do_GET

        def log_message(self, format: str, *args: object) -> None:
            """The list of requests replaces the log."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", requests
        finally:
            server.shutdown()


def build_for_macos(project: Project) -> str:
    """Builds a package of another platform around a placeholder, and returns its name."""
    placeholder = project.write("placeholder", "")
    command = [PACKAGE / "build.sh", placeholder, placeholder, project.directory, "0.0.1", "macos", "aarch64"]
    name = subprocess.check_output(list(map(str, command)), text=True).strip()
    project.give(project.directory / name)
    return name


def check_installation(project: Project, tarball: Path) -> None:
    project.write("package.json", json.dumps({"private": True, "scripts": {"around": "ottla test-broker --topic shared --"}}))
    with empty_registry() as (url, requests):
        npm = ["npm", f"--registry={url}", "--noproxy=127.0.0.1"]
        install = [*npm, "install", "--save-dev", f"./{tarball.name}"]
        output = project.run([*npm, "install", f"./{build_for_macos(project)}"], status=None)
        for command in (install, [*npm, "ci"], [*npm, "update"]):
            project.run(command)
        # npm's audit posts the names of all installed packages, and installs nothing.
        lookups = [request for request in requests if not request.startswith("POST /-/npm/v1/security/")]
        require(not lookups, f"npm asked the registry: {lookups}")
        project.run([*npm, "view", "kafkajs"], status=None)
        require("GET /kafkajs " in requests, f"npm does not use the test's registry: {requests}")
    require("EBADPLATFORM" in output, f"npm accepted another platform:\n{output}")
    passed("npm install, ci and update look up no package, and another platform is refused")


def run_tests(project: Project, command: list[str], count: int | None = None) -> None:
    """Runs a test runner, which must pass `count` tests, or at least one, and leave nothing behind."""
    output = project.run(command)
    summary = re.search(r"^# pass (\d+)|^ *Tests:? .*?(\d+) passed", output, re.MULTILINE)
    seen = int(summary[1] or summary[2]) if summary else 0
    require(seen == count if count else seen, f"{command} passed {seen} tests:\n{output}")
    require(not re.search("did not exit|failed to exit|open handle|prevents .* from exiting", output), f"{command} was kept alive:\n{output}")
    project.require_nothing_left()


def check_examples(project: Project) -> None:
    for runner, command in {
        "node --test": [*NODE_TEST, "examples/node-test/orders.test.mjs"],
        "Jest": [*JEST, "--config=examples/jest/jest.config.cjs", "--detectOpenHandles"],
        "Vitest": [*VITEST, "--root=examples/vitest"],
    }.items():
        run_tests(project, command, 2)
        passed(f"the example for {runner} passes, with KAFKA_LISTENERS set to nonsense")


def check_types(project: Project) -> None:
    tsc = ["node", "node_modules/typescript/bin/tsc", "--strict", "--target", "es2026"]
    project.copy(PACKAGE / "test/types/consumer.mts", "test/types/consumer.cts")
    project.run([*tsc, "--module", "nodenext", "--types", "node", "--outDir", "compiled", "test/types/consumer.mts", "test/types/consumer.cts"])
    for script in ("compiled/consumer.mjs", "compiled/consumer.cjs"):
        # KafkaJS sets a timer with a negative delay.
        output = project.run(["node", "--disable-warning=TimeoutNegativeWarning", script])
        require(output == "orders exists: true\nThe test broker has been stopped.\n", f"{script} printed:\n{output}")
    passed("TypeScript consumers compile and run as ESM and as CommonJS, with `await using`")
    project.write("bare.ts", 'import { start } from "ottla";\nexport const brokers: Promise<string[]> = start().then((b) => b.brokers);\n')
    for module in ("commonjs", "esnext"):
        project.run([*tsc, "--noEmit", "--module", module, "--moduleResolution", "bundler", "--typeRoots", "none", "bare.ts"])
    passed("the types resolve as a bundler does it, for CommonJS and ESM, and need no @types/node")


def check_requests_and_errors(project: Project) -> None:
    run_tests(project, [*NODE_TEST, "test/node-test/requests.test.mjs"])
    passed("each option and each request works, also from several threads")
    run_tests(project, [*NODE_TEST, "test/node-test/errors.test.mjs"])
    passed("a wrong setting, a taken port, a wrong platform, a missing loader, a dead and a hung broker each give one error")


def check_fake_timers(project: Project) -> None:
    run_tests(project, ["npm", "run", "around", "--", *NODE_TEST, "test/node-test/timers.test.mjs"], 1)
    passed("connect() works under `ottla test-broker -- COMMAND` in an npm script, with the fake timers of node --test")
    run_tests(project, [*JEST_TESTS, "--maxWorkers=2", "--no-cache", "timers.test", "worker.test"], 2)
    passed("Jest's workers reach the global broker, with fake timers")
    for pool in ("forks", "threads"):
        run_tests(project, [*VITEST_TESTS, f"--pool={pool}", "timers.test"], 1)
        passed(f"Vitest's {pool} reach the global broker, with fake timers")


def require_error(output: str, cause: str) -> None:
    require(re.fullmatch(f"TestBrokerError: .*{cause}.*\n", output), f"expected one error about {cause}, but got:\n{output}")


def check_permissions(project: Project) -> None:
    binary = project.directory / "node_modules/ottla/bin/ottla"
    binary.chmod(0o644)
    require_error(project.run(START), "execute permission")
    binary.chmod(0o755)
    passed("a lost execute bit gives one error")

    # The mount exists only in the command's own namespace.
    mount = 'mkdir -p noexec && mount -t tmpfs -o noexec tmpfs noexec && exec "$@"'
    isolated = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, "sh"]
    probe = project.start([*isolated, "true"], stderr=subprocess.PIPE)
    refusal = probe.communicate()[1]
    if probe.returncode != 0:
        print(f"skipped  a noexec directory, since this system gives a user no mount namespace: {refusal.strip()}", flush=True)
        return
    copy = ["sh", "-c", 'cp node_modules/ottla/bin/ottla noexec && exec "$@"', "sh"]
    require_error(project.run([*isolated, *copy, *START], {"OTTLA_BINARY": "noexec/ottla"}), "mount option noexec")
    passed("a noexec directory gives one error")


def check_killed_runners(project: Project) -> None:
    for runner, command in {
        "node --test": [*NODE_TEST, "test/node-test/killed.test.mjs"],
        "Jest in one process": [*JEST_TESTS, "--runInBand", "killed.test"],
        "Jest with workers": [*JEST_TESTS, "--maxWorkers=2", "--no-cache", "killed.test", "worker.test"],
        "Vitest with forks": [*VITEST_TESTS, "--pool=forks", "killed.test"],
        "Vitest with threads": [*VITEST_TESTS, "--pool=threads", "killed.test"],
    }.items():
        for group in (False, True):
            project.kill_runner(command, project.directory / "ready", group=group)
        passed(f"nothing is left after SIGKILL of {runner}, alone and with its process group")
