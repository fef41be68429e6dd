"""Changes the rows of a stopped store behind its back, by appending a batch to its journal or to RocksDB's write-ahead log."""

import struct

META, RAFT, DATA, LOCK, WRITE = range(5)
HARD_STATE, APPLY_STATE, REGION_STATE, ENTRY = 1, 3, 4, 16
BLOCK_BYTES, HEADER_BYTES = 32768, 7


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def prefixed(data):
    return varint(len(data)) + data


def row_key(mode, key, keyspace=0):
    """api/keys/keys.h"""
    plain = mode + keyspace.to_bytes(3, "big") + key
    groups = [plain[at:at + 8] for at in range(0, len(plain) + 1, 8)]
    return b"".join(group.ljust(8, b"\0") + bytes([247 + len(group)]) for group in groups)


def version_key(key, timestamp, keyspace=0):
    return row_key(b"x", key, keyspace) + struct.pack(">Q", 2**64 - 1 - timestamp)


def commit_record(start, value):
    """Of a put with a short value: txn/mvcc/records.h"""
    return b"\x08" + struct.pack("<Q", start) + prefixed(value)


def put_lock(primary, start, value):
    """With a short value and a TTL of 3 s."""
    return (b"\x01\x00\x02" + prefixed(row_key(b"x", primary)) + struct.pack("<Q", start) + varint(3000) + bytes(8)
            + varint(1) + bytes(8) + prefixed(value))


def entry_key(region, index):
    return struct.pack(">QBQ", region, ENTRY, index)


def group_record(region, tag, content):
    """The family, key and value of a small Raft record: storage/key_codec.h"""
    body = b"\x01" + content
    return RAFT, struct.pack(">QB", region, tag), struct.pack("<I", crc32c(struct.pack("<QQ", region, tag) + body)) + body


def group_header(salt, generation, offset, fields):
    """storage/journal/format.h"""
    return fields + struct.pack("<I", crc32c(struct.pack("<QQQ", salt, generation, offset) + fields))


def append_group(directory, payload):
    """Writes it to a new segment of the journal, and returns that file."""
    salt, generation, sequence = struct.unpack_from("<QQQ", (directory / "engine/JOURNAL").read_bytes(), 1)
    for number, path in sorted((int(path.stem), path) for path in directory.glob("engine/*.jnl")):
        content, offset = path.read_bytes(), 0
        while content[offset:offset + 24] == group_header(salt, number, offset, fields := content[offset:offset + 20]):
            found, _, padded, _ = struct.unpack("<QIII", fields)
            sequence, offset = max(sequence, found + 1), offset + padded
        generation = max(generation, number + 1)
    padded = -(-(24 + len(payload)) // 512) * 512
    header = group_header(salt, generation, 0, struct.pack("<QIII", sequence, len(payload), padded, crc32c(payload)))
    path = directory / f"engine/{generation:06}.jnl"
    path.write_bytes((header + payload).ljust(padded, b"\0"))
    return path


def append_batch(directory, last_sequence, changes):
    """`changes` are (family, key, value), with None for a deletion."""
    body = struct.pack("<I", len(changes)) + b"".join(
        b"\x04" + varint(family) + prefixed(key) if value is None else b"\x05" + varint(family) + prefixed(key) + prefixed(value)
        for family, key, value in changes)
    if (directory / "engine/JOURNAL").exists():
        append_group(directory, b"\x01" + prefixed(bytes(8) + body))
        return
    rest = struct.pack("<Q", last_sequence + 1) + body
    with max(directory.glob("engine/*.log")).open("ab") as log:
        is_first = True
        while rest:
            left = BLOCK_BYTES - log.tell() % BLOCK_BYTES
            if left < HEADER_BYTES:
                log.write(bytes(left))
                continue
            part, rest = rest[:left - HEADER_BYTES], rest[left - HEADER_BYTES:]
            kind = bytes([(2 if is_first else 3) if rest else (1 if is_first else 4)])
            crc = crc32c(kind + part)
            log.write(struct.pack("<IH", ((crc >> 15 | crc << 17) + 0xA282EAD8) & 0xFFFFFFFF, len(part)) + kind + part)
            is_first = False
