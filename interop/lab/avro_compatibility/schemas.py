"""Generated Avro schemas, changes to them, and their texts.

A type is a dictionary with the members of its JSON form. Every use of a named type is the same dictionary, so a change reaches all
of them, and a type can contain itself. Names are full names, and a union is `{"type": "union", "branches": [...]}`.
"""

from __future__ import annotations

import copy
import json
from random import Random
from typing import Any

Type = dict[str, Any]

PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
NAMED = ("record", "enum", "fixed")
NAMESPACES = ("", "a.", "a.", "a.b.", "c.")
FIELDS = ("id", "name", "x", "y", "z", "größe", "_n")
TEXTS = ("", "text", 'a "quoted" \\ /', "tab\tline\n\x01\x1f\x7f", "é데😀\u2028")
VALUES: list[Any] = [None, True, 0, -7, 2**31, 2**63, -(10**30), 1.5, 1.0, 1e7, 1e-4, 123456.789, -0.0, *TEXTS, [], [1, "b"], {},
                     {"z": 1, "a": {"y": [], "b": None}}]
LOGICAL: dict[str, Type] = {
    "int": {"logicalType": "date"},
    "long": {"logicalType": "timestamp-millis"},
    "string": {"logicalType": "uuid"},
    "bytes": {"scale": 2, "logicalType": "decimal", "precision": 9},
}
DEFAULTS: dict[str, Any] = {"null": None, "boolean": True, "int": 1, "long": 2**40, "float": 1, "double": 0.25, "bytes": "\xff",
                            "string": "s", "array": [], "map": {}, "enum": "A", "fixed": "ab", "record": {}}


def label(node: Type) -> str:
    return str(node.get("name", node["type"]))


def children(node: Type) -> list[Type]:
    inner = [node[key] for key in ("items", "values") if key in node]
    return [*inner, *node.get("branches", ()), *(field["type"] for field in node.get("fields", ()))]


def reachable(root: Type) -> list[Type]:
    """Each type once."""
    found, pending = {}, [root]
    while pending:
        node = pending.pop()
        if id(node) not in found:
            found[id(node)] = node
            pending += children(node)
    return list(found.values())


class Generator:
    """The maker of one pair of schemas."""

    def __init__(self, random: Random) -> None:
        self.random = random
        self.named: list[Type] = []
        self.count = 0

    def sometimes(self, share: float) -> bool:
        return self.random.random() < share

    def name(self) -> str:
        self.count += 1
        return f"{self.random.choice(NAMESPACES)}T{self.count}"

    def schema(self, depth: int, kinds: tuple[str, ...] = ()) -> Type:
        random = self.random
        if not kinds and self.named and self.sometimes(0.15):
            return random.choice(self.named)
        nested = ("record", "record", "union", "union", "union", "array", "map") if depth > 0 else ()
        kind = random.choice(kinds or (*PRIMITIVES, "enum", "enum", "fixed", *nested))
        if kind == "union":
            branches = [self.schema(depth - 1) for _ in range(random.choice((1, 2, 2, 3, 4, 5)))]
            return {"type": kind, "branches": list({label(node): node for node in branches if node["type"] != kind}.values())}
        node: Type = {"type": kind} | (LOGICAL.get(kind, {}) if self.sometimes(0.2) else {})
        self.decorate(node)
        if kind in NAMED:
            node["name"] = self.name()
            self.named.append(node)
        if kind == "record":
            node["fields"] = [self.field(name, depth - 1) for name in random.sample(FIELDS, random.randrange(5))]
        elif kind == "enum":
            node["symbols"] = ["A", *random.sample("BCDE", random.randrange(4))]
            node |= {"default": "A"} if self.sometimes(0.3) else {}
        elif kind == "fixed":
            node["size"] = random.randrange(4)
        elif kind in ("array", "map"):
            node["items" if kind == "array" else "values"] = self.schema(depth - 1)
        return node

    def field(self, name: str, depth: int) -> Type:
        field: Type = {"name": name, "type": self.schema(depth)}
        if self.sometimes(0.4):
            node = self.random.choice(field["type"].get("branches") or [field["type"]])
            field["default"] = self.random.choice(VALUES) if self.sometimes(0.1) else DEFAULTS.get(node["type"])
        if self.sometimes(0.1):
            field["order"] = self.random.choice(("ascending", "descending", "ignore"))
        self.decorate(field)
        return field

    def decorate(self, node: Type) -> None:
        if self.sometimes(0.1):
            node["doc"] = self.random.choice(TEXTS)
        while self.sometimes(0.15):
            node[self.random.choice(("p", "avro.java.other", "Z", "é"))] = self.random.choice(VALUES)

    def changed(self, root: Type) -> Type:
        """A copy with up to four changes."""
        holder: dict[str, Any] = {"type": "array", "items": copy.deepcopy(root)}
        for _ in range(self.random.randrange(1, 5)):
            nodes = reachable(holder["items"])
            self.named = [node for node in nodes if "name" in node]
            self.change(self.random.choice([holder, *(node for node in nodes * 3 if node["type"] not in PRIMITIVES)]))
        changed: Type = holder["items"]
        return changed

    def change(self, node: Type) -> None:
        random, kind = self.random, node["type"]
        if kind in NAMED and self.sometimes(0.3):
            old = node["name"]
            short = old.rpartition(".")[2]
            node["name"] = random.choice((self.name(), self.name(), random.choice(NAMESPACES) + short))
            node["aliases"] = random.sample((old, short, f".{short}", "c.Other"), random.randrange(3))
        elif kind == "record":
            self.change_fields(node["fields"])
        elif kind == "enum":
            node["symbols"] = ["A", *random.sample("BCDE", random.randrange(5))]
            node.pop("default", None)
            node |= {"default": "A"} if self.sometimes(0.3) else {}
        elif kind == "fixed":
            node["size"] += 1
        elif kind == "union":
            branches = [self.replaced(branch) if self.sometimes(0.3) else branch for branch in node["branches"]]
            branches = random.sample([*branches, self.schema(1)], len(branches) + random.randrange(2))
            node["branches"] = list({label(branch): branch for branch in branches if branch["type"] != kind}.values())
        else:
            key = "items" if kind == "array" else "values"
            node[key] = self.replaced(node[key])

    def change_fields(self, fields: list[Type]) -> None:
        random = self.random
        unused = [name for name in FIELDS if all(field["name"] != name for field in fields)]
        action = random.choice(("add", "remove", "rename", "retype", "retype", "shuffle")) if fields else "add"
        if action == "add" and unused:
            fields.insert(random.randrange(len(fields) + 1), self.field(random.choice(unused), 1))
        elif action == "remove":
            fields.pop(random.randrange(len(fields)))
        elif action == "rename" and unused:
            field = random.choice(fields)
            field["aliases"] = random.sample((field["name"], field["name"], random.choice(FIELDS)), random.randrange(3))
            field["name"] = random.choice(unused)
        elif action == "retype":
            field = random.choice(fields)
            field["type"] = self.replaced(field["type"])
        else:
            random.shuffle(fields)

    def replaced(self, node: Type) -> Type:
        if node["type"] == "union":
            return self.random.choice(node["branches"] or [node])
        if self.sometimes(0.3):
            return {"type": "union", "branches": [{"type": "null" if node["type"] != "null" else "int"}, node]}
        for family in (("int", "long", "float", "double"), ("bytes", "string")):
            if node["type"] in family and self.sometimes(0.7):
                return self.schema(0, family)
        return self.schema(1)


def text(random: Random, root: Type, known: set[str]) -> str:
    """One of the spellings of a schema. The names in `known` are not defined again, and the defined ones are added."""

    def shuffled(members: Type) -> Type:
        return dict(random.sample(list(members.items()), len(members)))

    def spell(node: Type, outer: str) -> Any:
        if node["type"] == "union":
            return [spell(branch, outer) for branch in node["branches"]]
        if len(node) == 1 and random.random() < 0.8:
            return node["type"]
        members = dict(node)
        if "name" in node:
            namespace, _, short = node["name"].rpartition(".")
            if node["name"] in known:
                return short if namespace == outer and random.random() < 0.5 else node["name"]
            known.add(node["name"])
            if not namespace or random.random() < 0.5:
                members |= {"name": short} | ({"namespace": namespace} if namespace != outer else {})
            outer = namespace
        if "fields" in node:
            members["fields"] = [shuffled(field | {"type": spell(field["type"], outer)}) for field in node["fields"]]
        return shuffled(members | {key: spell(node[key], outer) for key in ("items", "values") if key in node})

    return json.dumps(spell(root, ""), indent=random.choice((None, 1)), ensure_ascii=random.random() < 0.5)
