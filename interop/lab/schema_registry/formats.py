"""An order that refers to a customer, in each format: two compatible versions, and a third that changes a field's type.

The Protobuf schema has no map, and franz-go registers with `normalize=true`. This avoids three failures between clients, which follow
from converting between text and descriptors as Confluent's server does:

- Relative type names in a text stay relative in its descriptor, where the JavaScript client does not find them.
- A map in a text has no `type` in its descriptor, so the JavaScript client cannot decode its entries.
- A map in a descriptor becomes a message with `option map_entry` in its text, which protocompile refuses.
"""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from .. import process

TYPES = ("AVRO", "JSON", "PROTOBUF")
FIRST = {"id": "o-1", "amount": -3, "customer": {"name": "Zoë 顧客"}, "tags": ["a", "b"]}
# One value for each version.
VALUES = [FIRST, FIRST | {"id": "o-2", "note": "fragile"}, FIRST | {"id": "o-3", "amount": "three", "note": "late"}]

CUSTOMER_PROTO = 'syntax = "proto3";\npackage shop;\nmessage Customer { string name = 1; }\n'
# Order is not the first message, so its index is on the wire. The unused fields must survive the conversions between text and descriptor.
# There is no map, for the reasons in the module's docstring.
ORDER_PROTO = """\
syntax = "proto3";
package shop;
import "google/protobuf/timestamp.proto";
import "shop/customer.proto";
option java_multiple_files = true;
message Receipt {{ bytes scan = 1; }}
message Order {{
  enum State {{ OPEN = 0; PAID = 1; }}
  reserved 20 to 29;
  string id = 1;
  {amount} amount = 2;
  Customer customer = 3;
  repeated string tags = 4;
  State state = 5;
  repeated Receipt receipts = 6;
  oneof payment {{ string card = 7; int64 account = 8; }}
  optional double discount = 9;
  google.protobuf.Timestamp paid_at = 10;
  {note}
}}
"""


def schemas(schema_type: str, python: list[Any], folder: Path) -> dict[str, Any]:
    """The members `reference` and `versions` of a job. `python` has the Protobuf compiler."""
    name, customer, orders = {"AVRO": _avro, "JSON": _json, "PROTOBUF": _protobuf}[schema_type]()
    versions = [{"schema": order, "value": value} for order, value in zip(orders, VALUES)]
    if schema_type == "PROTOBUF":
        for index, order in enumerate(orders):
            versions[index]["descriptors"] = str(_compile(python, folder / f"protobuf-{index + 1}", order))
    return {"reference": {"name": name, "schema": customer}, "versions": versions}


def _avro() -> tuple[str, str, list[str]]:
    def record(name: str, *fields: dict[str, Any]) -> str:
        return json.dumps({"type": "record", "name": name, "namespace": "shop", "fields": fields})

    def order(amount: str, *added: dict[str, Any]) -> str:
        types = {"id": "string", "amount": amount, "customer": "shop.Customer", "tags": {"type": "array", "items": "string"}}
        return record("Order", *({"name": name, "type": it} for name, it in types.items()), *added)

    note = {"name": "note", "type": "string", "default": ""}
    return "shop.Customer", record("Customer", {"name": "name", "type": "string"}), [order("int"), order("int", note), order("string", note)]


def _json() -> tuple[str, str, list[str]]:
    string = {"type": "string"}

    def closed(title: str, required: str, properties: dict[str, Any]) -> str:
        return json.dumps({"title": title, "type": "object", "properties": properties, "required": [required], "additionalProperties": False})

    def order(amount: str, **added: Any) -> str:
        properties = {"id": string, "amount": {"type": amount}, "customer": {"$ref": "customer.json"}, "tags": {"type": "array", "items": string}}
        return closed("Order", "id", properties | added)

    return "customer.json", closed("Customer", "name", {"name": string}), [order("integer"), order("integer", note=string), order("string", note=string)]


def _protobuf() -> tuple[str, str, list[str]]:
    note = "string note = 11;"
    orders = [ORDER_PROTO.format(amount=amount, note=added) for amount, added in (("int32", ""), ("int32", note), ("string", note))]
    return "shop/customer.proto", CUSTOMER_PROTO, orders


def _compile(python: list[Any], folder: Path, order: str) -> Path:
    """Writes a FileDescriptorSet with the order's file and its imports."""
    (folder / "shop").mkdir(parents=True, exist_ok=True)
    (folder / "shop" / "customer.proto").write_text(CUSTOMER_PROTO)
    (folder / "shop" / "order.proto").write_text(order)
    process.run([*python, "-m", "grpc_tools.protoc", "-I.", "--include_imports", "--descriptor_set_out=set.pb", "shop/order.proto"], 120, cwd=folder)
    return folder / "set.pb"
