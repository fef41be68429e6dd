"""A part of ci/bench: how long a store takes to serve again after kill -9 with a full journal."""

import argparse
import shutil
import statistics
import subprocess
import time

from bench_loop import read_metrics
from clusters import PATIENCE_SECONDS, StoreProcesses
from common import BUILD, build, fresh_folder, program, say, section, start, stop, table, wait_for, write_result

JOURNAL_BYTES = 512 << 20  # The default.
# A checkpoint begins at three quarters, so just before the first one the most is replayed.
KILLED_AT_BYTES = int(0.7 * JOURNAL_BYTES)
LOADS = {"Puts of 100 bytes": ("100", "1000"), "Puts of 64 KiB": ("65536", "8")}


def restart_seconds(value_bytes: str, clients: str) -> float:
    folder = fresh_folder(BUILD / "bench" / "restart")
    with StoreProcesses(folder, program("orrery"), 1, f"[storage]\nwal_bytes_max = {JOURNAL_BYTES}\n").found() as cluster:
        def is_full() -> bool:
            metrics = read_metrics(f"127.0.0.1:{cluster.status_port(1)}", "orrery_rocksdb_journal_")
            return bool(metrics.get("orrery_rocksdb_journal_bytes", 0) >= KILLED_AT_BYTES)

        load = start([cluster.orrery, "bench", "put", "--config", cluster.config, "--clients", clients, "--keys", 10_000_000,
                      "--value-bytes", value_bytes, "--seconds", PATIENCE_SECONDS], stdout=subprocess.DEVNULL)
        try:
            wait_for("the journal is full", PATIENCE_SECONDS, is_full)
            cluster.stop(1, kill=True)
        finally:
            stop(load, 0)
        began = time.monotonic()
        cluster.start(1)
        cluster.await_serving(1)
        seconds = time.monotonic() - began
    shutil.rmtree(folder)
    return seconds


def restarts(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    section("one store, killed just before the first checkpoint of its journal")
    medians = {name: statistics.median(restart_seconds(*load) for _ in range(arguments.rounds)) for name, load in LOADS.items()}
    say(table(["load (medians)", "seconds until it serves"], [[name, f"{seconds:.1f}"] for name, seconds in medians.items()]))
    write_result("restart", {"command": f"ci/bench restart --rounds {arguments.rounds}", "medians": medians})
