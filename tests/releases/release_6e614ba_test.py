"""The data and capsules of release 0.0.1 with today's build."""
import fcntl
import os
import re
import shutil
import signal

from case import PRELOAD, REFUSED, STORAGE, USAGE, Case, contents, main
from common import wait_for
from fixtures import HOST, REDIS_PORT, TIMEOUT_S


class Migration(Case):
    def test_every_start_is_refused_and_changes_nothing(self):
        for name in ("changed", "changed-touched"):
            site = self.unpack(f"6e614ba-{name}")
            for line in ("store --id 1", "store --id 2 --new", "store --id 3", "dev --dir .",
                         f"redis --dir store-2 --address {HOST} --port {REDIS_PORT}"):
                self.assert_refused(site, line, REFUSED, "0.0.1.*orrery migrate")

    def test_clean_cluster_with_its_old_file_and_program(self):
        site = self.unpack("6e614ba-clean")
        before = contents(site.folder / "store-2")
        site.run("migrate")
        self.assert_serves(site, "123")
        site.run("ctl init --timeout 60")
        site.client("exercise", "123")
        self.await_equal_replicas(site)
        self.assertIn("nothing to migrate", site.run("migrate").output)
        self.assertEqual(contents(site.folder / "store-2/format-0"), before)

    def test_acknowledged_writes_that_only_the_logs_hold(self):
        site = self.unpack("6e614ba-killed")
        self.assertRegex(site.run("migrate store-2 store-3").output, r"\d\d unapplied entries")
        self.assert_serves(site, "23")
        # The missing store turns up while the others serve.
        site.send(signal.SIGSTOP, "23")  # What they write by themselves would count as a change.
        for name in "23":
            os.waitid(os.P_PID, site.processes[name].pid, os.WSTOPPED)
        self.assert_refused(site, "migrate store-1", REFUSED, "no majority")
        site.send(signal.SIGCONT, "23")
        site.run("migrate")
        site.start("1")
        site.run("ctl init --timeout 60")
        self.await_equal_replicas(site)
        site.stop(names="2")
        self.assert_whole(site, "13")

    def test_touched_dev_cluster_that_lost_a_store(self):
        site = self.unpack("6e614ba-killed-touched")
        config = site.folder / "cluster.toml"
        config.write_text(re.sub("data_dir.*", "", config.read_text()))
        shutil.rmtree(site.folder / "store-1")
        site.run("migrate .")
        site.spawn("d", "dev --dir .")
        self.addCleanup(site.stop, signal.SIGTERM)
        wait_for("the lost store is replaced", TIMEOUT_S, lambda: "cluster of 3 stores" in (site.folder / "d.out").read_text())
        self.assert_whole(site, "123")

    def test_pending_snapshot_import(self):
        site = self.unpack("6e614ba-changed")
        before = contents(site.folder / "store-3")
        self.assertTrue(any(name.startswith("engine.import/") for name in before))
        self.assertIn("store-3: has the newest log", site.run("migrate store-3 store-4").output)
        self.assert_serves(site, "34")
        self.assertEqual(contents(site.folder / "store-3/format-0"), before)

    def test_changed_membership_and_a_lagging_store(self):
        site = self.unpack("6e614ba-changed-touched")
        shutil.rmtree(site.folder / "store-3")
        (site.folder / "lagging-3").rename(site.folder / "store-3")
        self.assert_refused(site, "migrate store-1 store-3", REFUSED, "no majority")
        self.assertIn("store-1: is no member", site.run("migrate -c cluster.toml store-4").output)
        self.assert_serves(site, "134")

    def test_refusals_change_nothing(self):
        site = self.unpack("6e614ba-killed")
        other = self.unpack("6e614ba-changed")
        shutil.copytree(other.folder / "store-2", site.folder / "other")
        shutil.copytree(site.folder / "store-1", site.folder / "copy")
        self.assert_refused(site, "migrate --dry-run", 0, "^$")
        self.assert_refused(site, "migrate store-1 ./store-1", REFUSED, "no majority.*store 2, store 3")
        self.assert_refused(site, "migrate store-1 copy", USAGE, "copies of one store")
        self.assert_refused(site, "migrate store-1 other store-3", REFUSED, "different clusters")
        self.assert_refused(site, "migrate nowhere", USAGE, "nowhere")
        self.assert_refused(site, "migrate store-1/engine", USAGE, "no IDENT")
        with (site.folder / "store-3/process.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.assert_refused(site, "migrate", REFUSED, "store-3 is in use")

    def test_damage_is_named(self):
        for name, pattern in (("killed", "*.log"), ("killed-touched", "*.sst"), ("killed", "CURRENT")):
            site = self.unpack(f"6e614ba-{name}")
            for path in site.folder.glob(f"store-1/engine/{pattern}"):
                content = bytearray(path.read_bytes())
                content[len(content) // 2] ^= 0x40
                path.write_bytes(content)
            self.assert_refused(site, "migrate", STORAGE, "store-1")

    def test_interrupted_at_every_step(self):
        site = self.unpack("6e614ba-killed")
        before = contents(site.folder / "store-2")
        for step in ("3/migrate.tmp/PREPARED", "2/migrate.tmp/DECIDED", "1/format-0/engine", "1/MIGRATED", "2/MIGRATED"):
            site.run("migrate", -signal.SIGKILL, PRELOAD | {"KILL_AT_RENAME": step})
            self.assert_refused(site, "store --id 2", REFUSED, "orrery migrate")
        site.run("migrate store-2 store-3")
        self.assert_serves(site, "123")
        self.await_equal_replicas(site)
        self.assertEqual(contents(site.folder / "store-2/format-0"), before)


class Conversion(Case):
    def test_converts_when_killed_at_every_step(self):
        self.assert_converts("6e614ba-killed", lambda site: site.run("migrate"), lambda site: self.assert_whole(site, "123"))


class Capsules(Case):
    def test_old_capsules_replay(self):
        site = self.unpack("6e614ba-capsules", "orrery-sim")
        capsules = sorted(site.folder.iterdir())
        self.assertEqual(len(capsules), 11)
        for capsule in capsules:
            done = site.run(f"replay {capsule.name}", None)
            self.assertIn(done.exit_code, (0, 16), done.output + done.errors)  # 16: its fault is fixed.


if __name__ == "__main__":
    main()
