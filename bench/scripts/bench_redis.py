"""Part of ci/bench: three replicas of ours against one Redis that syncs each write, by redis-benchmark, in turns."""

import redis_load
from common import CPUS, build, must, say, section, table, write_result
from measuring import in_turns

SYSTEMS = {"redis": redis_load.REDIS, "orrery": redis_load.CLUSTER}
CLIENTS = (64, 512)
PIPELINES = (1, 16)
KEYS = 100000
CALIBRATION = 4000  # Commands that tell how many take as long as wanted.


def measure(system, seconds):
    with redis_load.serving(SYSTEMS[system]) as server:
        return {f"{operation}/{clients}/{pipeline}": redis_load.measure(
                    server, f"-t {operation} -c {clients} -P {pipeline} -r {KEYS}", seconds, max(CALIBRATION, 2 * clients * pipeline))
                for pipeline in PIPELINES for clients in CLIENTS for operation in ("set", "get")}


def against_redis(arguments):
    section("building")
    build("release", "orrery")
    version = must(["redis-server", "--version"], "redis-server --version").split("v=")[1].split()[0]
    figures, medians = in_turns(arguments.rounds, SYSTEMS, lambda system: measure(system, arguments.seconds))
    section(f"three replicas against one Redis {version} with appendfsync always, {CPUS} CPUs for clients and servers")
    rows = []
    for pipeline in PIPELINES:
        for operation in ("set", "get"):
            for clients in CLIENTS:
                point = f"{operation}/{clients}/{pipeline}"
                ours, theirs = medians["orrery"][point], medians["redis"][point]
                rows.append([f"{operation.upper()}, {clients} clients" + (f", pipelines of {pipeline}" if pipeline > 1 else ""),
                             f"{ours['per_second']:.0f}", f"{theirs['per_second']:.0f}", f"{ours['per_second'] / theirs['per_second']:.2f}x",
                             f"{ours['p99_ms']:.1f}", f"{theirs['p99_ms']:.1f}"])
    say(table(["a second (medians)", "orrery", "redis", "ratio", "p99 ms", "redis"], rows))
    write_result("redis", {"command": f"ci/bench redis --seconds {arguments.seconds:g} --rounds {arguments.rounds}", "redis": version,
                           "keys": KEYS, "medians": medians, "rounds": figures})
