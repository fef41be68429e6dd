"""One run of ci/size: the steps that a cluster of one size goes through."""

import contextlib
import json
import pathlib
import random
import shutil
import time
from collections.abc import Callable
from typing import NamedTuple

from clusters import StoreProcesses, store_tables
from common import Failure, heading, must, say, wait_for
from nightly.size_data import (
    HANG_SECONDS,
    RAW_VALUE_BYTES,
    REDIS_VALUE_BYTES,
    STALL_SECONDS,
    RawRows,
    RedisKeys,
    SteadyLoad,
    first_places,
    run_long,
    transactional_digest,
    watch,
)
from nightly.size_meter import MB, Meter, file_bytes
from nightly.size_verdict import MEMORY_LIMIT_MIB, RECLAIM_SECONDS_MAX, Figures

SERVICES = ("redis_address", "status_address")
FOUNDERS = (1, 2, 3)
VICTIM = 3
ADDED = 4
RAW_ROWS_PER_REDIS_KEY = 3
# In a minute this makes 300 MB, which is more than the 256 MiB of log that a store keeps at least.
OUTAGE_ROWS_PER_ROUND = 5000
# Space counts as free once this share is left. A store's tables may also grow by its memtables, whatever it has dropped.
LEFT_SHARE = 0.2
MEMTABLE_BYTES = 32 * MB
JOURNAL_BYTES_AT_REST = MB
RETENTION_SECONDS = 600  # The default.
LOADING_RETENTION_SECONDS = 10  # Twice the time between two rounds of the search for garbage.


class Waits(NamedTuple):
    """Seconds, each of which is a round of the load, so that both sizes get the same writes."""
    outage: int
    feed_lag: int


def make_cluster(folder: pathlib.Path, program: pathlib.Path) -> StoreProcesses:
    settings = f'[limits]\nmemory_bytes = "{MEMORY_LIMIT_MIB}MiB"\n'
    return StoreProcesses(folder, program, len(FOUNDERS), settings, services=SERVICES)


class SizeRun:
    """Every step happens under the steady load, which pauses only while a cost is counted or the data is verified."""

    def __init__(self, cluster: StoreProcesses, waits: Waits, figures: Figures) -> None:
        self.step = "starting"
        self._cluster = cluster
        self._waits = waits
        self._figures = figures
        self.meter = Meter(cluster, figures)

    def run(self, size_bytes: int, seed: int) -> None:
        draw = random.Random(seed)
        self._cluster.found()
        raw, redis = self._fill(size_bytes, draw)
        self._begin("start-up")
        self._stop(VICTIM, kill=False)
        self._start_again("start-up")
        cursor = list(watch(self._cluster, "--hold", "size"))[-1]["cursor"]
        with SteadyLoad(raw, redis, draw) as load:
            self._restart(load)
            self._outage(load)
            self._follow(load, cursor)
            self._ask_small_questions(load)
            self._add_store(load)
            self._remove_store()
            backed_up = self._back_up(load)
            self._delete(load, "raw", raw.keyspace, raw.count * RAW_VALUE_BYTES)
            self._restore(load, raw, backed_up)
            with load.paused():
                self._verify(load)
                for store in FOUNDERS:
                    self._stop(store, kill=False)

    def _begin(self, step: str) -> None:
        self.step = step
        heading(step)
        self._cluster.check_running()
        self.meter.note_memory()

    def _fill(self, size_bytes: int, draw: random.Random) -> tuple[RawRows, RedisKeys]:
        """The raw values alone make up the size."""
        self._begin("loading")
        self._cluster.ctl("keyspace", "create", "bulk")
        raw, redis = RawRows(self._cluster, "bulk"), RedisKeys(self._cluster)
        rows = -(-size_bytes // (len(FOUNDERS) * RAW_VALUE_BYTES))
        for places in first_places(rows // RAW_ROWS_PER_REDIS_KEY):
            redis.write(draw, places)
        self._cluster.ctl("config", "set", f"versions_kept_ms={LOADING_RETENTION_SECONDS}s")
        began = time.monotonic()
        for places in first_places(rows):
            raw.write(draw, places)
        self._figures["load: MB/s"] = rows * RAW_VALUE_BYTES / MB / (time.monotonic() - began)
        self._await_checkpoints()
        self._await_first_search()
        self._figures.update({"on disk: MB": file_bytes(self._cluster.folder) / MB, "raw rows": raw.count,
                              "Redis keys": redis.count, "regions": len(self._cluster.ctl("region", "list"))})
        return raw, redis

    def _await_checkpoints(self) -> None:
        """Until all rows that were written are in tables. Nothing may write meanwhile."""
        unsettled = set(FOUNDERS)

        def have_settled() -> bool:
            """Journals fill again, and their checkpoints do not coincide, so each store has to be seen only once."""
            for store in sorted(unsettled):
                metrics = self.meter.metrics(store)
                if metrics["rocksdb_journal_bytes"] <= JOURNAL_BYTES_AT_REST and not metrics["rocksdb_running_compactions"]:
                    unsettled.remove(store)
            return not unsettled

        self._begin("waiting for checkpoints and compactions")
        wait_for("the journals are empty, and no compaction runs", STALL_SECONDS, have_settled)

    def _await_first_search(self) -> None:
        """Every loaded key is searched once for garbage, when the retention has passed. That is a cost of the load, and
        must not fall into a later step. So the retention is short until then."""
        def searched() -> float:
            return sum(self.meter.metrics(store)["cleanup_read_rows_total"] for store in FOUNDERS)

        def has_ended() -> bool:
            before = searched()
            time.sleep(2 * LOADING_RETENTION_SECONDS)
            return searched() == before

        self._begin("waiting for the search for garbage")
        wait_for("the search for garbage ends", HANG_SECONDS, has_ended)
        self._cluster.ctl("config", "set", f"versions_kept_ms={RETENTION_SECONDS}s")

    def _stop(self, store: int, kill: bool) -> None:
        self.meter.note_memory()
        self._cluster.stop(store, kill)

    def _await_caught_up(self, store: int) -> None:
        def has_caught_up() -> bool:
            self._cluster.check_running()
            with contextlib.suppress(OSError):
                self._cluster.page(store, "/caught-up")
                return True
            return False

        wait_for(f"store {store} catches up", HANG_SECONDS, has_caught_up)

    def _start_again(self, step: str) -> None:
        # A start checks the journal's last file to its end. If that is a reused one, it has 4 MB however little it holds.
        last_file_bytes = max(self._cluster.data(VICTIM).rglob("*.jnl")).stat().st_size
        with self.meter.counting(step):
            self._cluster.start(VICTIM)
            self._await_caught_up(VICTIM)
        self._figures[f"{step}: MB read"] = (self.meter.bytes_read(VICTIM) - last_file_bytes) / MB
        self._figures[f"{step}: memory in MiB"] = self._cluster.peak_memory(VICTIM) / 2**20

    def _restart(self, load: SteadyLoad) -> None:
        self._begin("a kill and restart")
        with load.narrowed():
            load.pause_after(6)
            load.await_round(load.rounds + 3)
            self._stop(VICTIM, kill=True)
            with load.paused():
                self._start_again("restart")

    def _outage(self, load: SteadyLoad) -> None:
        def snapshots() -> int:
            return self._cluster.log(VICTIM).read_text(errors="replace").count("installed as of")

        self._begin("an outage under heavy writes")
        self._stop(VICTIM, kill=True)
        before = snapshots()
        load.pause_after(self._waits.outage)
        with load.narrowed(OUTAGE_ROWS_PER_ROUND), load.paused():
            self._start_again("outage")
        self._figures["outage: snapshots"] = snapshots() - before

    def _follow(self, load: SteadyLoad, cursor: str) -> None:
        """The cursor is from before the load."""
        self._begin("a feed that is behind")
        load.pause_after(max(0, self._waits.feed_lag - load.rounds))
        with load.paused():
            with self.meter.counting("feed"):
                events = [event for event in watch(self._cluster, "--cursor", cursor, "--hold", "size", "--hold-seconds", 4)
                          if event["op"] != "checkpoint"]
            if {(event["key"], event.get("value")) for event in events} != load.changes.items():
                raise Failure(f"the {len(events)} events of the feed differ from the {len(load.changes)} changes")

    def _largest_region(self) -> int:
        return int(max(self._cluster.ctl("region", "list"), key=lambda region: region["size_bytes"])["id"])

    def _ask_small_questions(self, load: SteadyLoad) -> None:
        self._begin("a split, and INFO")
        with load.paused():
            with self.meter.counting("split"):
                self._cluster.ctl_text("region", "split", "--region", self._largest_region())
            with self.meter.counting("INFO"):
                self._cluster.redis(1, ["INFO"])

    def _await_space(self, step: str, is_free: Callable[[], bool]) -> None:
        """Gives up just beyond the limit, so that the run goes on and the verdict names the figure."""
        self._begin(f"{step}: waiting for the space")
        began = time.monotonic()
        while not is_free() and time.monotonic() - began <= RECLAIM_SECONDS_MAX + 1:
            time.sleep(1)
        self._figures[f"{step}: seconds until the space is free"] = time.monotonic() - began

    def _add_store(self, load: SteadyLoad) -> None:
        self._begin("an added store")
        before, rows_before = self.meter.table_bytes(FOUNDERS), load.raw.count
        table = self._cluster.tables[ADDED] = store_tables(1, SERVICES, pd=False)[1]
        self._cluster.start(ADDED, "--new", "--data-dir", self._cluster.data(ADDED),
                            *(word for key, address in table.items() for word in (f"--{key.replace('_', '-')}", address)))
        self._await_caught_up(ADDED)
        self._await_balance()
        largest = self._cluster.ctl("region", "show", "--region", self._largest_region())
        if all(peer["store"] != ADDED for peer in largest["peers"]):  # Balancing may move nothing in a small cluster.
            self._cluster.ctl_text("region", "move", "--region", largest["id"], "--from", VICTIM, "--to", ADDED,
                                   timeout=HANG_SECONDS)
            self._await_balance()
        self._figures["moved: MB"] = self.meter.table_bytes([ADDED]) / MB

        def is_free() -> bool:
            written = len(FOUNDERS) * (load.raw.count - rows_before) * RAW_VALUE_BYTES
            allowed = LEFT_SHARE * self._figures["moved: MB"] * MB + written + len(FOUNDERS) * MEMTABLE_BYTES
            return self.meter.table_bytes([*FOUNDERS, ADDED]) - before <= allowed

        self._await_space("added store", is_free)

    def _await_balance(self) -> None:
        """Until no replica has moved for ten seconds."""
        def is_calm() -> bool:
            for _ in range(10):
                if any(len(region["peers"]) != len(FOUNDERS) for region in self._cluster.ctl("region", "list")):
                    return False
                time.sleep(1)
            return True

        wait_for("the replicas are balanced", HANG_SECONDS, is_calm)

    def _remove_store(self) -> None:
        self._begin("a removed store")
        held = self.meter.table_bytes([ADDED])
        must([self._cluster.orrery, "ctl", "store", "drain", "--store", ADDED, "--wait", "--config", self._cluster.config,
              "--timeout", STALL_SECONDS], "orrery ctl store drain", HANG_SECONDS)
        self._await_space("removed store", lambda: self.meter.table_bytes([ADDED]) <= LEFT_SHARE * held + MEMTABLE_BYTES)
        self._stop(ADDED, kill=False)
        self._cluster.ctl_text("store", "remove", "--store", ADDED)
        shutil.rmtree(self._cluster.data(ADDED))

    def _location(self, keyspace: str) -> pathlib.Path:
        return self._cluster.folder / f"backup-{keyspace}"

    def _back_up(self, load: SteadyLoad) -> tuple[int, str]:
        """Returns the digest of the Redis keys in the last backup. The load's raw rows then go to another keyspace."""
        # An incremental backup reads the memtables, the tables that hold a change, and what is left of locks. So that both sizes
        # have the same there, older rows go into tables first, and the changes commit without locks.
        with load.narrowed():
            with load.paused():
                self._await_checkpoints()
            load.pause_after(self._waits.outage)
            self._back_up_all(load.raw.keyspace)
            # Every few minutes a compaction mixes changes with older rows, at any size. That hardly happens before both of two
            # backups in a row, so the cheaper one counts.
            with load.paused():
                read, written = self._back_up_changes("Redis", "DEFAULT")
                self._await_checkpoints()
            load.pause_after(self._waits.outage)
            with load.paused():
                read_again, written_again = self._back_up_changes("Redis", "DEFAULT")
                self._figures["incremental backup, Redis: rows read"] = min(read, read_again)
                self._figures["incremental backup, Redis: rows written"] = max(written, written_again)
                self._back_up_changes("raw", load.raw.keyspace)
                self._verify(load)
                load.raw = RawRows(self._cluster, "DEFAULT")
                return transactional_digest(self._cluster, "DEFAULT")

    def _back_up_all(self, raw_keyspace: str) -> None:
        self._begin("full backups")
        began = time.monotonic()
        stored = sum(run_long(self._cluster, "backup", "create", self._location(keyspace), "--keyspace", keyspace)["bytes"]
                     for keyspace in ("DEFAULT", raw_keyspace))
        self._figures["backup: MB/s"] = stored / MB / (time.monotonic() - began)

    def _back_up_changes(self, kind: str, keyspace: str) -> tuple[float, float]:
        """Returns the rows that the stores have read and written for the backup."""
        step = f"incremental backup, {kind}"
        self._begin(step)
        with self.meter.counting(step):
            backup = run_long(self._cluster, "backup", "create", self._location(keyspace), "--keyspace", keyspace,
                              "--incremental")
        if backup["parent"] is None:
            raise Failure(f"a later backup of {keyspace} is not incremental: {json.dumps(backup)}")
        read, written = self._figures[f"{step}: rows read"], self._figures[f"{step}: rows written"]
        say(f"{step}: {read:,.0f} rows read, {written:,.0f} written")
        return read, written

    def _verify(self, load: SteadyLoad) -> None:
        self._begin("verifying the data")
        load.raw.verify(load.raw.keyspace)
        load.redis.verify()
        self._begin("comparing the replicas")
        run_long(self._cluster, "ctl", "checksum")

    def _delete(self, load: SteadyLoad, kind: str, keyspace: str, replica_bytes: int) -> None:
        step = f"deletion, {kind}"
        self._begin(step)
        with load.paused(), self.meter.counting(step):
            wanted = self.meter.table_bytes(FOUNDERS) - len(FOUNDERS) * ((1 - LEFT_SHARE) * replica_bytes - MEMTABLE_BYTES)
            run_long(self._cluster, "ctl", "keyspace", "delete", keyspace)
            self._await_space(step, lambda: self.meter.table_bytes(FOUNDERS) <= wanted)

    def _restore(self, load: SteadyLoad, raw: RawRows, backed_up: tuple[int, str]) -> None:
        """The restored rows take the space of the deleted ones."""
        self._begin("restores")
        if shutil.disk_usage(self._cluster.folder).free < self._figures["on disk: MB"] * MB:
            raise Failure("the disk has too little space for the restore: that of the deleted keyspace has not returned")
        began = time.monotonic()
        restored = sum(run_long(self._cluster, "restore", self._location(keyspace), "--keyspace", keyspace, "--as", name)["bytes"]
                       for keyspace, name in (("DEFAULT", "restored-redis"), (raw.keyspace, "restored-raw")))
        self._figures["restore: MB/s"] = restored / MB / (time.monotonic() - began)
        self._begin("verifying the restored data")
        raw.verify("restored-raw")
        if (found := transactional_digest(self._cluster, "restored-redis")) != backed_up:
            raise Failure(f"the Redis keys had the count and hash {backed_up}, and the restored ones have {found}")
        self._delete(load, "Redis", "restored-redis", backed_up[0] * REDIS_VALUE_BYTES)
