"""Generated compressed data for the records of a batch. Each makes a few rare choices, which its codec may or may not allow."""

from __future__ import annotations

import struct
import zlib
from collections.abc import Callable, Iterator
from compression import zstd
from random import Random

from recordings.wire import uvarint

from . import batches
from .batches import Record
from .clock import START

SKIPPABLE = struct.pack("<II", 0x184D2A50, 3) + b"abc"
LZ4_STORED, LZ4_BLOCK_BYTES = 1 << 31, 1 << 16
XERIAL = b"\x82SNAPPY\0"
ZSTD_RAW, ZSTD_RUN, ZSTD_COMPRESSED = 0, 1, 2


class Frame:
    """The compressed records of one batch."""

    def __init__(self, random: Random) -> None:
        self._random = random
        # The names of the rare choices. Without any, the data are what ordinary producers send.
        self.oddities: list[str] = []
        self._rarity = random.choice([0, 0.04, 0.04, 0.1])
        sizes = [0, 1, 30, 30, 300, 300, 3000, 20_000, 70_000]
        self.records = [Record(START, None, self._value(random.choice(sizes))) for _ in range(random.choice([1, 1, 2, 3]))]
        codecs: dict[int, Callable[[bytes], bytes]] = {1: self._gzip, 2: self._snappy, 3: self._lz4, 4: self._zstd}
        self.codec = random.choice(list(codecs))
        self.batch = batches.build_compressed(self.records, self.codec, lambda plain: self._damage(codecs[self.codec](plain)))

    def _odd(self, name: str) -> bool:
        """Decides on a rare choice."""
        is_chosen = self._random.random() < self._rarity
        if is_chosen and name not in self.oddities:
            self.oddities.append(name)
        return is_chosen

    def _value(self, size: int) -> bytes:
        word = self._random.choice([b"\0", self._random.randbytes(7), self._random.randbytes(200)])
        return (word * size)[:size]

    def _pieces(self, plain: bytes, name: str) -> list[bytes]:
        """The data as a whole, or rarely in several pieces, some of which may be empty."""
        cuts: list[int] = []
        for _ in range(3):
            if self._odd(name):
                cuts += [self._random.choice([0, len(plain), self._random.randint(0, len(plain))])] * self._random.choice([1, 1, 2])
        cuts.sort()
        return [plain[start:end] for start, end in zip([0, *cuts], [*cuts, len(plain)])]

    def _many(self, part: bytes, name: str) -> bytes:
        return part * self._random.choice([1, 90, 20_000]) if self._odd(name) else b""

    def _damage(self, data: bytes) -> bytes:
        random = self._random
        if self._odd("changed bit"):
            at = random.choice([random.randrange(len(data)), random.randrange(20), -random.randrange(1, 20)]) % len(data)
            data = data[:at] + bytes([data[at] ^ 1 << random.randrange(8)]) + data[at + 1 :]
        if self._odd("cut"):
            data = data[: -random.randrange(1, 10)]
        if self._odd("trailing bytes"):
            data += random.choice([b"\0", bytes(3), bytes(4), bytes(12), data[:4], data[:12], random.randbytes(30)])
        return data

    def _gzip(self, plain: bytes) -> bytes:
        empty = zlib.compress(b"", wbits=31)
        members = (self._many(empty, "empty members") + self._gzip_member(piece) for piece in self._pieces(plain, "several members"))
        return b"".join(members) + self._many(empty, "empty members")

    def _gzip_member(self, plain: bytes) -> bytes:
        optional = {4: b"\2\0ab", 8: b"name\0", 16: b"comment\0", 0x80: b""}
        fields = {flag: field for flag, field in optional.items() if self._odd(f"header flag {flag}")}
        is_wrong = self._odd("wrong header checksum")
        has_checksum = is_wrong or self._odd("header checksum")
        header = b"\x1f\x8b\x08" + bytes([sum(fields) | 2 * has_checksum]) + bytes(6) + b"".join(fields.values())
        if has_checksum:
            header += struct.pack("<H", (zlib.crc32(header) ^ is_wrong) & 0xFFFF)
        return header + zlib.compress(plain, self._random.choice([0, 1, 9]), wbits=-15) + struct.pack("<II", zlib.crc32(plain), len(plain))

    def _snappy(self, plain: bytes) -> bytes:
        if self._random.random() < 0.3:
            return b"".join(map(self._snappy_block, self._pieces(plain, "several unframed blocks")))
        data = b""
        for stream in self._pieces(plain, "several streams"):
            versions = [self._random.choice([0, -1, 2, 1 << 24]) if self._odd("other version") else 1 for _ in range(2)]
            data += XERIAL + struct.pack(">ii", *versions) + self._many(XERIAL + struct.pack(">ii", 1, 1), "empty streams")
            for piece in self._pieces(stream, "several chunks"):
                block = self._snappy_block(piece)
                data += self._many(b"\0\0\0\1\0", "empty chunks") + struct.pack(">i", len(block)) + block
        return data + self._many(XERIAL + struct.pack(">ii", 1, 1), "empty streams")

    def _snappy_block(self, plain: bytes) -> bytes:
        block = uvarint(len(plain))
        if self._odd("padded length"):
            block = block[:-1] + bytes([block[-1] | 0x80]) + b"\x80" * self._random.randrange(5) + b"\0"
        is_wide = self._odd("wide offsets")
        for literals, offset, length in _sequences(plain, len(plain), len(plain), 64):
            if literals:
                block += bytes([62 << 2]) + (len(literals) - 1).to_bytes(3, "little") + literals
            if length:
                block += struct.pack("<BI" if is_wide else "<BH", (length - 1) << 2 | 2 + is_wide, offset)
        return block

    def _lz4(self, plain: bytes) -> bytes:
        frames = (self._many(SKIPPABLE, "skippable frames") + self._lz4_frame(piece) for piece in self._pieces(plain, "several frames"))
        return b"".join(frames) + self._many(SKIPPABLE, "skippable frames")

    def _lz4_frame(self, plain: bytes) -> bytes:
        random = self._random
        flags = 0x60 | random.choice([0, 0, 0x10, 0x08, 0x04, 0x1C])
        for flag, name in ((0x20, "linked blocks"), (0x02, "reserved flag"), (0x01, "dictionary")):
            flags ^= flag * self._odd(name)
        descriptor = bytes([flags, random.choice([0x30, 0x50, 0x70, 0xC0]) if self._odd("other block size") else 0x40])
        descriptor += struct.pack("<Q", len(plain) + self._odd("wrong content size")) * bool(flags & 0x08) + bytes(4 * (flags & 1))
        magic = struct.pack("<I", 0x184D2204)
        data = magic + descriptor + bytes([_xxh32(magic * self._odd("old header checksum") + descriptor) >> 8 & 0xFF])
        for piece in self._pieces(plain, "several blocks"):
            for start in range(0, len(piece) or 1, LZ4_BLOCK_BYTES):
                block = piece[start : start + LZ4_BLOCK_BYTES]
                packed = self._lz4_block(block)
                is_stored = len(packed) > LZ4_BLOCK_BYTES or (len(block) < 1000 and random.random() < 0.3)
                block = block if is_stored else packed
                data += struct.pack("<I", len(block) | LZ4_STORED * is_stored) + block
                if flags & 0x10:
                    data += struct.pack("<I", _xxh32(block))
        data += struct.pack("<I", LZ4_STORED * self._odd("stored end mark"))
        return data + struct.pack("<I", _xxh32(plain)) if flags & 0x04 else data

    def _lz4_block(self, plain: bytes) -> bytes:
        """The format asks for five literals at the end, and for twelve bytes after the start of the last match."""
        sequences = list(_sequences(plain, len(plain) - 12, len(plain) - 5, len(plain)))
        if self._odd("late match") or self._odd("late match"):
            literals, length = self._random.randrange(9), self._random.choice([4, 5, 6, 7, 30])
            start = len(plain) - literals - length
            if start > 0 and (source := plain.rfind(plain[start : start + length], 0, start + length - 1)) >= 0:
                *sequences, (last, _, _) = _sequences(plain[:start], start, start, start)
                sequences += [(last, start - source, length), (plain[start + length :], 0, 0)]
        block = b""
        for text, offset, length in sequences:
            block += bytes([min(len(text), 15) << 4 | min(max(length - 4, 0), 15)]) + _lz4_length(len(text)) + text
            if length:
                block += struct.pack("<H", offset) + _lz4_length(length - 4)
        return block

    def _zstd(self, plain: bytes) -> bytes:
        frames = (
            self._many(SKIPPABLE, "skippable frames") + self._many(zstd.compress(b""), "empty frames") + self._zstd_frame(piece)
            for piece in self._pieces(plain, "several frames")
        )
        return b"".join(frames) + self._many(SKIPPABLE, "skippable frames")

    def _zstd_frame(self, plain: bytes) -> bytes:
        random = self._random
        # The library writes the blocks, after a header of six bytes that is replaced.
        compressor = zstd.ZstdCompressor(options={zstd.CompressionParameter.content_size_flag: 0, zstd.CompressionParameter.window_log: 20})
        pieces = self._pieces(plain, "several blocks")
        if random.random() < 0.7:
            blocks = b"".join(compressor.compress(piece, compressor.FLUSH_BLOCK) for piece in pieces)[6:]
        else:
            blocks = b"".join(_zstd_block(ZSTD_RAW, piece[at : at + 100_000]) for piece in pieces for at in range(0, len(piece) or 1, 100_000))
        blocks += self._many(_zstd_block(ZSTD_RAW, b""), "empty blocks")
        last = random.choice([ZSTD_RUN, ZSTD_COMPRESSED]) if self._odd("other last block") else ZSTD_RAW
        blocks += _zstd_block(last, b"", is_last=True) + bytes(last == ZSTD_RUN)
        window = 20 - 10 << 3
        if self._odd("other window") or self._odd("other window"):
            window = random.choice([10, 12, 15, 27, 27, 28, 31]) - 10 << 3 | random.choice([0, 0, 1])
        dictionary = bytes([random.randrange(2)]) * self._odd("dictionary id")
        size = b""
        if random.random() < 0.7:
            size = struct.pack("<I", max(len(plain) + random.choice([-1, 1, 70_000]) * self._odd("wrong content size"), 0))
        return struct.pack("<IBB", 0xFD2FB528, 0x80 * bool(size) | len(dictionary), window) + dictionary + size + blocks


def _sequences(plain: bytes, last_start: int, last_end: int, max_length: int) -> Iterator[tuple[bytes, int, int]]:
    """Literals, each with the offset and length of the match that follows them. The last literals have no match."""
    seen: dict[bytes, int] = {}
    at = anchor = 0
    while at <= min(last_start, last_end - 4):
        source, seen[plain[at : at + 4]] = seen.get(plain[at : at + 4]), at
        if source is None or at - source > 0xFFFF:
            at += 1
            continue
        length = min(max_length, last_end - at)
        while plain[source : source + length] != plain[at : at + length]:
            length = max(length // 2, 4)
        yield plain[anchor:at], at - source, length
        at = anchor = at + length
    yield plain[anchor:], 0, 0


def _lz4_length(length: int) -> bytes:
    """The bytes that continue a length of 15 or more."""
    return b"" if length < 15 else b"\xff" * ((length - 15) // 255) + bytes([(length - 15) % 255])


def _zstd_block(kind: int, content: bytes, is_last: bool = False) -> bytes:
    return (len(content) << 3 | kind << 1 | is_last).to_bytes(3, "little") + content


def _xxh32(data: bytes) -> int:
    """The hash of LZ4's checksums, which the standard library lacks."""
    primes, mask = (2654435761, 2246822519, 3266489917, 668265263, 374761393), 0xFFFFFFFF

    def rotate(number: int, bits: int) -> int:
        return (number << bits | (number & mask) >> 32 - bits) & mask

    stripes_end, words_end = len(data) & ~15, len(data) & ~3
    lanes = [primes[0] + primes[1], primes[1], 0, -primes[0]]
    for words in struct.iter_unpack("<4I", data[:stripes_end]):
        lanes = [rotate(lane + word * primes[1], 13) * primes[0] for lane, word in zip(lanes, words)]
    state = len(data) + (sum(map(rotate, lanes, (1, 7, 12, 18))) if stripes_end else primes[4])
    for (word,) in struct.iter_unpack("<I", data[stripes_end:words_end]):
        state = rotate(state + word * primes[2], 17) * primes[3]
    for byte in data[words_end:]:
        state = rotate(state + byte * primes[4], 11) * primes[0]
    for shift, prime in ((15, primes[1]), (13, primes[2]), (16, 1)):
        state &= mask
        state = (state ^ state >> shift) * prime
    return state
