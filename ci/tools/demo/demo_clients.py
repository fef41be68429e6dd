"""ci/demo --clients: programs written for TiKV, through its own Go client, on a cluster of Orrery.

go-ycsb loads the cluster and runs a workload on it; then a program moves money between accounts in transactions while a store
is killed, and counts all of it every second.
"""

import json
import shutil
import time

from clusters import DevCluster
from common import BUILD, ROOT, Failure, build, fresh_folder, must, program, say, section, start, stop
from demo.demo_transactions import busiest, kill

PROGRAMS = ROOT / "tests" / "clients"
RECORDS = 10000
THREADS = 64
YCSB_SECONDS = 5
MONEY_SECONDS = 10


def build_go(folder, package, program):
    """A Go program of ours, built where the next run finds it."""
    if shutil.which("go") is None:
        raise Failure("there is no Go here (https://go.dev/dl): the clients shown are Go programs")
    made = BUILD / "clients" / program
    made.parent.mkdir(parents=True, exist_ok=True)
    must(["go", "build", "-o", made, package], f"building {program}", cwd=PROGRAMS / folder)
    return made


def ycsb(program, phase, cluster, kind, **properties):
    """What go-ycsb measured, by operation. `kind`: txn or raw."""
    pd = cluster.pd_for({"txn": "transactional", "raw": "raw"}[kind])
    words = [f"{key}={value}" for key, value in {"tikv.type": kind, "threadcount": THREADS, **properties}.items()]
    output = must([program, phase, pd, *words], f"ycsb {phase}", timeout=300)
    return {row["Operation"]: row for row in json.loads(output.strip().splitlines()[-1])}


def tell(measured):
    for name, row in sorted(measured.items()):
        if name != "TOTAL":
            say(f"  {name.lower().replace('_', ' '):12} {row['Count']:>6}, {row['OPS']:>8} per second, half of them within "
                f"{int(row['50th(us)']) / 1000:.1f} ms, 99 of 100 within {int(row['99th(us)']) / 1000:.1f} ms")


def load(program, cluster):
    section(f"go-ycsb loads {RECORDS} records in transactions, then reads and updates them for {YCSB_SECONDS} s (workload A)")
    tell(ycsb(program, "load", cluster, "txn", recordcount=RECORDS))
    tell(ycsb(program, "a", cluster, "txn", recordcount=RECORDS, operationcount=1000000, seconds=YCSB_SECONDS))


def move_money(program, cluster):
    section("a Go program moves money between accounts while a store is killed with -9")
    process = start([program, "-seconds", MONEY_SECONDS, cluster.pd_for("transactional")])
    time.sleep(MONEY_SECONDS / 3)
    accounts = cluster.ctl("region", "list")[-1]  # Transactional data comes behind all raw data.
    kill(cluster, accounts["leader"] or busiest(cluster), "it led the region with the accounts")
    code = process.wait(120)
    stop(process)
    if code != 0:
        raise Failure(f"the total was not conserved, or the program failed (exit {code})")
    say("the total was conserved")


def show_clients(stay, no_build, preset):
    """`stay`: called with the cluster before it ends, or None."""
    section("building the programs")
    bench, money = build_go("ycsb", ".", "ycsb"), build_go("go", "./money", "money")
    if not no_build:
        section("building the database")
        build(preset, "orrery")
    section("a cluster of 3 processes that speaks TiKV's protocol")
    with DevCluster(fresh_folder(BUILD / "demo") / "cluster", orrery=program("orrery", preset), tikv=True) as cluster:
        say("\n".join(line for line in cluster.lines if line.startswith(("cluster", "  store", "PD for"))))
        load(bench, cluster)
        move_money(money, cluster)
        if stay is not None:
            stay(cluster)
    section("done: the programs are in tests/clients, and know nothing of Orrery but its address")
    return 0
