"""A part of ci/bench: Redis commands and BullMQ on three stores, against the last release, Kvrocks and Redis, in turns."""

import argparse
import contextlib
import csv
import os
import pathlib
import shutil
import statistics
from collections.abc import Iterator

import bench_jobs
import bench_peers
from bench_redis import FOLDER, await_pong
from clusters import DevCluster
from common import BUILD, CPUS, build, fresh_folder, must, program, say, section, table, write_result
from cpu_meter import cpu_seconds
from nightly.upgrade import LAST_RELEASE, build_release
from redis_apps import JOB_PROGRAMS, Libraries, Unavailable

CALIBRATION_COMMANDS = 2048
SCRIPT = "for i = 1, 10 do redis.call('GET', KEYS[1] .. i) end return redis.call('INCR', KEYS[1])"
# Arguments of redis-benchmark; {sha} is that of SCRIPT.
LOADS = {"SET": "-c 64 -t set", "GET": "-c 64 -t get", "GET, pipelines of 16": "-c 64 -t get -P 16",
         "HSET": "-c 64 hset h:__rand_int__ f v", "script: ten reads, one write": "-c 16 evalsha {sha} 1 s:__rand_int__",
         "GET, one client": "-c 1 -t get"}
BULLMQ = "BullMQ jobs"
LEADER, FOLLOWER, OLD = "at the leader", "at another store", LAST_RELEASE

Figures = dict[str, dict[str, float]]


def release_program() -> pathlib.Path:
    """As it was shipped, unless ORRERY_RELEASE names one that is built already."""
    if os.environ.get("ORRERY_RELEASE"):
        return pathlib.Path(os.environ["ORRERY_RELEASE"])
    return build_release(LAST_RELEASE)


def redis_leader(cluster: DevCluster) -> int:
    """The store that leads the transactional keys of a new cluster."""
    return int(cluster.ctl("region", "list")[-1]["leader"])


@contextlib.contextmanager
def serving(system: str, old: pathlib.Path) -> Iterator[tuple[int, list[int]]]:
    """The port and the processes of a fresh server."""
    if system in (bench_peers.KVROCKS, bench_peers.REDIS):
        with bench_peers.serving(system) as served:
            yield served
        return
    folder = fresh_folder(FOLDER / "release")
    try:
        with DevCluster(folder, redis=True, orrery=old if system == OLD else program("orrery")) as cluster:
            cluster.await_regions()
            leader = redis_leader(cluster)
            port = cluster.redis_port(leader % 3 + 1 if system == FOLLOWER else leader)
            await_pong(port)
            yield port, cluster.pids()
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def per_second(port: int, load: str, commands: int) -> float:
    output = must(["redis-benchmark", "-p", port, "-r", 10000, "-d", 100, "-n", commands, "--csv", *load.split()],
                  f"redis-benchmark {load}", timeout=300)
    return float(next(csv.DictReader(output.strip().splitlines()[-2:]))["rps"])


def measure(port: int, pids: list[int], seconds: float, libraries: Libraries | None) -> Figures:
    sha = must(["redis-cli", "-p", port, "script", "load", SCRIPT], "SCRIPT LOAD").strip()
    figures = {}
    for name, pattern in LOADS.items():
        load = pattern.format(sha=sha)
        commands = max(CALIBRATION_COMMANDS, int(per_second(port, load, CALIBRATION_COMMANDS) * seconds))
        before = cpu_seconds(pids)
        rate = per_second(port, load, commands)
        figures[name] = {"per_second": rate, "cpu_us": (cpu_seconds(pids) - before) / commands * 1e6}
    if libraries is not None:
        jobs = int(seconds * bench_jobs.JOBS_PER_SECOND)
        before = cpu_seconds(pids)
        rate = bench_jobs.measure(libraries, "BullMQ", port, jobs)
        figures[BULLMQ] = {"per_second": rate, "cpu_us": (cpu_seconds(pids) - before) / jobs * 1e6}
    return figures


def against_release(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    old = release_program()
    libraries: Libraries | None = Libraries(BUILD / "clients")
    try:
        Libraries(BUILD / "clients").command(JOB_PROGRAMS["BullMQ"])
    except Unavailable as reason:
        say(f"BullMQ is left out: {reason}")
        libraries = None
    peers = [bench_peers.REDIS] + ([bench_peers.KVROCKS] if bench_peers.kvrocks_program() else [])
    systems = [LEADER, FOLLOWER, OLD, *peers]
    rounds: list[dict[str, Figures]] = []
    for number in range(arguments.rounds):
        section(f"round {number + 1} of {arguments.rounds}")
        rounds.append({})
        for system in systems[::-1] if number % 2 else systems:
            with serving(system, old) as (port, pids):
                rounds[-1][system] = measure(port, pids, arguments.seconds, None if system == bench_peers.KVROCKS else libraries)
    medians = {system: {load: {name: statistics.median(each[system][load][name] for each in rounds) for name in figures}
                        for load, figures in rounds[0][system].items()} for system in systems}

    def cell(system: str, load: str) -> str:
        return "{per_second:.0f} ({cpu_us:.0f})".format(**medians[system][load]) if load in medians[system] else ""

    def ratio(system: str, load: str) -> str:
        if load not in medians[system]:
            return ""
        return f"{medians[LEADER][load]['per_second'] / medians[system][load]['per_second']:.2f}x"

    section(f"a second (server CPU us), three replicas, every write synced, {CPUS} CPUs for clients and servers")
    say(table(["medians", *systems, *(f"leader / {system}" for system in systems[2:])],
              [[load, *(cell(system, load) for system in systems), *(ratio(system, load) for system in systems[2:])]
               for load in medians[LEADER]]))
    write_result("release", {"command": f"ci/bench release --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                             "medians": medians, "rounds": rounds})
