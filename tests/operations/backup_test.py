"""`orrery backup` and `orrery restore` with real processes: whole round trips, interruptions and bad input."""

import json
import os
import random
import shutil
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import s3_mock
from backup_case import ABSENT, REFUSED, STORAGE, UNAVAILABLE, USAGE, BackupCase, records
from cluster_case import ORRERY, main
from common import capture, start, stop
from harness import with_growing_timeout

REDIS_WRITES = ["SET text hello", "SET fleeting soon EX 5000", "HSET hash a 1 b 2", "RPUSH list x y z", "SADD set m",
                "ZADD scores 1.5 a 2 b", "XADD stream 1-1 f v", "SET long " + "v" * 3000, "SET gone 1", "DEL gone"]
REDIS_READS = ["GET text", "EXPIRETIME fleeting", "HGETALL hash", "LRANGE list 0 -1", "SMEMBERS set",
               "ZRANGE scores 0 -1 WITHSCORES", "XRANGE stream - +", "GET long", "GET gone", "DBSIZE"]


class RoundTrip(BackupCase):
    def test_everything_comes_back_in_a_cluster_of_another_size(self):
        source = self.cluster_of(3, "[placement]\nsplit_bytes = 1048576\n")
        self.load(source, records(6000))
        source.run("kv", "put", "--ttl", 5000, "session", "open")
        source.run("kv", "put", "--base64", "/wAK", "")
        large = self.folder / "large"
        large.write_bytes(random.Random(1).randbytes(8 << 20))
        source.run("kv", "put", "large", "--file", large)
        source.redis(1, REDIS_WRITES)
        for name in ("first", "second"):
            source.run("ctl", "keyspace", "create", name)
        full = self.back_up(source)

        source.run("kv", "delete-range", "--prefix", "key00001")
        self.load(source, {key: "changed" for key in list(records(6000))[::100]})
        source.redis(2, ["HDEL hash a", "RPUSH list w"])
        later = self.back_up(source, "--incremental")
        self.assertEqual((later["parent"], later["needs"]), (full["id"], [full["id"]]))
        self.assertLess(later["stored_bytes"], full["stored_bytes"] / 100)
        self.assertEqual(self.back_up(source, "--incremental")["stored_bytes"], 0)
        self.assertEqual([one["kind"] for one in self.listed()], ["full", "incremental", "incremental"])
        self.assertEqual(self.local("verify", "--all").output.count("is intact"), 3)
        self.assertEqual(json.loads(source.run("ctl", "gc", "list", "-o", "json"))["services"], [])

        target = self.cluster_of(1)
        target.run("ctl", "keyspace", "create", "second")
        restored = capture([ORRERY, "restore", self.location, "-c", target.config], 240)
        self.assertEqual(restored.exit_code, 0, restored.errors)
        self.assertIn("own settings and requirements apply; `ctl config show`", restored.errors)
        self.assertEqual(self.dump(target), self.dump(source))
        self.assertGreater(int(target.run("kv", "ttl", "session").split()[0]), 4000)
        self.assertEqual(target.redis(1, REDIS_READS), source.redis(1, REDIS_READS))
        self.assertEqual(target.redis(1, ["HSET hash c 3", "HLEN hash"]), [1, 2])
        before, after = ({one["keyspace"]: one["number"] for one in json.loads(each.run("ctl", "keyspace", "list", "-o", "json"))}
                         for each in (source, target))
        self.assertCountEqual(after, ["DEFAULT", "second", "first"])
        self.assertEqual(after["first"], before["first"])
        self.refused(target, REFUSED, "the target is not empty", "restore", self.location)

        # Through another keyspace of the live cluster, and from there into a default one.
        source.run("restore", self.location, "--backup", full["id"], "--keyspace", "DEFAULT", "--as", "copy")
        partial = self.back_up(source, "--keyspace", "copy")
        self.assertEqual(partial["rows"], full["rows"])
        third = self.cluster_of(1)
        self.refused(third, USAGE, "keyspace copy and", "restore", self.location)
        self.refused(third, USAGE, "--as: the value is empty", "restore", self.location, "--as", "")
        third.run("restore", self.location, "--backup", partial["id"], "--as", "DEFAULT")
        self.assertEqual(third.run("kv", "get", "key0000100").strip(), records(6000)["key0000100"])
        self.assertEqual(third.redis(1, ["HGET hash a"]), ["1"])

    def test_a_backup_under_load_shows_one_moment(self):
        """One client writes a rising number to a raw key, then to one in another region, then to a Redis key."""
        source = self.cluster_of(3)
        self.load(source, records(3000))
        source.run("ctl", "region", "split", "--key", "key0001500")
        done = threading.Event()

        def set_n(number):
            self.until(f"SET n {number} is acknowledged", lambda: source.redis(1, [f"SET n {number}"]) == ["OK"])

        def write():
            number = 0
            while not done.is_set():
                number += 1
                source.run("kv", "put", "a", number)
                source.run("kv", "put", "z", number)
                set_n(number)

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                self.until("the client writes", lambda: source.redis(2, ["EXISTS n"]) == [1])
                for rate in ("0.5MB", "0.1MB", "0.02MB"):  # On a busy machine the client is too slow for the first.
                    before = int(source.run("kv", "get", "a"))
                    self.back_up(source, "--rate", rate, "--concurrency", 1)
                    if int(source.run("kv", "get", "a")) > before + 5:
                        break
            finally:
                done.set()
                writer.result()
        target = self.cluster_of(1)
        target.run("restore", self.location)
        a, z = (int(target.run("kv", "get", key)) for key in "az")
        n = int(target.redis(1, ["GET n"])[0])
        self.assertTrue(a >= z >= n >= a - 1, (a, z, n))
        self.assertGreater(int(source.run("kv", "get", "a")), a + 1)

    def test_prune_keeps_the_newest_and_what_they_need(self):
        cluster = self.cluster_of(1)
        self.load(cluster, records(100))
        keyspace, *made = (self.back_up(cluster, *words)["id"]
                           for words in (["--keyspace", "DEFAULT"], [], ["--incremental"], [], ["--incremental"]))

        def prune(*words):
            return json.loads(self.local("prune", "-o", "json", *words).output)["removed"]

        self.assertEqual([self.local("prune", *words).exit_code for words in ([], ["--keep", 0])], [USAGE, USAGE])
        self.assertEqual([prune("--keep-days", 1), prune("--keep", 3)], [[], []])
        self.assertEqual([prune("--keep", 1, "--dry-run"), prune("--keep", 1)], [[made[1], made[0]]] * 2)
        self.assertEqual([backup["id"] for backup in self.listed()], [keyspace, made[2], made[3]])
        self.assertEqual((list(self.location.glob(f"data/{made[0]}/*")), self.local("verify", "--all").exit_code), ([], 0))
        self.assertIn(f'of="cluster 1"}} {self.listed()[-1]["taken_ms"] // 1000}\n', self.local("list", "--metrics").output)
        (self.location / "manifests" / made[3]).write_bytes(b"damaged")
        self.assertEqual(self.local("prune", "--keep", 1).exit_code, STORAGE)

    def test_a_cluster_without_a_placement_driver(self):
        source, target = self.cluster_of(1, pd=False), self.cluster_of(3, pd=False)
        self.load(source, records(500))
        self.back_up(source)
        target.run("restore", self.location)
        self.assertEqual(self.dump(target), self.dump(source))


class Interruptions(BackupCase):
    def setUp(self):
        super().setUp()
        self.source = self.cluster_of(1)
        self.load(self.source, records(3000, 10_000))
        self.expected = self.dump(self.source)

    def background(self, cluster, *words):
        process = start([ORRERY, *words, "-c", cluster.config, "--rate", "3MB", "--concurrency", 1],
                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stderr.close)
        self.addCleanup(stop, process, 0)
        return process

    def begin_backup(self):
        process = self.background(self.source, "backup", "create", self.location)
        self.until("a segment is saved", lambda: self.location.exists() and any(one["rows"] for one in self.listed()))
        return process

    def begin_restore(self):
        self.back_up(self.source)
        target = self.cluster_of(1)
        process = self.background(target, "restore", self.location, "--skip-verify")
        for line in process.stderr:
            if line.startswith("restoring") and "MiB of" in line and float(line.split()[1]) > 5:
                break
        stop(process, 0)
        self.assertEqual([job["phase"] for job in self.jobs(target)], ["filling"])
        return target

    def jobs(self, cluster):
        return json.loads(cluster.run("restore", "--list", "-o", "json"))

    def restored(self):
        target = self.cluster_of(1)
        target.run("restore", self.location)
        return self.dump(target)

    def test_a_killed_backup_goes_on_with_its_state(self):
        process = self.begin_backup()
        self.refused(self.source, REFUSED, "in use", "backup", "create", self.location)
        stop(process, 0)
        [unfinished] = self.listed()
        self.refused(self.source, ABSENT, "no finished backup", "restore", self.location)
        self.source.run("kv", "delete-range", "--all")
        finished = self.back_up(self.source)
        self.assertEqual((finished["id"], finished["timestamp"]), (unfinished["id"], unfinished["timestamp"]))
        self.assertEqual(self.restored(), self.expected)

    def test_a_backup_does_not_resume_the_state_of_a_cluster_that_was_rebuilt(self):
        cluster = self.cluster_of(1)
        keys = [f"key{i}" for i in range(1000)]
        cluster.redis(1, [["SET", key, "v" * 10_000] for key in keys])
        self.back_up(cluster)
        process = self.background(cluster, "backup", "create", self.location)
        self.until("the backup has begun", lambda: len(self.listed()) == 2)
        stop(process, 0)

        def rebuild(*words):
            cluster.stop(1, kill=True)
            shutil.rmtree(cluster.data(1))
            cluster.found().run("restore", self.location, *words)

        rebuild()
        latest = self.back_up(cluster)
        self.assertEqual(latest["rows"], len(keys))
        rebuild("--backup", latest["id"])
        self.assertEqual(cluster.redis(1, ["DBSIZE"]), [len(keys)])

    def test_a_backup_survives_the_restart_of_a_store(self):
        process = self.begin_backup()
        self.source.run("kv", "put", "key0000000", "newer")
        self.source.stop(1, kill=True)
        self.source.start(1)
        _, errors = process.communicate(timeout=240)
        self.assertEqual(process.returncode, 0, errors)
        self.assertIn("going on with the cluster's present state", errors)
        self.assertEqual(self.restored(), self.dump(self.source))

    def test_a_killed_restore_keeps_clients_out_and_resumes(self):
        target = self.begin_restore()
        target.stop(1, kill=True)
        self.assertIn("closed by the unfinished job", capture([ORRERY, "inspect", target.data(1), "get", "key0002999"]).errors)
        self.assertIn("normal (closed)", capture([ORRERY, "inspect", target.data(1), "regions"]).output)
        target.start(1)
        self.assertEqual(len(self.jobs(target)), 1)
        with_growing_timeout(lambda timeout: self.refused(target, UNAVAILABLE, "closed by job", "kv", "get", "key0000000",
                                                          "--timeout", timeout))
        self.refused(target, REFUSED, "closed by job", "backup", "create", self.folder / "other")
        report = json.loads(target.run("restore", self.location, "-o", "json"))
        self.assertTrue(report["resumed"] and 0 < report["rows"] < 3000, report)
        self.assertEqual((self.dump(target), self.jobs(target)), (self.expected, []))

    def test_a_location_that_fails_midway_costs_no_progress(self):
        self.back_up(self.source)
        target = self.cluster_of(1)
        chunk = next(path for path in self.location.rglob("*.zst"))
        content = chunk.read_bytes()
        chunk.write_bytes(bytes(len(content)))
        self.refused(target, STORAGE, "the keys may stay closed", "restore", self.location, "--skip-verify")
        chunk.write_bytes(content)
        self.assertTrue(json.loads(target.run("restore", self.location, "-o", "json"))["resumed"])
        self.assertEqual(self.dump(target), self.expected)

    def test_expired_credentials_do_not_abort_a_restore(self):
        backup = self.back_up(self.source)["id"]
        target = self.cluster_of(1)

        def listing(folder):
            paths = (self.location / folder).iterdir()
            return s3_mock.listing({f"{folder}/{path.name}": path.stat().st_size for path in paths})

        with s3_mock.S3Mock() as s3:
            names = [listing("unfinished"), listing("manifests")]
            manifest = s3_mock.answer(200, (self.location / "manifests" / backup).read_bytes())
            unencrypted = [s3_mock.error(404, "NoSuchKey"), names[1], manifest]
            s3.script = [s3_mock.listing({}), *unencrypted, *names, manifest, *names, listing(f"data/{backup}")]
            s3.afterwards = s3_mock.error(400, "ExpiredToken")  # A fill reads two segments at a time.
            keys = {"AWS_ACCESS_KEY_ID": s3_mock.KEY_ID, "AWS_SECRET_ACCESS_KEY": s3_mock.SECRET}
            with mock.patch.dict(os.environ, keys, clear=True):
                self.refused(target, USAGE, "AWS_SESSION_TOKEN has expired", "restore", "s3://bucket",
                             "--s3-endpoint", s3.endpoint, "--skip-verify", "--concurrency", 1)
        self.assertEqual([job["phase"] for job in self.jobs(target)], ["filling"])

    def test_ctrl_c_says_how_to_go_on(self):
        process = self.begin_backup()
        process.send_signal(signal.SIGINT)
        self.assertIn("the same command resumes", process.communicate(timeout=60)[1])

    def test_an_aborted_restore_leaves_nothing(self):
        target = self.begin_restore()
        self.assertIn("aborted", target.run("restore", "--abort"))
        self.assertEqual((self.dump(target), self.jobs(target)), ("", []))
        self.refused(target, ABSENT, "no such unfinished restore", "restore", "--abort")
        target.run("restore", self.location)
        self.assertEqual(self.dump(target), self.expected)


class BadInput(BackupCase):
    def test_damage_is_named_and_the_target_stays_untouched(self):
        source, target = self.cluster_of(1), self.cluster_of(1)
        self.refused(source, ABSENT, "take a full backup first", "backup", "create", self.location, "--incremental")
        self.refused(source, USAGE, "no keyspace nobody", "backup", "create", self.location, "--keyspace", "nobody")
        self.load(source, records(500))
        source.run("ctl", "keyspace", "create", "tenant")
        full = self.back_up(source)["id"]
        source.run("kv", "put", "key0000007", "changed")
        later = self.back_up(source, "--incremental")["id"]
        intact = shutil.copytree(self.location, self.folder / "intact")
        chunk, manifest = next((self.location / "data" / full).iterdir()), self.location / "manifests" / later

        def flip(path):
            data = bytearray(path.read_bytes())
            data[len(data) // 2] ^= 1
            path.write_bytes(data)

        def cut(path):
            path.write_bytes(path.read_bytes()[:-9])

        for damage, words in [(lambda: flip(chunk), f"{chunk.name} is damaged"),
                              (lambda: cut(chunk), f"{chunk.name} is truncated"),
                              (chunk.unlink, f"{chunk.name} is missing"),
                              (lambda: flip(manifest), "checksum does not match"),
                              (lambda: cut(manifest), "truncated or damaged"),
                              (lambda: manifest.write_bytes(b""), "truncated"),
                              ((self.location / "manifests" / full).unlink, f"parent backup {full}, which is missing")]:
            with self.subTest(words):
                damage()
                self.refused(target, STORAGE, words, "restore", self.location)
                verified = self.local("verify")
                self.assertEqual(verified.exit_code, STORAGE)
                self.assertIn(words, verified.errors)
                shutil.copytree(intact, self.location, dirs_exist_ok=True)
        self.assertEqual(self.dump(target), "")
        self.assertNotIn("tenant", target.run("ctl", "keyspace", "list"))
        self.refused(target, ABSENT, "holds no backup latest", "restore", self.location, "--backup", "latest")
        self.refused(target, ABSENT, "nowhere", "restore", self.folder / "nowhere")

        target.redis(1, ["SET mine 1"])
        self.refused(target, REFUSED, "not empty: it holds the transactional key redis/00/mine", "restore", self.location)
        target.redis(1, ["DEL mine"])
        target.run("restore", self.location)
        self.assertEqual(self.dump(target), self.dump(source))

        self.assertIn(f"{later} needs {full}", self.local("remove", "--backup", full).errors)
        for backup in (later, full):
            self.assertEqual(self.local("remove", "--backup", backup).exit_code, 0)
        self.assertEqual([path for path in self.location.rglob("*") if path.is_file()], [])
        self.assertEqual(capture([ORRERY, "backup", "remove", self.location, "--backup", "../.."]).exit_code, USAGE)


if __name__ == "__main__":
    main(overlap=True)
