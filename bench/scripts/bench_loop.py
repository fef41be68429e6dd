"""A part of ci/bench: the longest turn of a store's event loop under each kind of load, as /metrics reports it."""

import argparse
import http.client
import re
import socket
import time
import tomllib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait

from bench_grpc import field, framed
from clusters import DevCluster
from common import Failure, build, must, say, section, table, write_result
from measuring import median_of, new_cluster
from resp import encode

WINDOW_SECONDS = 5
LONGEST = f'orrery_loop_longest_turn_cpu_microseconds{{window="{WINDOW_SECONDS}s"}}'
TURNS = "orrery_loop_turn_cpu_seconds_count"
TURNS_WITHIN_GOAL = 'orrery_loop_turn_cpu_seconds_bucket{le="0.01"}'
NEWEST_VERSION = 2**64 - 1


def keys(count: int) -> list[bytes]:
    return [b"key%08d" % number for number in range(count)]


def read_metrics(status_address: str, prefix: str) -> dict[str, float]:
    connection = http.client.HTTPConnection(status_address, timeout=60)
    connection.request("GET", "/metrics")
    page = connection.getresponse().read().decode()
    connection.close()
    return {name: float(value) for name, value in re.findall(rf"^({prefix}\S+) (\S+)$", page, re.MULTILINE)}


class Clients:
    """Loads the only store of a cluster. Every method raises Failure if the store does not do the work."""

    def __init__(self, cluster: DevCluster) -> None:
        self.cluster = cluster
        self.store = tomllib.loads(cluster.config.read_text())["store"][0]

    def metrics(self) -> dict[str, float]:
        return read_metrics(self.store["status_address"], "orrery_loop_")

    def pipeline(self, address: str, requests: bytes, reply: bytes, count: int) -> None:
        """Sends without waiting for replies; the last request closes the connection."""
        host, port = self.store[address].rsplit(":", 1)
        with socket.create_connection((host, int(port)), timeout=300) as peer, ThreadPoolExecutor(1) as sender:
            sender.submit(peer.sendall, requests)
            received = peer.makefile("rb").read()
        if received.count(reply) != count:
            raise Failure(f"expected {reply!r} {count} times, got {received.count(reply)}: {received[:200]!r}")

    def redis(self, command: bytes, reply: bytes, count: int = 1) -> None:
        self.pipeline("redis_address", command * count + encode(b"QUIT"), reply, count)

    def pages(self, count: int) -> None:
        get = b"GET /metrics HTTP/1.1\r\nHost: store\r\n"
        self.pipeline("status_address", (get + b"\r\n") * (count - 1) + get + b"Connection: close\r\n\r\n", b" 200 OK", count)

    def native(self, mix: str, clients: int, key_count: int, value_bytes: int) -> None:
        must([self.cluster.orrery, "bench", mix, "--config", self.cluster.config, "--clients", clients, "--keys", key_count,
              "--value-bytes", value_bytes, "--seconds", 2, "--warmup", 0], f"orrery bench {mix}", timeout=120)

    def grpc(self, method: str, body: bytes, calls: int, at_once: int, reply_bytes: int = 0) -> None:
        """`reply_bytes` is the least size of a good reply; 0 if a good reply is empty."""
        region = self.cluster.ctl("region", "list")[0 if method.startswith("Raw") else -1]
        epoch = field(1, region["epoch"]["conf_ver"]) + field(2, region["epoch"]["version"])
        request = self.cluster.folder / "request"
        request.write_bytes(framed(field(1, field(1, region["id"]) + field(2, epoch)) + body))
        output = must(["h2load", "-n", calls, "-m", at_once, "-d", request, "-H", "content-type: application/grpc",
                       f"http://{self.store['tikv_address']}/tikvpb.Tikv/{method}"], "h2load", timeout=300)
        size = int(re.findall(r"\((\d+)\) data", output)[0]) / calls - len(framed(b""))
        if f" {calls} succeeded" not in output or size < reply_bytes or (size and not reply_bytes):
            raise Failure(f"{method} did not reply as it should:\n{output}")

    def batch_put(self, rows: int, calls: int) -> None:
        self.grpc("RawBatchPut", b"".join(field(2, field(2, key) + field(3, b"v" * 100)) for key in keys(rows)), calls, calls)

    def batch_get(self, rows: int, calls: int) -> None:
        self.grpc("KvBatchGet", b"".join(field(2, key) for key in keys(rows)) + field(3, NEWEST_VERSION), calls, calls)

    def prewrite(self, rows: int) -> None:
        start = int((time.time() - 10) * 1000) << 18
        names = [b"%d/%s" % (rows, key) for key in keys(rows)]
        mutations = b"".join(field(2, field(2, key) + field(3, b"v")) for key in names)
        self.grpc("KvPrewrite", mutations + field(3, names[0]) + field(4, start) + field(5, 600_000), 1, 1)


# In this order: reads need the rows of earlier loads.
LOADS: dict[str, Callable[[Clients], None]] = {
    "HTTP: 100 pipelined /metrics": lambda c: c.pages(100),
    "Redis: 1,000,000 pipelined PINGs": lambda c: c.redis(encode(b"PING"), b"+PONG", 1_000_000),
    "gRPC: 100 batch puts of 1,024 rows at once": lambda c: c.batch_put(1024, 100),
    "gRPC: gets, 1,000 at once": lambda c: c.grpc("RawGet", field(2, keys(1)[0]), 100_000, 1000, 100),
    "gRPC: 200 batch gets of 1,024 keys at once": lambda c: c.batch_get(1024, 200),
    "gRPC: one batch get of 100,000 keys": lambda c: c.batch_get(100_000, 1),
    "gRPC: one batch put of 65,536 rows": lambda c: c.batch_put(65_536, 1),
    "gRPC: 20 scans of 10,240 rows at once": lambda c: c.grpc("RawScan", field(2, b"key") + field(3, 10_240), 20, 20, 1_024_000),
    "native: puts, 1,000 at once": lambda c: c.native("put", 1000, 10_000, 256),
    "Redis: SADD of 500,000 members": lambda c: c.redis(encode(b"SADD", b"set", *keys(500_000)), b":500000"),
    "gRPC: one scan of 500,000 rows": lambda c: c.grpc("KvScan", field(3, 500_000) + field(4, NEWEST_VERSION), 1, 1, 5_000_000),
    "gRPC: one prewrite of 1,024 keys": lambda c: c.prewrite(1024),
    "gRPC: one prewrite of 50,000 keys": lambda c: c.prewrite(50_000),
    "Redis: 5 SETs of 8 MB": lambda c: c.redis(encode(b"SET", b"large", b"v" * 8_000_000) + encode(b"STRLEN", b"large"),
                                               b":8000000", 5),
}


def measure(clients: Clients, load: Callable[[Clients], None]) -> dict[str, float]:
    """Includes the seconds after the load, in which its deferred work ends and its turns leave the window."""
    before, longest = clients.metrics(), 0.0
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(load, clients)
        while wait([running], timeout=1).not_done:
            longest = max(longest, clients.metrics()[LONGEST])
        running.result()
    for _ in range(WINDOW_SECONDS + 2):
        time.sleep(1)
        after = clients.metrics()
        longest = max(longest, after[LONGEST])
    turns = after[TURNS] - before[TURNS]
    return {"longest_ms": longest / 1000, "turns": turns,
            "over_10_ms": turns - (after[TURNS_WITHIN_GOAL] - before[TURNS_WITHIN_GOAL])}


def longest_turns(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    section("CPU time of the longest turn of one store's event loop")
    rounds: dict[str, list[dict[str, float]]] = {name: [] for name in LOADS}
    for _ in range(arguments.rounds):
        with new_cluster("loop", stores=1, tikv=True, redis=True) as cluster:
            time.sleep(WINDOW_SECONDS + 1)  # The turns of the start leave the window.
            for name, load in LOADS.items():
                rounds[name].append(measure(Clients(cluster), load))
                say(f"  {name}: {rounds[name][-1]['longest_ms']:.1f} ms")
    medians = {name: median_of(rows) for name, rows in rounds.items()}
    say(table(["load (medians)", "longest turn, ms", "turns", "over 10 ms"],
              [[name, *(f"{value:g}" for value in row.values())] for name, row in medians.items()]))
    write_result("loop", {"command": f"ci/bench loop --rounds {arguments.rounds}", "medians": medians, "rounds": rounds})
