"""Gives the same generated chains to Apache Kafka's TLS engine and to Ottla's, and compares their verdicts."""

from __future__ import annotations

import json
import os
import re
from collections import Counter
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from .. import process
from ..apache import Apache
from ..process import Failure
from ..table import Table

ROOT = Path(__file__).resolve().parents[3]
CHAINS = 2000

# The kinds of chains that only Ottla may refuse: their rows in the page of differences, and parts of their refusals.
OUTSIDE_ITS_DATES = "A certificate that is itself in the trust store"
PERMITTED_AND_EXCLUDED = "One issuer permits a subtree of names that another issuer excludes"
WILDCARD_COMMON_NAME = "A common name with a wildcard"
ONLY_OTTLA = {
    WILDCARD_COMMON_NAME: (),
    PERMITTED_AND_EXCLUDED: (),
    OUTSIDE_ITS_DATES: (),
    "A malformed extension": ("malformed",),
    "Name constraints of a certificate in the trust store": ("the name constraints of the trusted issuer",),
    "Name constraints that cannot be compared or combined": ("cannot be compared", "cannot be combined", "the combined name"),
    "A wildcard that can match an excluded host": ("can match a host that is excluded",),
    "An intermediate authority of X.509 version 1": ("its version is below 3",),
    "A partial wildcard for an international host name": ("not for the host xn--",),
}

# The row of the chains on which the JDK fails with an internal error, so that it has no verdict.
MIXED_FAMILIES = "Name constraints with both IPv4 and IPv6 ranges"
# The row of the chains that Ottla admits as JDK 17 does, and parts of the refusals of JDK 25.
NEWER_JDK = "A trusted certificate with a malformed URI"
NEWER_REFUSALS = ("invalid URI name", "RFC822Name may not", "exceeds the maximum allowed length (8)")

Record = dict[str, Any]


def run(apache: Apache, work: Path, seed: int, table: Table) -> None:
    with table.row("certificates", "generated chains") as shown:
        work.mkdir(parents=True)
        path = work / "cases.jsonl"
        cargo = os.environ.get("CARGO", "cargo")
        argv = [cargo, "run", "--quiet", "--example", "chains", "--", seed, CHAINS]
        cases = [json.loads(line) for line in process.run(argv, 1200, cwd=ROOT).split("\n") if line]
        # The Java program takes its own key from the first case.
        cases.sort(key=lambda case: (case["topics"] != ["dates"], case["subject"] is None))
        path.write_text("".join(json.dumps(case) + "\n" for case in cases))
        program = apache.program("chains", path)
        verdicts = [json.loads(line) for line in process.run(program, 1200).split("\n") if line]
        if len(verdicts) != CHAINS:
            raise Failure(f"the JDK has judged {len(verdicts)} of {CHAINS} chains")
        shown.append(compare(cases, verdicts, work / "disagreements.jsonl"))


def compare(cases: list[Record], verdicts: list[Record], report: Path) -> str:
    """Returns the counts, or fails. `report` gets every case that fails."""
    documented = (ROOT / "docs" / "reference" / "security.md").read_text()
    for kind in (MIXED_FAMILIES, NEWER_JDK, *ONLY_OTTLA):
        if f"| {kind}" not in documented:
            raise Failure(f"the page of differences has no row that begins with {kind!r}")

    outcomes = [outcome(case, verdict) for case, verdict in zip(cases, verdicts)]
    wrong = [
        {"fault": found, "jdk": verdict, **case}
        for found, case, verdict in zip(outcomes, cases, verdicts)
        if found not in ("admitted", "refused", MIXED_FAMILIES, NEWER_JDK, *ONLY_OTTLA)
    ]
    report.write_text("".join(json.dumps(case) + "\n" for case in wrong))
    if wrong:
        faults = Counter(case["fault"] for case in wrong)
        raise Failure(f"{dict(faults)}, such as {wrong[0]['description']}; see {report}")

    seen = {(topic, found) for case, found in zip(cases, outcomes) for topic in case["topics"]}
    for topic, _ in sorted(seen):
        if not {(topic, "admitted"), (topic, "refused")} <= seen:
            raise Failure(f"the chains about {topic} are all admitted or all refused")
    counts = Counter(outcomes)
    admitted, refused, unjudged = counts.pop("admitted"), counts.pop("refused"), counts.pop(MIXED_FAMILIES, 0)
    newer = counts.pop(NEWER_JDK, 0)
    return (
        f"of {len(cases)} chains, both admit {admitted} and both refuse {refused}; "
        f"only Ottla refuses {sum(counts.values())}, of {len(counts)} documented kinds; "
        f"Ottla admits {unjudged} on which the JDK fails, and {newer} that only newer JDKs refuse"
    )


def outcome(case: Record, verdict: Record) -> str:
    """`admitted` or `refused` by both, MIXED_FAMILIES, NEWER_JDK, a key of ONLY_OTTLA, or a fault."""
    constraints = [change for change in case["description"] if "constraints " in change]
    if "refusal" in verdict:
        families = {":" in address for address in re.findall("ip:([^/]+)/", " ".join(constraints))}
        if not case["refusal"] and len(families) == 2 and "ArrayIndexOutOfBoundsException" in verdict["refusal"]:
            return MIXED_FAMILIES
        if not case["refusal"] and is_newer_refusal(case, verdict["refusal"]):
            return NEWER_JDK
        return "refused" if case["refusal"] else "admitted only by Ottla"
    if case["refusal"]:
        kinds = (kind for kind, parts in ONLY_OTTLA.items() if any(part in case["refusal"] for part in parts))
        if case["chain"][0] in case["trusted"] and re.search("it expired on|it is not valid before", case["refusal"]):
            return OUTSIDE_ITS_DATES
        name = re.search(r"it has the name DNS:(\S*\*\S*), which is (outside|excluded by) the name constraints", case["refusal"])
        leaf = " ".join(change for change in case["description"] if change.startswith("0: "))
        # A refusal shows a common name of the type UniversalString, marked `u:`, in hexadecimal.
        if name and (f"CN={name[1]}" in case["refusal"] or f"CN=u:{name[1]}" in leaf) and f"dns:{name[1]}" not in leaf:
            return WILDCARD_COMMON_NAME
        excludes = any(re.search("[ ,]-", change) for change in constraints)
        if "is outside the name constraints of \"" in case["refusal"] and len(constraints) > 1 and excludes:
            return PERMITTED_AND_EXCLUDED
        return next(kinds, "refused only by Ottla, and not documented")
    # Releases of the JDK differ in how they decode these string types.
    has_old_strings = any("=b:" in change or "=t:" in change for change in case["description"])
    return "admitted" if has_old_strings or case["subject"] == verdict["subject"] else "another principal"


def is_newer_refusal(case: Record, refusal: str) -> bool:
    """Whether JDK 25 has refused the chain by a rule that JDK 17 lacks."""
    if any(part in refusal for part in NEWER_REFUSALS):
        return True
    leaf = " ".join(change for change in case["description"] if change.startswith("0: "))
    inner_wildcards = re.findall(r"(?:dns:|CN=(?:\w:)?)([^\s,/]*\.[^\s,/]*\*[^\s,/]*)", leaf)
    is_host_refusal = "No subject alternative DNS name matching" in refusal or "No name matching" in refusal
    return is_host_refusal and any(fnmatchcase(case["host"].lower(), name.lower()) for name in inner_wildcards)
