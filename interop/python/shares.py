"""Asks a broker about share groups, request by request, and prints what it answers.

    shares.py PORT FILE...

The language of the files is that of `crates/server/shares/tests/script`, whose recorded answers are made
with this program. Files in a folder `partition` are about one share partition, those in a folder
`coordinator` about the share coordinator. Each file has its own topic and group. The broker needs
record locks of ten seconds, and has to allow shorter ones.
"""

import base64
import hashlib
import pathlib
import socket
import struct
import sys
import time

PRODUCE, FIND_COORDINATOR, CREATE_TOPICS, DELETE_RECORDS, ALTER_CONFIGS = 0, 10, 19, 21, 44
INIT_PRODUCER_ID, END_TXN = 22, 26
SHARE_FETCH, SHARE_ACKNOWLEDGE = 78, 79
INITIALIZE, READ, WRITE, DELETE, SUMMARY = 83, 84, 85, 86, 87
ERRORS = {
    0: "NONE",
    3: "UNKNOWN_TOPIC_OR_PARTITION",
    6: "NOT_LEADER_OR_FOLLOWER",
    14: "COORDINATOR_LOAD_IN_PROGRESS",
    15: "COORDINATOR_NOT_AVAILABLE",
    16: "NOT_COORDINATOR",
    24: "INVALID_GROUP_ID",
    42: "INVALID_REQUEST",
    74: "FENCED_LEADER_EPOCH",
    100: "UNKNOWN_TOPIC_ID",
    121: "INVALID_RECORD_STATE",
    122: "SHARE_SESSION_NOT_FOUND",
    123: "INVALID_SHARE_SESSION_EPOCH",
    124: "FENCED_STATE_EPOCH",
    133: "SHARE_SESSION_LIMIT_REACHED",
}
NOT_YET = ("COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR")
TYPES = {"gap": 0, "accept": 1, "release": 2, "reject": 3, "renew": 4}
STATES = {"available": 0, "acquired": 1, "acknowledged": 2, "archived": 4}


def varint(value):
    value = (value << 1) ^ (value >> 63)
    out = b""
    while value > 127:
        out += bytes([value & 127 | 128])
        value >>= 7
    return out + bytes([value])


def text(value):
    return bytes([len(value) + 1]) + value.encode()


def array(items):
    """A compact array of structs without tagged fields, or of numbers."""
    length, prefix = len(items) + 1, b""
    while length > 127:
        prefix += bytes([length & 127 | 128])
        length >>= 7
    return prefix + bytes([length]) + b"".join(items)


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def batch(count, producer=(-1, -1)):
    """A batch of `count` small records, in a transaction if it has a producer."""
    records = b""
    for index in range(count):
        record = b"\0\0" + varint(index) + varint(-1) + varint(1) + b"x" + b"\0"
        records += varint(len(record)) + record
    now = int(time.time() * 1000)
    attributes, sequence = (0, -1) if producer[0] < 0 else (16, 0)
    tail = struct.pack(">hiqqqhii", attributes, count - 1, now, now, *producer, sequence, count)
    tail += records
    return struct.pack(">qiibI", 0, len(tail) + 9, 0, 2, crc32c(tail)) + tail


class Answer:
    """Reads the fields of an answer."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        values = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return values[0] if len(values) == 1 else values

    def length(self):
        """A compact length; -1 stands for null."""
        value = shift = 0
        while True:
            byte = self.take("B")
            value |= (byte & 127) << shift
            if byte < 128:
                return value - 1
            shift += 7

    def bytes(self):
        length = max(self.length(), 0)
        self.at += length
        return self.data[self.at - length : self.at]

    def array(self, read):
        return [read() for _ in range(max(self.length(), 0))]

    def tags(self):
        for _ in range(self.length() + 1):
            self.length()
            size = self.length() + 1
            self.at += size


class Connection:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.stream = self.socket.makefile("rb")

    def call(self, api, version, body):
        """Sends a request in a flexible version, and returns the answer behind its header."""
        frame = struct.pack(">hhih", api, version, 1, -1) + b"\0" + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        (length,) = struct.unpack(">i", self.stream.read(4))
        return Answer(self.stream.read(length)[5:])


def span(word):
    """The offsets in `3-5` or `3`."""
    first, _, last = word.partition("-")
    return int(first), int(last or first)


def join(ranges):
    """Ranges with equal facts that follow each other are shown as one."""
    joined = []
    for first, last, *facts in ranges:
        if joined and joined[-1][1] + 1 == first and joined[-1][2:] == facts:
            joined[-1][1] = last
        else:
            joined.append([first, last, *facts])
    return joined


def show(first, last):
    return f"{first}-{last}" if last > first else f"{first}"


class Run:
    """The requests of one file."""

    def __init__(self, port, name):
        self.port, self.name = port, name
        self.connection = Connection(port)
        self.topic = self.create_topic()
        self.members, self.epochs = {}, {}

    def create_topic(self):
        topic = text(self.name) + struct.pack(">ih", 4, 1) + b"\1\1\0"
        answer = self.connection.call(
            CREATE_TOPICS, 7, array([topic]) + struct.pack(">ib", 10_000, 0) + b"\0"
        )
        answer.take("i")
        answer.length()
        answer.bytes()
        topic = answer.take("16s")
        assert answer.take("h") == 0, "the topic exists already"
        key = base64.urlsafe_b64encode(topic).rstrip(b"=").decode()
        keys = array([text(f"{self.name}:{key}:0")])
        while self.find(keys):
            time.sleep(0.1)
        # The coordinator hears of the new topic a little later.
        time.sleep(0.5)
        return topic

    def find(self, keys, kind=2):
        """The error code for a coordinator. The first request creates its topic."""
        answer = self.connection.call(FIND_COORDINATOR, 6, bytes([kind]) + keys + b"\0")
        answer.take("i")
        answer.length()
        answer.bytes()
        answer.take("i")
        answer.bytes()
        answer.take("i")
        return answer.take("h")

    def set(self, key, value):
        """Sets a configuration of the group."""
        config = text(key) + b"\0" + text(value) + b"\0"
        resource = struct.pack(">b", 32) + text(self.name) + array([config]) + b"\0"
        answer = self.connection.call(ALTER_CONFIGS, 1, array([resource]) + b"\0\0")
        answer.take("i")
        answer.length()
        code = answer.take("h")
        return ERRORS.get(code, str(code))

    def topics(self, partition):
        """An array of one topic with one partition."""
        return array([self.topic + array([partition + b"\0"]) + b"\0"])

    # The share coordinator. Partitions are those of the topic; 9 does not exist.

    def ask(self, api, version, body, group=None):
        group = self.name if group is None else group
        answer = self.connection.call(api, version, text(group) + self.topics(body) + b"\0")
        if answer.length() < 1:
            return "nothing", None
        answer.take("16s")
        answer.length()
        answer.take("i")
        code = answer.take("h")
        answer.bytes()
        if code:
            return ERRORS.get(code, str(code)), None
        return "NONE", answer

    def initialize(self, partition, epoch="0", start="0", group=None):
        body = struct.pack(">iiq", int(partition), int(epoch), int(start))
        while (answer := self.ask(INITIALIZE, 0, body, group)[0]) in NOT_YET:
            time.sleep(0.1)
        return answer

    def read(self, partition, leader="0"):
        code, answer = self.ask(READ, 0, struct.pack(">ii", int(partition), int(leader)))
        if not answer:
            return code
        epoch, start = answer.take("iq")

        def one():
            found = answer.take("qqbh")
            answer.tags()
            return found

        names = {number: name for name, number in STATES.items()}
        batches = [
            f" {show(first, last)}={names[state]}:{count}"
            for first, last, state, count in answer.array(one)
        ]
        return f"epoch={epoch} start={start}" + "".join(batches)

    def summary(self, partition, leader="0"):
        code, answer = self.ask(SUMMARY, 1, struct.pack(">ii", int(partition), int(leader)))
        if not answer:
            return code
        return "epoch={} leader={} start={} done={}".format(*answer.take("iiqi"))

    def write(self, partition, *words, epoch="0", leader="0", start="-1", done="-1"):
        batches = []
        for word in words:
            offsets, _, fact = word.partition("=")
            state, _, count = fact.partition(":")
            batches.append(struct.pack(">qqbh", *span(offsets), STATES[state], int(count)) + b"\0")
        numbers = int(partition), int(epoch), int(leader), int(start), int(done)
        return self.ask(WRITE, 1, struct.pack(">iiiqi", *numbers) + array(batches))[0]

    def delete(self, partition):
        return self.ask(DELETE, 0, struct.pack(">i", int(partition)))[0]

    # A share partition: partition 0 of the topic.

    def produce(self, count, id=b"\0", producer=(-1, -1)):
        records = batch(int(count), producer)
        partition = struct.pack(">i", 0) + array([bytes([b]) for b in records])
        body = id + struct.pack(">hi", -1, 10_000) + self.topics(partition) + b"\0"
        self.connection.call(PRODUCE, 13, body)

    def transaction(self, count, end):
        """A batch of records and a marker."""
        id = text(self.name)
        while self.find(array([id]), kind=1):
            time.sleep(0.1)
        body = id + struct.pack(">iqh", 60_000, -1, -1) + b"\0"
        while (answer := self.connection.call(INIT_PRODUCER_ID, 5, body)).take("ih")[1]:
            time.sleep(0.1)
        producer = answer.take("qh")
        self.produce(count, id, producer)
        body = id + struct.pack(">qhb", *producer, end == "commit") + b"\0"
        assert self.connection.call(END_TXN, 5, body).take("ih")[1] == 0
        time.sleep(0.5)

    def cut(self, offset):
        """Deletes the records below an offset."""
        partition = array([struct.pack(">iq", 0, int(offset)) + b"\0"])
        topic = array([text(self.name) + partition + b"\0"])
        self.connection.call(DELETE_RECORDS, 2, topic + struct.pack(">i", 10_000) + b"\0")

    def member(self, name):
        """The head of the member's next request, and its connection."""
        if name not in self.members:
            self.members[name] = Connection(self.port)
            self.epochs[name] = 0
        number = hashlib.md5(f"{self.name}{name}".encode()).digest()
        member = base64.urlsafe_b64encode(number).rstrip(b"=").decode()
        return text(self.name) + text(member), self.members[name]

    def fetch(self, name, *acks, wait="1000", **options):
        begin = time.monotonic()
        answer = self.fetch_once(name, *acks, wait=wait, **options)
        # A fetch below the start of the log is answered at once, and without records.
        if answer == "nothing" and "epoch" not in options and time.monotonic() - begin < 0.5:
            return self.fetch_once(name, *acks, wait=wait, **options) if wait == "1000" else answer
        return answer

    def fetch_once(self, name, *acks, max="500", mode="0", size="500", epoch=None, wait="1000"):
        head, connection = self.member(name)
        epoch = self.epochs[name] if epoch is None else int(epoch)
        numbers = epoch, int(wait), 1, 1 << 20, int(max), int(size), int(mode), 0
        asked = struct.pack(">i", 0) + self.batches(acks)
        topics = self.topics(asked) if epoch == 0 or acks else array([])
        body = head + struct.pack(">iiiiiibb", *numbers) + topics + b"\1\0"
        answer = connection.call(SHARE_FETCH, 2, body)
        answer.take("i")
        if code := answer.take("h"):
            return ERRORS.get(code, str(code))
        self.epochs[name] = epoch + 1
        answer.bytes()
        answer.take("i")
        if answer.length() < 1:
            return "nothing"
        answer.take("16s")
        answer.length()
        answer.take("i")
        code = answer.take("h")
        answer.bytes()
        acknowledged = answer.take("h")
        answer.bytes()
        answer.take("ii")
        answer.tags()
        answer.bytes()

        def one():
            found = answer.take("qqh")
            answer.tags()
            return found

        ranges = answer.array(one)
        # How ranges are cut is only shown if BatchSize is set: no client relies on it.
        ranges = join(ranges) if size == "500" else ranges
        shown = [f"{show(first, last)}:{count}" for first, last, count in ranges]
        if acks:
            shown.insert(0, "acknowledged " + ERRORS.get(acknowledged, str(acknowledged)))
        return ERRORS.get(code, str(code)) if code else " ".join(shown) or "nothing"

    def batches(self, acks):
        batches = []
        for word in acks:
            offsets, _, kinds = word.partition("=")
            kinds = [bytes([TYPES.get(kind, 9)]) for kind in kinds.split(",")]
            batches.append(struct.pack(">qq", *span(offsets)) + array(kinds) + b"\0")
        return array(batches)

    def ack(self, name, *acks, epoch=None, renew="0"):
        head, connection = self.member(name)
        epoch = self.epochs[name] if epoch is None else int(epoch)
        topics = self.topics(struct.pack(">i", 0) + self.batches(acks)) if acks else array([])
        body = head + struct.pack(">ib", epoch, int(renew)) + topics + b"\0"
        answer = connection.call(SHARE_ACKNOWLEDGE, 2, body)
        answer.take("i")
        code = answer.take("h")
        if code == 0:
            self.epochs[name] = epoch + 1
            answer.bytes()
            answer.take("i")
            if answer.length() > 0:
                answer.take("16s")
                answer.length()
                answer.take("i")
                code = answer.take("h")
        return ERRORS.get(code, str(code))

    def close(self, name, *acks):
        """Ends the member's session."""
        answer = self.ack(name, *acks, epoch=-1)
        self.epochs[name] = 0
        return answer

    def hang_up(self, name):
        """Closes the member's connection."""
        self.members.pop(name).socket.shutdown(socket.SHUT_RDWR)
        time.sleep(0.5)


def main(port, *files):
    for file in map(pathlib.Path, files):
        run = Run(int(port), f"{file.parent.name}-{file.stem}")
        if file.parent.name == "partition":
            assert run.initialize("0") == "NONE"
        for line in file.read_text().splitlines():
            request = line.split(" -> ")[0]
            verb, *words = request.split(" ")
            if verb in ("", "#"):
                print(line)
            elif verb == "wait":
                time.sleep(float(words[0]))
                print(line)
            else:
                named = [word for word in words if word[0].isalpha() and "=" in word]
                words = [word for word in words if word not in named]
                answer = getattr(run, verb)(*words, **dict(word.split("=") for word in named))
                print(request if answer is None else f"{request} -> {answer}", flush=True)


main(*sys.argv[1:])
