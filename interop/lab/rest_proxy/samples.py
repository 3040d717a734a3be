"""Generated schemas, each with JSON texts that fit it or nearly do."""

from __future__ import annotations

import itertools
import json
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from random import Random
from typing import Any

# The share of scalars that are spelt in an unusual way.
ODD = 0.03
WORDS = ("", "a", "host", "region", "zone", "Zoë", "𠮷田", "😀", "a\x1fb", 'q"\\/', "\x7f\u2028", "19.99", "NaN", "null")
INTS = ("0", "1", "-1", "127", "128", "2147483647", "-2147483648")
LONGS = (*INTS, "9007199254740993", "9223372036854775807", "-9223372036854775808")
FLOATS = ("0.0", "1.5", "19.99", "-1e-3", "3.4028235e+38", "1.4e-45", "16777216", "1E7")
DOUBLES = (*FLOATS, "0.1", "1.7976931348623157e308", "4.9e-324", "123456789.125", "1e22")

# The reasons why Ottla may store other bytes than Java, or accept what Java refuses.
EXACT = "Java rounds an integer that has a point or an exponent to a double, or refuses it"
NEGATIVE_ZERO = "protobuf-java drops the sign of -0.0"
EXTRA = "Ottla also takes decimals as numbers, times as text, unions without a name, and missing fields with a default"
LARGEST_FLOAT = "protobuf-java refuses the shortest digits of the largest float"
NOT_FINITE = "Avro for Java takes no strings for NaN and the infinities in some positions"

Maker = Callable[[], str]


@dataclass
class Sample:
    text: str
    reasons: frozenset[str]


@dataclass
class Family:
    format: str
    schema: str
    samples: list[Sample]


def quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False)


def array(items: Iterable[str]) -> str:
    return f"[{','.join(items)}]"


def members(pairs: Iterable[tuple[str, str]]) -> str:
    return "{" + ", ".join(f"{quote(name)}:{value}" for name, value in pairs) + "}"


class Generator:
    def __init__(self, chance: Random) -> None:
        self._chance, self._names = chance, itertools.count()
        self._reasons: set[str] = set()
        self._declarations: list[str] = []

    def family(self, format: str, count: int) -> Family:
        schema, make = {"json": self._json, "jsonschema": self._json, "avro": self._avro, "protobuf": self._protobuf}[format]()
        samples = []
        for _ in range(count):
            self._reasons = set()
            samples.append(Sample(make(), frozenset(self._reasons)))
        return Family(format, schema, samples)

    def _pick(self, usual: Sequence[str], odd: dict[str, str | None] | None = None) -> Maker:
        """`odd` has unusual texts, each with the reason why the results may differ."""
        def make() -> str:
            if not odd or self._chance.random() >= ODD:
                return self._chance.choice(usual)
            text, reason = self._chance.choice(list(odd.items()))
            self._reasons.update([reason] if reason else [])
            return text

        return make

    def _string(self) -> str:
        return json.dumps(self._chance.choice(WORDS), ensure_ascii=self._chance.random() < 0.5)

    def _list(self, make: Maker) -> Maker:
        return lambda: array(make() for _ in range(self._chance.randrange(4)))

    def _map(self, make: Maker, keys: Sequence[str] = WORDS) -> Maker:
        return lambda: members((it, make()) for it in self._chance.sample(keys, self._chance.randrange(min(len(keys), 14) + 1) // 2))

    def _object(self, fields: Sequence[tuple[str, Maker]]) -> str:
        return members((name, make()) for name, make in self._chance.sample(fields, len(fields)))

    def _any(self, numbers: Maker, depth: int = 2) -> str:
        def inner() -> str:
            return self._any(numbers, depth - 1)

        makers = [numbers, self._string, self._pick(["true", "false", "null"])]
        return self._chance.choice(makers + [self._list(inner), self._map(inner)] * (depth > 0))()

    def _json(self) -> tuple[str, Maker]:
        numbers = self._pick([*LONGS, *DOUBLES, "1.10", "1e2", "-0", "-0.0", "1" * 30], {"0.10000000000000000001": None, "1e400": None})
        return "{}", lambda: array([self._any(numbers)])

    def _avro(self) -> tuple[str, Maker]:
        schema, make = self._avro_record(2)
        return json.dumps(schema), make

    def _avro_record(self, depth: int) -> tuple[Any, Maker]:
        fields = [(f"f{index}", *self._avro_type(depth)) for index in range(self._chance.randint(2, 6))]
        schema = {"type": "record", "name": f"T{next(self._names)}", "fields": [{"name": name, "type": it} for name, it, _ in fields]}
        return schema, lambda: self._object([(name, make) for name, _, make in fields])

    def _avro_type(self, depth: int) -> tuple[Any, Maker]:
        kind = self._chance.choice(["scalar"] * 4 + ["record", "array", "map", "union"] * (depth > 0))
        if kind == "scalar":
            return self._avro_scalar()
        if kind == "record":
            return self._avro_record(depth - 1)
        schema, make = self._avro_type(depth - 1)
        if kind == "array":
            return {"type": "array", "items": schema}, self._list(make)
        if kind == "map":
            return {"type": "map", "values": schema} | self._chance.choice([{}, {"avro.java.string": "String"}]), self._map(make)
        if isinstance(schema, list):
            return schema, make
        label = schema if isinstance(schema, str) else schema.get("name", schema["type"])
        return ["null", schema], lambda: members([(label, make())]) if self._chance.random() < 0.7 else "null"

    def _avro_scalar(self) -> tuple[Any, Maker]:
        name = f"T{next(self._names)}"
        integers: dict[str, str | None] = {"2.0": EXACT, "1e2": EXACT, "2.5": None, "1e30": None, '"1"': None}
        reals: dict[str, str | None] = {"1e400": None, "1e-400": None, "-0.0": None, '"NaN"': NOT_FINITE, '"-Infinity"': NOT_FINITE}
        amounts: dict[str, str | None] = {"19.99": EXTRA, "12345678901234.56": EXTRA, '"19.9"': None, '"20"': None, "0.001": None}
        decimal = {"logicalType": "decimal", "precision": 18, "scale": 2}
        scalars: list[tuple[Any, Maker]] = [
            ("boolean", self._pick(["true", "false"], {"1": None})),
            ("int", self._pick(INTS, integers | {"2147483648": None})),
            ("long", self._pick(LONGS, integers | {"9007199254740993.0": EXACT})),
            ("float", self._pick(FLOATS, reals | {"1e39": None})),
            ("double", self._pick(DOUBLES, reals)),
            ("string", self._string),
            ("bytes", self._pick(['""', '"\\u0000ÿ"', '"09"'], {'"€"': None})),
            ({"type": "fixed", "name": name, "size": 2}, self._pick(['"ab"', '"\\u00ff\\u0000"'], {'"a"': None})),
            ({"type": "enum", "name": name, "symbols": ["A", "B"]}, self._pick(['"A"', '"B"'], {'"C"': None})),
            ({"type": "bytes", **decimal}, self._pick(['"\\u0007Ï"', '"ÿ"', '"\\u00309"', '"\\u0031.5"'], amounts)),
            ({"type": "int", "logicalType": "date"}, self._pick(["0", "20833", "-1", "2147483647"], {'"2027-01-15"': EXTRA})),
            ({"type": "long", "logicalType": "timestamp-micros"}, self._pick(LONGS, {'"2027-01-15T14:30:00.25+01:00"': EXTRA})),
        ]
        return self._chance.choice(scalars)

    def _protobuf(self) -> tuple[str, Maker]:
        syntax = self._chance.choice(["proto2", "proto3", "proto3"])
        self._declarations = []
        _, make = self._message(2, syntax)
        imports = "".join(f'import "google/protobuf/{it}.proto"; ' for it in ("timestamp", "duration", "struct", "wrappers", "field_mask"))
        # The outermost message is declared last, and must come first.
        return f'syntax = "{syntax}"; {imports}{" ".join(reversed(self._declarations))} enum E {{ ZERO = 0; ONE = 1; LOW = -5; }}', make

    def _message(self, depth: int, syntax: str) -> tuple[str, Maker]:
        name, lines = f"M{next(self._names)}", []
        fields: list[tuple[str, Maker]] = []
        for number in self._chance.sample([1, 2, 3, 15, 16, 2047, 2048], self._chance.randint(3, 7)):
            kind, make = self._message(depth - 1, syntax) if depth and self._chance.random() < 0.2 else self._protobuf_scalar()
            label = self._chance.choice(["optional", "repeated", "map", "oneof", "" if syntax == "proto3" else "optional"])
            field = f"f_{number}x = {number}"
            if label == "map":
                key, keys = self._chance.choice([("string", WORDS), ("sint64", LONGS), ("bool", ("true", "false"))])
                lines.append(f"map<{key}, {kind}> {field};")
                make = self._map(make, keys)
            elif label == "oneof":
                lines.append(f"oneof o{number} {{ {kind} {field}; }}")
            else:
                defaults = {"int32": "-7", "sint64": "0x10", "string": '"é"', "double": "inf", "bool": "true", "E": "LOW", "bytes": '"\\xff"'}
                has_default = syntax == "proto2" and label == "optional" and kind in defaults
                lines.append(f"{label} {kind} {field}{f' [default = {defaults[kind]}]' if has_default else ''};")
                make = self._list(make) if label == "repeated" else make
            fields.append((self._chance.choice([f"f_{number}x", f"f{number}x"]), make))
        self._declarations.append(f"message {name} {{ {' '.join(lines)} }}")
        return name, lambda: self._object([it for it in fields if self._chance.random() < 0.75])

    def _protobuf_scalar(self) -> tuple[str, Maker]:
        integers: dict[str, str | None] = {'"1e2"': None, "2.0": None, "2.5": None, "1e30": None, "true": None}
        signed, unsigned = self._pick(INTS, integers), self._pick(["0", "1", "4294967295", '"7"'], integers | {"-1": None})
        long = self._pick([*LONGS, *map(quote, LONGS)], integers | {"9007199254740993.0": EXACT})
        unsigned_long = self._pick(["0", '"18446744073709551615"', "9223372036854775808"], integers)
        reals: dict[str, str | None] = {"-0.0": NEGATIVE_ZERO, "1e400": None, "1e-400": None}
        named = ('"NaN"', '"Infinity"', '"-Infinity"', '"1.5"')
        floats = self._pick([it for it in (*FLOATS, *named) if "e+38" not in it], reals | {"3.4028235e+38": LARGEST_FLOAT, "1e39": None})
        times = ['"1970-01-01T00:00:00Z"', '"2027-01-15T14:30:00.25+01:00"', '"1969-12-31T23:59:59.999999999Z"', '"9999-12-31T23:59:59Z"']
        numbers = self._pick([*INTS, *DOUBLES], {"9007199254740993": None, "-0.0": NEGATIVE_ZERO})
        scalars: dict[str, Maker] = {
            **dict.fromkeys(["int32", "sint32", "sfixed32", "google.protobuf.Int32Value"], signed),
            **dict.fromkeys(["uint32", "fixed32"], unsigned),
            **dict.fromkeys(["int64", "sint64", "sfixed64", "google.protobuf.Int64Value"], long),
            **dict.fromkeys(["uint64", "fixed64"], unsigned_long),
            **dict.fromkeys(["string", "google.protobuf.StringValue"], self._string),
            "float": floats,
            "double": self._pick([*DOUBLES, *named], reals),
            "bool": self._pick(["true", "false"], {"1": None}),
            "bytes": self._pick(['""', '"AA=="', '"+/8="', '"-_8"'], {'"?"': None}),
            "E": self._pick(['"ZERO"', '"ONE"', '"LOW"', "1"], {'"TWO"': None}),
            "google.protobuf.Timestamp": self._pick(times, {'"2027-01-15"': None, "1799415631": None}),
            "google.protobuf.Duration": self._pick(['"0s"', '"1.5s"', '"-0.000001s"', '"315576000000s"'], {'"1h"': None}),
            "google.protobuf.FieldMask": self._pick(['""', '"aB,c.dE"']),
            "google.protobuf.Struct": self._map(lambda: self._any(numbers, 1)),
            "google.protobuf.Value": lambda: self._any(numbers, 1),
        }
        return self._chance.choice(list(scalars.items()))
