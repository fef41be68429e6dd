"""ci/bench [PART ...]: what Orrery does on real processes and disks. Without a word: all.

page: the parts that docs/reference/performance.md shows, with the options that it names; rewrites its tables and its chart. Give it alone.
large: puts, gets, SET and GET of 1 kB over 100 regions, with four times as much data as block cache, beside the last release, etcd and
Kvrocks: the rate, the worst second and p99.9. By default --seconds 60 and --megabytes 500.
ratios: this build against the last release, beyond the cache, over many regions, with clients at all stores, in one region, and for
p99.9 over 12 times --seconds. By default --rounds 5, and --megabytes 100 beyond the cache.
restart: the time until a store serves again after kill -9 with a full journal.
transactions: point reads, commits of one and of ten keys, pessimistic updates, by our own client.
overheads: transactions against raw requests, and 100 regions against one.
tls: native clients on `orrery dev --secure` and on `orrery dev`, in turns.
encryption: native clients on stores with and without encryption at rest, in turns.
feed: what a change feed costs writers and idle regions, how late it is, and the age of the latest restorable moment.
backup: a backup of --megabytes of records against `tar | zstd`, its memory, clients' p99 beside a rate-limited one, and restore and
`kv load --ingest` against `kv load`. One round.
rebalance: what three stores with --megabytes write, and their peak on disk, when a fourth joins. One round; less data below
--seconds 5.
scaling: a store's CPU time and engine steps for each kind of read and of Redis command, with N and 10 N members, fresh and after
ten times as many have come and gone. N is 200 times --seconds.
peers: Redis commands on three stores and on `orrery redis`, beside Redis and, if it is on the PATH or named by KVROCKS, Kvrocks.
release: Redis commands and BullMQ on three stores, beside the last release (built anew, or named by ORRERY_RELEASE) and those peers.
writes: native writes, loads, scans and SET on three stores, beside the last release, etcd and Kvrocks; two shards against one; and a
chart of latency against throughput, if gnuplot is installed. About 2 minutes a round with --seconds 1.
cold: gets from the disk, with ten times as much data as the block cache holds.
ycsb: the workloads A to F of go-ycsb, raw and transactional, by TiKV's Go client. Needs Go.
grpc: a store's CPU time for a get, alone and in batches, in turns with nghttpd's for a file of as many bytes.
loop: the CPU time of the longest turn of a store's event loop, for each kind of load; 2 minutes a round.
values: bytes written to disk per byte put, with values of 64 KiB that lie with their keys or apart from them, in turns.
redis: SET and GET of redis-benchmark on three replicas and on one Redis that syncs each write, in turns. `--redis` is the same word.
jobs: jobs a second of BullMQ and Celery on the same two, with one producer and one worker. Needs Node.js.
timeouts: how long commands and stores take to give up, to refuse and to get past a failure, and the elections under 40 puts of
8 MiB. Fails if a figure is over its bound, so it needs an idle machine. One round of about 2 minutes.
viewer: the time until the page of `orrery-sim view` has painted a run of 200,000 events or more, in headless Chromium.
campaign: the time and memory of merging 64 shards with 100,000 seeds, and the size and the page of a history of 365 nights. One round;
fewer seeds and nights below --seconds 5.
seeds: the simulator's CPU time for 30 fixed seeds of the nightly mix. If ORRERY_OTHER_CHECKOUT names another built checkout, the two
run in turns, and their fingerprints must be equal.
etcd: Orrery against etcd, and against RocksDB alone. Three members of etcd and three stores of Orrery, in turns, on the
loopback and the same disk, both with fsync on, are driven by one load generator: 256-byte values, 64 and 512 clients, puts
and linearizable gets, closed loop; then both at one offered rate for the tail of the latencies. RocksDB's own group commit
with as many threads is the ceiling. Medians over several rounds; the order changes from round to round.

embedded: YCSB's workloads on a database within the process and on RocksDB alone, in turns, every write synced.

ORRERY_BENCH_SECONDS (measured per point, default 5) and ORRERY_BENCH_ROUNDS (default 3, of etcd and redis) bound the time: with these etcd
and redis take about 8 minutes each, values 3 and the others 3 together. Results go to
build/results/PART/COMMIT.json; those of etcd are in the folder bench.
"""

import argparse
import json
import os
import shutil
import statistics
import sys

import bench_backup
import bench_campaign
import bench_clients
import bench_cold
import bench_feed
import bench_grpc
import bench_jobs
import bench_large
import bench_loop
import bench_overheads
import bench_page
import bench_peers
import bench_protection
import bench_rebalance
import bench_redis
import bench_restart
import bench_scaling
import bench_seeds
import bench_timeouts
import bench_values
import bench_viewer
import bench_writes
from bench_etcd import Etcd
from clusters import DevCluster
from common import (CPUS, Failure, build, capture, choose, fresh_folder, must, program, run_main, say, section, table,
                    write_result)
from cpu_meter import CpuMeter
from measuring import FOLDER, orrery_load

VALUE_BYTES = 256
KEYS = 5000
CLIENTS = (64, 512)
WARMUP = 2.0
RATE_SHARE = 0.6  # Of etcd's own closed-loop throughput with 64 clients, in the first round.
RATE_CLIENTS = 64


# --- What is measured -------------------------------------------------------------------------------------------------

def load(target, where, operation, clients, seconds, rate=0):
    """One run of the generator."""
    return orrery_load(target, where, operation, clients, KEYS, VALUE_BYTES, seconds, WARMUP, rate)


# --- Systems ----------------------------------------------------------------------------------------------------------

class Orrery:
    """Three stores under `orrery dev`."""
    name = "orrery"

    def __init__(self):
        self.cluster = DevCluster(fresh_folder(FOLDER / "orrery"))

    def __enter__(self):
        self.cluster.__enter__()
        self.cluster.leader()
        return self

    def __exit__(self, *details):
        self.cluster.__exit__(*details)
        shutil.rmtree(self.cluster.folder, ignore_errors=True)

    def where(self):
        return ["--config", self.cluster.config]

    def pids(self):
        return self.cluster.pids()

    def fsyncs(self):
        """Syncs of the log since the start, of the leader and of all stores."""
        rows = self.cluster.ctl("status")
        counts = {row["store"]: row["counters"]["syncs"] for row in rows if "counters" in row}
        leader = next((row["store"] for row in rows if row.get("role") == "leader"), None)
        return counts.get(leader, 0), sum(counts.values())


# --- A round ----------------------------------------------------------------------------------------------------------

class Figures:
    """name -> list of values, one a round."""

    def __init__(self):
        self.values = {}

    def add(self, name, value):
        self.values.setdefault(name, []).append(value)

    def median(self, name):
        values = [value for value in self.values.get(name, []) if value is not None]
        return statistics.median(values) if values else None


def measure(system, figures, operation, clients, seconds, rate=0):
    meter = CpuMeter(system.pids(), seconds, WARMUP)
    before = system.fsyncs()
    result = load(system.name, system.where(), operation, clients, seconds, rate)
    after = system.fsyncs()
    point = f"{system.name}/{operation}/{clients}" + ("/rate" if rate else "")
    figures.add(f"{point}/per_second", result["per_second"])
    for quantile in ("p50_us", "p99_us"):
        figures.add(f"{point}/{quantile}", result[quantile])
    figures.add(f"{point}/cpu_us", meter.result() / result["per_second"] * 1e6)
    figures.add(f"{point}/errors", result["errors"])
    if rate:
        figures.add(f"{point}/offered", rate)
    if operation == "put" and before is not None:
        # Counters cover the warm-up too, in which puts come at about the same rate.
        puts = result["per_second"] * (seconds + WARMUP)
        figures.add(f"{point}/fsyncs_per_put_leader", (after[0] - before[0]) / puts)
        figures.add(f"{point}/fsyncs_per_put_all", (after[1] - before[1]) / puts)
    say(f"  {point:28} {result['per_second']:9.0f}/s  p50 {result['p50_us']:>7} us  p99 {result['p99_us']:>8} us  "
        f"CPU {figures.values[f'{point}/cpu_us'][-1]:7.1f} us/op"
        + (f"  {result['errors']} errors: {result['first_error']}" if result["errors"] else ""))


def run_system(make, figures, seconds, rates):
    with make() as system:
        for operation in ("put", "get"):
            for clients in CLIENTS:
                measure(system, figures, operation, clients, seconds)
        if not rates:  # etcd, which goes first, says what both can be offered.
            rates.update({operation: round(RATE_SHARE * figures.median(f"etcd/{operation}/{RATE_CLIENTS}/per_second"))
                          for operation in ("put", "get")})
        for operation in ("put", "get"):
            measure(system, figures, operation, RATE_CLIENTS, seconds, rates[operation])


def run_rocksdb(figures, seconds):
    for clients in CLIENTS:
        folder = fresh_folder(FOLDER / "rocksdb")
        result = load("rocksdb", ["--directory", folder], "put", clients, seconds)
        figures.add(f"rocksdb/put/{clients}/per_second", result["per_second"])
        figures.add(f"rocksdb/put/{clients}/p99_us", result["p99_us"])
        say(f"  rocksdb/put/{clients:<16} {result['per_second']:9.0f}/s  p99 {result['p99_us']:>8} us")
        shutil.rmtree(folder)


# --- Reporting --------------------------------------------------------------------------------------------------------

def ratio(a, b):
    return a / b if a is not None and b else None


def text(value, unit=""):
    if value is None:
        return "-"
    digits = 0 if abs(value) >= 100 else 2 if abs(value) >= 1 else 3
    return f"{value:.{digits}f}{unit}"


def ratios_of(figures):
    ratios = {}
    for operation in ("put", "get"):
        for clients in CLIENTS:
            point = f"{operation}/{clients}"
            ours, theirs = (lambda name: figures.median(f"orrery/{point}/{name}")), \
                           (lambda name: figures.median(f"etcd/{point}/{name}"))
            ratios[f"{point}/throughput"] = ratio(ours("per_second"), theirs("per_second"))
            ratios[f"{point}/cpu_per_op"] = ratio(ours("cpu_us"), theirs("cpu_us"))
        rate = f"{operation}/{RATE_CLIENTS}/rate"
        ratios[f"{rate}/p99"] = ratio(figures.median(f"orrery/{rate}/p99_us"), figures.median(f"etcd/{rate}/p99_us"))
    for clients in CLIENTS:
        ratios[f"put/{clients}/of_rocksdb_alone"] = ratio(figures.median(f"orrery/put/{clients}/per_second"),
                                                          figures.median(f"rocksdb/put/{clients}/per_second"))
    return ratios


def report(figures, ratios):
    rows = []
    for operation in ("put", "get"):
        for clients in CLIENTS:
            point = f"{operation}/{clients}"
            rows.append([f"{operation}, {clients} clients, ops/s", text(figures.median(f"orrery/{point}/per_second")),
                         text(figures.median(f"etcd/{point}/per_second")), text(ratios[f"{point}/throughput"], "x")])
            rows.append(["  p99 us", text(figures.median(f"orrery/{point}/p99_us")),
                         text(figures.median(f"etcd/{point}/p99_us")), "-"])
            rows.append(["  server CPU us/op", text(figures.median(f"orrery/{point}/cpu_us")),
                         text(figures.median(f"etcd/{point}/cpu_us")), text(ratios[f"{point}/cpu_per_op"], "x")])
        rate = f"{operation}/{RATE_CLIENTS}/rate"
        offered = figures.median(f"orrery/{rate}/offered")
        rows.append([f"{operation} at {text(offered)}/s offered, p99 us", text(figures.median(f"orrery/{rate}/p99_us")),
                     text(figures.median(f"etcd/{rate}/p99_us")), text(ratios[f"{rate}/p99"], "x")])
    say(table(["point (medians)", "orrery", "etcd", "ratio"], rows))
    say()
    rows = [[clients, text(figures.median(f"rocksdb/put/{clients}/per_second")),
             text(ratios[f"put/{clients}/of_rocksdb_alone"], "x"),
             text(figures.median(f"orrery/put/{clients}/fsyncs_per_put_leader")),
             text(figures.median(f"orrery/put/{clients}/fsyncs_per_put_all"))] for clients in CLIENTS]
    say(table(["clients", "rocksdb alone, puts/s", "orrery of that", "fsyncs per put, leader", "all stores"], rows))


def against_etcd(arguments):
    section("building")
    build("release", "orrery", "orrery_load")
    version = must(["etcd", "--version"], "etcd --version").splitlines()[0].split(":")[-1].strip()
    figures = Figures()
    rates = {}
    for number in range(arguments.rounds):
        section(f"round {number + 1} of {arguments.rounds}")
        for make in (Orrery, Etcd) if number % 2 else (Etcd, Orrery):
            run_system(make, figures, arguments.seconds, rates)
        run_rocksdb(figures, arguments.seconds)

    section(f"orrery against etcd {version}, {CPUS} CPUs, clients and servers on one machine")
    ratios = ratios_of(figures)
    report(figures, ratios)
    write_result("bench", {
        "command": f"ci/bench etcd --seconds {arguments.seconds:g} --rounds {arguments.rounds}", "etcd": version,
        "value_bytes": VALUE_BYTES, "keys": KEYS,
        "medians": {name: figures.median(name) for name in figures.values},
        "rounds": figures.values, "ratios": ratios})


def embedded(arguments):
    section("building")
    build("release", "embedded_ycsb")
    section(f"embedded, beside RocksDB alone, {CPUS} CPUs")
    points = len("wABCDEF") * 2 * arguments.rounds
    output = must([program("embedded_ycsb"), fresh_folder(FOLDER / "embedded") / "data", "--seconds", arguments.seconds,
                   "--rounds", arguments.rounds], "embedded_ycsb", timeout=points * arguments.seconds * 3 + 600)
    results = [json.loads(line) for line in output.splitlines()]
    say(table(["workload, ops/s (medians)", "orrery", "rocksdb", "share"],
              [[r["workload"], text(r["orrery"]), text(r["rocksdb"]), f"{r['share']:.0%}"] for r in results]))
    write_result("embedded", {
        "command": f"ci/bench embedded --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
        "medians": {r["workload"]: {name: r[name] for name in ("orrery", "rocksdb", "share")} for r in results}})


PARTS = {"embedded": embedded, "transactions": bench_clients.transactions, "ycsb": bench_clients.ycsb_workloads,
         "redis": bench_redis.against_redis, "etcd": against_etcd, "values": bench_values.values,
         "grpc": bench_grpc.against_nghttpd, "loop": bench_loop.longest_turns, "overheads": bench_overheads.overheads,
         "scaling": bench_scaling.scaling, "peers": bench_peers.peers, "release": bench_peers.against_release,
         "cold": bench_cold.cold_reads,
         "tls": bench_protection.tls, "encryption": bench_protection.encryption,
         "backup": bench_backup.backup_and_restore, "jobs": bench_jobs.job_queues,
         "viewer": bench_viewer.first_paint, "timeouts": bench_timeouts.timeouts, "rebalance": bench_rebalance.add_a_store,
         "writes": bench_writes.against_release, "restart": bench_restart.restarts, "feed": bench_feed.feed,
         "campaign": bench_campaign.merge_and_history, "large": bench_large.large, "ratios": bench_large.ratios,
         "seeds": bench_seeds.fixed_seeds}
DEFAULTS = {"seconds": 5.0, "rounds": 3, "megabytes": 1000}
DEFAULTS_OF_PARTS = {"large": {"seconds": 60.0, "megabytes": 500}, "ratios": {"rounds": 5, "megabytes": 100}}


def main():
    parser = argparse.ArgumentParser(prog="ci/bench", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    parser.add_argument("--seconds", type=float, default=os.environ.get("ORRERY_BENCH_SECONDS"))
    parser.add_argument("--rounds", type=int, default=os.environ.get("ORRERY_BENCH_ROUNDS"))
    parser.add_argument("--megabytes", type=int, help="of the parts backup and rebalance (default: 1000), large and ratios")
    parser.add_argument("--jobs", type=int, default=0, help="of the part jobs (default: 1,000 times --seconds)")
    parser.add_argument("--queues", default="", help="of the part jobs: bullmq or celery (default: both)")
    as_flags = {f"--{part}": part for part in PARTS if part != "jobs"}
    arguments = parser.parse_args([as_flags.get(word, word) for word in sys.argv[1:]])
    if arguments.jobs < 0:
        raise Failure("--jobs must not be negative")
    given = {name: value for name, value in vars(arguments).items() if value is not None}
    if given.get("seconds", 1) < 1 or given.get("rounds", 1) < 1:
        raise Failure("at least one round of one second")
    if given.get("megabytes", 1) < 1:
        raise Failure("at least one megabyte")
    if arguments.parts == ["page"]:
        bench_page.measure_page()
        return 0
    FOLDER.mkdir(parents=True, exist_ok=True)
    for part in choose(list(PARTS), str, ",".join(arguments.parts), "part"):
        PARTS[part](argparse.Namespace(**(DEFAULTS | DEFAULTS_OF_PARTS.get(part, {}) | given)))
    capture(["rm", "-rf", str(FOLDER)])
    return 0


if __name__ == "__main__":
    sys.exit(run_main("ci/bench", main))
