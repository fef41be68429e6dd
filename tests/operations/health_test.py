"""`ctl health` and the commands around a restart, on real processes."""

import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import threading
import urllib.error

from cluster_case import ORRERY, ClusterCase, main
from clusters import FaultyCluster
from common import ROOT, free_ports

# Regions of a few keys, so that a restart has many leaders to move.
SPLITS = [f"k{number}" for number in range(1, 9)]


class Health(ClusterCase):
    def attempt(self, *words):
        """The exit code and the JSON answer of a `ctl` command that may refuse."""
        command = [ORRERY, "ctl", *map(str, words), "--config", self.cluster.config, "-o", "json"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, json.loads(done.stdout or "null")

    def await_problem(self, kind, code):
        def found():
            exit_code, answer = self.attempt("health")
            return exit_code == code and any(each["kind"] == kind and each["remedy"] for each in answer["problems"])

        self.until(f"{kind} with exit code {code}", found)

    def is_ready(self, store, path="/ready"):
        try:
            return bool(self.cluster.page(store, path))
        except urllib.error.URLError:  # Also while it does not listen yet.
            return False

    def test_an_update_that_waits_for_caught_up_keeps_a_majority(self):
        cluster = self.found("[raft]\nlog_entries_max = 4\nlog_entries_min = 0\nsnapshot_bytes_per_second = '64KiB'\n")
        rows = self.folder / "rows.tsv"
        rows.write_text("".join(f"k{row}\t{os.urandom(500).hex()}\n" for row in range(600)))
        cluster.stop(3, kill=False)
        self.orrery("kv", "load", "--format", "tsv", rows)

        def log_is_cut():
            self.orrery("kv", "put", "k1", "1")
            sizes = [re.search(rb"\norrery_raft_log_bytes (\d+)", cluster.page(store, "/metrics"))[1] for store in (1, 2)]
            return max(map(int, sizes)) < 100_000

        self.until("store 3 needs a snapshot", log_is_cut)
        cluster.start(3, log=self.folder / "restarted.log")
        self.until("store 3 has caught up", lambda: self.is_ready(3, "/caught-up"))
        raw = self.regions()[0]["id"]
        self.assertRegex((self.folder / "restarted.log").read_text(), rf"region {raw}\b.*: installed as of")
        cluster.stop(2, kill=False)
        self.orrery("kv", "put", "k1", "2")

    def test_a_member_is_drained_and_removed_by_its_address_and_that_can_be_repeated(self):
        self.cluster = cluster = self.define(4, "[placement]\npd_members = 3\n", options=["--share", 4])
        del cluster.tables[4]["roles"]
        cluster.write_config()
        cluster.found()
        address = cluster.tables[1]["address"]
        self.assertEqual(cluster.ctl("store", "can-stop", "--store", address, "--wait")["store"], 1)
        self.assertEqual(self.attempt("store", "remove", "--store", address, "--wait")[0], 6)
        cluster.ctl_text("store", "drain", "--store", address, "--wait")
        self.assertEqual(sorted(member["store"] for member in cluster.ctl("member", "list")["members"]), [2, 3, 4])
        cluster.stop(1, kill=False)
        for _ in range(2):
            for verb in ("drain", "remove", "can-stop"):
                cluster.ctl_text("store", verb, "--store", address, "--wait")
        self.assertEqual(cluster.ctl("store", "show", "--store", address)["state"], "tombstone")
        for verb in ("drain", "remove", "can-stop"):
            codes = [self.attempt("store", verb, "--store", name)[0] for name in ("db9:7700", "db9", "db9:x", "0")]
            self.assertEqual(codes, [2, 1, 1, 1], verb)

    def test_each_problem_is_named_with_an_exit_code_and_ends_with_its_cause(self):
        cluster = self.found(launcher=FaultyCluster)
        self.assertEqual(cluster.ctl("health", "--wait"), {"health": "healthy", "problems": []})
        with cluster.fault("clock", {2: 3600}):
            self.await_problem("wrong_clock", 7)
        with cluster.fault("size", {1: 1}):
            self.await_problem("low_space", 8)
        cluster.ctl("health", "--wait")
        cluster.stop(3, kill=True)
        self.await_problem("store_down", 7)
        self.await_problem("missing_replicas", 7)
        code, answer = self.attempt("store", "can-stop", "--store", 1)
        self.assertEqual((code, answer["can_stop"]), (6, False))
        self.assertTrue(cluster.ctl("store", "can-stop", "--store", 3, "--wait")["can_stop"])
        cluster.stop(2, kill=True)
        self.await_problem("no_leader", 8)
        for store in (2, 3):
            cluster.start(store)
        cluster.ctl("health", "--wait")

    def test_a_store_with_a_damaged_manifest_is_rebuilt_without_ending(self):
        cluster = self.found()
        self.orrery("kv", "put", "k", "v")
        cluster.ctl("health", "--wait")
        cluster.stop(3, kill=False)
        manifest, = cluster.data(3).glob("engine/MANIFEST-*")
        manifest.write_bytes(b"x" * 100 + manifest.read_bytes()[100:])
        cluster.start(3)
        self.until("the damaged data is removed", lambda: "removed the damaged data" in cluster.log(3).read_text())
        self.assertEqual(cluster.ctl("health", "--wait"), {"health": "healthy", "problems": []})
        self.assertEqual([path.name for path in cluster.data(3).iterdir() if path.name.lower().startswith("damaged")], [])
        cluster.stop(1, kill=True)
        self.assertEqual(self.orrery("kv", "get", "k").strip(), "v")

    def test_a_store_that_cannot_open_its_data_is_rebuilt_during_a_maintenance(self):
        cluster = self.found()
        cluster.ctl("health", "--wait")
        cluster.ctl("store", "maintenance", "--store", 2)
        cluster.stop(3, kill=False)
        (cluster.data(3) / "engine" / "CURRENT").write_text("damaged")
        cluster.start(3)
        self.until("store 2 can stop", lambda: self.attempt("store", "can-stop", "--store", 2)[0] == 0)
        self.assertIn("does not wait for the maintenance", cluster.log(3).read_text())
        cluster.check_running()

    def test_maintenance_outlasts_a_restart_and_keeps_the_drivers_leader_away(self):
        cluster = self.found()
        for store in cluster.stores:
            cluster.ctl_text("member", "transfer", "--store", store)
        cluster.ctl("store", "maintenance", "--store", 3)
        cluster.stop(3, kill=False)
        cluster.start(3)
        cluster.await_serving(3)
        self.await_problem("maintenance", 0)
        self.assertEqual([self.is_ready(store) for store in cluster.stores], [True, True, False])
        self.assertEqual(self.attempt("member", "transfer", "--store", 3)[0], 6)
        cluster.ctl("store", "maintenance", "--store", 3, "--end")
        self.until("store 3 is ready", lambda: self.is_ready(3))

    def test_the_manuals_rolling_restart_fails_no_write(self):
        cluster = self.found()
        for key in SPLITS:
            cluster.ctl_text("region", "split", "--key", key)
        manual = (ROOT / "docs" / "operate" / "operations.md").read_text()
        each_store, afterwards = re.search(r"(?s)## Rolling restart.*?; do\n(.*?)done\n(.*?)```", manual).groups()
        restarted = []
        finished = threading.Event()

        def perform(lines, store):
            for words in map(shlex.split, lines.replace("$store", str(store)).splitlines()):
                if words[0] == "orrery":
                    subprocess.run([ORRERY, *words[1:], "--config", cluster.config], check=True, timeout=300)
                    continue
                self.assertEqual(words, ["ssh", f"db{store}", "sudo", "systemctl", "restart", "orrery"])
                cluster.stop(store, kill=False)
                cluster.start(store)
                restarted.append(store)

        def write():
            writes = 0
            while not finished.wait(0.05):
                writes += 1
                self.orrery("kv", "put", SPLITS[writes % len(SPLITS)], writes)
            return writes

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                for store in cluster.stores:
                    perform(each_store, store)
                perform(afterwards, 0)
            finally:
                finished.set()
        last = writer.result()
        self.assertEqual(restarted, cluster.stores)
        self.assertEqual(self.orrery("kv", "get", SPLITS[last % len(SPLITS)]).strip(), str(last))

    def test_no_small_file_that_goes_bad_under_a_running_store_costs_it_its_next_start(self):
        (self.folder / "master.key").write_text(os.urandom(32).hex())
        settings = f"[encryption]\nkey_file = '{self.folder / 'master.key'}'\n[storage]\nscrub_interval_ms = 1000\n"
        cluster = self.found("[placement]\nreplicas = 1\n" + settings, count=1)
        self.orrery("kv", "put", "k", "v")
        cluster.ctl_text("hot", "limit", "k", 1000)
        # A new file at the top of a data directory is either repaired, or belongs here because its content is never read.
        unread = {"process.lock", "engine.created"}
        files = [path for path in cluster.data(1).iterdir() if path.is_file() and path.name not in unread]
        self.assertLessEqual({"CLUSTER", "ENCRYPTION", "IDENT", "LIMITS"}, {path.name for path in files})
        foreign = cluster.data(1) / "notes.txt"
        foreign.write_text("first")
        for path in files:
            path.write_bytes(path.read_bytes()[:-1] + b"damaged")
        for path in files:
            self.until(f"{path.name} is written anew", lambda name=path.name: f"{name} was damaged" in cluster.log(1).read_text())
        foreign.write_text("second")
        (cluster.data(1) / "ENCRYPTION").unlink()
        cluster.stop(1, kill=False)
        cluster.start(1)
        cluster.await_serving(1)
        self.assertEqual(self.orrery("kv", "get", "k").strip(), "v")
        self.assertEqual(foreign.read_text(), "second")
        self.assertNotIn("ignoring the saved", cluster.log(1).read_text())

    def test_an_interrupted_restore_and_an_old_hold_are_named_until_they_end(self):
        cluster = self.found("[placement]\nreplicas = 1\nversions_kept_ms = 2000\n", count=1)
        cluster.redis(1, [f"SET k{number} {os.urandom(600).hex()}" for number in range(100)])
        backups = self.folder / "backups"
        self.orrery("backup", "create", backups)
        cluster.ctl_text("gc", "set", "--service", "export", "--ttl", 600)
        restore = [ORRERY, "restore", backups, "--keyspace", "DEFAULT", "--as", "copy", "--rate", "1KiB", "--skip-verify"]
        with subprocess.Popen([*restore, "--config", cluster.config], stderr=subprocess.DEVNULL) as process:
            try:
                self.await_problem("closed_keys", 7)
            finally:
                process.kill()
        remedy, = (each["remedy"] for each in self.attempt("health")[1]["problems"] if each["kind"] == "closed_keys")
        self.orrery(*re.search(r"`orrery (.*)`", remedy)[1].split())
        self.await_problem("gc_held", 0)
        cluster.ctl_text("gc", "remove", "--service", "export")
        self.until("no problem is left", lambda: self.attempt("health") == (0, {"health": "healthy", "problems": []}))

    def test_a_listed_shard_that_never_ran_is_named_and_stops_no_command(self):
        cluster = self.cluster = self.define(options=["--share", 3], services=[])
        first = free_ports(6)
        for store, table in cluster.tables.items():
            table |= {"address": f"127.0.0.1:{first + 2 * store - 2}", "labels.host": f"h{store}"}
        cluster.write_config()
        cluster.found()
        cluster.tables[1]["shards"] = 2
        cluster.write_config()
        self.await_problem("store_not_registered", 7)
        cluster.ctl("store", "maintenance", "--store", 1)
        cluster.ctl("store", "can-stop", "--store", 1, "--wait")
        self.assertEqual([row["store"] for row in cluster.ctl("log-level", "info")], cluster.stores)
        self.assertEqual([row["store"] for row in cluster.ctl("compact", "--no-wait")], cluster.stores)
        cluster.start(1001, "--new")
        cluster.ctl("health", "--wait")
        cluster.ctl("store", "maintenance", "--store", 1, "--end")
        self.assertEqual(cluster.ctl("health", "--wait")["problems"], [])

    def test_diagnostics_have_no_keys_values_or_secrets(self):
        (self.folder / "password").write_bytes("private-password\r\n".encode("utf-16"))
        cluster = self.found(f"[redis]\npassword_file = '{self.folder / 'password'}'\n[limits]\nslow_request_ms = '1ms'\n")
        self.assertEqual(cluster.redis(1, ["AUTH private-password", "SET private-name private-value"]), ["OK", "OK"])
        self.orrery("kv", "put", "private-key", "private-value")
        cluster.ctl_text("region", "split", "--key", "private-key")
        cluster.ctl("diagnostics", self.folder / "bundle.json")
        text = (self.folder / "bundle.json").read_text()
        for spelling in ("private", b"private".hex(), "cHJpdmF0"):
            self.assertNotIn(spelling.lower(), text.lower())
        bundle = json.loads(text)
        self.assertEqual(bundle["file_settings"], {"limits.slow_request_ms": 1})
        self.assertEqual([bool(store["counters"]) for store in bundle["stores"]], [True] * 3)
        self.assertGreater(len(bundle["regions"]), 1)


if __name__ == "__main__":
    main(overlap=True)
