"""Calls of etcd's API through curl, which speaks HTTP/2. The field numbers are those of api/proto/etcdserverpb.proto."""
import collections
import struct
import subprocess
from typing import Any

from fixtures import HOST, PD_PORT, TIMEOUT_S

Message = dict[int, list[Any]]  # The numbers or byte strings of each field.


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7f | 0x80]) + varint(number >> 7)


def encode(fields: dict[int, int | bytes]) -> bytes:
    return b"".join(varint(field << 3) + varint(value) if isinstance(value, int)
                    else varint(field << 3 | 2) + varint(len(value)) + value for field, value in fields.items())


def decode(data: bytes) -> Message:
    rest = iter(data)

    def number() -> int:
        byte = next(rest, 0)
        return byte if byte < 0x80 else byte & 0x7f | number() << 7

    message: Message = collections.defaultdict(list)
    while tag := number():
        if tag & 7 not in (0, 2):
            raise RuntimeError(f"an answer of etcd's API has the unexpected wire type {tag & 7}")
        message[tag >> 3].append(bytes(next(rest) for _ in range(number())) if tag & 7 else number())
    return message


def grpc(port: int, method: str, fields: dict[int, int | bytes]) -> Message:
    """One call of any gRPC service. `method` is PACKAGE.SERVICE/NAME."""
    request = encode(fields)
    done = subprocess.run(
        ["curl", "--disable", "--silent", "--show-error", "--noproxy", "*", "--http2-prior-knowledge",
         "--dump-header", "/dev/stderr", "--header", "content-type: application/grpc", "--header", "te: trailers",
         "--data-binary", "@-", f"http://{HOST}:{port}/{method}"],
        input=struct.pack(">BI", 0, len(request)) + request, capture_output=True, timeout=TIMEOUT_S, check=False)
    if done.returncode != 0 or b"grpc-status: 0\r\n" not in done.stderr:
        raise RuntimeError(f"{method} failed: {done.stderr.decode(errors='replace')}")
    return decode(done.stdout[5:])


def call(method: str, fields: dict[int, int | bytes], store: int = 1) -> Message:
    return grpc(PD_PORT + store - 1, f"etcdserverpb.{method}", fields)


def put(key: bytes, value: bytes, lease: int = 0) -> int:
    """Returns the new revision."""
    return int(decode(call("KV/Put", {1: key, 2: value, 3: lease})[1][0])[3][0])


def delete(key: bytes) -> None:
    call("KV/DeleteRange", {1: key})


def grant(lease: int, seconds: int) -> None:
    call("Lease/LeaseGrant", {1: seconds, 2: lease})


def keys(store: int = 1, revision: int = 0) -> list[dict[str, Any]]:
    """All keys at a revision; 0 is the present one."""
    rows = map(decode, call("KV/Range", {1: b"\0", 2: b"\0", 4: revision}, store)[2])
    return [{"key": row[1][0].decode("latin-1"), "value": b"".join(row[5]).decode("latin-1"), "created": sum(row[2]),
             "modified": sum(row[3]), "version": sum(row[4]), "lease": sum(row[6])} for row in rows]


def leases() -> list[dict[str, Any]]:
    found = (call("Lease/LeaseTimeToLive", {1: decode(row)[1][0], 2: 1}) for row in call("Lease/LeaseLeases", {})[2])
    return [{"id": lease[2][0], "granted": lease[4][0], "keys": [key.decode("latin-1") for key in lease[5]]} for lease in found]
