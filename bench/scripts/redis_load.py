"""The servers of the Redis protocol that ci/bench compares, and the one way in which it measures a command."""

import contextlib
import csv
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import resp
from clusters import Cluster
from common import free_ports, fresh_folder, must, program, start, stop, wait_for
from cpu_meter import cpu_seconds
from measuring import FOLDER, new_cluster

# Clients reach a cluster at its first store, at the leader of the Redis keys, or at a store that forwards to that leader.
CLUSTER, LEADER, FOLLOWER = "three stores", "at the leader", "at another store"
SINGLE, REDIS, KVROCKS = "orrery redis", "Redis", "Kvrocks"
KVROCKS_PROGRAM = os.environ.get("KVROCKS") or shutil.which("kvrocks")
PEERS = [REDIS, KVROCKS] if KVROCKS_PROGRAM else [REDIS]


class Server(NamedTuple):
    port: int
    pids: list[int]


def awaited(port: int, pids: list[int]) -> Server:
    wait_for(f"an answer at port {port}", 60, lambda: resp.answers(port))
    return Server(port, pids)


def store_of(cluster: Cluster, place: str) -> Server:
    leader = int(cluster.ctl("region", "list")[-1]["leader"])
    return awaited(cluster.redis_port({CLUSTER: 1, LEADER: leader, FOLLOWER: leader % 3 + 1}[place]), cluster.pids())


@contextlib.contextmanager
def serving(system: str, orrery: pathlib.Path | None = None, options: Sequence[object] = ()) -> Iterator[Server]:
    """A fresh server that syncs every write. A cluster runs `orrery`, or else this build; other servers get `options`."""
    if system in (CLUSTER, LEADER, FOLLOWER):
        with new_cluster("redis", redis=True, orrery=orrery) as cluster:
            yield store_of(cluster, system)
        return
    commands: dict[str, list[object]] = {
        SINGLE: [program("orrery"), "redis"],
        REDIS: ["redis-server", "--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always", "--save", ""],
        KVROCKS: [KVROCKS_PROGRAM, "--bind", "127.0.0.1", "--rocksdb.write_options.sync", "yes"]}
    folder, port = fresh_folder(FOLDER / "redis"), free_ports(1)
    process = start([*commands[system], *options, "--port", port, "--dir", folder],
                    stdout=subprocess.DEVNULL, stderr=subprocess.STDOUT)
    try:
        yield awaited(port, [process.pid])
    finally:
        stop(process)
        shutil.rmtree(folder, ignore_errors=True)


def measure(server: Server, load: str, seconds: float, calibration: int) -> dict[str, float]:
    """`load` holds arguments of redis-benchmark. A first run of `calibration` commands tells how many fill the seconds."""
    def run(commands: int) -> dict[str, float]:
        before = cpu_seconds(server.pids)
        output = must(["redis-benchmark", "-p", server.port, "-n", commands, "--csv", *load.split()], f"redis-benchmark {load}",
                      timeout=300)
        row = next(csv.DictReader(output.strip().splitlines()[-2:]))
        return {"per_second": float(row["rps"]), "p50_ms": float(row["p50_latency_ms"]), "p99_ms": float(row["p99_latency_ms"]),
                "cpu_us": (cpu_seconds(server.pids) - before) / commands * 1e6}

    return run(max(calibration, int(run(calibration)["per_second"] * seconds)))
