"""`orrery watch`, `backup follow` and `restore --to` on real processes, and the pages of the manual about them."""

import datetime
import json
import os
import pathlib
import re
import signal
import subprocess
import textwrap
import time
import zoneinfo

import pinned
from backup_case import ABSENT, REFUSED, STORAGE, UNAVAILABLE, USAGE
from cluster_case import ORRERY, main
from clusters import DevCluster
from common import ROOT, capture, must, start, stop
from feed_case import FeedCase


def changes(events, *fields):
    return [tuple(event.get(field) for field in ("op", "key", *fields)) for event in events if event["op"] != "checkpoint"]


class Watching(FeedCase):
    def test_transactions_come_in_order_from_a_cursor_or_a_snapshot(self):
        cluster = self.cluster_of(1)
        cluster.ctl_text("keyspace", "create", "tenant")
        cursor = self.now(cluster)
        self.transact(cluster, "put a/2 x", "put a/1 y", "put b z")
        self.transact(cluster, "del a/2", r'put "a/\xff" "\x00\xfe"', "lock a/1")
        self.transact(cluster, "put a/1 foreign", words=["--keyspace", "tenant"])
        events = self.watch(cluster, "--cursor", cursor, "--prefix", "a/")
        self.assertEqual(changes(events, "value", "key_base64"),
                         [("put", "a/1", "y", None), ("put", "a/2", "x", None), ("delete", "a/2", None, None),
                          ("put", None, None, "YS//")])
        self.assertEqual([event["op"] for event in self.watch(cluster)], ["checkpoint"])
        self.assertEqual(changes(self.watch(cluster, "--cursor", events[-1]["cursor"])), [])
        self.assertEqual(changes(self.watch(cluster, "--snapshot", "--from", events[0]["commit"]), "value"),
                         [("reset", "", None), ("put", "a/1", "y"), ("put", "a/2", "x"), ("put", "b", "z"),
                          ("delete", "a/2", None), ("put", None, None)])
        self.assertEqual(changes(self.watch(cluster, "--keyspace", "tenant", "--from", "1 minute ago"), "value"),
                         [("put", "a/1", "foreign")])

    def test_redis_keys_are_told_by_name(self):
        cluster = self.cluster_of(1)
        cursor = self.now(cluster)
        cluster.redis(1, ["SET user:1 ada", "HSET user:2 a 1 b 2", "SET other 1", ["SET", b"user:\0", "zero", "PXAT", 2**42],
                          "DEL user:2", "SELECT 11", "RPUSH user:3 x"])
        self.assertEqual(changes(self.watch(cluster, "--cursor", cursor, "--redis", 0, "--prefix", "user:"), "type", "value",
                                 "size", "expires_ms"),
                         [("put", "user:1", "string", "ada", 3, None), ("put", "user:2", "hash", None, 2, None),
                          ("put", "user:\0", "string", "zero", 4, 2**42), ("delete", "user:2", None, None, None, None)])
        self.assertEqual(changes(self.watch(cluster, "--snapshot", "--redis", 11), "end"),
                         [("reset", "", ""), ("put", "user:3", None)])
        self.assertEqual(changes(self.watch(cluster, "--snapshot", "--redis", 0, "--prefix", "ot"), "end"),
                         [("reset", "ot", "ou"), ("put", "other", None)])

    def test_nothing_is_missed_when_stores_and_the_consumer_are_killed(self):
        cluster = self.cluster_of(3)
        command = [ORRERY, "watch", "--redis", 0, "--snapshot", "--cursor-file", self.folder / "cursor", "-c", cluster.config]
        for store in cluster.stores:
            consumer = self.background("events", *command)
            self.until("it has a cursor", (self.folder / "cursor").exists)
            for _ in range(50):
                cluster.redis(store, ["INCR counter"])
            cluster.stop(store, kill=True)
            consumer.kill()
            consumer.wait()
            cluster.start(store)
            cluster.await_serving(store)
        whole = [json.loads(line) for line in self.lines("events") if line.count("{") == 1]
        events = whole + self.watch(cluster, *command[2:-2])
        self.assertEqual(list(dict.fromkeys(event["value"] for event in events if event["op"] == "put")),
                         [str(n) for n in range(1, 151)])

    def test_refusals_name_their_cause(self):
        cluster = self.cluster_of(1)
        cursor = self.now(cluster)
        timestamp = int(cursor.split(":")[1])
        self.refused(cluster, USAGE, "of cluster 99, and this is cluster 1", "watch", "--cursor", f"99:{timestamp}")
        self.refused(cluster, USAGE, "is not a cursor", "watch", "--cursor", f"{cursor}x")
        self.refused(cluster, USAGE, "the cluster's time is only", "watch", "--cursor", f"1:{timestamp * 2}")
        self.refused(cluster, USAGE, "raw keys keep no versions", "watch", "--raw")
        self.refused(cluster, USAGE, "no keyspace nobody", "watch", "--keyspace", "nobody")
        self.refused(cluster, USAGE, "lacks its zone", "watch", "--from", "14:05")
        self.refused(self.cluster_of(1, pd=False), USAGE, "only raw keys", "watch")
        saved = self.folder / "cursor"
        saved.write_text("")
        self.refused(cluster, USAGE, "holds no cursor", "watch", "--cursor-file", saved)
        saved.write_text(cursor + "\n")
        for line in ("put k 1", "put k 2", "del k"):
            self.transact(cluster, line)

        def is_refused():
            """Until its region has learnt the safe point, a feed behind it must still be complete."""
            cluster.ctl_text("gc", "set")
            done = capture([ORRERY, "watch", "--from", timestamp, "--until", "now", "-c", cluster.config])
            if done.exit_code == 0:
                self.assertEqual(changes(map(json.loads, done.output.splitlines()), "value"),
                                 [("put", "k", "1"), ("put", "k", "2"), ("delete", "k", None)])
            return done.exit_code

        self.until("the safe point passes the cursor", is_refused)
        self.refused(cluster, REFUSED, "behind the GC safe point", "watch", "--from", timestamp)
        self.refused(cluster, REFUSED, "behind the GC safe point", "watch", "--cursor-file", saved)
        self.assertEqual(saved.read_text(), cursor + "\n")

    def test_a_signal_is_a_clean_end_unless_it_cuts_an_interval_short(self):
        cluster = self.cluster_of(1)
        for name, number, words, code in (("terminated", signal.SIGTERM, [], 0), ("interrupted", signal.SIGINT, [], 0),
                                          ("cut", signal.SIGTERM, ["--until", "2200-01-01 00:00 UTC"], UNAVAILABLE)):
            watcher = self.background(name, ORRERY, "watch", "-c", cluster.config, *words)
            self.until("it follows", lambda output=name: self.lines(output))
            watcher.send_signal(number)
            self.assertEqual((watcher.wait(120), bool(self.lines(f"{name}.errors"))), (code, code != 0), name)

    def test_a_watcher_goes_on_after_it_was_suspended_for_longer_than_its_timeout(self):
        cluster = self.cluster_of(1)
        watcher = self.background("events", ORRERY, "watch", "--redis", 0, "--timeout", 5, "-c", cluster.config)
        self.until("it follows", lambda: self.lines("events"))
        watcher.send_signal(signal.SIGSTOP)
        time.sleep(7)
        cluster.redis(1, ["SET late 1"])
        watcher.send_signal(signal.SIGCONT)
        self.until("it ends or goes on", lambda: watcher.poll() is not None or "late" in "".join(self.lines("events")))
        self.assertIsNone(watcher.poll(), self.lines("events.errors"))

    def test_a_hold_is_renewed_while_nobody_reads_the_output(self):
        cluster = self.cluster_of(1)
        cluster.redis(1, [["SET", key, "x" * 8000] for key in range(40)])
        self.addCleanup(stop, start([ORRERY, "watch", "--redis", 0, "--snapshot", "--hold", "slow", "--hold-seconds", 4, "-c",
                                     cluster.config],
                                    stdout=subprocess.PIPE), patience=0)
        self.until("it has a hold", lambda: "slow" in cluster.ctl_text("gc", "list"))
        time.sleep(6)  # Longer than the hold lasts by itself.
        self.assertIn("slow", cluster.ctl_text("gc", "list"))

    def test_grants_are_obeyed_also_by_a_running_feed(self):
        with DevCluster(self.folder / "dev", 1, ORRERY, more=["--secure", "--pds", 1]) as dev:
            must([ORRERY, "cert", "user", "app", "--dir", dev.folder / "certs"], "orrery cert")
            for line in ("role create app", "role grant app read --mode txn --prefix app/",
                         "role grant app read --mode redis --database 1",
                         "user create app --role app"):
                dev.ctl_text(*line.split())
            self.transact(dev, "put app/a 1", "put secret 2")
            self.assertEqual(changes(self.watch(dev, "--snapshot", "--prefix", "app/", "--user", "app"))[1:], [("put", "app/a")])
            self.assertEqual(len(self.watch(dev, "--snapshot", "--redis", 1, "--user", "app")), 2)
            for words in ([], ["--prefix", "app"], ["--redis", 0], ["--prefix", "redis/01/"],
                          ["--prefix", "app/", "--hold", "mine"]):
                self.refused(dev, REFUSED, "access denied", "watch", "--user", "app", *words)
            running = self.background("events", ORRERY, "watch", "--prefix", "app/", "--user", "app", "-c", dev.config)
            self.until("it follows", lambda: self.lines("events"))
            dev.ctl_text("user", "delete", "app")
            self.assertEqual(running.wait(120), REFUSED)


class Grpc(FeedCase):
    def test_the_python_example_keeps_its_copy_through_a_kill(self):
        cluster = self.cluster_of(3)
        must(["protoc", "-I", "api/proto", "--python_out", self.folder, "watchpb.proto"], "protoc", cwd=ROOT)
        self.transact(cluster, "put orders/1 new", "put other x")
        addresses = [f"127.0.0.1:{cluster.port(store, 'tikv_address')}" for store in cluster.stores]
        self.background("copies", pinned.python("grpc"), ROOT / "examples" / "feed" / "follow.py", *addresses,
                        "--prefix", "orders/", env={"PYTHONPATH": str(self.folder)})
        self.until("it has the snapshot", lambda: self.lines("copies"))
        cluster.stop(1, kill=True)
        self.transact(cluster, "del orders/1", "put orders/2 paid")
        self.until("it has the change", lambda: len(self.lines("copies")) > 1)
        self.assertEqual(self.lines("copies"), ["[(b'orders/1', b'new')]", "[(b'orders/2', b'paid')]"])
        self.assertIn("UNAVAILABLE", self.lines("copies.errors")[0])


class Restoring(FeedCase):
    def test_a_follower_outlasts_its_location(self):
        cluster = self.cluster_of(1)
        follower = self.follow(cluster)
        location, away = pathlib.Path(self.location), self.folder / "away"
        follower.send_signal(signal.SIGSTOP)
        location.rename(away)
        location.write_text("")
        follower.send_signal(signal.SIGCONT)
        self.until("it has failed twice", lambda: "".join(self.lines("moments.errors")).count("trying again") >= 2)
        follower.send_signal(signal.SIGSTOP)
        location.unlink()
        away.rename(location)
        follower.send_signal(signal.SIGCONT)
        self.await_stored(cluster)

    def test_a_follower_takes_and_prunes_backups_and_reports_its_progress(self):
        def backups():
            listed = capture([ORRERY, "backup", "list", self.location, "-o", "json"]).output  # It may meet a removal.
            return {backup["id"] for backup in json.loads(listed or "[]") if backup["state"] == "finished"}

        cluster = self.cluster_of(1)
        self.transact(cluster, "put a 1")
        follower = self.follow(cluster, "--hold", 10)
        (first,) = backups()
        stop(follower)
        self.follow(cluster, "--hold", 10, "--full-every", 1, "--keep", 2)
        self.until("the first backup is pruned", lambda: (now := backups()) and first not in now)
        self.transact(cluster, "put b 2")
        self.assertRegex(self.restored(cluster, self.await_stored(cluster), "copy", "--raw-keys", "none"), r"(?s)a.*1.*b.*2")
        self.assertNotIn("trying again", "".join(self.lines("moments.errors")))
        self.until("the metric", lambda: b"orrery_restorable_timestamp_seconds 1" in cluster.page(1, "/metrics"))

    def test_the_manual_undoes_a_flushall(self):
        cluster, rescue = self.cluster_of(1), self.cluster_of(1)
        cluster.redis(1, ["SET greeting hello", "HSET cart apples 1"])
        self.follow(cluster)
        cluster.redis(1, ["HSET cart pears 2", "RPUSH jobs a b", "SET session x EX 3600"])
        self.await_stored(cluster)
        before = datetime.datetime.now(zoneinfo.ZoneInfo("Europe/Berlin"))
        time.sleep(1)  # The margin that the manual asks for.
        cluster.redis(1, ["FLUSHALL", "SET later 1"])
        self.await_stored(cluster)
        section = (ROOT / "docs" / "operate" / "point-in-time.md").read_text().split("## Undoing a FLUSHALL")[1].split("\n## ")[0]
        ours = {"/backups/shop": self.location, "rescue/cluster.toml": rescue.config, "8901": rescue.redis_port(1),
                "7901": cluster.redis_port(1), "2026-12-30 14:05:06 Europe/Berlin": before.isoformat(" ", "milliseconds")}
        outputs = [must(["sh", "-c", re.sub("|".join(ours), lambda found: str(ours[found[0]]), textwrap.dedent(block))], block,
                        120,
                        env=os.environ | {"PATH": f"{ORRERY.parent}:{os.environ['PATH']}", "ORRERY_CONFIG": str(cluster.config)})
                   for block in re.findall(r"```sh\n(.*?) *```", section, re.S)]
        _count, flushed_at, commit = outputs[0].splitlines()[0].split()
        self.assertGreater(datetime.datetime.fromisoformat(flushed_at), before)
        self.assertRegex(commit, r"^\d{18}$")
        self.assertIn("restorable", outputs[1])
        self.assertEqual(cluster.redis(1, ["GET greeting", "HGETALL cart", "LRANGE jobs 0 -1", "GET later"]),
                         ["hello", ["apples", "1", "pears", "2"], ["a", "b"], "1"])
        self.assertGreater(cluster.redis(1, ["TTL session"])[0], 3000)

    def test_a_follower_resumes_within_its_hold_and_leaves_a_gap_after_it(self):
        cluster = self.cluster_of(1)
        states = {}

        def write(value):
            self.transact(cluster, f"put key {value}", f"put {value} x")
            states[value] = int(self.now(cluster).split(":")[1]), cluster.run("kv", "scan", "--txn")

        follower = self.follow(cluster)
        write("followed")
        follower.kill()
        follower.wait()
        write("caught-up")
        self.assertEqual(stop(self.follow(cluster), patience=120), 0)
        write("lost")
        cluster.ctl_text("gc", "remove", "--service", cluster.ctl("gc", "list")["services"][0]["service"])
        self.follow(cluster)
        write("anew")
        self.await_stored(cluster)
        self.assertEqual([len(backup["restorable"]) for backup in self.listed()], [1, 1])
        self.refused(cluster, ABSENT, "it lies in a gap", "restore", self.location, "--to", states.pop("lost")[0])
        self.refused(cluster, ABSENT, "the earliest restorable time is", "restore", self.location, "--to", "1 hour ago")
        self.refused(cluster, ABSENT, "the latest restorable time is", "restore", self.location, "--to", "2200-01-01 00:00 UTC")
        for name, (moment, state) in states.items():
            self.assertEqual(self.restored(cluster, moment, name), state)
        self.assertEqual(self.local("verify", "--all").output.count("intact"), 4)

    def test_keyspaces_raw_keys_and_range_deletions(self):
        cluster, target = self.cluster_of(1), self.cluster_of(1)
        cluster.run("kv", "put", "raw", "old")
        self.follow(cluster)
        self.back_up(cluster)
        self.assertIn("removed backup", self.local("prune", "--keep", 1).output)
        self.await_stored(cluster)
        cluster.run("kv", "put", "raw", "new")
        cluster.ctl_text("keyspace", "create", "tenant")
        self.transact(cluster, "put a 1", words=["--keyspace", "tenant"])
        before = self.await_stored(cluster)
        cluster.ctl_text("keyspace", "delete", "tenant")
        self.await_stored(cluster)
        self.assertEqual(len(self.listed()[0]["restorable"]), 2)
        self.refused(target, USAGE, "raw keys have no history", "restore", self.location, "--to", before)
        target.run("restore", self.location, "--to", "latest", "--raw-keys", "none")
        self.assertEqual([row["keyspace"] for row in target.ctl("keyspace", "list")], ["DEFAULT"])
        target.run("restore", self.location, "--to", before, "--raw-keys", "backup")
        self.assertEqual((target.run("kv", "get", "raw"), target.run("kv", "get", "--txn", "a", "--keyspace", "tenant")),
                         ("old\n", "1\n"))

    def test_a_damaged_chain_is_refused_and_the_last_backup_takes_its_changes_along(self):
        cluster, target = self.cluster_of(1), self.cluster_of(1)
        follower = self.follow(cluster)
        self.transact(cluster, "put a 1")
        self.await_stored(cluster)
        stop(follower)
        chunk, = self.location.glob("data/changes-*/*.zst")
        interval = sorted(self.location.glob("changes/*/*"))[2]
        for path, damage, words in ((chunk, b"", "damaged"), (chunk, None, "is missing"), (interval, b"ORRERYCH\2", "checksum"),
                                    (interval, None, "are missing")):
            whole = path.read_bytes()
            path.unlink() if damage is None else path.write_bytes(damage)
            self.refused(target, STORAGE, words, "restore", self.location, "--to", "latest")
            self.refused(target, STORAGE, words, "backup", "verify", self.location)
            path.write_bytes(whole)
        self.assertEqual((target.run("kv", "scan", "--txn"), json.loads(target.run("restore", "--list", "-o", "json"))), ("", []))
        self.assertEqual(self.local("remove", "--backup", self.listed()[0]["id"]).exit_code, 0)
        self.assertEqual([path.name for path in self.location.glob("*/*/*")], [])


if __name__ == "__main__":
    main(overlap=True)
