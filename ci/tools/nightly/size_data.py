"""The data of ci/size: it is written, remembered by its checksums, and compared with the cluster."""

import concurrent.futures
import contextlib
import hashlib
import json
import random
import subprocess
import threading
import time
import zlib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import resp
from clusters import PATIENCE_SECONDS, StoreProcesses
from common import Failure, must, say, start, wait_for

HANG_SECONDS = 3600  # Only ends a hang of a command that reads or writes all data.
STALL_SECONDS = 600  # The --timeout of such a command.
RAW_VALUE_BYTES = 1000
REDIS_VALUE_BYTES = 100
ROWS_PER_BATCH = 100_000
KEYS_PER_MSET = 1000
WRITES_PER_ROUND = 200
NARROW_KEYS = 10_000  # These take at most 10 MB, which is a small part of a region.
ONE_LINE = bytes.maketrans(b"\t\n\r", b"tnr")
PRINTABLE = bytes(33 + byte % 94 for byte in range(256))

Pairs = Sequence[tuple[bytes, bytes]]


def run_long(cluster: StoreProcesses, *words: object) -> Any:
    """The JSON answer of a command that may take long while it makes progress."""
    command = [cluster.orrery, *words, "-o", "json", "--config", cluster.config, "--timeout", STALL_SECONDS]
    return json.loads(must(command, " ".join(map(str, ["orrery", *words])), HANG_SECONDS))


def lines_of(cluster: StoreProcesses, *words: object) -> Iterator[bytes]:
    """The output of a command that prints too much to hold in memory."""
    command = [cluster.orrery, *words, "--config", cluster.config, "--timeout", STALL_SECONDS]
    with start(command, stdout=subprocess.PIPE) as process:
        yield from process.stdout
    if process.returncode != 0:
        raise Failure(f"orrery {' '.join(map(str, words))} ended with exit code {process.returncode}")


def watch(cluster: StoreProcesses, *words: object) -> Iterator[dict[str, Any]]:
    """The events of Redis database 0 until now."""
    return map(json.loads, lines_of(cluster, "watch", "--redis", 0, "--until", "now", *words))


def transactional_digest(cluster: StoreProcesses, keyspace: str) -> tuple[int, str]:
    """The number and the hash of its transactional rows. Only these show Redis keys outside the default keyspace."""
    count, digest = 0, hashlib.sha256()
    for line in lines_of(cluster, "kv", "scan", "--txn", "--keyspace", keyspace):
        count += 1
        digest.update(line)
    return count, digest.hexdigest()


def crc64(data: bytes) -> int:
    """CRC-64/XZ, which `kv checksum` uses."""
    crc = ones = (1 << 64) - 1
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0xC96C5795D7870F42 if crc & 1 else 0)
    return crc ^ ones


def first_places(count: int) -> Iterator[list[tuple[int, int]]]:
    """The places of `count` loaded rows, in batches."""
    for first in range(0, count, ROWS_PER_BATCH):
        yield [(number, 0) for number in range(first, min(count, first + ROWS_PER_BATCH))]


def make_pairs(draw: random.Random, places: Sequence[tuple[int, int]], value_bytes: int, alphabet: bytes) -> Pairs:
    """All keys have the same length. A place is the number of a loaded row, and 0 for that row or a number for one behind it."""
    values = draw.randbytes(len(places) * value_bytes).translate(alphabet)
    return [(b"%010d/%07d" % place, values[at * value_bytes:(at + 1) * value_bytes]) for at, place in enumerate(places)]


class RawRows:
    """The raw rows of one keyspace. One thread at a time uses it."""

    def __init__(self, cluster: StoreProcesses, keyspace: str) -> None:
        self.keyspace = keyspace
        self.count = 0
        self._cluster = cluster
        self._xor = 0  # Of all rows. They have one length and a CRC is linear, so it gives the XOR of their CRCs.
        self._row_bytes = 0
        self._samples: list[bytes] = []  # Lines that are read back, because the checksum misses swapped values.

    def write(self, draw: random.Random, places: Sequence[tuple[int, int]]) -> None:
        pairs = make_pairs(draw, places, RAW_VALUE_BYTES, ONE_LINE)
        lines = [b"%s\t%s\n" % pair for pair in pairs]
        self._run_on(lines, "load", self.keyspace)
        for key, value in pairs:
            self._xor ^= int.from_bytes(key + value)
        self._row_bytes = sum(map(len, pairs[0]))
        self.count += len(pairs)
        self._samples += lines[::1000]

    def verify(self, keyspace: str) -> None:
        """`keyspace` must hold exactly these rows."""
        checksum = crc64(self._xor.to_bytes(self._row_bytes)) ^ (0 if self.count % 2 else crc64(bytes(self._row_bytes)))
        found = run_long(self._cluster, "kv", "checksum", "--keyspace", keyspace)
        if (found["pairs"], int(found["checksum"], 16)) != (self.count, checksum):
            raise Failure(f"{self.count} raw rows with the checksum {checksum:016x} were written, and {keyspace} has {found}")
        self._run_on(self._samples, "verify", keyspace)

    def _run_on(self, lines: Iterable[bytes], verb: str, keyspace: str) -> None:
        path = self._cluster.folder / f"{self.keyspace}.tsv"
        path.write_bytes(b"".join(lines))
        self._cluster.run("kv", verb, "--format", "tsv", "--keyspace", keyspace, path)
        path.unlink()


class RedisKeys:
    """The Redis strings of the default keyspace. One thread at a time uses it."""

    def __init__(self, cluster: StoreProcesses) -> None:
        self.count = 0
        self._cluster = cluster
        self._sum = 0  # Of the CRC-32 of each key with its value.

    def write(self, draw: random.Random, places: Sequence[tuple[int, int]]) -> Pairs:
        """Repeats the commands until store 1 has acknowledged them all."""
        pairs = make_pairs(draw, places, REDIS_VALUE_BYTES, PRINTABLE)
        commands = [["MSET", *(word for pair in pairs[at:at + KEYS_PER_MSET] for word in pair)]
                    for at in range(0, len(pairs), KEYS_PER_MSET)]

        def is_acknowledged() -> bool:
            """A store that has stood still for a second closes its connections, so that no late command takes effect."""
            self._cluster.check_running()
            with contextlib.suppress(ConnectionError), resp.Redis(self._cluster.redis_port(1)) as redis:
                commands[:] = [command for command in commands if redis(*command) != "OK"]
            return not commands

        wait_for("store 1 acknowledges a Redis write", PATIENCE_SECONDS, is_acknowledged)
        self.count += len(pairs)
        self._sum += sum(zlib.crc32(key + value) for key, value in pairs)
        return pairs

    def verify(self) -> None:
        """The cluster must hold exactly these keys."""
        count = total = 0
        for event in watch(self._cluster, "--snapshot"):
            if event["op"] == "put":
                count += 1
                total += zlib.crc32((event["key"] + event["value"]).encode())
        if (count, total) != (self.count, self._sum):
            raise Failure(f"{self.count} Redis keys with the checksum {self._sum} were written, "
                          f"and the cluster has {count} with {total}")


class SteadyLoad:
    """Writes one round a second within `with`: new raw rows and Redis keys, scattered among those that were loaded.

    A round ends when all its writes are acknowledged. `raw` and `redis` may be read or replaced only during a pause."""

    def __init__(self, raw: RawRows, redis: RedisKeys, draw: random.Random) -> None:
        self.raw, self.redis = raw, redis
        self.rounds = 0
        self._raw_rows_per_round = WRITES_PER_ROUND
        self.changes: dict[str, str] = {}  # All Redis keys that it has written, with their values.
        self._draw = draw
        self._loaded_rows, self._loaded_keys = raw.count, redis.count
        self._is_narrow = False
        self._written = 0
        self._last_round: int | None = None  # It pauses after this round. None: it goes on.
        self._has_ended = False
        self._in_round = threading.Lock()

    def __enter__(self) -> SteadyLoad:
        self._pool = concurrent.futures.ThreadPoolExecutor(1)
        self._running = self._pool.submit(self._run)
        # The next pause raises the error, but that may be several steps later.
        self._running.add_done_callback(lambda done: done.exception() and say(f"the load has failed: {done.exception()!r}"))
        return self

    def __exit__(self, *_: object) -> None:
        self._has_ended = True
        self._pool.shutdown(wait=False)

    def pause_after(self, rounds: int) -> None:
        """Does not wait. A pause must follow."""
        with self._in_round:
            self._last_round = self.rounds + rounds

    @contextlib.contextmanager
    def narrowed(self, raw_rows_per_round: int = WRITES_PER_ROUND) -> Iterator[None]:
        """Keeps the writes of each round close together, at a new random place each time.

        A request makes one log entry in each region that it touches, and a transaction over several regions also writes locks.
        With scattered writes, a store that misses the same rounds would have more to catch up with in a larger cluster."""
        with self._in_round:
            self._is_narrow, self._raw_rows_per_round = True, raw_rows_per_round
        yield
        with self._in_round:
            self._is_narrow, self._raw_rows_per_round = False, WRITES_PER_ROUND

    def await_round(self, number: int) -> None:
        def has_come() -> bool:
            if self._running.done():
                self._running.result()
            return self.rounds >= number

        wait_for(f"the load writes its round {number}", HANG_SECONDS, has_come)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Waits for the rounds that pause_after has asked for, or else for the current one."""
        if self._last_round is None:
            self.pause_after(0)
        self.await_round(self._last_round or 0)
        yield
        self._last_round = None

    def _run(self) -> None:
        while not self._has_ended:
            began = time.monotonic()
            with self._in_round:
                if self.rounds != self._last_round:
                    self.raw.write(self._draw, self._places(self._loaded_rows, self._raw_rows_per_round))
                    pairs = self.redis.write(self._draw, self._places(self._loaded_keys, WRITES_PER_ROUND))
                    self.changes.update((key.decode(), value.decode()) for key, value in pairs)
                    self.rounds += 1
            time.sleep(max(0.01, began + 1 - time.monotonic()))

    def _places(self, loaded: int, count: int) -> list[tuple[int, int]]:
        numbers = range(self._draw.randrange(loaded), loaded)[:NARROW_KEYS] if self._is_narrow else range(loaded)
        self._written += count
        return [(self._draw.choice(numbers), self._written - at) for at in range(count)]
