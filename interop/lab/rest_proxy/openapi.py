"""The scenario rest-openapi: schemathesis sends requests from the proxy's OpenAPI file, valid and invalid."""

from __future__ import annotations

import os
from contextlib import ExitStack
from pathlib import Path

from .. import clients, process
from ..process import Failure
from ..table import Table
from .client import Client, start_node

NAME = "rest-openapi"
EXAMPLES = 30
CHECKS = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance"
# Real names lead the requests past the look-ups. Streams never end and reads wait, so those get values with which they answer at once.
CONFIG = """
[parameters]
"path.topic" = "orders"
"path.partition" = 0
"path.group" = "readers"
"path.instance" = "one"
"path.cluster" = "{cluster}"
"query.timeout" = 0
"""


def run(ottla: Path | None, cache: Path, work: Path, seed: int, table: Table) -> None:
    with table.row(NAME, f"seed {seed}") as shown, ExitStack() as stack:
        program = clients.schemathesis(cache)
        node, address, _ = start_node(ottla, work / "node")
        stack.callback(node.stop)
        client = Client(address)
        client.call("POST", "/topics/orders", {"records": [{"value": 1}]})
        client.call("POST", "/consumers/readers", {"name": "one", "format": "json", "auto.offset.reset": "earliest"})
        config = work / "known.toml"
        config.write_text(CONFIG.format(cluster=client.call("GET", "/v3/clusters")["data"][0]["cluster_id"]))
        common = ["run", f"http://{address}/openapi.yaml", "--checks", CHECKS, "--seed", seed, "--max-examples", EXAMPLES]
        common += ["--phases", "examples,coverage,fuzzing", "--no-color", "--suppress-health-check", "all", "--generation-database", "none"]
        rounds = {
            "known names": [*program, "--config-file", config, *common, "--exclude-path-regex", r"(/events|\{instance\})$"],
            # A valid name would create a topic, which takes most of the time.
            "generated names": [*program, *common, "--include-method", "GET", "--include-method", "DELETE", "--exclude-path-regex", "/events$"],
            "streams of unknown topics": [*program, *common, "--include-path-regex", "/events$"],
        }
        for name, argv in rounds.items():
            if "unknown" in name:
                process.run([ottla, "topics", "--bootstrap-server", node.bootstrap, "--delete", "--topic", "orders"], 60)
            output = process.run(argv, 600, cwd=work, env=os.environ | {"no_proxy": "*"}, codes=(0, 1))
            (work / f"{name}.txt").write_text(output)
            summary = next((it.strip() for it in output.splitlines() if " generated, " in it), "")
            if "FAILURES" in output or "ERRORS" in output or not summary:
                raise Failure(f"{name}: see {work / name}.txt{process.last_lines(output, 20)}")
            shown.append(f"{name}: {summary}")
