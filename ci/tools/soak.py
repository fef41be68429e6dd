"""ci/soak: a real cluster under native, gRPC and Redis load, while one fault follows the other.

The faults are kill -9, SIGSTOP, a hanging disk, one or all disks full, a clock jump, splits, merges, compactions and rolling
restarts, in rounds of random order. The load is the simulator's workloads, each run judged by its invariant. After every
fault, all acknowledged keys of a ledger are read back through a random store. No store may end by itself, every protocol must
get answers, and in the end the replicas must be equal. Logs and data stay in build/soak.
"""

import argparse
import collections
import concurrent.futures
import itertools
import json
import pathlib
import random
import signal
import threading
import time
from collections.abc import Callable

from clusters import PATIENCE_SECONDS, FaultyCluster
from common import BUILD, Failure, build, capture, fresh_folder, run_main, say, wait_for
from upgrade import Ledger, await_equal_replicas

RESERVE_BYTES = 256 << 20
SETTINGS = (f"[placement]\nsplit_bytes = 1048576\n[storage]\nreserve_bytes = {RESERVE_BYTES}\n"
            "[raft]\nlog_entries_max = 2000\nlog_entries_min = 200\n")
LOADS = {"native": ("register", "bank", "counter", "append", "set", "timestamps", "append-locked", "index"),
         "grpc": ("bank", "register", "append", "set", "append-locked"),
         "redis": ("redis",)}


class Faults:
    """Each method returns once its fault is over."""

    def __init__(self, cluster: FaultyCluster, draw: random.Random, seconds: float) -> None:
        self._cluster = cluster
        self._draw = draw
        self._seconds = seconds
        self.all: list[Callable[[], None]] = [self.kill, self.pause, self.hanging_disk, self.one_full_disk, self.full_disks,
                                              self.clock_jump, self.split, self.merge, self.compact, self.rolling_restart]

    def _victim(self) -> int:
        return self._draw.choice(self._cluster.stores)

    def _last(self) -> None:
        time.sleep(self._draw.uniform(0.3, 1) * self._seconds)

    def _orrery(self, *words: object) -> str:
        return self._cluster.run(*words)

    def _restart(self, store: int, kill: bool) -> None:
        self._cluster.stop(store, kill)
        if kill:
            self._last()
        self._cluster.start(store)
        self._cluster.await_serving(store)

    def _full(self, stores: list[int]) -> dict[int, int]:
        return {store: self._cluster.used_bytes(store) + RESERVE_BYTES * 3 // 4 for store in stores}

    def _await_write(self, store: int, reply: str) -> None:
        wait_for(f"store {store} answers a write with {reply}", PATIENCE_SECONDS,
                 lambda: reply in self._cluster.redis(store, ["SET soak:probe 1"])[0])

    def kill(self) -> None:
        self._restart(self._victim(), kill=True)

    def rolling_restart(self) -> None:
        for store in self._cluster.stores:
            self._restart(store, kill=False)

    def pause(self) -> None:
        store = self._victim()
        self._cluster.signal(store, signal.SIGSTOP)
        try:
            self._last()
        finally:
            self._cluster.signal(store, signal.SIGCONT)
        self._cluster.await_serving(store)  # For a moment it drops what may have waited.

    def hanging_disk(self) -> None:
        store = self._victim()
        with self._cluster.fault("hang", {store: 1}):
            self._last()
            self._await_write(store % len(self._cluster.stores) + 1, "OK")

    def one_full_disk(self) -> None:
        store = self._victim()
        with self._cluster.fault("size", self._full([store])):
            self._last()
            self._await_write(store, "OK")

    def full_disks(self) -> None:
        with self._cluster.fault("size", self._full(self._cluster.stores)):
            self._await_write(self._victim(), "OOM")
            self._last()
            self._orrery("kv", "del", "soak/absent")
        self._await_write(self._victim(), "OK")

    def clock_jump(self) -> None:
        with self._cluster.fault("clock", {self._victim(): self._draw.choice((-86400, -60, 60, 86400))}):
            self._last()
            ahead = int(self._cluster.redis(self._victim(), ["TIME"])[0][0]) - time.time()
            if ahead > 30:
                raise Failure(f"one wrong clock has moved the cluster's time by {ahead:.0f} s")

    def split(self) -> None:
        for _ in range(4):
            self._orrery("ctl", "region", "split", "--key", f"orrery-workload/{self._draw.getrandbits(64):016x}")

    def merge(self) -> None:
        """Some region of all but the last of each kind, which have no next one."""
        regions = [row["id"] for row in json.loads(self._orrery("ctl", "region", "list", "-o", "json"))]
        self._draw.shuffle(regions)
        for region in regions[:5]:
            done = capture([self._cluster.orrery, "ctl", "region", "merge", "--region", region,
                            "--config", self._cluster.config, "--timeout", PATIENCE_SECONDS])
            if done.exit_code != 0 and "has no next region" not in done.errors and "NOT_FOUND" not in done.errors:
                raise Failure(f"merging region {region}: {done.errors.strip()}")

    def compact(self) -> None:
        self._orrery("ctl", "compact", "--store", self._victim())


def run_load(cluster: FaultyCluster, protocol: str, seconds: float, done: threading.Event) -> collections.Counter[str]:
    """One workload after the other, until `done`. Sets `done` if one fails."""
    counts: collections.Counter[str] = collections.Counter()
    try:
        for name in itertools.cycle(LOADS[protocol]):
            report = json.loads(cluster.run("workload", "run", name, "--seconds", seconds, "--clients", 2,
                                            "--history", cluster.folder / f"{protocol}.history", "-o", "json",
                                            *(["--grpc"] if protocol == "grpc" else [])))
            counts.update({"runs": 1, **{key: report[key] for key in ("acknowledged", "failed", "unknown")}})
            if done.is_set():
                break
    finally:
        done.set()
    if counts["acknowledged"] == 0:
        raise Failure(f"no {protocol} operation was acknowledged")
    return counts


def inject(cluster: FaultyCluster, draw: random.Random, seconds: float, done: threading.Event) -> tuple[int, int]:
    """At least one round. Returns the number of faults, and of keys read back."""
    ledger = Ledger(cluster)
    faults = Faults(cluster, draw, min(12, seconds / 30))
    began = time.monotonic()
    count = keys = 0
    while True:
        for fault in draw.sample(faults.all, len(faults.all)):
            if done.is_set() or (count >= len(faults.all) and time.monotonic() - began > seconds):
                return count, keys
            ledger.write(cluster.orrery, draw.choice(cluster.stores))
            say(f"{time.monotonic() - began:6.0f} s  {fault.__name__}")
            fault()
            cluster.check_running()
            keys = ledger.verify(cluster.orrery, draw.choice(cluster.stores))
            count += 1


def soak(program: pathlib.Path, seconds: float, seed: int) -> str:
    cluster = FaultyCluster(fresh_folder(BUILD / "soak"), program, 3, SETTINGS, options=["--share", 3]).found()
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loads = {protocol: pool.submit(run_load, cluster, protocol, min(15, seconds / 3), done) for protocol in LOADS}
        try:
            faults, keys = inject(cluster, random.Random(seed), seconds, done)
        finally:
            done.set()
        for protocol, load in loads.items():
            say(f"{protocol}: " + ", ".join(f"{count} {what}" for what, count in load.result().items()))
    await_equal_replicas(cluster, program)
    for store in cluster.stores:
        cluster.stop(store, kill=False)
    merges = sum(cluster.log(store).read_text(errors="replace").count("has absorbed") for store in cluster.stores)
    return f"soak passed: {faults} faults, {merges // len(cluster.stores)} merges, {keys} keys read back, replicas equal"


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/soak", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--minutes", type=float, default=20, help="how long; every fault comes at least once (default 20)")
    parser.add_argument("--seed", type=int, default=1, help="of the faults' order and victims (default 1)")
    arguments = parser.parse_args()
    if not arguments.minutes >= 0.05:
        raise Failure("--minutes must be at least 0.05")
    say(soak(pathlib.Path(build("release", "orrery")) / "orrery", arguments.minutes * 60, arguments.seed))


if __name__ == "__main__":
    run_main("ci/soak", main)
