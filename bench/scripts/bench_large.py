"""Two parts of ci/bench at the size of real use: many regions, more data than the caches hold, and a minute of writes."""

import argparse
import base64
import contextlib
import json
import pathlib
import random
import shutil
import time
import urllib.request
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import redis_load
import resp
from bench_etcd import Etcd
from clusters import StoreProcesses
from common import CPUS, Failure, build, fresh_folder, program, say, section, table, wait_for, write_result
from measuring import FOLDER, in_turns, orrery_bench, orrery_load, release_program
from nightly.upgrade import LAST_RELEASE

NEW, OLD, ETCD = "Orrery", f"Orrery {LAST_RELEASE}", "etcd"
CLIENTS = 64
REGIONS = 100
FILL_SECONDS = 3600  # Only ends a hang.
KEYS_PER_REQUEST = 100
LARGE_VALUE_BYTES = 1000
DATA_PER_CACHE = 4
# The rows of the part `large`, by the names of their figures.
LOADS = {"put": "Put", "get": "Get", "set": "Redis SET", "redis-get": "Redis GET"}

# The part `ratios`. Its cold store has levels as small as its cache, so that little data fills as many of them as much would.
COLD_VALUE_BYTES = 200
COLD_ROW_BYTES = 250
COLD_SHARES = {"block_cache_bytes": 25, "write_buffer_bytes": 32, "file_bytes": 32, "level_base_bytes": 16}
COLD_LOADS = {"Beyond the cache: GET": "-t get", "Beyond the cache: SET of an existing key": "-t set",
              "Beyond the cache: SET of a new key": "set key:__rand_int__+ " + "v" * COLD_VALUE_BYTES}
WARM_KEYS = 100000
PIPELINED_REGIONS = 30
PIPELINED_KEYS = 30000
TAIL_KEYS = 1000000
TAIL_RUNS = 12  # The tail is measured for so many times --seconds.

Figures = dict[str, dict[str, float]]
Group = Callable[[pathlib.Path, argparse.Namespace], dict[str, float]]


def bench_key(number: int) -> str:
    return f"bench/{number:08}"


def redis_benchmark_key(number: int) -> str:
    return f"key:{number:012}"


def split_keys(key_of: Callable[[int], str], keys: int, regions: int, prefix: str = "") -> str:
    """Borders for the cluster file that divide the keys evenly."""
    return json.dumps([prefix + key_of(keys * part // regions) for part in range(1, regions)])


def scattered_requests(keys: int) -> Iterator[list[int]]:
    """Every number once, in an order that makes all levels overlap. Each request holds neighbours, and so touches few regions."""
    numbers = random.Random(1).sample(range(keys), keys)
    for begin in range(0, keys, REGIONS * KEYS_PER_REQUEST):
        sweep = sorted(numbers[begin:begin + REGIONS * KEYS_PER_REQUEST])
        yield from (sweep[at:at + KEYS_PER_REQUEST] for at in range(0, len(sweep), KEYS_PER_REQUEST))


def fill_with(send: Callable[[list[int]], None], keys: int) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(send, scattered_requests(keys)))


def fill_redis(port: int, key_of: Callable[[int], str], keys: int, value_bytes: int) -> None:
    def send(numbers: list[int]) -> None:
        command = ["MSET", *(word for number in numbers for word in (key_of(number), b"v" * value_bytes))]
        wait_for(f"port {port} takes an MSET", 120, lambda: resp.answers(port, command, "OK"))

    fill_with(send, keys)


def fill_etcd(etcd: Etcd, keys: int) -> None:
    value = base64.b64encode(b"v" * LARGE_VALUE_BYTES).decode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def send(numbers: list[int]) -> None:
        names = (base64.b64encode(bench_key(number).encode()).decode() for number in numbers)
        puts = [{"requestPut": {"key": name, "value": value}} for name in names]
        opener.open(f"http://{etcd.leader}/v3/kv/txn", json.dumps({"success": puts}).encode(), timeout=120).close()

    fill_with(send, keys)


def fill_raw(cluster: StoreProcesses, keys: int) -> None:
    records = cluster.folder / "records.tsv"
    with records.open("w") as file:
        for numbers in scattered_requests(keys):
            file.writelines(f"{bench_key(number)}\t{'v' * LARGE_VALUE_BYTES}\n" for number in numbers)
    cluster.run("kv", "load", "--format", "tsv", records, orrery=program("orrery"), timeout=FILL_SECONDS)
    records.unlink()


@contextlib.contextmanager
def stores(orrery: pathlib.Path, count: int, placement: str = "", storage: str = "") -> Iterator[StoreProcesses]:
    """A new cluster with these lines in its two sections. Its folder stays only after a failure."""
    settings = f"[placement]\nreplicas = {count}\n{placement}\n[storage]\n{storage}\n"
    with StoreProcesses(fresh_folder(FOLDER / "large"), orrery, count, settings) as cluster:
        cluster.found().await_regions()
        yield cluster
        cluster.check_running()
    shutil.rmtree(cluster.folder, ignore_errors=True)


def await_compactions(cluster: StoreProcesses) -> None:
    def is_idle() -> bool:
        lines = b"".join(cluster.page(store, "/metrics") for store in cluster.stores).splitlines()
        return all(line.endswith(b" 0") for line in lines if line.startswith(b"orrery_rocksdb_running_"))

    for _ in range(2):  # One compaction may be about to follow another.
        time.sleep(0.5)
        wait_for("the compactions end", FILL_SECONDS, is_idle)


def warmup_of(seconds: float) -> float:
    return min(2, seconds / 4)


def write_then_read(target: str, where: list[object], names: tuple[str, str], keys: int, seconds: float) -> Figures:
    figures = {}
    for name, operation in zip(names, ("put", "get"), strict=True):
        result = orrery_load(target, where, operation, CLIENTS, keys, LARGE_VALUE_BYTES, seconds, warmup_of(seconds))
        figures[name] = {figure: result[figure] for figure in ("per_second", "worst_second", "p99_us", "p999_us", "errors")}
        say(f"  {name}: {result['per_second']:.0f} a second, {result['errors']} errors {result['first_error']}")
    return figures


def large(arguments: argparse.Namespace) -> None:
    keys, seconds = arguments.megabytes * 1_000_000 // LARGE_VALUE_BYTES, arguments.seconds
    cache_mib = max(1, keys * LARGE_VALUE_BYTES // DATA_PER_CACHE >> 20)
    cache = f"block_cache_bytes = {cache_mib << 20}"

    def of_redis(server: redis_load.Server) -> Figures:
        return write_then_read("redis", ["--port", server.port], ("set", "redis-get"), keys, seconds)

    def of_orrery(orrery: pathlib.Path) -> Figures:
        with stores(orrery, 3, f"raw_split_keys = {split_keys(bench_key, keys, REGIONS)}", cache) as cluster:
            fill_raw(cluster, keys)
            await_compactions(cluster)
            figures = write_then_read("orrery", ["--config", cluster.config], ("put", "get"), keys, seconds)
        with stores(orrery, 3, f"split_keys = {split_keys(bench_key, keys, REGIONS, 'redis/00/')}", cache) as cluster:
            fill_redis(redis_load.store_of(cluster, redis_load.LEADER).port, bench_key, keys, LARGE_VALUE_BYTES)
            await_compactions(cluster)
            return figures | of_redis(redis_load.store_of(cluster, redis_load.LEADER))

    def figures_of(system: str) -> Figures:
        say(system)
        if system == ETCD:
            with Etcd() as etcd:
                fill_etcd(etcd, keys)
                return write_then_read("etcd", etcd.where(), ("put", "get"), keys, seconds)
        if system == redis_load.KVROCKS:
            options = ["--rocksdb.block_cache_size", cache_mib, "--rocksdb.compression", "no"]
            with redis_load.serving(system, options=options) as server:
                fill_redis(server.port, bench_key, keys, LARGE_VALUE_BYTES)
                return of_redis(server)
        return of_orrery(programs[system])

    section("building")
    build("release", "orrery", "orrery_load")
    programs = {NEW: program("orrery"), OLD: release_program()}
    if not redis_load.KVROCKS_PROGRAM:
        say("Kvrocks is left out: put it on the PATH, or name it in KVROCKS")
    systems = [*programs, ETCD, *([redis_load.KVROCKS] if redis_load.KVROCKS_PROGRAM else [])]
    rounds, medians = in_turns(arguments.rounds, systems, figures_of)
    section(f"{keys} values of {LARGE_VALUE_BYTES} bytes in {REGIONS} regions, {cache_mib} MiB of block cache, "
            f"{CLIENTS} clients for {seconds:g} s, every write synced, {CPUS} CPUs for clients and servers")
    say(table(["medians", "a second", "worst second", "p99 ms", "p99.9 ms", "errors"],
              [[f"{words}, {system}", f"{row['per_second']:,.0f}", f"{row['worst_second']:,.0f}", f"{row['p99_us'] / 1000:.1f}",
                f"{row['p999_us'] / 1000:.1f}", f"{row['errors']:.0f}"]
               for name, words in LOADS.items() for system in systems if (row := medians[system].get(name))]))
    write_result("large", {"command": command_of("large", arguments), "medians": medians, "rounds": rounds})


def command_of(part: str, arguments: argparse.Namespace) -> str:
    return f"ci/bench {part} --seconds {arguments.seconds:g} --rounds {arguments.rounds} --megabytes {arguments.megabytes}"


def redis_rate(cluster: StoreProcesses, load: str, seconds: float) -> float:
    server = redis_load.store_of(cluster, redis_load.LEADER)
    return redis_load.measure(server, f"-c {CLIENTS} {load}", seconds, calibration=4096)["per_second"]


def native_writes(cluster: StoreProcesses, mix: str, seconds: float, keys: int = WARM_KEYS, value_bytes: int = 256) -> Any:
    result = orrery_bench(cluster, mix, CLIENTS, keys, value_bytes, seconds, warmup_of(seconds))
    if not result["put"]["count"]:
        raise Failure(f"orrery bench {mix}: nothing succeeded")
    return result["put"]


def beyond_the_cache(orrery: pathlib.Path, arguments: argparse.Namespace) -> dict[str, float]:
    data_bytes = arguments.megabytes * 1_000_000
    keys = data_bytes // COLD_ROW_BYTES
    with stores(orrery, 1, storage="\n".join(f"{key} = {data_bytes // share}" for key, share in COLD_SHARES.items())) as cluster:
        cluster.await_serving(1)
        fill_redis(cluster.redis_port(1), redis_benchmark_key, keys, COLD_VALUE_BYTES)
        figures = {}
        for words, load in COLD_LOADS.items():
            await_compactions(cluster)
            figures[words] = redis_rate(cluster, f"-r {keys} -d {COLD_VALUE_BYTES} {load}", arguments.seconds)
        return figures


def many_regions(orrery: pathlib.Path, arguments: argparse.Namespace) -> dict[str, float]:
    borders = split_keys(bench_key, WARM_KEYS, REGIONS)
    with stores(orrery, 3, f"raw_split_keys = {borders}\nsplit_keys = {borders}") as cluster:
        return {f"{REGIONS} regions: {words}": native_writes(cluster, mix, arguments.seconds)["per_second"]
                for words, mix in (("put", "put"), ("commit of ten keys", "txn-put10"))}


def clients_at_all_stores(orrery: pathlib.Path, arguments: argparse.Namespace) -> dict[str, float]:
    """Two of three commands are forwarded, and the block cache holds a quarter of the data."""
    borders = split_keys(bench_key, WARM_KEYS, REGIONS, "redis/00/")
    cache = f"block_cache_bytes = {WARM_KEYS * LARGE_VALUE_BYTES // DATA_PER_CACHE}"
    with stores(orrery, 3, f"split_keys = {borders}", cache) as cluster:
        servers = [redis_load.awaited(cluster.redis_port(store), cluster.pids()) for store in cluster.stores]
        fill_redis(servers[0].port, bench_key, WARM_KEYS, LARGE_VALUE_BYTES)
        await_compactions(cluster)

        def rate(operation: str) -> float:
            def at_store(server: redis_load.Server) -> float:
                return float(orrery_load("redis", ["--port", server.port], operation, CLIENTS // len(servers), WARM_KEYS,
                                         LARGE_VALUE_BYTES, arguments.seconds, warmup_of(arguments.seconds))["per_second"])

            with ThreadPoolExecutor() as pool:
                return sum(pool.map(at_store, servers))

        return {f"{REGIONS} regions, clients at all stores: {words} of 1 kB": rate(operation)
                for words, operation in (("GET", "get"), ("SET", "put"))}


def one_region(orrery: pathlib.Path, arguments: argparse.Namespace) -> dict[str, float]:
    with stores(orrery, 3) as cluster:
        def native_rate(operation: str, clients: int) -> float:
            return float(orrery_load("orrery", ["--config", cluster.config], operation, clients, WARM_KEYS, 256,
                                     arguments.seconds, warmup_of(arguments.seconds))["per_second"])

        return {"Put in one region": native_writes(cluster, "put", arguments.seconds)["per_second"],
                "Get in one region": native_rate("get", CLIENTS),
                "Put, one client": native_rate("put", 1),
                "SET": redis_rate(cluster, f"-r {WARM_KEYS} -d 100 -t set", arguments.seconds),
                "HSET": redis_rate(cluster, f"-r {WARM_KEYS} hset h:__rand_int__ f v", arguments.seconds)}


def pipelined_reads(orrery: pathlib.Path, arguments: argparse.Namespace) -> dict[str, float]:
    """On one store, so that both programs have all leaders in one place."""
    borders = split_keys(redis_benchmark_key, PIPELINED_KEYS, PIPELINED_REGIONS, "redis/00/")
    with stores(orrery, 1, f"split_keys = {borders}") as cluster:
        cluster.await_serving(1)
        fill_redis(cluster.redis_port(1), redis_benchmark_key, PIPELINED_KEYS, 100)
        return {f"GET in pipelines of 16, {PIPELINED_REGIONS} regions":
                redis_rate(cluster, f"-r {PIPELINED_KEYS} -P 16 -t get", arguments.seconds)}


def long_writes(orrery: pathlib.Path, arguments: argparse.Namespace) -> dict[str, float]:
    seconds = TAIL_RUNS * arguments.seconds
    with stores(orrery, 3) as cluster:
        puts = native_writes(cluster, "put", seconds, TAIL_KEYS, LARGE_VALUE_BYTES)
    return {f"Put of 1 kB for {seconds:g} s": puts["per_second"], "Their p99.9, us": puts["p999_us"]}


def ratios(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    programs = {NEW: program("orrery"), OLD: release_program()}
    rounds: dict[str, object] = {}
    medians: dict[str, dict[str, float]] = {NEW: {}, OLD: {}}
    # Each group has its own rounds, so that the two figures of a ratio are taken close together.
    for group in (beyond_the_cache, many_regions, clients_at_all_stores, one_region, pipelined_reads, long_writes):
        def figures_of(system: str, measure: Group = group) -> dict[str, float]:
            figures = measure(programs[system], arguments)
            say(f"  {system}: " + "; ".join(f"{words} {figure:,.0f}" for words, figure in figures.items()))
            return figures

        rounds[group.__name__], of_group = in_turns(arguments.rounds, programs, figures_of)
        for system in programs:
            medians[system] |= of_group[system]
    section(f"a second, {CLIENTS} clients, every write synced, {CPUS} CPUs for clients and servers")
    say(table(["medians", NEW, OLD, "ratio"],
              [[words, f"{new:,.0f}", f"{medians[OLD][words]:,.0f}", f"{new / medians[OLD][words]:.2f}x"]
               for words, new in medians[NEW].items()]))
    write_result("ratios", {"command": command_of("ratios", arguments), "medians": medians, "rounds": rounds})
