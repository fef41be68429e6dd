"""Part of ci/bench: three replicas of ours against one Redis that syncs each write, by redis-benchmark, in turns."""

import csv
import shutil
import statistics
import subprocess

import resp
from clusters import DevCluster
from common import BUILD, CPUS, build, fresh_folder, free_ports, must, say, section, start, stop, table, wait_for, write_result

FOLDER = BUILD / "bench"
CLIENTS = (64, 512)
PIPELINES = (1, 16)
KEYS = 100000
CALIBRATION = 4000  # Commands that tell how many take as long as wanted.


class Redis:
    """It acknowledges what is on the disk, as we do, but has no replicas."""
    name = "redis"

    def __enter__(self):
        self.folder = fresh_folder(FOLDER / "redis")
        self.port = free_ports(1)
        self.process = start(["redis-server", "--port", self.port, "--dir", self.folder, "--appendonly", "yes", "--appendfsync",
                              "always", "--save", "", "--daemonize", "no"], stdout=subprocess.DEVNULL, stderr=subprocess.STDOUT)
        await_pong(self.port)
        return self

    def __exit__(self, *_):
        stop(self.process)
        shutil.rmtree(self.folder, ignore_errors=True)


class Orrery:
    """All clients ask one of the three stores."""
    name = "orrery"

    def __enter__(self):
        self.cluster = DevCluster(fresh_folder(FOLDER / "orrery-redis"), redis=True)
        self.cluster.__enter__()
        self.cluster.await_regions()
        self.port = self.cluster.redis_port(1)
        await_pong(self.port)
        return self

    def __exit__(self, *details):
        self.cluster.__exit__(*details)
        shutil.rmtree(self.cluster.folder, ignore_errors=True)


def await_pong(port):
    wait_for(f"an answer at port {port}", 60, lambda: resp.answers(port))


def run(system, operation, clients, pipeline, commands):
    output = must(["redis-benchmark", "-p", system.port, "-t", operation, "-c", clients, "-P", pipeline, "-n", commands, "-r", KEYS,
                   "--csv"], f"redis-benchmark {operation} on {system.name}", timeout=300)
    row = list(csv.DictReader(output.strip().splitlines()[-2:]))[0]
    return {"per_second": float(row["rps"]), "p50_ms": float(row["p50_latency_ms"]), "p99_ms": float(row["p99_latency_ms"])}


def measure(system, figures, seconds):
    for pipeline in PIPELINES:
        for clients in CLIENTS:
            for operation in ("set", "get"):
                few = max(CALIBRATION, 2 * clients * pipeline)
                rate = run(system, operation, clients, pipeline, few)["per_second"]
                result = run(system, operation, clients, pipeline, max(few, int(rate * seconds)))
                point = f"{operation}/{clients}/{pipeline}"
                figures.setdefault(f"{system.name}/{point}", []).append(result)
                say(f"  {system.name + '/' + point:24} {result['per_second']:9.0f}/s  p50 {result['p50_ms']:8.2f} ms  p99 "
                    f"{result['p99_ms']:8.2f} ms")


def against_redis(arguments):
    section("building")
    build("release", "orrery")
    version = must(["redis-server", "--version"], "redis-server --version").split("v=")[1].split()[0]
    figures = {}
    for number in range(arguments.rounds):
        section(f"round {number + 1} of {arguments.rounds}")
        for make in (Orrery, Redis) if number % 2 else (Redis, Orrery):
            with make() as system:
                measure(system, figures, arguments.seconds)
    medians = {point: {name: statistics.median(row[name] for row in rows) for name in rows[0]} for point, rows in figures.items()}
    section(f"three replicas against one Redis {version} with appendfsync always, {CPUS} CPUs for clients and servers")
    rows = []
    for pipeline in PIPELINES:
        for operation in ("set", "get"):
            for clients in CLIENTS:
                point = f"{operation}/{clients}/{pipeline}"
                ours, theirs = medians[f"orrery/{point}"], medians[f"redis/{point}"]
                rows.append([f"{operation.upper()}, {clients} clients" + (f", pipelines of {pipeline}" if pipeline > 1 else ""),
                             f"{ours['per_second']:.0f}", f"{theirs['per_second']:.0f}", f"{ours['per_second'] / theirs['per_second']:.2f}x",
                             f"{ours['p99_ms']:.1f}", f"{theirs['p99_ms']:.1f}"])
    say(table(["a second (medians)", "orrery", "redis", "ratio", "p99 ms", "redis"], rows))
    write_result("redis", {"command": f"ci/bench redis --seconds {arguments.seconds:g} --rounds {arguments.rounds}", "redis": version,
                           "keys": KEYS, "medians": medians, "rounds": figures})
