#!/usr/bin/env python3
"""Gets reference data from Apache Kafka's jars, which it downloads on first use.

  schemas   extracts the message schemas of Kafka 4.3 and 4.4 to target/kafka-schemas
  security  records again how Kafka's classes treat names, JAAS texts, OAuth tokens and key stores
"""

from __future__ import annotations

import argparse
import subprocess
import sys
from pathlib import Path

from lab import process, schemas
from lab.apache import NEWEST, Apache, cache_folder

ROOT = Path(__file__).resolve().parents[1]
# Each recording, with the program in interop/recordings that prints it, and that program's arguments.
SECURITY = {
    "crates/server/security/tests/data/names.jsonl": ("Vectors.java",),
    "crates/server/security/tests/data/tokens.jsonl": ("Tokens.java",),
    "crates/server/tls/tests/data/keystores.jsonl": ("Keystores.java", str(ROOT / "crates/server/tls/tests/stores")),
}


def record_security(apache: Apache) -> None:
    java = ["java", "-Dfile.encoding=UTF-8", "-Dlog4j2.level=off", "-cp", f"{apache.fetch()}/*"]
    for recording, (program, *arguments) in SECURITY.items():
        output = subprocess.check_output([*java, str(ROOT / "interop/recordings" / program), *arguments])
        (ROOT / recording).write_bytes(output)
        print(recording)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("schemas", "security"))
    what = parser.parse_args().what
    apache = Apache(cache_folder())
    if what == "schemas":
        for release in (apache, Apache(apache.cache, NEWEST)):
            print(schemas.extract(release))
    else:
        record_security(apache)


if __name__ == "__main__":
    try:
        main()
    except (process.Failure, process.Skipped, subprocess.CalledProcessError) as error:
        sys.exit(f"Apache Kafka: {error}")
