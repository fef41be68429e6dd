"""Backups, followers and cursors on clusters that are put back or founded again, and on keyspaces that are deleted."""

import json
import os
import re
import shutil
import signal

from backup_case import REFUSED, USAGE
from cluster_case import ORRERY, main
from common import capture, stop
from feed_case import FeedCase


class Histories(FeedCase):
    def replace_directory(self, cluster, change):
        cluster.stop(1, kill=False)
        change(cluster.data(1))
        cluster.start(1)
        cluster.await_serving(1)

    def found_again(self, cluster):
        cluster.stop(1, kill=True)
        shutil.rmtree(cluster.data(1))
        cluster.found()

    def rows(self, cluster, keyspace="DEFAULT"):
        lines = cluster.run("kv", "scan", "--txn", "--keyspace", keyspace, "-o", "json").splitlines()
        return {row["key"]: row["value"] for row in map(json.loads, lines) if "key" in row}

    def keyspaces(self, cluster):
        return sorted(row["keyspace"] for row in cluster.ctl("keyspace", "list"))

    def holds(self, cluster):
        return {hold["service"]: hold["safe_point"] for hold in cluster.ctl("gc", "list")["services"]}

    def test_directories_that_are_put_back_begin_a_history_and_a_restart_does_not(self):
        cluster, copy = self.cluster_of(1), self.folder / "copy"
        self.transact(cluster, "put alice 100", "put bob 0", "put carol 0")
        before_copy = self.now(cluster)
        follower = self.follow(cluster)
        self.replace_directory(cluster, lambda data: shutil.copytree(data, copy))
        self.transact(cluster, "put alice 0", "put bob 100")
        undone, abandoned = self.await_stored(cluster), self.now(cluster)
        self.assertEqual(len(self.listed()), 1)

        self.replace_directory(cluster, lambda data: (shutil.rmtree(data), shutil.copytree(copy, data)))
        self.await_stored(cluster)
        self.transact(cluster, "put alice 0", "put carol 100")
        later = self.await_stored(cluster)
        stop(follower)
        self.refused(cluster, REFUSED, "another history", "watch", "--cursor", abandoned, "--hold", "stale")
        self.assertNotIn("stale", self.holds(cluster))
        self.assertEqual([event["key"] for event in self.watch(cluster, "--cursor", before_copy)[:2]], ["alice", "carol"])

        first, second = self.listed()
        self.assertNotEqual(first["history"], second["history"])
        self.assertEqual(self.local("prune", "--keep", 1).output, "no backup has expired\n")
        for words in ([], ["--to", "latest"], ["--to", later]):
            self.refused(cluster, USAGE, f"{first['id']} (as of", "restore", self.location, *words)
        self.restored(cluster, undone, "first", "--backup", first["id"])
        self.restored(cluster, later, "second", "--backup", second["id"])
        self.assertEqual(self.rows(cluster, "first"), {"alice": "0", "bob": "100", "carol": "0"})
        self.assertEqual(self.rows(cluster, "second"), {"alice": "0", "bob": "0", "carol": "100"})

    def test_the_backup_of_a_lost_cluster_outlives_those_of_its_empty_successor(self):
        cluster = self.cluster_of(1)
        self.transact(cluster, "put order paid")
        good, cursor = self.back_up(cluster), self.now(cluster)
        self.found_again(cluster)
        self.assertEqual(self.back_up(cluster, "--incremental")["kind"], "full")
        self.assertEqual(self.back_up(cluster, "--incremental")["kind"], "incremental")
        newest = self.back_up(cluster)
        names = set(re.findall(r"history \w{6}", self.local("list").output))
        self.local("prune", "--keep", 1)
        self.assertEqual([backup["id"] for backup in self.listed()], [good["id"], newest["id"]])
        self.assertEqual(len(names), 2)
        self.assertEqual(set(re.findall(r"history \w{6}", self.local("list").output)), names)
        self.assertIn("2 histories", self.local("verify").errors)
        self.refused(cluster, USAGE, "--backup", "restore", self.location)
        cluster.run("restore", self.location, "--backup", good["id"])
        self.assertEqual(self.rows(cluster), {"order": "paid"})
        # Also in the form of release 0.3.0.
        for stale in (cursor, ":".join(cursor.split(":")[:2])):
            self.refused(cluster, REFUSED, "another history", "watch", "--cursor", stale)

    def test_a_keyspace_that_is_created_again_is_another_one(self):
        cluster, target = self.cluster_of(1), self.cluster_of(1)
        cluster.ctl_text("keyspace", "create", "shop")
        self.transact(cluster, "put old 1", words=["--keyspace", "shop"])
        cursor = self.watch(cluster, "--keyspace", "shop", "--snapshot")[-1]["cursor"]
        follower = self.follow(cluster, "--keyspace", "shop")
        cluster.ctl_text("keyspace", "delete", "shop")
        cluster.ctl_text("keyspace", "create", "shop")
        self.assertEqual(follower.wait(120), REFUSED)
        self.refused(cluster, REFUSED, "keyspace that was deleted", "watch", "--keyspace", "shop", "--cursor", cursor)
        stop(self.follow(cluster, "--keyspace", "shop"))
        self.assertEqual(self.local("prune", "--keep", 1).output, "no backup has expired\n")
        self.assertEqual(len(re.findall(r"^orrery_backup_restorable", self.local("list", "--metrics").output, re.M)), 1)
        target.run("restore", self.location, "--backup", self.listed()[0]["id"])
        self.assertEqual(self.rows(target, "shop"), {"old": "1"})
        cluster.ctl_text("keyspace", "delete", "shop")
        cluster.ctl_text("keyspace", "create", "shop")
        kinds = [self.back_up(cluster, "--keyspace", "shop", "--incremental")["kind"] for _ in range(2)]
        self.assertEqual(kinds, ["full", "incremental"])

    def test_keyspaces_are_restored_as_of_a_moment_at_which_the_follower_was_stopped(self):
        cluster, target = self.cluster_of(1), self.cluster_of(1)
        for name in ("shop", "gone"):
            cluster.ctl_text("keyspace", "create", name)
            self.transact(cluster, "put old 1", words=["--keyspace", name])
        cluster.run("kv", "put", "secret", "1", "--keyspace", "gone")
        stop(self.follow(cluster))
        self.transact(cluster, "put a 1")
        before = self.now(cluster).split(":")[1]
        for line in ("delete shop", "delete gone", "create shop"):
            cluster.ctl_text("keyspace", *line.split())
        self.transact(cluster, "put new 1", words=["--keyspace", "shop"])
        moment = self.now(cluster).split(":")[1]
        cluster.ctl_text("keyspace", "create", "later")
        stop(self.follow(cluster))

        self.restored(cluster, before, "before", "--raw-keys", "none")
        self.assertEqual(self.rows(cluster, "before"), {"a": "1"})
        target.run("restore", self.location, "--to", moment, "--raw-keys", "backup")
        self.assertEqual((self.keyspaces(target), self.rows(target, "shop")), (["DEFAULT", "shop"], {"new": "1"}))
        target.ctl_text("keyspace", "create", "next")
        self.assertEqual(target.run("kv", "scan", "--keyspace", "next"), "")

    def test_a_follower_mends_its_chain_and_gives_up_its_hold_if_it_cannot_write(self):
        cluster = self.cluster_of(1)
        follower = self.follow(cluster, "--hold", 10)
        follower.send_signal(signal.SIGSTOP)
        sorted(self.location.glob("changes/*/*"))[1].unlink()
        follower.send_signal(signal.SIGCONT)
        self.until("it has taken another backup", lambda: [backup["state"] for backup in self.listed()] == ["finished"] * 2)
        self.transact(cluster, "put a 1")
        self.assertEqual(self.restored(cluster, self.await_stored(cluster), "mended").split(), ["a", "1"])

        # The location still takes intervals, but no changes, like a disk that is nearly full.
        follower.send_signal(signal.SIGSTOP)
        shutil.rmtree(self.location / "data")
        (self.location / "data").touch()
        self.transact(cluster, "put a 2")
        follower.send_signal(signal.SIGCONT)
        self.until("it has failed again and again", lambda: "".join(self.lines("moments.errors")).count("trying again") >= 4)
        failed = int(self.now(cluster).split(":")[1])
        self.until("no hold keeps that moment", lambda: min(self.holds(cluster).values(), default=failed + 1) > failed)
        self.assertLessEqual(len(self.holds(cluster)), 2)

    def test_plain_locations_of_an_encrypted_cluster_are_never_silent(self):
        key = self.folder / "master.key"
        key.write_text(os.urandom(32).hex())
        cluster = self.cluster_of(1, f'[encryption]\nkey_file = "{key}"\nallow_plain = false\n')
        made = capture([ORRERY, "backup", "create", self.location, "--endpoints", f"127.0.0.1:{cluster.port(1)}"], 120)
        self.assertEqual(made.exit_code, 0, made.errors)
        self.assertIn("the source is encrypted", made.errors)
        verified = self.local("verify", "--key-file", key)
        self.assertEqual(verified.exit_code, 0, verified.errors)
        self.assertIn("not authenticated", verified.errors)
        for command in (["restore"], ["backup", "verify"]):
            self.refused(cluster, REFUSED, "--allow-plain", *command, self.location)
            self.refused(cluster, 0, "not authenticated", *command, self.location, "--allow-plain")

    def test_each_encrypted_backup_renews_the_key_record(self):
        key = self.folder / "master.key"
        key.write_text(os.urandom(32).hex())
        cluster = self.cluster_of(1)
        self.back_up(cluster, "--key-file", key)
        for path in self.location.rglob("*"):
            os.utime(path, (1, 1))
        self.back_up(cluster, "--key-file", key)
        for path in self.location.rglob("*"):
            if path.is_file() and path.stat().st_mtime == 1:
                path.unlink()
        self.assertIn("is intact", self.local("verify", "--key-file", key).output)


if __name__ == "__main__":
    main(overlap=True)
