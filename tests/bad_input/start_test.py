"""Stores that must not start: damaged files, foreign and empty directories, ports and directories in use."""
import contextlib
import json
import os
import re
import shutil
import signal
import socket

import harness
from clusters import DevCluster
from harness import ABSENT, Case, Cluster, REFUSED, STORAGE, UNAVAILABLE, USAGE, flip, free_ports, run

SMALL = """
[storage]
write_buffer_bytes = 16384
wal_bytes_max = 65536
file_bytes = 16384
level_base_bytes = 65536
large_value_bytes = 100
"""


class Damage(Cluster):
    """A store refuses damaged data by name, and is replaced by membership change with all data still there."""

    RECORDS = 1500

    def load(self):
        records = "".join(f"key{i:05}\t{'value %d ' % i * 12}\n" for i in range(self.RECORDS))
        self.records = self.write("records.tsv", records)
        self.ok("kv", "load", "-c", self.config, "--format", "tsv", self.records)
        # One sync each: later ones vouch for what the log holds of earlier ones.
        self.ok("kv", "shell", "-c", self.config, given="".join(f"put last{i} x\n" for i in range(20)))

    def verify(self):
        self.assertIn(f"verified {self.RECORDS} records",
                      self.ok("kv", "verify", "-c", self.config, "--format", "tsv", self.records))

    def restore(self):
        shutil.rmtree(self.path("store-3"), ignore_errors=True)
        shutil.copytree(self.path("good"), self.path("store-3"))

    def largest(self, pattern):
        files = self.files(3, pattern)
        self.assertTrue(files, pattern)
        return max(files, key=os.path.getsize)

    def refuses(self, *names):
        """Store 3 does not start, with the code for storage; twice, and neither with --new."""
        for words in ((), (), ("--new",)):
            self.refused(STORAGE, ["CORRUPTION", self.path("store-3"), *names], "store", "-c", self.config, "--id", 3, *words)

    def refuses_damaged(self, pattern, at, *names):
        self.restore()
        file = self.largest(pattern)
        flip(file, at)
        self.refuses(*(names or [os.path.basename(file)]))

    def journal_is_vouched_for(self):
        """What was written in the last quarter second can vanish unnoticed (docs/start/guarantees.md)."""
        def number(name, offset):
            with open(self.path(f"store-3/engine/{name}"), "rb") as file:
                return int.from_bytes(file.read()[offset:offset + 8], "little")

        return number("SYNCED", 36) >= number("JOURNAL", 17)

    def refuses_damaged_journal(self):
        """Free segments and padding hold nothing, so the first byte of each file is taken."""
        self.restore()
        for file in self.files(3, "engine/*.jnl"):
            flip(file, 0)
        self.refuses(".jnl is damaged at offset 0")
        for file in self.files(3, "engine/*.jnl"):
            os.unlink(file)
        self.refuses(".jnl is damaged", "truncated or missing")

    def refuses_damaged_properties(self):
        """Their names come out of order, for which RocksDB blames the manifest."""
        self.restore()
        file = self.largest("engine/*.sst")
        with open(file, "rb") as table:
            content = table.read()
        flip(file, (content.rindex(b"data.size") + 0.5) / len(content))
        flip(file, (content.rindex(b"merge.operands") + 0.5) / len(content))
        self.refuses(os.path.basename(file))

    def refuses_missing(self, pattern, *names):
        self.restore()
        file = self.largest(pattern)
        os.unlink(file)
        self.refuses(*(names or [os.path.basename(file)]))

    def refuses_without_logs(self):
        self.restore()
        for file in self.files(3, "engine/*.log"):
            os.unlink(file)
        self.refuses("engine/*.log: the write-ahead log is missing")

    def replace_store_3(self):
        shutil.rmtree(self.path("store-3"))
        self.start(3, "--new")
        self.ok("ctl", "replace", "-c", self.config, "--old", 3, "--store", 3, "--address", f"127.0.0.1:{self.ports[3]}")

    def all_equal(self):
        self.await_true(lambda: run("ctl", "checksum", "-c", self.config)[0] == 0, "the replicas do not become equal")
        self.assertEqual(len(self.ok("ctl", "checksum", "-c", self.config).splitlines()), 1 + 3)

    def test_damaged_files_then_replacement(self):
        self.boot(SMALL)
        self.load()
        self.await_true(self.journal_is_vouched_for, "SYNCED does not reach the live journal")
        self.kill(3)
        shutil.copytree(self.path("store-3"), self.path("good"))
        self.refuses_damaged("IDENT", 0.5)
        self.refuses_damaged("engine/MANIFEST-*", 0.3)
        self.refuses_damaged("engine/CURRENT", 0.3)
        self.refuses_damaged("engine/JOURNAL", 0.5)
        self.refuses_damaged_journal()
        self.refuses_damaged("engine/*.sst", 1)  # Its last byte: what is read first.
        self.refuses_damaged_properties()
        self.refuses_missing("IDENT", "holds data but no IDENT")
        self.refuses_missing("engine/MANIFEST-*")
        self.refuses_missing("engine/CURRENT")
        self.refuses_missing("engine/JOURNAL")
        self.refuses_without_logs()
        self.refuses_missing("engine/*.sst")
        self.refuses_missing("engine/*.blob")
        # Without store 3 nothing is lost, and it comes back as a new replica.
        self.verify()
        self.replace_store_3()
        self.all_equal()
        # The new replica counts: with another one gone it makes the quorum.
        self.kill(1)
        self.verify()

    def test_rot_inside_a_table_is_found_when_it_is_read(self):
        self.boot(SMALL)
        self.load()
        self.kill(3, signal.SIGTERM)
        for file in self.files(3, "engine/*.sst"):
            flip(file, 0.3)
        self.start(3)
        run("ctl", "checksum", "-c", self.config)  # Reads everything.
        self.assertEqual(self.children[3].wait(harness.PATIENCE_SECONDS), STORAGE, self.log(3)[-2000:])
        self.assertRegex(self.log(3).splitlines()[-1], r"orrery: store 3: CORRUPTION: .*\.sst")
        self.verify()
        self.replace_store_3()
        self.all_equal()


class Refused(Cluster):
    def start_refused(self, code, names, *words):
        return self.refused(code, names, "store", *words)

    def test_directories_ports_and_clusters(self):
        self.boot()
        self.put("k", "v")
        spare = f"127.0.0.1:{free_ports(1)[0]}"
        other = self.write_config("other.toml", 8)
        # In use.
        self.start_refused(REFUSED, [self.path("store-1"), f"in use by process {self.children[1].pid}"], "-c", self.config,
                           "--id", 1, "--address", spare)
        self.start_refused(REFUSED, [f"listen on 127.0.0.1:{self.ports[1]}: Address already in use"], "-c", self.config,
                           "--id", 1, "--new", "--data-dir", self.path("x"))
        # Addresses that cannot be.
        self.start_refused(USAGE, ["listen on 192.0.2.1:1"], "-c", self.config, "--id", 9, "--address", "192.0.2.1:1",
                           "--data-dir", self.path("x"), "--new")
        # Whose directory it is.
        self.assertEqual(self.kill(3, signal.SIGTERM), 0)
        self.start_refused(REFUSED, [self.path("store-3"), 'cluster "7" store 3', 'cluster "8" store 3'], "-c", other, "--id", 3)
        self.start_refused(REFUSED, [self.path("store-3"), 'cluster "7" store 3', 'cluster "7" store 9'], "-c", self.config,
                           "--id", 9, "--address", spare, "--data-dir", self.path("store-3"))
        self.start_refused(REFUSED, [self.path("store-3"), 'cluster "8" store 3'], "-c", other, "--id", 3, "--new")
        # An empty one without --new; none is made.
        os.makedirs(self.path("empty"))
        for folder in ("empty", "absent"):
            self.start_refused(REFUSED, [self.path(folder), "the data directory is empty", "store 3", "--new"],
                               "-c", self.config, "--id", 3, "--data-dir", self.path(folder))
        self.start_refused(STORAGE, [self.write("file", "x"), "Not a directory"], "-c", self.config, "--id", 3,
                           "--data-dir", self.path("file"))
        # What was refused has changed nothing.
        self.start(3)
        self.assertEqual(self.get("k"), "v")
        self.await_true(lambda: run("ctl", "checksum", "-c", self.config)[0] == 0, "the replicas do not become equal")

    def test_a_service_survives_a_late_address_and_keeps_its_marker_until_the_store_exists(self):
        marker = self.write("new-1", "")
        service = ["-c", self.config, "--id", 1, "--new-if", marker]
        for late in ("--listen-address", "--status-address"):
            self.start_refused(UNAVAILABLE, ["listen on 192.0.2.1:1"], *service, late, "192.0.2.1:1")
            self.assertTrue(os.path.exists(marker))
        self.start(1, "--new-if", marker)
        self.await_true(lambda: not os.path.exists(marker), "the marker is removed")
        self.assertEqual(self.kill(1, signal.SIGTERM), 0)
        self.start_refused(REFUSED, [self.path("empty")], *service, "--data-dir", self.path("empty"))

    def test_clients_and_init_of_another_cluster(self):
        self.boot()
        self.put("k", "v")
        other = self.write_config("other.toml", 8)
        for words in (["kv", "get", "k"], ["kv", "put", "k", "w"], ["ctl", "init"], ["ctl", "members"]):
            self.refused_after_timeout(REFUSED, ["another cluster", f"store 1 at 127.0.0.1:{self.ports[1]}", "of cluster 7",
                                                 "of cluster 8"], *words, "-c", other)
        # Initialised twice: the same is harmless, another list is refused.
        self.ok("ctl", "init", "-c", self.config)
        two = dict(list(self.ports.items())[:2])
        all_ports, self.ports = self.ports, two
        shorter = self.write_config("shorter.toml", 7)
        self.ports = all_ports
        self.refused(REFUSED, ["ALREADY_EXISTS", "store 1", "initialised before, with other members"], "ctl", "init", "-c",
                     shorter)
        self.assertEqual(self.get("k"), "v")

    def test_stores_that_are_not_there(self):
        self.refused_after_timeout(harness.UNAVAILABLE, [f"store 1 at 127.0.0.1:{self.ports[1]}: UNAVAILABLE",
                                                         "Connection refused"], "kv", "get", "k", "-c", self.config)
        self.refused_after_timeout(harness.UNAVAILABLE, ["no store answers"], "ctl", "status", "-c", self.config)
        # One founder is missing: nothing is founded, and it can be asked for again.
        self.start(1, "--new")
        self.start(2, "--new")
        self.refused_after_timeout(harness.UNAVAILABLE, [f"store 3 at 127.0.0.1:{self.ports[3]}", "Connection refused"], "ctl",
                                   "init", "-c", self.config, first=2)
        self.start(3, "--new")
        self.await_true(lambda: "is not initialised yet" in self.refused(harness.UNAVAILABLE, [], "kv", "get", "k", "-c",
                                                                         self.config, "--timeout", 1), "no store says so")
        for words in (["get", "k"], ["put", "k", "v"], ["scan"]):
            self.refused_after_timeout(harness.UNAVAILABLE, ["is not initialised yet: see ctl init"], "kv", *words, "-c",
                                       self.config)
        self.ok("ctl", "init", "-c", self.config)
        code, _, err = run("kv", "get", "k", "-c", self.config)
        self.assertEqual(code, ABSENT, err)
        self.assertIn("key k is absent", err)


class Membership(Cluster):
    def change_refused(self, code, names, *words):
        return self.refused_after_timeout(code, names, "ctl", *words, "-c", self.config, first=1.5)

    def test_wrong_ids_and_addresses(self):
        self.boot()
        self.put("k", "v")
        spare = f"127.0.0.1:{free_ports(1)[0]}"
        first = f"127.0.0.1:{self.ports[1]}"
        before = self.members()
        self.change_refused(REFUSED, ["store 9 is not a member; members are 1, 2, 3"], "remove", "--store", 9)
        self.change_refused(REFUSED, ["store 9 is not a member"], "replace", "--old", 9, "--store", 4, "--address", spare)
        self.change_refused(REFUSED, ["store 2 is a member already", "remove --store 1"], "replace", "--old", 1, "--store",
                            2, "--address", f"127.0.0.1:{self.ports[2]}")
        self.change_refused(USAGE, ["store 9 is not a member"], "transfer", "--store", 9)
        self.change_refused(harness.UNAVAILABLE, [f"store 4 at {spare}", "Connection refused"], "add", "--store", 4,
                            "--address", spare)
        self.change_refused(REFUSED, [f"store 4 at {first}", "it is node 1 of cluster 7, we expected node 4"], "add",
                            "--store", 4, "--address", first)
        self.assertEqual(self.members(), before)
        # The founder of another cluster cannot be added.
        self.ports[4] = int(spare.split(":")[1])
        foreign = self.write_config("other.toml", 8)
        config, self.config = self.config, foreign
        self.start(4, "--new")
        self.config = config
        self.change_refused(REFUSED, [f"store 4 at {spare}", "another cluster", "of cluster 8"], "add", "--store", 4,
                            "--address", spare)
        self.assertEqual(self.members(), before)
        self.assert_alive(1, 2, 3, 4)
        self.assertEqual(self.get("k"), "v")

    def members(self):
        return re.sub(r" +yes? ", " ", self.ok("ctl", "members", "-c", self.config, "-o", "json").split('"members"')[1])


class Dev(Case):
    """`orrery dev`: a second one in the same place or on the same ports ends at once and harms nothing."""

    dev = None

    def start_dev(self, *words):
        """A cluster in the folder a with the key k; its process and configuration. Later calls start the same one again."""
        self.dev = self.dev or DevCluster(self.path("a"), orrery=harness.ORRERY, more=words)
        self.enterContext(self.dev).run("kv", "put", "k", "v")
        return self.dev.process, self.dev.config

    def said(self):
        return "\n".join(self.dev.lines)

    def kill_store(self, i):
        self.dev.signal(i, signal.SIGKILL)

    def test_port_taken_while_a_store_is_down(self):
        dev, config = self.start_dev()
        with socket.socket() as taker:
            taker.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)

            def takes_port():
                with contextlib.suppress(OSError):
                    taker.bind(("127.0.0.1", self.dev.port + 1))
                    return True

            dev.send_signal(signal.SIGSTOP)  # Or it might restart the store first.
            try:
                self.kill_store(2)
                self.await_true(takes_port, "the port stays in use")
                taker.listen()
            finally:
                dev.send_signal(signal.SIGCONT)
            self.await_true(lambda: "store 2 ended (signal 9)" in self.said(), "nobody saw it end")
            self.await_true(lambda: "store 2 ended (exit code 6)" in self.said(), "the port was not missed")
            self.assertEqual(self.dev.run("kv", "get", "k"), "v\n")
        self.await_true(lambda: run("ctl", "checksum", "-c", config)[0] == harness.OK, "store 2 does not come back")
        dev.terminate()
        self.assertEqual(dev.wait(harness.PATIENCE_SECONDS), 0)

    def test_a_signal_to_its_process_group_is_a_clean_end(self):
        for number in (signal.SIGINT, signal.SIGTERM):  # As Ctrl-C and `kill %1` send them.
            dev, _ = self.start_dev()
            os.killpg(dev.pid, number)
            self.assertEqual(dev.wait(harness.PATIENCE_SECONDS), 0)

    def test_second_one(self):
        dev, _ = self.start_dev()
        with harness.timed("a second `orrery dev` is refused, twice", 10):
            self.refused(REFUSED, [self.path("a"), f"in use by process {dev.pid}"], "dev", "--dir", self.path("a"))
            self.refused(REFUSED, ["listen on 127.0.0.1:", "Address already in use"], "dev", "--dir", self.path("b"),
                         "--port", self.dev.port, "--tikv-port", 0, "--redis-port", 0)
        self.assertEqual(self.dev.run("kv", "get", "k"), "v\n")
        self.kill_store(2)
        self.assertEqual(self.dev.run("kv", "get", "k"), "v\n")
        dev.terminate()
        self.assertEqual(dev.wait(harness.PATIENCE_SECONDS), 0)

    def lose_a_directory(self, *words):
        """What one store had is gone: the others start, say which, and give it back. Twice, as that leaves its traces."""
        dev, config = self.start_dev(*words)
        self.dev.run("kv", "put", "old", "v")
        for lost in (1, 2):
            dev.terminate()
            self.assertEqual(dev.wait(harness.PATIENCE_SECONDS), 0)
            shutil.rmtree(self.path(f"a/store-{lost}"))
            dev, _ = self.start_dev(*words)
            self.assertIn(f"store {lost} starts empty", self.said())
            self.assertRegex(self.said(), "using the existing cluster in .* and ignoring.* --port")
            self.assertEqual(self.dev.run("kv", "get", "old"), "v\n")
            self.await_true(lambda: run("ctl", "checksum", "-c", config)[0] == harness.OK, "the replicas do not become equal")
            self.await_true(lambda: self.is_whole(config, lost), "the lost replicas do not come back")
        dev.terminate()
        self.assertEqual(dev.wait(harness.PATIENCE_SECONDS), 0)
        return config

    def is_whole(self, config, lost):
        """Nobody misses what was lost: neither the one region, nor the placement driver and its regions."""
        with open(config) as file:
            placed = "roles" in file.read()
        out = json.loads(run("ctl", *(["member", "list"] if placed else ["members"]), "-c", config, "-o", "json")[1] or "{}")
        if [row["state"] for row in out.get("members", [])] != 3 * ["up"]:
            return False
        regions = json.loads(run("ctl", "region", "list", "-c", config, "-o", "json")[1] or "[]") if placed else []
        if any(len(region["peers"]) != 3 for region in regions):
            return False
        peers = [peer for region in regions for peer in region["peers"]]
        # Founders have the numbers from 1 to 255.
        return not any(peer["learner"] or peer["store"] == lost and peer["id"] < 256 for peer in peers)

    def test_a_directory_is_gone(self):
        config = self.lose_a_directory()
        for lost in (1, 3):
            shutil.rmtree(self.path(f"a/store-{lost}"))
        self.refused(REFUSED, ["not a majority", self.path("a/store-1"), self.path("a/store-3")], "dev", "--dir", self.path("a"))
        self.assertFalse(os.path.exists(self.path("a/store-1")))

    def test_a_directory_is_gone_without_a_placement_driver(self):
        self.lose_a_directory("--pds", "0")

    def test_wrong_words_and_files(self):
        self.write("cluster.toml", "cluster_id = x")
        self.refused(USAGE, [self.path("cluster.toml") + ":1"], "dev", "--dir", self.dir)
        self.refused(USAGE, ["--port", "70000"], "dev", "--port", 70000)
        self.refused(STORAGE, [self.path("cluster.toml")], "dev", "--dir", self.path("cluster.toml"))


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
