"""A part of ci/bench: Redis commands on a cluster and on `orrery redis`, beside Redis and Kvrocks, every write synced."""

import argparse
import contextlib
import csv
import os
import shutil
import statistics
import subprocess
from collections.abc import Iterator

from bench_redis import await_pong
from clusters import DevCluster
from common import (
    BUILD,
    CPUS,
    build,
    free_ports,
    fresh_folder,
    must,
    program,
    say,
    section,
    start,
    stop,
    table,
    write_result,
)
from cpu_meter import cpu_seconds

CLIENTS = 64
CALIBRATION_COMMANDS = 4096
LOADS = {"SET": "-t set", "GET": "-t get", "SET, pipelines of 16": "-t set -P 16", "GET, pipelines of 16": "-t get -P 16",
         "HSET on many hashes": "hset h:__rand_int__ f v", "LPUSH on one list": "-t lpush", "ZADD on one set": "-t zadd"}
CLUSTER, SINGLE, REDIS, KVROCKS = "three stores", "orrery redis", "Redis", "Kvrocks"


def kvrocks_program() -> str | None:
    return os.environ.get("KVROCKS") or shutil.which("kvrocks")


@contextlib.contextmanager
def serving(system: str) -> Iterator[tuple[int, list[int]]]:
    """The port and the processes of a fresh server."""
    folder = fresh_folder(BUILD / "bench" / "peer")
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(shutil.rmtree, folder, ignore_errors=True)
        if system == CLUSTER:
            cluster = cleanup.enter_context(DevCluster(folder, redis=True))
            cluster.await_regions()
            port, pids = cluster.redis_port(1), cluster.pids()
        else:
            port = free_ports(1)
            commands: dict[str, list[object]] = {
                SINGLE: [program("orrery"), "redis"],
                REDIS: ["redis-server", "--bind", "127.0.0.1", "--appendonly", "yes", "--appendfsync", "always", "--save", ""],
                KVROCKS: [kvrocks_program(), "--bind", "127.0.0.1", "--rocksdb.write_options.sync", "yes"]}
            process = start([*commands[system], "--port", port, "--dir", folder], stdout=subprocess.DEVNULL,
                            stderr=subprocess.STDOUT)
            cleanup.callback(stop, process)
            pids = [process.pid]
        await_pong(port)
        yield port, pids


def per_second(port: int, load: str, commands: int) -> float:
    output = must(["redis-benchmark", "-p", port, "-c", CLIENTS, "-r", 100000, "-d", 100, "-n", commands, "--csv",
                   *LOADS[load].split()], f"redis-benchmark, {load}", timeout=300)
    return float(next(csv.DictReader(output.strip().splitlines()[-2:]))["rps"])


def measure(system: str, seconds: float) -> dict[str, dict[str, float]]:
    figures = {}
    with serving(system) as (port, pids):
        for load in LOADS:
            commands = max(CALIBRATION_COMMANDS, int(per_second(port, load, CALIBRATION_COMMANDS) * seconds))
            before = cpu_seconds(pids)
            rate = per_second(port, load, commands)
            figures[load] = {"per_second": rate, "cpu_us": (cpu_seconds(pids) - before) / commands * 1e6}
    return figures


def peers(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    systems = [CLUSTER, SINGLE, REDIS] + ([KVROCKS] if kvrocks_program() else [])
    if KVROCKS not in systems:
        say("without Kvrocks: put it on the PATH, or name it in KVROCKS")
    rounds = []
    for number in range(arguments.rounds):
        section(f"round {number + 1} of {arguments.rounds}")
        rounds.append({system: measure(system, arguments.seconds) for system in (systems[::-1] if number % 2 else systems)})
    medians = {system: {load: {name: statistics.median(each[system][load][name] for each in rounds)
                               for name in ("per_second", "cpu_us")} for load in LOADS} for system in systems}
    pairs = [pair for pair in ((CLUSTER, KVROCKS), (SINGLE, REDIS)) if pair[1] in systems]
    section(f"commands a second (server CPU us), {CLIENTS} clients, {CPUS} CPUs for clients and servers")
    say(table(["medians", *systems, *(f"{ours} / {theirs}" for ours, theirs in pairs)],
              [[load, *("{per_second:.0f} ({cpu_us:.0f})".format(**medians[system][load]) for system in systems),
                *(f"{medians[ours][load]['per_second'] / medians[theirs][load]['per_second']:.2f}x" for ours, theirs in pairs)]
               for load in LOADS]))
    write_result("peers", {"command": f"ci/bench peers --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                           "medians": medians, "rounds": rounds})
