"""Asks a transaction coordinator, request by request, and prints what it answers.

    transactions.py PORT FILE...

The language of the files is that of `crates/server/transactions/tests/script`, whose recorded answers are
made with this program. The coordinator must be new, and have a topic `a` with 4 partitions.
"""

import pathlib
import socket
import struct
import sys
import time

FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_PARTITIONS, END_TXN = 10, 22, 24, 26
ERRORS = {
    0: "NONE",
    14: "COORDINATOR_LOAD_IN_PROGRESS",
    15: "COORDINATOR_NOT_AVAILABLE",
    42: "INVALID_REQUEST",
    48: "INVALID_TXN_STATE",
    49: "INVALID_PRODUCER_ID_MAPPING",
    50: "INVALID_TRANSACTION_TIMEOUT",
    51: "CONCURRENT_TRANSACTIONS",
    90: "PRODUCER_FENCED",
    120: "TRANSACTION_ABORTABLE",
}
NOT_YET = ("COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_NOT_AVAILABLE")


def text(value):
    """A compact string of less than 127 bytes; the answers have no longer ones either."""
    return bytes([len(value) + 1]) + value.encode()


class Coordinator:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port))
        self.stream = self.socket.makefile("rb")
        self.begin("")

    def begin(self, run):
        """Each run has its own transactional ids and names its own producers."""
        self.run = run
        self.names = {}

    def id(self, name):
        return text(f"{self.run}-{name}" if name else "")

    def call(self, api, version, body):
        """Sends a request in a flexible version, and returns the answer behind its throttle time."""
        frame = struct.pack(">hhih", api, version, 1, -1) + b"\0" + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        (length,) = struct.unpack(">i", self.stream.read(4))
        return self.stream.read(length)[9:]

    def name(self, producer, epoch):
        """Producer ids are named in the order in which they are first seen."""
        return f"{self.names.setdefault(producer, f'P{len(self.names) + 1}')}:{epoch}"

    def producer(self, name):
        """The producer id and epoch on the wire."""
        name, epoch = name.split(":")
        ids = {name: producer for producer, name in self.names.items()}
        return struct.pack(">qh", ids[name], int(epoch))

    def find(self, id):
        body = self.id(id) + b"\1\0"
        return ERRORS[struct.unpack(">h", self.call(FIND_COORDINATOR, 3, body)[:2])[0]]

    def init(self, id, producer=None, timeout="60000"):
        given = self.producer(producer) if producer else struct.pack(">qh", -1, -1)
        body = self.id(id) + struct.pack(">i", int(timeout)) + given + b"\0"
        code, producer, epoch = struct.unpack(">hqh", self.call(INIT_PRODUCER_ID, 5, body)[:12])
        return ERRORS[code] if code else self.name(producer, epoch)

    def climb(self, id, epoch):
        while not (answer := self.init(id)).endswith(f":{epoch}"):
            pass
        return answer

    def add(self, id, producer, partitions, v="4", verify=False):
        indices = [struct.pack(">i", int(index)) for index in partitions.split(",")]
        topics = b"\2" + text("a") + bytes([len(indices) + 1]) + b"".join(indices) + b"\0"
        head = self.id(id) + self.producer(producer)
        if int(v) < 4:
            answer = self.call(ADD_PARTITIONS, int(v), head + topics + b"\0")
        else:
            body = b"\2" + head + bytes([verify]) + topics + b"\0\0"
            # An error for all, the number of transactions, and the first one's id.
            answer = self.call(ADD_PARTITIONS, int(v), body)[2 + 1 + len(self.id(id)) :]
        answer = answer[1 + len(text("a")) + 1 :]
        results = sorted(struct.iter_unpack(">ihx", answer[: 7 * len(indices)]))
        absent = [str(index) for index, code in results if ERRORS[code] == "TRANSACTION_ABORTABLE"]
        if absent:
            return "lacks " + ",".join(absent)
        (code,) = {code for _, code in results}
        return ERRORS[code]

    def verify(self, id, producer, partitions):
        return self.add(id, producer, partitions, verify=True)

    def end(self, id, producer, commit, v):
        body = self.id(id) + self.producer(producer) + bytes([commit]) + b"\0"
        answer = self.call(END_TXN, int(v), body)
        (code,) = struct.unpack(">h", answer[:2])
        if code or int(v) < 5:
            return ERRORS[code]
        return self.name(*struct.unpack(">qh", answer[2:12]))

    def commit(self, id, producer, v="5"):
        return self.end(id, producer, True, v)

    def abort(self, id, producer, v="5"):
        return self.end(id, producer, False, v)


def repeat_until_ready(ask):
    while (answer := ask()) in NOT_YET:
        time.sleep(0.1)
    return answer


def main(port, *files):
    coordinator = Coordinator(int(port))
    # The first request for a coordinator creates its topic; the first ids take a moment, too.
    repeat_until_ready(lambda: coordinator.find("warm-up"))
    repeat_until_ready(lambda: coordinator.init("warm-up"))
    for file in files:
        coordinator.begin(pathlib.Path(file).stem)
        for line in pathlib.Path(file).read_text().splitlines():
            request = line.split(" -> ")[0]
            verb, *words = request.split(" ")
            if verb in ("", "#"):
                print(line)
            elif verb == "wait":
                time.sleep(float(words[0]))
                print(line)
            else:
                options = dict(word.split("=") for word in words if "=" in word)
                words = ["" if word == '""' else word for word in words if "=" not in word]
                print(request, "->", getattr(coordinator, verb)(*words, **options), flush=True)


main(*sys.argv[1:])
