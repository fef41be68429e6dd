"""A part of ci/bench: how the cost of each kind of request grows with the data, and with its history."""

import argparse
import dataclasses
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator, Sequence

from bench_loop import read_metrics
from clusters import DevCluster
from common import BUILD, Failure, build, fresh_folder, say, section, table, write_result
from resp import Command, Frame, Redis

KEYS_PER_SECOND = 200  # N is this many times --seconds.
GENERATIONS = 10
BATCH = 500
GROWTH_MAX = 2.0
HISTORIES = ("fresh", "churned in order", "churned in place")


@dataclasses.dataclass
class Request:
    """Redis commands or lines of `kv shell`, run in turn. `{key}` is a member that exists, `{middle}` half the size."""
    name: str
    text: str
    is_linear: bool = False  # Its result, or Redis' documented complexity, grows with the size.
    is_native: bool = False


def redis(text: str, is_linear: bool = False) -> Request:
    return Request(", ".join(part.split()[0] for part in text.split("; ")), text, is_linear)


REQUESTS = [
    Request("raw get", "get k{key}", is_native=True),
    Request("raw scan of 10", "scan k 10", is_native=True),
    Request("raw checksum", "checksum k", is_linear=True, is_native=True),
    Request("transactional get", "begin; get k{key}; rollback", is_native=True),
    Request("transactional scan of 10", "begin; scan k 10; rollback", is_native=True),
    Request("transactional scan of all", "begin; scan k 10000000; rollback", is_linear=True, is_native=True),
    redis("GET k{key}"), redis("SET k{key} v"), redis("INCR counter"), redis("SETBIT bits 7 1; BITCOUNT bits"),
    redis("EXISTS k{key}; TTL k{key}"), redis("SCAN 0 COUNT 10"), redis("RANDOMKEY"), redis("DBSIZE", True),
    redis("HGET hash {key}; HLEN hash"), redis("HSET hash new v; HDEL hash new"), redis("HSCAN hash 0"),
    redis("HRANDFIELD hash"), redis("HGETALL hash", True),
    redis("SISMEMBER set {key}"), redis("SADD set new; SREM set new"), redis("SSCAN set 0"), redis("SRANDMEMBER set"),
    redis("SMEMBERS set", True), redis("SINTER set small"), redis("SORT set ALPHA LIMIT 0 1", True),
    redis("ZSCORE zset {key}"), redis("ZADD zset -1 new; ZPOPMIN zset"), redis("ZRANGE zset 0 9"), redis("ZREVRANGE zset 0 9"),
    redis("ZRANGEBYSCORE zset -inf +inf LIMIT 0 10"), redis("ZRANK zset {key}"), redis("ZCOUNT zset -inf +inf"),
    redis("RPUSH list new; LPOP list"), redis("LINDEX list {middle}"), redis("LRANGE list 0 9"), redis("LPOS list absent", True),
    redis("XADD stream MAXLEN {size} * f v"), redis("XRANGE stream - + COUNT 10"), redis("XREVRANGE stream + - COUNT 10"),
    redis("MULTI; GET k{key}; HGET hash {key}; EXEC"), redis("PUBLISH channel v"),
]


def batches(items: Sequence[str]) -> Iterator[Sequence[str]]:
    return (items[at:at + BATCH] for at in range(0, len(items), BATCH))


def check_replies(frames: list[Frame]) -> None:
    for frame in frames:
        if frame.kind == "-":
            raise Failure(f"a Redis command failed: {frame.plain()}")
        if isinstance(frame.value, list):
            check_replies(frame.value)


class Store:
    """The only store of a cluster. Every method raises Failure if a request fails."""

    def __init__(self, cluster: DevCluster) -> None:
        self.cluster = cluster
        self.status_address = f"127.0.0.1:{cluster.status_port(1)}"
        self.connection = Redis(cluster.redis_port(1))

    def pipeline(self, commands: Sequence[Command]) -> None:
        check_replies(self.connection.pipeline(commands))

    def shell(self, lines: Iterable[str]) -> None:
        done = subprocess.run([self.cluster.orrery, "kv", "shell", "--config", self.cluster.config], text=True, check=False,
                              input="\n".join(lines) + "\n", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, timeout=600)
        if done.returncode != 0:
            raise Failure(f"kv shell: exit {done.returncode}: {done.stderr[:300]}")

    def load_raw(self, keys: Sequence[str]) -> None:
        subprocess.run([self.cluster.orrery, "kv", "load", "--format", "tsv", "--config", self.cluster.config, "-"], text=True,
                       input="".join(f"k{key}\tv\n" for key in keys), capture_output=True, timeout=600, check=True)

    def cpu_us(self) -> float:
        threads = pathlib.Path(f"/proc/{self.cluster.pid(1)}/task").glob("*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads) / 1000

    def steps(self) -> int:
        return int(read_metrics(self.status_address, "orrery_rocksdb_read_")["orrery_rocksdb_read_steps"])


def add(store: Store, keys: Sequence[str], score: Callable[[str], int]) -> None:
    store.load_raw(keys)
    store.shell(line for part in batches(keys) for line in ("begin", *(f"put k{key} v" for key in part), "commit"))
    for part in batches(keys):
        store.pipeline([["MSET", *(word for key in part for word in (f"k{key}", "v"))],
                        ["HSET", "hash", *(word for key in part for word in (key, "v"))], ["SADD", "set", *part],
                        ["ZADD", "zset", *(word for key in part for word in (score(key), key))], ["RPUSH", "list", *part],
                        ["MULTI"], *(["XADD", "stream", "*", "f", "v"] for _ in part), ["EXEC"]])


def remove(store: Store, keys: Sequence[str]) -> None:
    store.shell(line for part in batches(keys) for line in ("begin", *(f"del k{key}" for key in part), "commit"))
    for part in batches(keys):
        store.pipeline([["DEL", *(f"k{key}" for key in part)], ["HDEL", "hash", *part], ["SREM", "set", *part],
                        ["ZREM", "zset", *part], ["LPOP", "list", len(part)]])
    store.pipeline([["XTRIM", "stream", "MAXLEN", len(keys)]])


def fill(store: Store, size: int, history: str) -> str:
    """Leaves `size` members in each kind of data, and returns one from the middle."""
    in_place = history == "churned in place"

    def generation(number: int) -> list[str]:
        return [f"{index:07}{number:02}" if in_place else f"{number:02}{index:07}" for index in range(size)]

    last = 0 if history == "fresh" else GENERATIONS
    for number in range(last + 1):
        if number > 0 and (in_place or number == last):  # One command deletes raw keys far faster than one each.
            store.shell(["delete-range k l"])
        add(store, generation(number), int)
        if number > 0:
            remove(store, generation(number - 1))
    store.pipeline([["SADD", "small", *generation(last)[:10]]])
    return generation(last)[size // 2]


def cost(store: Store, request: Request, size: int, key: str) -> dict[str, float]:
    """Per request. CPU time is the least of three batches, because the engine also works in the background."""
    lines = request.text.format(key=key, middle=size // 2, size=size).split("; ")

    def run(times: int) -> None:
        if request.is_native:
            store.shell(lines * times)
        for _ in range(0 if request.is_native else times):
            store.pipeline([line.split() for line in lines])

    run(1)  # The first read passes what the writes have left, once.
    began = time.monotonic()
    run(2)
    times = max(2, min(200, int(0.2 / (time.monotonic() - began))))
    times = 200 if request.is_native and not request.is_linear else times
    steps, cpu = store.steps(), []
    for _ in range(3):
        before = store.cpu_us()
        run(times)
        cpu.append((store.cpu_us() - before) / times)
    return {"cpu_us": min(cpu), "steps": (store.steps() - steps) / (3 * times)}


def measure(size: int, history: str) -> dict[str, dict[str, float]]:
    with DevCluster(fresh_folder(BUILD / "bench" / "scaling"), stores=1, redis=True) as cluster:
        cluster.await_regions()
        store = Store(cluster)
        key = fill(store, size, history)
        costs = {request.name: cost(store, request, size, key) for request in REQUESTS}
        store.connection.close()
    shutil.rmtree(cluster.folder, ignore_errors=True)
    return costs


def scaling(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    small = int(KEYS_PER_SECOND * arguments.seconds)
    points = [(size, history) for history in HISTORIES for size in (small, 10 * small)]
    costs = {}
    for size, history in points:
        section(f"{size} members, {history}")
        costs[size, history] = measure(size, history)
    rows = []
    for request in REQUESTS:
        base = costs[points[0]][request.name]
        cells, growths = [], []
        for size, history in points[1:]:
            point = costs[size, history][request.name]
            growths.append(point["cpu_us"] / base["cpu_us"] / (size / small if request.is_linear else 1))
            cells.append(f"{growths[-1]:.1f}x ({point['steps']:.0f})")
        rows.append([request.name + (" (linear)" if request.is_linear else ""), f"{base['cpu_us']:.0f} ({base['steps']:.0f})",
                     *cells, "OVER" if max(growths) > GROWTH_MAX else ""])
    section(f"the store's CPU time against N = {small} fresh members, per member where linear; engine steps in brackets")
    say(table(["request", "N, us", "10 N", "N, in order", "10 N, in order", "N, in place", "10 N, in place", ""], rows))
    write_result("scaling", {"command": f"ci/bench scaling --seconds {arguments.seconds:g}",
                             "figures": {f"{size}/{history}": figures for (size, history), figures in costs.items()}})
