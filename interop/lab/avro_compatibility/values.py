"""Generated values in Avro's binary encoding."""

from __future__ import annotations

import math
import struct
from random import Random

from .schemas import TEXTS, Type

REALS = (0.0, -0.0, 0.1, 1e10, -1.5e-20, math.inf, -math.inf, math.nan)


class Endless(Exception):
    """A recursive type whose value has grown too deep."""


def long(number: int) -> bytes:
    zigzag, out = (number << 1) ^ (number >> 63), bytearray()
    while zigzag >= 0x80:
        out.append(zigzag & 0x7F | 0x80)
        zigzag >>= 7
    return bytes(out) + bytes([zigzag])


def sized(data: bytes) -> bytes:
    return long(len(data)) + data


def value(random: Random, node: Type, depth: int = 0) -> bytes:
    """The shortest encoding of a value, so that a round trip must give the same bytes."""
    kind = node["type"]
    if depth > 12 or node.get("branches") == []:
        raise Endless
    if kind == "record":
        return b"".join(value(random, field["type"], depth + 1) for field in node["fields"])
    if kind == "union":
        index = random.randrange(len(node["branches"]))
        return long(index) + value(random, node["branches"][index], depth + 1)
    if kind in ("array", "map"):
        keys = random.sample(TEXTS, random.randrange(3 if depth < 5 else 1))
        inner = node["items" if kind == "array" else "values"]
        entries = [(sized(key.encode()) if kind == "map" else b"") + value(random, inner, depth + 1) for key in keys]
        return (long(len(entries)) if entries else b"") + b"".join(entries) + b"\0"
    if kind in ("int", "long"):
        limit = 1 << random.choice((3, 13, 31) if kind == "int" else (3, 40, 63))
        return long(random.choice((-limit, limit - 1, random.randrange(-limit, limit))))
    if kind in ("float", "double"):
        return struct.pack("<f" if kind == "float" else "<d", random.choice((*REALS, random.uniform(-1e3, 1e3))))
    if kind in ("enum", "boolean"):
        return long(random.randrange(len(node["symbols"]))) if kind == "enum" else bytes([random.randrange(2)])
    if kind in ("string", "bytes"):
        return sized(random.choice(TEXTS).encode() if kind == "string" else random.randbytes(random.randrange(5)))
    return random.randbytes(node.get("size", 0))
