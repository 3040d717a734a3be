#!/usr/bin/env python3
"""Packs the wheel, and prints its file name. Run it through `cargo xtask dist`."""

from __future__ import annotations

import argparse
import base64
import hashlib
import os
import re
import struct
import sys
import time
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent

METADATA = """\
Metadata-Version: 2.4
Name: ottla
Version: {version}
Summary: A Kafka-compatible broker for tests, with pytest fixtures
License-Expression: Apache-2.0
License-File: LICENSE
License-File: THIRD-PARTY-NOTICES
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: >=3.14
Description-Content-Type: text/markdown

"""

ELF_MACHINES = {"x86_64": 62, "aarch64": 183}
MACH_O_CPUS = {"x86_64": 0x01000007, "aarch64": 0x0100000C}

# The libraries that a manylinux wheel may expect of the system, and that a Rust program can need.
SYSTEM_LIBRARIES = re.compile(r"(libc|libm|libdl|librt|libpthread|libutil|libgcc_s|ld-linux-[\w-]+)\.so\.\d")
# The oldest glibc that has tags for both architectures.
OLDEST_GLIBC = (2, 17)
# The releases of glibc that have introduced the symbol versions without a number.
NAMED_VERSIONS = {"GLIBC_ABI_DT_RELR": (2, 36)}

# The earliest time that a ZIP file can hold: 1980.
ZIP_EPOCH = 315532800


class BuildError(Exception):
    """The wheel cannot be built from the arguments."""


def elf_needs(binary: bytes) -> tuple[list[str], list[str]]:
    """The libraries and the symbol versions that a 64-bit little-endian ELF file needs."""
    table, = struct.unpack_from("<Q", binary, 0x28)
    entry_size, count = struct.unpack_from("<HH", binary, 0x3A)
    # Each section's type, offset, size, string table and number of entries.
    sections = [struct.unpack_from("<4xI16xQQII", binary, table + index * entry_size) for index in range(count)]

    def text(strings: int, offset: int) -> str:
        start = sections[strings][1] + offset
        return binary[start:binary.index(b"\0", start)].decode()

    libraries, versions = [], []
    for kind, offset, size, strings, entries in sections:
        if kind == 6:  # SHT_DYNAMIC, in which the tag 1 is DT_NEEDED
            libraries += [text(strings, value) for tag, value in struct.iter_unpack("<qQ", binary[offset:offset + size]) if tag == 1]
        elif kind == 0x6FFFFFFE:  # SHT_GNU_verneed, a list of libraries with a list of versions each
            for _ in range(entries):
                names, first, next_library = struct.unpack_from("<2xH4xII", binary, offset)
                position = offset + first
                for _ in range(names):
                    name, next_name = struct.unpack_from("<8xII", binary, position)
                    versions.append(text(strings, name))
                    position += next_name
                offset += next_library
    return libraries, versions


def linux_tag(binary: bytes, arch: str) -> str:
    if binary[:6] != b"\x7fELF\x02\x01" or struct.unpack_from("<H", binary, 18)[0] != ELF_MACHINES[arch]:
        raise BuildError(f"the binary is not for Linux on {arch}")
    libraries, versions = elf_needs(binary)
    if others := [name for name in libraries if not SYSTEM_LIBRARIES.fullmatch(name)]:
        raise BuildError(f"the binary needs {', '.join(others)}, which a manylinux wheel may not expect")
    releases = [glibc_release(version) for version in versions if version.startswith("GLIBC_")]
    if not releases:
        raise BuildError("the binary is not linked with glibc")
    major, minor = max(OLDEST_GLIBC, *releases)
    return f"manylinux_{major}_{minor}_{arch}"


def glibc_release(version: str) -> tuple[int, int]:
    if numbers := re.match(r"GLIBC_(\d+)\.(\d+)", version):
        return int(numbers[1]), int(numbers[2])
    if version not in NAMED_VERSIONS:
        raise BuildError(f"the binary needs {version}; add its release of glibc to NAMED_VERSIONS")
    return NAMED_VERSIONS[version]


def macos_tag(binary: bytes, arch: str) -> str:
    if binary[:8] != struct.pack("<II", 0xFEEDFACF, MACH_O_CPUS[arch]):
        raise BuildError(f"the binary is not for macOS on {arch}")
    # The position of the oldest supported release in LC_BUILD_VERSION and in LC_VERSION_MIN_MACOSX.
    fields = {0x32: 12, 0x24: 8}
    offset = 32
    for _ in range(struct.unpack_from("<I", binary, 16)[0]):
        command, size = struct.unpack_from("<II", binary, offset)
        if command in fields:
            minor, major = struct.unpack_from("<xBH", binary, offset + fields[command])
            # From macOS 11, installers accept only tags whose minor number is 0.
            if major >= 11 and minor > 0:
                major, minor = major + 1, 0
            return f"macosx_{major}_{minor}_{'arm64' if arch == 'aarch64' else arch}"
        offset += size
    raise BuildError("the binary does not state its oldest macOS")


def python_version(version: str) -> str:
    """A version of Cargo in Python's spelling: 0.2.0-rc.1 is 0.2.0rc1."""
    parts = re.fullmatch(r"(\d+\.\d+\.\d+)(?:-(alpha|beta|rc|dev)\.?(\d*))?", version)
    if not parts:
        raise BuildError(f"the version {version} has no equivalent in Python")
    release, stage, number = parts.groups()
    return release + ({"alpha": "a", "beta": "b", "rc": "rc", "dev": ".dev"}[stage] + (number or "0") if stage else "")


def contents(binary: bytes, notices: Path, version: str, tag: str) -> dict[str, bytes]:
    """The wheel's files, by name."""
    info, source = f"ottla-{version}.dist-info", HERE / "src" / "ottla"
    files = {f"ottla/{path.name}": path.read_bytes() for path in sorted([*source.glob("*.py"), source / "py.typed"])}
    files[f"ottla-{version}.data/scripts/ottla"] = binary
    files[f"{info}/licenses/LICENSE"] = (HERE.parents[2] / "LICENSE").read_bytes()
    files[f"{info}/licenses/THIRD-PARTY-NOTICES"] = notices.read_bytes()
    files[f"{info}/METADATA"] = METADATA.format(version=version).encode() + (HERE / "README.md").read_bytes()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: ottla\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    files[f"{info}/entry_points.txt"] = b"[pytest11]\nottla = ottla.pytest_plugin\n"
    record = [f"{name},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip('=')},{len(data)}\n"
              for name, data in files.items()]
    files[f"{info}/RECORD"] = "".join([*record, f"{info}/RECORD,,\n"]).encode()
    return files


def write(path: Path, files: dict[str, bytes], level: int) -> None:
    moment = time.gmtime(max(int(os.environ.get("SOURCE_DATE_EPOCH") or time.time()), ZIP_EPOCH))
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name, moment[:6])
            entry.external_attr = (0o100755 if ".data/scripts/" in name else 0o100644) << 16
            wheel.writestr(entry, data, zipfile.ZIP_DEFLATED, level)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("binary", "notices", "dist"):
        parser.add_argument(name, type=Path)
    parser.add_argument("version")
    parser.add_argument("os", choices=("linux", "macos"))
    parser.add_argument("arch", choices=tuple(ELF_MACHINES))
    parser.add_argument("--fast", action="store_true", help="compress lightly")
    options = parser.parse_args()
    try:
        binary, version = options.binary.read_bytes(), python_version(options.version)
        tag = "py3-none-" + (linux_tag if options.os == "linux" else macos_tag)(binary, options.arch)
        name = f"ottla-{version}-{tag}.whl"
        write(options.dist / name, contents(binary, options.notices, version, tag), 1 if options.fast else 6)
    except (BuildError, OSError, struct.error) as error:
        sys.exit(f"The wheel was not built: {error}")
    print(name)


if __name__ == "__main__":
    main()
