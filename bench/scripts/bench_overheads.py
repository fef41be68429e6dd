"""A part of ci/bench: what transactions and many regions cost, against raw requests to one region."""

import argparse
import pathlib
import re
import statistics

from clusters import Cluster, DevCluster
from common import CPUS, Failure, build, must, say, section, table, write_result
from cpu_meter import CpuMeter
from measuring import median_of, new_cluster, orrery_bench

WARMUP_SECONDS = 2.0
KEYS = 100000
REGIONS = 100
VALUE_BYTES = 256
# Writes come first, so that the reads find their keys.
LOADS = [("put", 64), ("get", 64), ("put", 256), ("txn-put", 64), ("txn-get", 64), ("txn-put", 256)]
RATIOS = [("server CPU of a one-key commit, against a raw put", "cpu_us", "txn-put/64", "put/64"),
          ("server CPU of a transactional get, against a raw get", "cpu_us", "txn-get/64", "get/64"),
          ("p99 of one-key commits, against raw puts, 256 clients", "p99_us", "txn-put/256", "put/256"),
          (f"puts a second over {REGIONS} regions, against one", "per_second", "put/256/regions", "put/256")]


def written_bytes(cluster: Cluster) -> float:
    """What a store has handed to the disk, on average. A page that is synced twice counts twice."""
    counters = (pathlib.Path(f"/proc/{pid}/io").read_text() for pid in cluster.pids())
    return statistics.mean(int(re.findall(r"^write_bytes: (\d+)", text, re.MULTILINE)[0]) for text in counters)


def measure(cluster: Cluster, mix: str, clients: int, seconds: float, keys: int = KEYS,
            size: int = VALUE_BYTES) -> dict[str, float]:
    written = written_bytes(cluster)
    meter = CpuMeter(cluster.pids(), seconds, WARMUP_SECONDS)
    result = orrery_bench(cluster, mix, clients, keys, size, seconds, WARMUP_SECONDS)
    figures = result["get" if mix.endswith("get") else "put"]
    value_bytes = figures["per_second"] * (WARMUP_SECONDS + seconds) * size
    return {"per_second": figures["per_second"], "p50_us": figures["p50_us"], "p99_us": figures["p99_us"],
            "errors": result["errors"], "cpu_us": meter.result() / figures["per_second"] * 1e6,
            "written_per_byte": (written_bytes(cluster) - written) / value_bytes}


def split_evenly(cluster: DevCluster) -> None:
    keys = must([cluster.orrery, "kv", "scan", "--keys-only", "--config", cluster.config], "kv scan", timeout=120).split()
    if len(keys) < REGIONS:
        raise Failure(f"the puts have left only {len(keys)} keys")
    borders = [keys[len(keys) * part // REGIONS] for part in range(1, REGIONS)]
    cluster.ctl_text("region", "split", *(word for key in borders for word in ("--key", key)))
    cluster.await_regions()


def one_round(seconds: float) -> dict[str, dict[str, float]]:
    with new_cluster("overheads") as cluster:
        figures = {f"{mix}/{clients}": measure(cluster, mix, clients, seconds) for mix, clients in LOADS}
        split_evenly(cluster)
        figures["put/256/regions"] = measure(cluster, "put", 256, seconds)
    return figures


def overheads(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    section(f"three stores, {KEYS} keys, {VALUE_BYTES}-byte values, {CPUS} CPUs for clients and servers")
    rounds = [one_round(arguments.seconds) for _ in range(arguments.rounds)]
    medians = median_of(rounds)
    say(table(["load/clients (medians)", "a second", "p99 us", "server CPU us", "written per byte and store", "errors"],
              [[load, f"{row['per_second']:.0f}", f"{row['p99_us']:.0f}", f"{row['cpu_us']:.1f}",
                f"{row['written_per_byte']:.1f}", f"{row['errors']:.0f}"] for load, row in medians.items()]))
    ratios = {words: medians[load][name] / medians[base][name] for words, name, load, base in RATIOS}
    say("\n" + table(["ratio", ""], [[words, f"{ratio:.2f}x"] for words, ratio in ratios.items()]))
    write_result("overheads", {"command": f"ci/bench overheads --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                               "medians": medians, "ratios": ratios, "rounds": rounds})
