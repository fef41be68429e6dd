"""Data, capsules and programs of earlier releases with today's build: releases_test.py BUILD VERSION [CLASS.TEST...]"""
import fcntl
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import contents_8c1809c as contents_020
from common import wait_for
from fixtures import DATA, HOST, REDIS_PORT, REDIS_READS, TIMEOUT_S, Site, redis, reserve_addresses

BUILD, VERSION = Path(sys.argv[1]).resolve(), sys.argv[2]
USAGE, STORAGE, REFUSED = 1, 5, 6
PRELOAD = {"LD_PRELOAD": str(BUILD / "liborrery_kill_at.so"),
           "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
CONVERSION_STEPS = 12  # Four each for IDENT and JOURNAL, three for the first group, and one after it.


def contents(folder):
    return {str(path.relative_to(folder)): zlib.crc32(path.read_bytes())
            for path in folder.rglob("*") if path.is_file() and path.name != "process.lock"}


class Case(unittest.TestCase):
    def unpack(self, name, program="orrery"):
        folder = Path(tempfile.mkdtemp(prefix="orrery_releases_"))
        self.addCleanup(shutil.rmtree, folder)
        with tarfile.open(DATA / f"{name}.tar.xz") as archive:
            archive.extractall(folder)
        site = Site(folder, BUILD / program, BUILD / f"orrery_program_{name[:7]}")
        self.addCleanup(site.stop)
        return site

    def assert_serves(self, site, stores):
        site.start(stores)
        self.assert_whole(site, stores)

    def assert_whole(self, site, stores):
        expected = (site.folder / "pairs.txt").read_text()
        self.assertGreater(expected.count("\n"), 40)
        self.assertEqual(site.client("dump", stores), expected)

    def assert_refused(self, site, line, code, pattern):
        before = contents(site.folder)
        self.assertRegex(site.run(line, code).errors, pattern)
        self.assertEqual(contents(site.folder), before, line)

    def await_equal_replicas(self, site):
        wait_for("the replicas are equal", TIMEOUT_S, lambda: site.run("ctl checksum", None).exit_code == 0)

    def kill_while_converting(self, site, first_step):
        """Starts and finalizes the cluster, killing each store once, at a step of its own. Returns what they had written."""
        steps = {store: first_step + offset for offset, store in enumerate("123")}
        idents = {store: (site.folder / f"store-{store}/IDENT").read_bytes() for store in steps}
        phases = set()
        for store, step in steps.items():
            site.start(store, variables=PRELOAD | {"KILL_AT_STEP": str(step)})

        def finalize():
            exit_code = site.run("ctl upgrade finalize --timeout 2", None).exit_code
            for store in [store for store in steps if site.processes[store].poll() is not None]:
                self.assertEqual(site.processes[store].returncode, -signal.SIGKILL)
                folder = site.folder / f"store-{store}"
                phases.add(((folder / "IDENT").read_bytes() != idents[store]) + (folder / "engine/JOURNAL").exists()
                           + any(folder.glob("engine/*.jnl")))
                site.run(f"inspect store-{store} verify")
                del steps[store]
                site.start(store)
            return exit_code == 0 and not steps

        wait_for("every store was killed, and the upgrade is finalized", TIMEOUT_S, finalize)
        self.assertEqual(len(list(site.folder.glob("store-?/engine/JOURNAL"))), 3)
        return phases

    def assert_converts(self, name, prepare, check):
        """The cluster gets its journals, whichever step of that its stores are killed at."""
        phases = set()
        first_steps = list(range(1, CONVERSION_STEPS, 3))
        # Other syncs of a store can shift the count past a phase that lasts one step. Then the steps are tried again.
        for number, first_step in enumerate(first_steps * 4):
            if number >= len(first_steps) and len(phases) == 4:
                break
            site = self.unpack(name)
            prepare(site)
            phases |= self.kill_while_converting(site, first_step)
            check(site)
            self.await_equal_replicas(site)
            site.stop()
        self.assertEqual(phases, {0, 1, 2, 3})  # Nothing; IDENT; JOURNAL too; a segment too.


class Format0(Case):
    def test_converts_when_killed_at_every_step(self):
        self.assert_converts("6e614ba-killed", lambda site: site.run("migrate"), lambda site: self.assert_whole(site, "123"))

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


class Format1(Case):
    def test_converts_when_killed_at_every_step(self):
        def check(site):
            self.assert_whole(site, "123")
            self.assertEqual(redis(REDIS_READS), (site.folder / "redis.txt").read_bytes())

        for name in ("clean", "killed"):
            self.assert_converts(f"00001bd-{name}", lambda site: None, check)

    def test_opens_whole(self):
        for name in ("clean", "killed"):
            site = self.unpack(f"00001bd-{name}")
            replies = (site.folder / "redis.txt").read_bytes()
            self.assert_refused(site, "migrate", 0, "^$")
            self.assert_serves(site, "123")
            self.assertEqual(redis(REDIS_READS), replies)
            site.client("exercise", "123")
            site.stop()
            site.start_redis()
            self.assertEqual(redis(REDIS_READS), replies)
            site.stop()
            self.assertEqual(site.client("embedded-dump", "embedded"), (site.folder / "embedded.txt").read_text())


def known_part(found, recorded):
    """`found` without the JSON fields that were added after `recorded` was written."""
    if isinstance(found, dict) and isinstance(recorded, dict):
        return {name: known_part(value, recorded[name]) for name, value in found.items() if name in recorded}
    if isinstance(found, list) and isinstance(recorded, list) and len(found) == len(recorded):
        return list(map(known_part, found, recorded))
    return found


class Release020(Case):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        """Builds the program against today's package, and as if against that of 0.2.0 before today's was installed."""
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="orrery_releases_")))
        with tarfile.open(DATA / "8c1809c-headers.tar.xz") as archive:
            archive.extractall(folder / "headers")
        compiler = [os.environ.get("CXX", "c++"), *os.environ.get("LDFLAGS", "").split()]
        with ThreadPoolExecutor() as pool:
            compiled = pool.submit(subprocess.run, [*compiler, "-std=c++20", "-Iheaders", "-c", "-o", "old.o",
                                                    contents_020.PROGRAM / "program.cc"], cwd=folder, check=True)
            cls.program = contents_020.build_program(BUILD, folder)
            compiled.result()
        # The names that a program linked against 0.2.0 loads.
        libraries = [next(folder.glob(f"installed/**/{name}")) for name in ("liborrery.so.0.1", "liborrery_cluster.so.0.2")]
        cls.old_program = folder / "old-program"
        subprocess.run([*compiler, "old.o", *libraries, f"-Wl,-rpath,{libraries[0].parent}", "-o", cls.old_program],
                       cwd=folder, check=True)

    def site(self, name, program):
        site = self.unpack(f"8c1809c-{name}")
        site.program = program
        return site

    def assert_as_recorded(self, site, name, found):
        recorded = json.loads((site.folder / f"{name}.json").read_text())
        self.assertEqual(found.keys(), recorded.keys())
        for part in recorded:
            with self.subTest(f"{name}: {part}"):
                self.assertTrue(recorded[part])
                self.assertEqual(known_part(found[part], recorded[part]), recorded[part])

    def test_killed_cluster_and_its_backups(self):
        cluster = self.site("killed", self.program)
        full, incremental = self.site("backups", self.old_program), self.site("backups", self.program)
        with ThreadPoolExecutor() as pool:
            restored = (pool.submit(contents_020.read_backup, full, "full", "4"),
                        pool.submit(contents_020.read_backup, incremental, "incremental", "5"))
            found = contents_020.read_cluster(cluster)
        self.assert_as_recorded(cluster, "cluster", found)
        self.assert_as_recorded(full, "full", restored[0].result())
        self.assert_as_recorded(incremental, "incremental", restored[1].result())

        # The tombstones name four regions, and their neighbours have taken over the borders.
        self.assertEqual([len(store["merged"]) for store in found["stored"].values()], [4, 4, 4])
        self.assertFalse({region["id"] for region in found["regions"]} & set(found["stored"]["1"]["merged"]))
        for program in (self.program, self.old_program):
            cluster.program = program
            cluster.client("exercise", "123")
        cluster.run("ctl checksum --timeout 60")

        # The chain of backups goes on.
        shutil.copytree(full.folder / "backups", cluster.folder / "backups")
        [third] = contents_020.listing(cluster, "backup create backups --incremental")
        self.assertEqual(third["parent"], restored[1].result()["backup"]["id"])
        cluster.run("backup verify backups --all")

    def test_converts_when_killed_at_every_step(self):
        def prepare(site):
            site.program = self.program
            contents_020.make_certificates(site, "123")

        def check(site):
            recorded, served = json.loads((site.folder / "cluster.json").read_text()), contents_020.read_served(site, "123")
            self.assertEqual({part: known_part(served[part], recorded[part]) for part in served},
                             {part: recorded[part] for part in served})

        self.assert_converts("8c1809c-killed", prepare, check)

    def test_killed_orrery_redis(self):
        site = self.site("redis", self.program)
        self.assert_as_recorded(site, "redis", contents_020.read_standalone(site))

    def test_killed_embedded_database_and_its_backups(self):
        for program in (self.program, self.old_program):
            site = self.site("embedded", program)
            self.assert_as_recorded(site, "embedded", contents_020.read_embedded(site))
            site.client("embedded-exercise", "new")

    def test_statuses_and_assertions(self):
        for program in (self.program, self.old_program):
            site = self.site("headers", program)
            site.client("status", "-")
            self.assertEqual(site.client("unreachable", "-", -signal.SIGABRT), "unreachable: on purpose\n")


class Programs(Case):
    def test_version(self):
        for program in ("orrery", "orrery-sim"):
            line = Site(BUILD, BUILD / program, BUILD).run("--version").output
            self.assertRegex(line, rf"^{program} {VERSION} \(commit ([0-9a-f]{{12}}(-dirty)?|unknown), data format 1\)$")

    def test_old_capsules_replay(self):
        site = self.unpack("6e614ba-capsules", "orrery-sim")
        capsules = sorted(site.folder.iterdir())
        self.assertEqual(len(capsules), 11)
        for capsule in capsules:
            done = site.run(f"replay {capsule.name}", None)
            self.assertIn(done.exit_code, (0, 16), done.output + done.errors)  # 16: its fault is fixed.

    def test_failing_seeds_of_00001bd_pass(self):
        site = self.unpack("00001bd-capsules", "orrery-sim")
        capsules = sorted(site.folder.iterdir())
        self.assertEqual(len(capsules), 5)
        for capsule in capsules:
            done = site.run(f"replay {capsule.name}", None)
            self.assertEqual(done.exit_code, 16, done.output + done.errors)
            self.assertIn(": ok\n", done.output)


if __name__ == "__main__":
    with reserve_addresses():
        unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
