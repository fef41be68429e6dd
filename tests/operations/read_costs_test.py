"""Counts the rows that a store reads for small questions about a larger set of keys."""

import json
import pathlib
import random
import re
import time
from collections.abc import Callable, Iterable

from cluster_case import main
from clusters import StoreProcesses
from feed_case import FeedCase

KEYS = 30_000
SMALL_TABLES = '[storage]\nfile_bytes = "256KiB"\nlevel_base_bytes = "1MiB"\nscrub_interval_ms = 0\n'
SHORT_RETENTION = SMALL_TABLES + "[placement]\nversions_kept_ms = 1000\n"


def metric(cluster: StoreProcesses, name: str) -> int:
    lines = cluster.page(1, "/metrics").decode().splitlines()
    return sum(int(float(line.split()[-1])) for line in lines if line.startswith(name))


def rows_read(cluster: StoreProcesses, work: Callable[[], object]) -> int:
    before = metric(cluster, "orrery_rocksdb_read_steps")
    work()
    return metric(cluster, "orrery_rocksdb_read_steps") - before


def set_keys(cluster: StoreProcesses, numbers: Iterable[int], value: str, per_commit: int = 500) -> None:
    pairs = [f"key:{number:06} {value}" for number in numbers]
    cluster.redis(1, ["MSET " + " ".join(pairs[at:at + per_commit]) for at in range(0, len(pairs), per_commit)])


class ReadCosts(FeedCase):
    def filled(self, settings: str = SMALL_TABLES) -> StoreProcesses:
        cluster: StoreProcesses = self.cluster_of(1, settings)
        set_keys(cluster, range(KEYS), "old")
        cluster.run("ctl", "compact")
        return cluster

    def restart(self, cluster: StoreProcesses) -> None:
        cluster.stop(1, kill=True)
        cluster.start(1)
        cluster.await_serving(1)

    def await_cleanup(self, cluster: StoreProcesses, rows_min: int) -> int:
        """Returns the rows that the search for garbage has read, once that is at least `rows_min` and stays the same."""
        def searched() -> int:
            return metric(cluster, 'orrery_cleanup_read_rows_total{task="versions"}')

        def rests() -> bool:
            before = searched()
            time.sleep(6 if before >= rows_min else 0)  # Rounds are five seconds apart.
            return rows_min <= before == searched()

        self.until("the search for garbage has ended", rests)
        return searched()

    def assert_restores(self, cluster: StoreProcesses, reads: list[str]) -> None:
        target = self.cluster_of(1)
        target.run("restore", self.location)
        self.assertEqual(target.redis(1, reads), cluster.redis(1, reads))

    def test_a_feed_reads_its_backlog_a_few_times_however_small_its_buffer_is(self) -> None:
        cluster = self.filled()
        cursor = self.now(cluster)
        changed = random.Random(1).sample(range(KEYS), 6000)
        for at in range(0, len(changed), 50):
            set_keys(cluster, changed[at:at + 50], "w" * 3000)
        self.restart(cluster)
        self.background("other", cluster.orrery, "watch", "-c", cluster.config)
        self.until("the index of recent commits has begun", lambda: metric(cluster, "orrery_feed_questions_total") > 1)
        events = []
        read = rows_read(cluster, lambda: events.extend(self.watch(cluster, "--cursor", cursor, "--buffer", 1)))
        commits = [int(event["commit"]) for event in events if event.get("op") == "put"]
        self.assertEqual((len(commits), commits), (len(changed), sorted(commits)))
        self.assertLess(read, 8 * len(changed))

    def test_an_incremental_backup_reads_only_the_changes(self) -> None:
        cluster = self.filled()
        self.back_up(cluster)
        changed = range(0, KEYS, 100)
        set_keys(cluster, changed, "n" * 300)
        cluster.redis(1, ["DEL key:000001", "SET added 1"])
        self.assertLess(rows_read(cluster, lambda: self.back_up(cluster, "--incremental")), 5 * len(changed))
        self.assert_restores(cluster, ["DBSIZE", "MGET key:000000 key:000001 key:000002 key:029900 added"])

    def test_an_incremental_backup_notices_a_key_whose_deletion_was_collected(self) -> None:
        cluster = self.filled(SHORT_RETENTION)
        searched = self.await_cleanup(cluster, KEYS)
        self.back_up(cluster)
        cluster.redis(1, ["DEL key:000001"])
        self.await_cleanup(cluster, searched + 1)
        self.back_up(cluster, "--incremental")
        self.assert_restores(cluster, ["DBSIZE", "MGET key:000000 key:000001"])

    def test_the_search_for_garbage_after_a_restart_reads_only_what_was_written(self) -> None:
        cluster = self.filled(SHORT_RETENTION)
        self.await_cleanup(cluster, KEYS)
        cluster.run("ctl", "gc", "set", "--service", "test")
        set_keys(cluster, [7, 20_000], "new")
        self.restart(cluster)
        cluster.run("ctl", "gc", "remove", "--service", "test")
        self.assertLess(self.await_cleanup(cluster, 2), 100)
        self.assertLess(metric(cluster, "orrery_rocksdb_read_steps"), KEYS / 10)

        def has_no_garbage() -> bool:
            cluster.run("ctl", "compact")
            return metric(cluster, 'orrery_rocksdb_keys_estimate{family="write"}') == KEYS

        self.until("the overwritten versions are gone", has_no_garbage)

    def test_a_split_finds_the_middle_without_the_rows(self) -> None:
        cluster = self.cluster_of(1, SMALL_TABLES)
        self.load(cluster, {f"k{number:06}": "v" * 100 for number in range(KEYS)})
        cluster.run("ctl", "compact")

        def region_of(number: int) -> int:
            return int(json.loads(cluster.run("ctl", "region", "show", "--key", f"k{number:06}", "-o", "json"))["id"])

        whole = region_of(0)
        self.assertLess(rows_read(cluster, lambda: cluster.run("ctl", "region", "split", "--region", whole)), KEYS / 20)
        self.assertNotEqual(region_of(KEYS * 45 // 100), region_of(KEYS * 55 // 100))

    def test_a_shuffled_file_is_loaded_with_few_log_entries_and_its_last_records_win(self) -> None:
        cluster = self.cluster_of(1)
        keys = [f"k{number:06}" for number in range(KEYS)]
        cluster.run("ctl", "region", "split", *(word for key in keys[300::300] for word in ("--key", key)))
        lines = [f"{key}\t{value * 400}\n" for value in "ab" for key in random.Random(value).sample(keys, KEYS)]
        path = self.folder / "shuffled.tsv"
        path.write_text("".join(lines))
        before = metric(cluster, "orrery_rocksdb_written_rows")
        cluster.run("kv", "load", "--format", "tsv", path)
        self.assertLess(metric(cluster, "orrery_rocksdb_written_rows") - before, 1.5 * len(lines))
        self.assertEqual({line.split()[1][0] for line in cluster.run("kv", "scan").splitlines()}, {"b"})

    def test_a_restart_reads_the_journal_a_few_times_however_many_regions_it_holds(self) -> None:
        cluster = self.cluster_of(1, "[storage]\nreclaim_after_ms = 0\nscrub_interval_ms = 0\n")
        keys = [f"k{number:03}" for number in range(12)]  # Few enough that the reader bridges the gaps in each log.
        cluster.run("ctl", "region", "split", *(word for key in keys for word in ("--key", key)))
        for _ in range(120):
            self.load(cluster, dict.fromkeys(keys, "v" * 100))
        journal_bytes = sum(path.stat().st_size for path in cluster.data(1).rglob("*.jnl"))
        self.restart(cluster)
        bytes_read = int(pathlib.Path(f"/proc/{cluster.pid(1)}/io").read_text().split()[1])
        self.assertLess(bytes_read, 5 * journal_bytes)

    def test_info_estimates_keys_of_different_shapes_and_dbsize_stays_exact(self) -> None:
        cluster = self.filled()
        draw = random.Random(2)
        cluster.redis(1, ["MSET " + " ".join(f"token:{draw.randbytes(8).hex()} v" for _ in range(500)) for _ in range(20)])
        cluster.redis(1, [f"HSET user:{number} " + " ".join(f"f{field} v" for field in range(20)) for number in range(500)])
        found: list[str] = []

        def has_counted() -> bool:
            found.extend(re.findall(r"db0:keys=(\d+)", str(cluster.redis(1, ["INFO keyspace"]))))
            return bool(found)

        self.assertLess(rows_read(cluster, lambda: self.until("INFO has counted", has_counted)), KEYS)
        self.assertEqual(cluster.redis(1, ["DBSIZE"]), [KEYS + 10_500])
        self.assertAlmostEqual(int(found[0]) / (KEYS + 10_500), 1, delta=0.25)


if __name__ == "__main__":
    main()
