"""Parts of ci/bench: transactions by our own client, and go-ycsb by TiKV's."""

import shutil

from bench_overheads import KEYS, VALUE_BYTES, measure
from common import CPUS, build, say, section, table, write_result
from cpu_meter import cpu_seconds
from demo.demo_clients import build_go, ycsb
from measuring import new_cluster

CLIENTS = 64
# `orrery bench` by name. Those that write many keys come first: the reads then find them.
KINDS = {"txn-put10": "10-key commit", "txn-put": "one-key write", "txn-update": "pessimistic update", "txn-get": "point get"}

RECORDS = 20000
YCSB_POINTS = [(letter, threads) for letter in "abcdef" for threads in (64, 256)]


def transactions(arguments):
    section("building")
    build("release", "orrery")
    section(f"transactions on 3 stores, {CLIENTS} clients, {VALUE_BYTES}-byte values, {CPUS} CPUs for clients and servers")
    with new_cluster("transactions") as cluster:
        figures = {kind: measure(cluster, kind, CLIENTS, arguments.seconds) for kind in KINDS}
    say(table(["transaction", "a second", "p50 us", "p99 us", "server CPU us", "errors"],
              [[KINDS[kind], f"{row['per_second']:.0f}", row["p50_us"], row["p99_us"], f"{row['cpu_us']:.0f}", row["errors"]]
               for kind, row in figures.items()]))
    write_result("transactions", {"command": f"ci/bench transactions --seconds {arguments.seconds:g}", "clients": CLIENTS,
                                  "keys": KEYS, "value_bytes": VALUE_BYTES, "figures": figures})


def measure_ycsb(program, cluster, kind, letter, threads, seconds):
    before = cpu_seconds(cluster.pids())
    # The number of operations bounds the inserts that go-ycsb expects; the time ends the run.
    measured = ycsb(program, letter, cluster, kind, threadcount=threads, recordcount=RECORDS, operationcount=1000000, seconds=seconds)
    cpu = cpu_seconds(cluster.pids()) - before
    total = measured["TOTAL"]
    return {"per_second": float(total["OPS"]), "p50_us": int(total["50th(us)"]), "p99_us": int(total["99th(us)"]),
            "cpu_us": cpu / int(total["Count"]) * 1e6,
            "errors": sum(int(row["Count"]) for name, row in measured.items() if name.endswith("_ERROR"))}


def ycsb_workloads(arguments):
    if shutil.which("go") is None:
        say("ycsb is left out: there is no Go here")
        return
    section("building")
    program = build_go("ycsb", ".", "ycsb")
    build("release", "orrery")
    figures = {}
    for kind in ("raw", "txn"):
        section(f"go-ycsb, {kind}: {RECORDS} records of 1 kB, 3 stores, {CPUS} CPUs for clients and servers")
        with new_cluster("ycsb", tikv=True) as cluster:
            ycsb(program, "load", cluster, kind, recordcount=RECORDS)
            for letter, threads in YCSB_POINTS:
                figures[f"{kind}/{letter}/{threads}"] = measure_ycsb(program, cluster, kind, letter, threads, arguments.seconds)
        say(table(["workload", "threads", "operations a second", "p50 us", "p99 us", "server CPU us", "errors"],
                  [[letter.upper(), threads, f"{row['per_second']:.0f}", row["p50_us"], row["p99_us"], f"{row['cpu_us']:.0f}", row["errors"]]
                   for letter, threads in YCSB_POINTS for row in [figures[f"{kind}/{letter}/{threads}"]]]))
    write_result("ycsb", {"command": f"ci/bench ycsb --seconds {arguments.seconds:g}", "records": RECORDS, "figures": figures})
