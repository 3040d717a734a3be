"""Kafka's wire protocol, driven by the schema files that `interop/reference.py schemas` extracts. No dependencies.

    c = Connection("127.0.0.1:9092").plain("alice", "alice-secret")
    c.call("Metadata", {"topics": [{"name": "t"}]})            # newest version, missing fields take their defaults
"""
import json
import socket
import struct
import time
import uuid
from functools import lru_cache
from pathlib import Path

SCHEMAS = Path(__file__).resolve().parents[2] / "target" / "kafka-schemas"
NUMBERS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "uint32": ">I", "int64": ">q", "float64": ">d"}
ZERO_ID = str(uuid.UUID(int=0))


@lru_cache(None)
def schema(name, release="4.3"):
    return json.loads((SCHEMAS / release / "api" / f"{name}.json").read_text())


def within(versions, version):
    """`versions` is "none", "3", "3+" or "3-5"."""
    if not versions or versions == "none":
        return False
    low, _, high = versions.partition("-")
    if low.endswith("+"):
        return version >= int(low[:-1])
    return int(low) <= version <= int(high or low)


def newest(api, release="4.3"):
    request = schema(api + "Request", release)
    return int(request["validVersions"].split("-")[-1]) - bool(request.get("latestVersionUnstable"))


def key_of(field):
    return field["name"][0].lower() + field["name"][1:]


class Message:
    """One message type at one version."""

    def __init__(self, name, version, release="4.3"):
        self.schema, self.version = schema(name, release), version
        self.flexible = within(self.schema.get("flexibleVersions"), version)
        self.shared = {s["name"]: s["fields"] for s in self.schema.get("commonStructs", [])}

    def encode(self, value):
        return self.put_struct(self.schema["fields"], value)

    def decode(self, data):
        return self.get_struct(self.schema["fields"], Reader(data))

    def fields_of(self, field):
        return field.get("fields") or self.shared[field["type"].removeprefix("[]")]

    def split(self, fields):
        present = [f for f in fields if within(f.get("versions", f.get("taggedVersions")), self.version)]
        tagged = [f for f in present if within(f.get("taggedVersions"), self.version)]
        return [f for f in present if f not in tagged], sorted(tagged, key=lambda f: f["tag"])

    def default(self, field):
        text, kind = field.get("default"), field["type"]
        if text == "null":
            return None
        if kind.startswith("[]"):
            return []
        if kind in NUMBERS:
            if kind == "bool":
                return text == "true"
            return float(text or 0) if kind == "float64" else int(str(text or 0), 0)
        return {"string": text or "", "bytes": b"", "records": None, "uuid": ZERO_ID}.get(kind, {})

    # ---- writing
    def put_struct(self, fields, value):
        plain, tagged = self.split(fields)
        out = b"".join(self.put(f, value.get(key_of(f), self.default(f))) for f in plain)
        if not self.flexible:
            return out
        set_tags = [(f["tag"], self.put(f, value[key_of(f)])) for f in tagged if key_of(f) in value]
        return out + uvarint(len(set_tags)) + b"".join(uvarint(tag) + uvarint(len(data)) + data for tag, data in set_tags)

    def put(self, field, value):
        kind = field["type"]
        if kind in NUMBERS:
            return struct.pack(NUMBERS[kind], value)
        if kind == "uuid":
            return uuid.UUID(value).bytes
        if kind == "string":
            return self.length(None if value is None else value.encode(), 2)
        if kind in ("bytes", "records"):
            return self.length(value, 4)
        if kind.startswith("[]"):
            item = dict(field, type=kind[2:], nullableVersions="none")
            count = -1 if value is None else len(value)
            return (uvarint(count + 1) if self.flexible else struct.pack(">i", count)) + b"".join(self.put(item, v) for v in value or [])
        if not within(field.get("nullableVersions"), self.version):
            return self.put_struct(self.fields_of(field), value)
        return b"\xff" if value is None else b"\x01" + self.put_struct(self.fields_of(field), value)

    def length(self, data, width):
        size = -1 if data is None else len(data)
        return (uvarint(size + 1) if self.flexible else struct.pack(">h" if width == 2 else ">i", size)) + (data or b"")

    # ---- reading
    def get_struct(self, fields, data):
        plain, tagged = self.split(fields)
        value = {key_of(f): self.get(f, data) for f in plain}
        if self.flexible:
            known = {f["tag"]: f for f in tagged}
            for _ in range(data.uvarint()):
                tag, chunk = data.uvarint(), Reader(data.take(data.uvarint()))
                if tag in known:
                    value[key_of(known[tag])] = self.get(known[tag], chunk)
        return value

    def get(self, field, data):
        kind = field["type"]
        if kind in NUMBERS:
            return struct.unpack(NUMBERS[kind], data.take(struct.calcsize(NUMBERS[kind])))[0]
        if kind == "uuid":
            return str(uuid.UUID(bytes=data.take(16)))
        if kind == "string":
            text = self.chunk(data, 2)
            return text if text is None else text.decode()
        if kind in ("bytes", "records"):
            return self.chunk(data, 4)
        if kind.startswith("[]"):
            count = data.uvarint() - 1 if self.flexible else struct.unpack(">i", data.take(4))[0]
            item = dict(field, type=kind[2:], nullableVersions="none")
            return None if count < 0 else [self.get(item, data) for _ in range(count)]
        if within(field.get("nullableVersions"), self.version) and data.take(1) == b"\xff":
            return None
        return self.get_struct(self.fields_of(field), data)

    def chunk(self, data, width):
        size = data.uvarint() - 1 if self.flexible else struct.unpack(">h" if width == 2 else ">i", data.take(width))[0]
        return None if size < 0 else data.take(size)


class Reader:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, size):
        if self.at + size > len(self.data):
            raise ValueError("message ends early")
        self.at += size
        return self.data[self.at - size:self.at]

    def uvarint(self):
        value = shift = 0
        while True:
            byte = self.take(1)[0]
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value


def uvarint(value):
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    return bytes(out + bytes([value]))


class Closed(Exception):
    """The broker closed the connection instead of answering."""


class Connection:
    def __init__(self, address, client_id="judge", timeout=15, release="4.3", source=None):
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout, source and (source, 0))
        self.client_id, self.correlation, self.release = client_id, 0, release

    def plain(self, user, password):
        self.call("SaslHandshake", {"mechanism": "PLAIN"})
        answer = self.call("SaslAuthenticate", {"authBytes": f"\0{user}\0{password}".encode()})
        if answer["errorCode"]:
            raise PermissionError(answer["errorMessage"])
        return self

    def call(self, api, body=None, version=None):
        version = newest(api, self.release) if version is None else version
        self.send(api, body or {}, version)
        answer = Message(api + "Response", version, self.release)
        data = Reader(self.frame())
        data.take(4)
        if answer.flexible and api != "ApiVersions":
            for _ in range(data.uvarint()):
                data.uvarint(), data.take(data.uvarint())
        return answer.get_struct(answer.schema["fields"], data)

    def send(self, api, body, version):
        request = Message(api + "Request", version, self.release)
        self.correlation += 1
        name = self.client_id.encode()
        header = struct.pack(">hhih", request.schema["apiKey"], version, self.correlation, len(name)) + name
        self.send_frame(header + (b"\0" if request.flexible else b"") + request.encode(body))

    def send_frame(self, data):
        self.socket.sendall(struct.pack(">i", len(data)) + data)

    def frame(self):
        return self.receive(struct.unpack(">i", self.receive(4))[0])

    def receive(self, size):
        data = b""
        while len(data) < size:
            try:
                part = self.socket.recv(size - len(data))
            except ConnectionError:
                part = b""
            if not part:
                raise Closed
            data += part
        return data

    def close(self):
        self.socket.close()


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def batch(value=b"v", transactional=False, producer=(-1, -1, -1), key=b"k"):
    """A record batch with one record."""
    def zigzag(n):
        return uvarint(n << 1 if n >= 0 else (-n << 1) - 1)
    record = b"\0" + zigzag(0) + zigzag(0) + zigzag(len(key)) + key + zigzag(len(value)) + value + zigzag(0)
    now = int(time.time() * 1000)  # an old time would fall to retention
    body = struct.pack(">hiqqqhii", 16 if transactional else 0, 0, now, now, *producer, 1) + uvarint(len(record) << 1) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body
