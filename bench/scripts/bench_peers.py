"""Two parts of ci/bench: Redis commands on Orrery beside Redis and Kvrocks, and beside the last release, every write synced."""

import argparse
from collections.abc import Callable

import bench_jobs
from common import BUILD, CPUS, build, must, say, section, table, write_result
from measuring import in_turns, release_program
from nightly.upgrade import LAST_RELEASE
from redis_apps import JOB_PROGRAMS, Libraries, Unavailable
from redis_load import CLUSTER, FOLLOWER, KVROCKS, LEADER, PEERS, REDIS, SINGLE, measure, serving

# The loads are arguments of redis-benchmark; {sha} is that of SCRIPT.
PEER_LOADS = {"SET": "-t set", "GET": "-t get", "SET, pipelines of 16": "-t set -P 16", "GET, pipelines of 16": "-t get -P 16",
              "HSET on many hashes": "hset h:__rand_int__ f v", "LPUSH on one list": "-t lpush", "ZADD on one set": "-t zadd"}
RELEASE_LOADS = {"SET": "-c 64 -t set", "GET": "-c 64 -t get", "GET, pipelines of 16": "-c 64 -t get -P 16",
                 "HSET": "-c 64 hset h:__rand_int__ f v", "script: ten reads, one write": "-c 16 evalsha {sha} 1 s:__rand_int__",
                 "GET, one client": "-c 1 -t get"}
SCRIPT = "for i = 1, 10 do redis.call('GET', KEYS[1] .. i) end return redis.call('INCR', KEYS[1])"

Figures = dict[str, dict[str, float]]


def compare(part: str, arguments: argparse.Namespace, systems: list[str], figures_of: Callable[[str], Figures],
            ratios: dict[str, tuple[str, str]]) -> None:
    """`ratios` has the heading of each further column, with the two systems whose rates it divides."""
    rounds, medians = in_turns(arguments.rounds, systems, figures_of)
    section(f"a second (server CPU us), every write synced, {CPUS} CPUs for clients and servers")
    rows = []
    for load in medians[systems[0]]:
        of = {system: medians[system].get(load) for system in systems}
        rows.append([load, *("{per_second:.0f} ({cpu_us:.0f})".format(**row) if row else "" for row in of.values()),
                     *(f"{of[ours]['per_second'] / of[theirs]['per_second']:.2f}x" if of[theirs] else ""
                       for ours, theirs in ratios.values())])
    say(table(["medians", *systems, *ratios], rows))
    write_result(part, {"command": f"ci/bench {part} --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                        "medians": medians, "rounds": rounds})


def peers(arguments: argparse.Namespace) -> None:
    def figures_of(system: str) -> Figures:
        with serving(system) as server:
            return {name: measure(server, f"-c 64 -r 100000 -d 100 {load}", arguments.seconds, calibration=4096)
                    for name, load in PEER_LOADS.items()}

    section("building")
    build("release", "orrery")
    if KVROCKS not in PEERS:
        say("without Kvrocks: put it on the PATH, or name it in KVROCKS")
    compare("peers", arguments, [CLUSTER, SINGLE, *PEERS], figures_of,
            {" / ".join(pair): pair for pair in ((CLUSTER, KVROCKS), (SINGLE, REDIS)) if pair[1] in PEERS})


def against_release(arguments: argparse.Namespace) -> None:
    def figures_of(system: str) -> Figures:
        with serving(LEADER, old) if system == LAST_RELEASE else serving(system) as server:
            sha = must(["redis-cli", "-p", server.port, "script", "load", SCRIPT], "SCRIPT LOAD").strip()
            figures = {name: measure(server, f"-r 10000 -d 100 {load.format(sha=sha)}", arguments.seconds, calibration=2048)
                       for name, load in RELEASE_LOADS.items()}
            if has_bullmq and system != KVROCKS:
                jobs = int(arguments.seconds * bench_jobs.JOBS_PER_SECOND)
                figures["BullMQ jobs"] = bench_jobs.measure(libraries, "BullMQ", server, jobs)
            return figures

    section("building")
    build("release", "orrery")
    old, libraries, has_bullmq = release_program(), Libraries(BUILD / "clients"), True
    try:
        libraries.command(JOB_PROGRAMS["BullMQ"])
    except Unavailable as reason:
        say(f"BullMQ is left out: {reason}")
        has_bullmq = False
    compare("release", arguments, [LEADER, FOLLOWER, LAST_RELEASE, *PEERS], figures_of,
            {f"leader / {other}": (LEADER, other) for other in (LAST_RELEASE, *PEERS)})
