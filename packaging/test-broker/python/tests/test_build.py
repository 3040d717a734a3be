"""The tag and the version of the wheel."""

from __future__ import annotations

import struct

import pytest
from build import BuildError, linux_tag, macos_tag, python_version
from ottla import _binary


def mach_o(cpu: int, command: bytes) -> bytes:
    uuid = struct.pack("<II16x", 0x1B, 24)
    return struct.pack("<II8xI12x", 0xFEEDFACF, cpu, 2) + uuid + command


def test_the_macos_tag_has_the_oldest_release_that_runs_the_binary() -> None:
    assert macos_tag(mach_o(0x0100000C, struct.pack("<IIII8x", 0x32, 24, 1, 0x0B0000)), "aarch64") == "macosx_11_0_arm64"
    assert macos_tag(mach_o(0x0100000C, struct.pack("<IIII8x", 0x32, 24, 1, 0x0D0300)), "aarch64") == "macosx_14_0_arm64"
    assert macos_tag(mach_o(0x01000007, struct.pack("<III4x", 0x24, 16, 0x0A0C00)), "x86_64") == "macosx_10_12_x86_64"
    with pytest.raises(BuildError, match="not for macOS on aarch64"):
        macos_tag(mach_o(0x01000007, b""), "aarch64")


def test_the_linux_tag_follows_the_needs_of_the_binary() -> None:
    binary = _binary.find().read_bytes()
    arch, other = ("x86_64", "aarch64") if binary[18] == 62 else ("aarch64", "x86_64")
    assert linux_tag(binary.replace(b"GLIBC_2.28\0", b"GLIBC_2.99\0", 1), arch) == f"manylinux_2_99_{arch}"
    with pytest.raises(BuildError, match="needs libother.so.1"):
        linux_tag(binary.replace(b"libgcc_s.so.1\0", b"libother.so.1\0", 1), arch)
    with pytest.raises(BuildError, match=f"not for Linux on {other}"):
        linux_tag(binary, other)


def test_versions_get_the_spelling_of_python() -> None:
    assert [python_version(it) for it in ("0.1.0", "1.2.3-rc.1", "1.2.3-alpha", "1.2.3-dev.4")] == ["0.1.0", "1.2.3rc1", "1.2.3a0", "1.2.3.dev4"]
    with pytest.raises(BuildError):
        python_version("1.2.3-nightly")
