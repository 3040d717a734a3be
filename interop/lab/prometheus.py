"""Debian's Prometheus on loopback, with the sample configuration and the alert rules of packaging/monitoring."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

from . import debian, process
from .process import Failure

FILES = Path(__file__).resolve().parents[2] / "packaging" / "monitoring"
SAMPLE_PORTS = (9644, 9645, 9646)
CRUISE_CONTROL = "cruise-control-rules.yml"


def fetch(url: str) -> str:
    """The body of a successful response. Uses no proxy."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
        return response.read().decode()


class Prometheus:
    def __init__(self, cache: Path, home: Path, targets: list[str]) -> None:
        """Scrapes the three `targets` every two seconds, in place of the sample's."""
        self._packages = debian.unpack(cache / "prometheus", "prometheus")
        self._environment = os.environ | {"LD_LIBRARY_PATH": debian.libraries(self._packages)}
        self._home, self._address = home, f"127.0.0.1:{process.free_port()}"
        home.mkdir(parents=True)
        replacements = {f"localhost:{port}": target for port, target in zip(SAMPLE_PORTS, targets)}
        text = re.sub(r"localhost:\d+", lambda found: replacements[found[0]], (FILES / "prometheus.yml").read_text())
        (home / "prometheus.yml").write_text(text.replace("15s", "2s").replace("- alerts.yml", f"- alerts.yml\n  - {CRUISE_CONTROL}"))
        (home / CRUISE_CONTROL).write_text((FILES / CRUISE_CONTROL).read_text().replace("15s", "2s"))
        shutil.copy(FILES / "alerts.yml", home)

    def _program(self, name: str) -> Path | str:
        """The unpacked program, or the machine's if it has the package."""
        unpacked = self._packages / "usr" / "bin" / name
        return unpacked if unpacked.exists() else name

    def check_files(self) -> str:
        """Runs promtool on the sample configuration and its rules, and returns its output."""
        process.run([self._program("promtool"), "test", "rules", FILES / "alerts-test.yml"], 60, env=self._environment)
        return process.run([self._program("promtool"), "check", "config", FILES / "prometheus.yml"], 60, env=self._environment)

    def check_rules_on(self, scrape: str, query: str, expected: list[str]) -> None:
        """Lets promtool hold the groups' series of `scrape` for half an hour. `query` must then give 1 for each of the `expected` label sets."""
        found = re.findall(r"^(\w+)\{(.*consumergroup=.*)} (\S+)$", scrape, re.MULTILINE)
        series = [{"series": f'{name}{{job="ottla",{labels}}}', "values": f"{value}+0x30"} for name, labels, value in found]
        check = {"expr": query, "eval_time": "30m", "exp_samples": [{"labels": it, "value": 1} for it in expected]}
        test = {"rule_files": ["alerts.yml"], "tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [check]}]}
        (self._home / "scrape-test.yml").write_text(json.dumps(test))
        process.run([self._program("promtool"), "test", "rules", self._home / "scrape-test.yml"], 60, env=self._environment)

    def start(self) -> None:
        options = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={self._address}"]
        with (self._home / "prometheus.log").open("wb") as log:
            argv = [self._program("prometheus"), *options]
            self._process = process.start(argv, cwd=self._home, env=self._environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        process.wait_until(self._is_ready, 60, "Prometheus is ready", 0.5)

    def stop(self) -> None:
        process.end(self._process)

    def _is_ready(self) -> bool:
        try:
            return bool(fetch(f"http://{self._address}/-/ready"))
        except OSError:
            return False

    def api(self, path: str, **parameters: str) -> Any:
        try:
            return json.loads(fetch(f"http://{self._address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"))["data"]
        except urllib.error.HTTPError as error:
            raise Failure(f"Prometheus refuses {path} {parameters}: {error.read().decode()}") from None

    def has_data(self, query: str) -> bool:
        return any(series["value"][1] != "NaN" for series in self.api("query", query=query)["result"])

    def rules(self, kind: str = "alerting") -> list[dict[str, Any]]:
        return [rule for group in self.api("rules")["groups"] for rule in group["rules"] if rule["type"] == kind]
