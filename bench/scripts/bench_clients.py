"""Parts of ci/bench: transactions by our own client, and go-ycsb by TiKV's."""

import json
import shutil

from clusters import DevCluster
from common import BUILD, CPUS, build, fresh_folder, must, say, section, table, write_result
from cpu_meter import CpuMeter, cpu_seconds
from demo.demo_clients import build_go, ycsb

FOLDER = BUILD / "bench"
WARMUP = 2.0
CLIENTS = 64
KEYS = 100000
VALUE_BYTES = 256
# `orrery bench` by name. Those that write many keys come first: the reads then find them.
KINDS = {"txn-put10": "10-key commit", "txn-put": "one-key write", "txn-update": "pessimistic update", "txn-get": "point get"}

RECORDS = 20000
YCSB_POINTS = [(letter, threads) for letter in "abcdef" for threads in (64, 256)]


def measure_transactions(cluster, kind, seconds):
    meter = CpuMeter(cluster.pids(), seconds, WARMUP)
    output = must([cluster.orrery, "bench", kind, "--config", cluster.config, "--clients", CLIENTS, "--keys", KEYS, "--value-bytes",
                   VALUE_BYTES, "--seconds", seconds, "--warmup", WARMUP, "-o", "json"], f"orrery bench {kind}",
                  timeout=WARMUP + seconds + 60)
    result = json.loads(output)
    figures = result["get" if kind == "txn-get" else "put"]
    return {"per_second": figures["per_second"], "p50_us": figures["p50_us"], "p99_us": figures["p99_us"],
            "cpu_us": meter.result() / figures["per_second"] * 1e6, "errors": result["errors"]}


def transactions(arguments):
    section("building")
    build("release", "orrery")
    section(f"transactions on 3 stores, {CLIENTS} clients, {VALUE_BYTES}-byte values, {CPUS} CPUs for clients and servers")
    with DevCluster(fresh_folder(FOLDER / "transactions")) as cluster:
        cluster.await_regions()
        figures = {kind: measure_transactions(cluster, kind, arguments.seconds) for kind in KINDS}
    shutil.rmtree(cluster.folder, ignore_errors=True)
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
        with DevCluster(fresh_folder(FOLDER / "ycsb"), tikv=True) as cluster:
            cluster.await_regions()
            ycsb(program, "load", cluster, kind, recordcount=RECORDS)
            for letter, threads in YCSB_POINTS:
                figures[f"{kind}/{letter}/{threads}"] = measure_ycsb(program, cluster, kind, letter, threads, arguments.seconds)
        shutil.rmtree(cluster.folder, ignore_errors=True)
        say(table(["workload", "threads", "operations a second", "p50 us", "p99 us", "server CPU us", "errors"],
                  [[letter.upper(), threads, f"{row['per_second']:.0f}", row["p50_us"], row["p99_us"], f"{row['cpu_us']:.0f}", row["errors"]]
                   for letter, threads in YCSB_POINTS for row in [figures[f"{kind}/{letter}/{threads}"]]]))
    write_result("ycsb", {"command": f"ci/bench ycsb --seconds {arguments.seconds:g}", "records": RECORDS, "figures": figures})
