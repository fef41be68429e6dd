"""ci/soak: a real cluster under native, gRPC and Redis load, while one fault follows the other.

The faults are kill -9, SIGSTOP, a broken link, a slow store, a damaged file, a hanging disk, one or all disks full, a clock
jump, splits, merges, compactions and rolling restarts, in rounds of random order. Regions have their default size, and hold
100 MB of imported data for each minute, up to 2 GB. The load is the simulator's workloads, each run judged by its invariant.
After every fault, all acknowledged keys of a ledger are read back through a random store. No store may end by itself, and every
protocol must get answers. In the end the replicas must be equal, and the imported data unchanged; a copy from the change
feed must equal the cluster, and restores to three random moments the snapshot reads of then. Stores and backups are
encrypted: planted text must be in none of their files, and in those of the plain cluster that the moments are restored into.
Logs and data stay in build/soak.
"""

import argparse
import collections
import concurrent.futures
import contextlib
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
from nightly.soak_feed import Followers
from nightly.upgrade import Ledger, await_equal_replicas
from plain_text import files_with_plain_text, planted_pairs

RESERVE_BYTES = 256 << 20
MEGABYTES_PER_MINUTE = 100
MEGABYTES_MAX = 2000
MEGABYTES_PER_IMPORT = 250
REBUILD_SECONDS = 900  # Only ends a hang.
SETTINGS = (f"[storage]\nreserve_bytes = {RESERVE_BYTES}\nscrub_bytes_per_second = 50000000\nscrub_interval_ms = {{scrub_ms}}\n"
            "[raft]\nlog_entries_max = 2000\nlog_entries_min = 200\n[encryption]\nkey_file = {key_file}\n")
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
                                              self.clock_jump, self.split, self.merge, self.compact, self.rolling_restart,
                                              self.broken_link, self.slow_store, self.damaged_file]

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

    def _problems(self) -> list[dict[str, str]]:
        self._cluster.check_running()
        done = capture([self._cluster.orrery, "ctl", "health", "--config", self._cluster.config, "-o", "json"])
        return list(json.loads(done.output)["problems"])

    def _await_problem(self, kind: str, words: str) -> None:
        wait_for(f"`ctl health` reports {kind}: {words}", PATIENCE_SECONDS,
                 lambda: any(each["kind"] == kind and words in each["text"] for each in self._problems()))

    def broken_link(self) -> None:
        """Cuts what each store sends on a connection that it has dialled: one direction if they share one, else both."""
        a, b = self._draw.sample(self._cluster.stores, 2)
        with self._cluster.fault("link", {a: self._cluster.port(b), b: self._cluster.port(a)}):
            self._await_problem("broken_link", "relays")
            for store in self._cluster.stores:
                self._await_write(store, "OK")
            self._last()

    def slow_store(self) -> None:
        store = self._victim()
        with self._cluster.fault("slow", {store: 400}):
            self._await_problem("slow_store", f"store {store} ")
            wait_for(f"store {store} leads nothing", PATIENCE_SECONDS,
                     lambda: all(row["leader"] != store for row in self._cluster.ctl("region", "list")))
            self._last()

    def damaged_file(self) -> None:
        """Overwrites a sector of a table under the running store, which must find that and rebuild itself."""
        store = self._victim()
        folder = self._cluster.data(store)
        identity = (folder / "IDENT").read_bytes()
        damaged = folder / "none yet"

        def is_replaced() -> bool:
            nonlocal damaged
            self._cluster.check_running()
            with contextlib.suppress(FileNotFoundError):  # Tables come and go, and an obsolete one does not count.
                if not damaged.exists() and not (folder / "DAMAGED").exists() and (folder / "IDENT").read_bytes() == identity:
                    tables = [path for path in sorted(folder.glob("engine/*.sst")) if path.stat().st_size > 100_000]
                    damaged = self._draw.choice(tables) if tables else damaged
                    with open(damaged, "r+b") as table:
                        table.seek(damaged.stat().st_size // 2)
                        table.write(self._draw.randbytes(512))
            return (folder / "IDENT").read_bytes() != identity

        wait_for(f"store {store} gives up its damaged data", REBUILD_SECONDS, is_replaced)
        wait_for(f"store {store} is rebuilt", REBUILD_SECONDS,
                 lambda: not any(path.name.startswith(("quarantine", "damaged-")) for path in folder.iterdir()))
        self._cluster.await_serving(store)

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
            counts.update({"runs": 1, **{key: report[key] for key in ("acknowledged", "refused", "failed", "unknown")}})
            if done.is_set():
                break
    finally:
        done.set()
    if counts["acknowledged"] == 0:
        raise Failure(f"no {protocol} operation was acknowledged")
    return counts


def inject(cluster: FaultyCluster, followers: Followers, draw: random.Random, seconds: float,
           done: threading.Event) -> tuple[int, int]:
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
            cluster.redis(draw.choice(cluster.stores), [["SET", *pair] for pair in planted_pairs(5 + count % 5).items()])
            fault()
            cluster.check_running()
            keys = ledger.verify(cluster.orrery, draw.choice(cluster.stores))
            followers.sample(draw)
            count += 1


def import_data(cluster: FaultyCluster, draw: random.Random, megabytes: int) -> None:
    """Values of 1,000 bytes."""
    records = cluster.folder / "records.tsv"
    for first in range(0, megabytes, MEGABYTES_PER_IMPORT):
        with open(records, "w") as output:
            for number in range(first * 1000, min(first + MEGABYTES_PER_IMPORT, megabytes) * 1000):
                output.write(f"imported/{number:08}\t{draw.randbytes(500).hex()}\n")
        cluster.run("kv", "load", records, "--ingest", "--temp-dir", cluster.folder)
    records.unlink()


def search_for_plain_text(cluster: FaultyCluster) -> str:
    """Requires: Followers.verify has restored the moments."""
    control = [cluster.folder / "restored" / "store-1", cluster.folder / "restored" / "backups"]
    if blind := [folder for folder in control if not files_with_plain_text([folder])]:
        raise Failure(f"the search for planted text finds none in {blind[0]}, which is not encrypted")
    if leaks := files_with_plain_text([*map(cluster.data, cluster.stores), cluster.folder / "changes"]):
        raise Failure(f"planted text is in {', '.join(map(str, leaks))}")
    return f"planted text is in no encrypted file, and in {len(files_with_plain_text(control))} plain ones"


def soak(program: pathlib.Path, seconds: float, seed: int) -> str:
    folder = fresh_folder(BUILD / "soak")
    (folder / "master.key").write_text(random.Random(seed).randbytes(32).hex())
    settings = SETTINGS.format(scrub_ms=round(min(60, seconds / 6) * 1000), key_file=json.dumps(str(folder / "master.key")))
    cluster = FaultyCluster(folder, program, 3, settings, options=["--share", 3]).found()
    megabytes = min(MEGABYTES_MAX, round(seconds / 60 * MEGABYTES_PER_MINUTE))
    import_data(cluster, random.Random(seed), megabytes)
    imported = cluster.run("kv", "checksum", "--prefix", "imported/")
    if f" {megabytes * 1000} pairs" not in imported:
        raise Failure(f"{megabytes * 1000} keys were imported, and the cluster has {imported}")
    say(f"imported {megabytes} MB into {len(cluster.ctl('region', 'list'))} regions")
    followers = Followers(cluster)
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loads = {protocol: pool.submit(run_load, cluster, protocol, min(15, seconds / 3), done) for protocol in LOADS}
        try:
            faults, keys = inject(cluster, followers, random.Random(seed), seconds, done)
        finally:
            done.set()
        for protocol, load in loads.items():
            say(f"{protocol}: " + ", ".join(f"{count} {what}" for what, count in load.result().items()))
    say(followers.verify(program))
    await_equal_replicas(cluster, program)
    if (left := cluster.run("kv", "checksum", "--prefix", "imported/")) != imported:
        raise Failure(f"the imported data has changed from {imported} to {left}")
    for store in cluster.stores:
        cluster.stop(store, kill=False)
    say(search_for_plain_text(cluster))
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
