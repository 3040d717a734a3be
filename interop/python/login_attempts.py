"""The loop of the Python clients in the scenario `logins`. lab/logins.py defines the input and the output."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

Attempt = dict[str, Any]
TIMEOUT_S = 60


def run(round_trip: Callable[[Attempt], list[str]], errors: type[Exception]) -> None:
    for attempt in json.loads(Path(sys.argv[1]).read_text()):
        outcome = {"name": attempt["name"]}
        try:
            outcome["received"] = round_trip(attempt)
        except errors as error:
            outcome["error"] = f"{type(error).__name__}: {error}"
        print(json.dumps(outcome), flush=True)
