"""`orrery inspect` on stopped, killed, damaged and released data directories."""

import base64
import hashlib
import json
import os
import pathlib
import random
import shutil
import struct
import subprocess
import tarfile
import tempfile
import unittest

from cluster_case import ORRERY, ClusterCase, main
from clusters import StoreProcesses
from common import ROOT, capture, must, start, stop, wait_for
from wal_writer import (
    APPLY_STATE,
    DATA,
    HARD_STATE,
    LOCK,
    META,
    RAFT,
    REGION_STATE,
    WRITE,
    append_batch,
    append_group,
    commit_record,
    crc32c,
    entry_key,
    group_record,
    prefixed,
    put_lock,
    row_key,
    varint,
    version_key,
)

OK, USAGE, ABSENT, STORAGE, REFUSED = 0, 1, 2, 5, 6
NOBODY = 65534
SETTINGS = "[storage]\ncompress = true\nlarge_value_bytes = 4096\nreclaim_after_ms = 0\n"
ODD_KEY, ODD_VALUE = b"odd\xff\x00\n", b"\x1b[31m\t\xfe\\"
PAIRS = {b"key%04d" % i: b"value %d " % i * 20 for i in range(1500)} | {
    b"large%d" % i: random.Random(i).randbytes(50_000) for i in range(3)} | {ODD_KEY: ODD_VALUE, b"empty": b""}
READS = [["stats"], ["regions"], ["keyspaces"], ["get", "key0001"], ["scan"], ["scan", "--kind", "txn", "--reverse"],
         ["versions", "account"], ["locks"], ["log", "--region", 1], ["log", "--region", 2], ["log", "--region", 3],
         ["manifest"], ["files"], ["verify"]]


def encoded(data):
    return base64.b64encode(data).decode()


def bytes_of(row, name):
    return row[name].encode() if name in row else base64.b64decode(row[f"{name}_base64"])


def pairs_of(rows):
    return [(bytes_of(row, "key"), bytes_of(row, "value")) for row in rows]


def contents(folder):
    """Every name, with its time of change and its bytes."""
    return {str(path): (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest())
            for path in [folder, *folder.rglob("*")]}


def flip(path, offset):
    data = bytearray(path.read_bytes())
    data[offset] ^= 0x80
    path.write_bytes(data)


class Originals:
    """The data of one store, once after SIGKILL and once after SIGTERM. Tests work on copies."""

    @classmethod
    def write(cls):
        folder = tempfile.TemporaryDirectory(prefix="orrery_inspect_")
        unittest.addModuleCleanup(folder.cleanup)
        cls.folder = pathlib.Path(folder.name)
        cluster = StoreProcesses(cls.folder, ORRERY, 1, SETTINGS)
        unittest.addModuleCleanup(cluster.kill_all)
        cluster.start(1, "--new")
        cluster.run("ctl", "init")
        cls.fill(cluster)
        cluster.stop(1, kill=True)
        shutil.copytree(cls.folder / "store-1", cls.folder / "killed")
        cluster.start(1)
        cluster.run("kv", "get", "newest")
        cluster.stop(1, kill=False)
        shutil.copytree(cls.folder / "store-1", cls.folder / "stopped")

    @classmethod
    def fill(cls, cluster):
        records = cls.folder / "records.json"
        junk = {b"junk%d" % i: random.Random(i).randbytes(100_000) for i in range(10)}
        records.write_text("".join(json.dumps({"key_base64": encoded(key), "value_base64": encoded(value)}) + "\n"
                                   for key, value in (PAIRS | junk).items()))
        cluster.run("kv", "load", "--format", "json", records)
        cluster.run("ctl", "region", "split", "--key", "key0500", "--key", "key1000")
        cluster.run("ctl", "keyspace", "create", "tenant")
        script = cls.folder / "script.txt"
        script.write_text(f"begin\nput account 1\nput gone 1\ncommit\nbegin\nput account {'2' * 300}\ndel gone\ncommit\n"
                          "begin\nget account\nget gone\ncommit\n")
        with script.open() as lines:
            must([ORRERY, "kv", "shell", "--config", cluster.config, "--timeout", 120], "kv shell", stdin=lines)
        cluster.run("ctl", "compact")
        cluster.run("kv", "delete-range", "--prefix", "junk")
        cluster.run("kv", "put", "lasting", "a day", "--ttl", 86400)
        cluster.run("kv", "put", "newest", "only in the WAL")
        wait_for("the journal holds the entry and its effect", 120, lambda: sum(
            path.read_bytes().count(b"only in the WAL") for path in cls.folder.glob("store-1/engine/*.jnl")) == 2)
        cls.pairs = pairs_of(map(json.loads, cluster.run("kv", "scan", "-o", "json").splitlines()))
        cls.regions = json.loads(cluster.run("ctl", "region", "list", "-o", "json"))


def setUpModule():
    Originals.write()


class InspectCase(ClusterCase):
    def copy(self, name="stopped"):
        self.data = self.folder / "store-1"
        shutil.rmtree(self.data, ignore_errors=True)
        shutil.copytree(Originals.folder / name, self.data)

    def inspect(self, *words, code=OK):
        done = capture([ORRERY, "inspect", self.data, *words], 120)
        self.assertEqual(done.exit_code, code, f"{words}: {done.output[-500:]}{done.errors}")
        return done

    def lines(self, *words, code=OK):
        return [json.loads(line) for line in self.inspect(*words, "-o", "json", code=code).output.splitlines()]

    def answer(self, *words, code=OK):
        [value] = self.lines(*words, code=code)
        return value

    def refused(self, code, cause, *words):
        before = contents(self.folder)
        self.assertIn(cause, self.inspect(*words, code=code).errors)
        self.assertEqual(contents(self.folder), before)

    def inject(self, *changes):
        append_batch(self.data, self.answer("stats")["last_sequence"], changes)

    def live_file(self, kind, family):
        files = [row for row in self.answer("files") if (row["type"], row.get("family")) == (kind, family)]
        return max(files, key=lambda row: row["bytes"])["file"]

    def stores(self):
        return self.define(1, SETTINGS)


class Reading(InspectCase):
    def test_no_read_changes_a_file(self):
        for name in ("stopped", "killed"):
            self.copy(name)
            (self.data / "engine/000001.sst.trash").write_text("RocksDB deletes such files when it opens")
            before = contents(self.data)
            for words in [*READS, ["sst", self.live_file("table", "data")]]:
                self.inspect(*words)
                self.lines(*words)
            self.assertEqual(contents(self.data), before)

    def test_a_user_who_can_only_read(self):
        self.copy("killed")
        self.folder.chmod(0o755)
        for path in [self.data, *self.data.rglob("*")]:
            path.chmod(0o555 if path.is_dir() else 0o444)
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        before = contents(self.data)
        with ORRERY.open("rb") as program:  # That user may have no way to the build folder.
            def run(*words):
                return capture([f"/proc/self/fd/{program.fileno()}", "inspect", self.data, *words], 120, cwd="/",
                               pass_fds=[program.fileno()], **user)

            self.assertEqual([run(*words).exit_code for words in READS], [OK] * len(READS))
            self.assertEqual(run("get", "newest").output, "only in the WAL\n")
            self.assertEqual(run("compact").exit_code, REFUSED if user else STORAGE)
            self.assertEqual(contents(self.data), before)
            (self.data / "engine").chmod(0)
            denied = run("verify")
            (self.data / "engine").chmod(0o555)
        self.assertEqual(denied.exit_code, STORAGE)
        self.assertIn("Permission denied", denied.errors)

    def test_a_killed_store_shows_what_only_its_wal_holds(self):
        self.copy("killed")
        self.assertFalse([row for file in self.answer("files") if file["type"] == "table"
                          for row in self.lines("sst", file["file"]) if row.get("place") == "raw newest"])
        self.assertGreater(self.answer("stats")["families"]["data"]["wal_entries"], 0)
        self.assertEqual(dict(Originals.pairs), PAIRS | {b"lasting": b"a day", b"newest": b"only in the WAL"})
        self.assertEqual(pairs_of(self.lines("scan")), Originals.pairs)

    def test_the_identity_is_shown_as_other_commands_show_it(self):
        self.copy()
        stats = self.answer("stats")
        incarnation = f"{stats['incarnation']:016x}"
        self.assertIn(f"incarnation {incarnation}, prepared for cluster version {stats['format']}\n",
                      self.inspect("stats").output)
        self.assertEqual([stats["incarnation_hex"], self.answer("regions")[0]["peers"][0]["incarnation_hex"]], [incarnation] * 2)

    def test_scans_across_regions(self):
        self.copy()
        middle = [pair for pair in Originals.pairs if b"key0490" <= pair[0] < b"key1010"]
        self.assertEqual(pairs_of(self.lines("scan", "--start", "key0490", "--end", "key1010")), middle)
        self.assertEqual(pairs_of(self.lines("scan", "--reverse")), Originals.pairs[::-1])
        self.assertEqual(self.lines("scan", "--prefix", "large", "--keys-only", "--limit", 2),
                         [{"key": "large0"}, {"key": "large1"}, {"more": True}])
        self.assertEqual(len(self.lines("scan", "--prefix", "large", "--limit", 3)), 3)
        self.assertEqual(self.lines("scan", "--start", "z", "--end", "a"), [])

    def test_bytes_are_escaped_in_tables_and_exact_otherwise(self):
        self.copy()
        self.assertEqual(self.inspect("scan", "--prefix", "odd").output, "odd\\xff\\x00\\x0a\t\\x1b[31m\\x09\\xfe\\x5c\n")
        self.assertEqual(pairs_of(self.lines("get", "--base64", encoded(ODD_KEY))), [(ODD_KEY, ODD_VALUE)])
        self.inspect("get", "large1", "--file", self.folder / "value")
        self.assertEqual((self.folder / "value").read_bytes(), PAIRS[b"large1"])
        self.assertEqual(self.answer("get", "junk1", code=ABSENT), {"found": False, "key": "junk1", "value": None})
        for words in [*READS, ["sst", self.live_file("table", "data")]]:
            self.assertRegex(self.inspect(*words).output, r"\A[\t\n -~]*\Z")

    def test_expiry_and_keyspaces(self):
        self.copy()
        tenant = next(row for row in self.answer("keyspaces") if row["keyspace"] == "tenant")
        self.assertFalse(tenant["has_raw_rows"])
        self.inject((DATA, row_key(b"r", b"old"), b"stale" + struct.pack(">QB", 1000, 1)),
                    (DATA, row_key(b"r", b"key0001", tenant["number"]), b"theirs\0"),
                    (WRITE, version_key(b"far", 20, 0xFFFFFF), commit_record(10, b"away")))
        self.assertIn("expires_ms", self.answer("get", "lasting"))
        self.inspect("get", "old", code=ABSENT)
        self.assertEqual(self.answer("get", "old", "--expired")["expires_ms"], 1_000_000)
        self.assertEqual(self.lines("scan", "--keyspace", "tenant"), [{"key": "key0001", "value": "theirs"}])
        self.assertEqual(pairs_of(self.lines("scan")), Originals.pairs)
        self.assertEqual(pairs_of(self.lines("scan", "--kind", "txn", "--keyspace", 0xFFFFFF)), [(b"far", b"away")])
        self.assertEqual([(row["keyspace"], row["has_raw_rows"], row["has_txn_rows"]) for row in self.answer("keyspaces")],
                         [("DEFAULT", True, True), ("tenant", True, False), (None, False, True)])

    def test_versions_and_locks(self):
        self.copy()
        second, first = self.lines("versions", "account")
        self.assertEqual([second["value"], first["value"]], ["2" * 300, "1"])
        self.assertEqual([row["type"] for row in self.lines("versions", "gone")], ["delete", "put"])
        ours = ["--end", "redis/"]  # The store keeps keys of its own there.
        self.assertEqual(pairs_of(self.lines("scan", "--kind", "txn", *ours)), [(b"account", b"2" * 300)])
        self.assertEqual(pairs_of(self.lines("scan", "--kind", "txn", *ours, "--at", second["commit_ts"] - 1)),
                         [(b"account", b"1"), (b"gone", b"1")])
        self.assertEqual(self.lines("locks", *ours), [])
        begun = second["commit_ts"] + 1
        self.inject((LOCK, row_key(b"x", b"account"), put_lock(b"primary", begun, b"3")),
                    (LOCK, row_key(b"x", b"other", 9), put_lock(b"primary", begun, b"4")))
        lock, *versions = self.lines("versions", "account")
        self.assertEqual((lock["start_ts"], lock["value"], lock["primary"]["key"]), (begun, "3", "primary"))
        self.assertEqual(versions, [second, first])
        self.assertEqual([(row["keyspace"], row["key"]) for row in self.lines("locks") if row["start_ts"] == begun],
                         [(0, "account"), (9, "other")])
        self.assertEqual(self.lines("locks", "--prefix", "a"), [lock])
        locked = self.answer("get", "account", "--kind", "txn")
        self.assertEqual((locked["value"], locked["locked"]), ("2" * 300, True))
        self.assertIn("may have committed: 1", self.inspect("scan", "--kind", "txn", "--keyspace", 9).errors)

    def test_regions_and_their_logs(self):
        self.copy("killed")
        driver, *regions = self.answer("regions")
        self.assertEqual(driver["id"], 1)
        for name in ("id", "start_key", "end_key", "epoch"):
            self.assertEqual([row[name] for row in regions], [row[name] for row in Originals.regions])
        raw = self.answer("regions", "--region", 2)[0]
        entries = self.lines("log", "--region", 2)
        self.assertEqual([entry["index"] for entry in entries], list(range(raw["first_index"], raw["last_index"] + 1)))
        [newest] = [entry for entry in entries if any(change.get("key") == "newest" for change in entry["changes"])]
        self.assertEqual((newest["state"], newest["changes"][-1]["value"]), ("applied", "only in the WAL"))
        self.assertEqual(self.lines("log", "--region", 2, "--from", newest["index"], "--limit", 1)[0], newest)
        self.assertIn("keyspace tenant", self.inspect("log", "--region", 1).output)
        self.inject(group_record(2, APPLY_STATE, b"\x02" + varint(newest["index"] - 1) + varint(newest["term"])))
        self.assertIn("region 2 has log entries that are not applied", self.inspect("get", "newest").errors)

    def test_rows_that_the_next_start_drops_are_not_shown(self):
        self.copy()
        _, first, second, *_ = self.answer("regions")
        ranges = [prefixed(bytes.fromhex(row["start_key"])) + prefixed(bytes.fromhex(row["end_key"])) for row in (first, second)]
        records = [(RAFT, struct.pack(">QB", first["id"], tag), None) for tag in range(1, 5)]
        entries = [(RAFT, entry_key(first["id"], index), None) for index in range(first["last_index"] + 1)]
        pending = bytes([1, 1, DATA]) + ranges[1] + bytes(4) + prefixed(bytes(12))  # storage/pending_import.h
        self.inject(*records, *entries, (META, b"u/tomb/" + struct.pack(">Q", first["id"]), b"\x01\x01\x01" + ranges[0]),
                    (META, b"s/import/x", struct.pack("<I", crc32c(pending)) + pending))
        states = {row["id"]: row["state"] for row in self.answer("regions")}
        self.assertEqual([states[first["id"]], states[second["id"]]], ["clearing", "installing"])
        self.assertEqual(pairs_of(self.lines("scan")), [pair for pair in Originals.pairs if pair[0] >= b"key1000"])
        self.assertIn("only a part of the range", self.inspect("scan").errors)
        self.refused(REFUSED, "no replica of the key's region", "get", "key0001")
        self.refused(REFUSED, "was installing a snapshot", "get", "key0600")
        self.refused(ABSENT, "it was removed", "log", "--region", first["id"])
        self.assertEqual(len(self.answer("verify")["warnings"]), 1)

    def test_manifest_files_and_tables_agree(self):
        self.copy()
        files = self.answer("files")
        on_disk = {f"engine/{path.name}": path.stat().st_size for path in self.data.glob("engine/0*")}
        self.assertEqual({row["file"]: row["bytes"] for row in files}, on_disk)
        listed = set()
        for change in (change for edit in self.lines("manifest") for change in edit["changes"]):
            if change["type"] in ("add_table", "remove_table"):
                listed ^= {("engine/" + change["file"], change["level"])}
        self.assertEqual(listed, {(row["file"], row["level"]) for row in files if row["type"] == "table"})
        entries = []
        for row in files:
            if (row["type"], row.get("family")) == ("table", "data"):
                summary, *rest = self.lines("sst", pathlib.Path(row["file"]).name)
                self.assertEqual((summary["entries"], len(rest)), (row["entries"], row["entries"]))
                entries += rest
        found = {(entry["type"], entry["place"]): entry for entry in entries}
        self.assertIn(("delete", "raw junk1"), found)
        self.assertIn("engine/" + found["blob", "raw large1"]["blob"]["file"], on_disk)
        self.assertEqual(pairs_of([found["put", "raw key0007"]]), [(row_key(b"r", b"key0007"), PAIRS[b"key0007"] + b"\0")])
        table = self.live_file("table", "data")
        whole = self.lines("sst", table)
        self.assertEqual(self.lines("sst", os.path.relpath(self.data / table, ROOT)), whole)
        self.data = shutil.copy(self.data / table, self.folder / "alone")
        self.assertEqual(self.lines("sst"), whole)


class Refusals(InspectCase):
    def test_directories_that_hold_no_store(self):
        self.data = self.folder / "data"
        for command in ("stats", "verify", "compact"):
            self.refused(USAGE, "No such file or directory", command)
        self.data.mkdir()
        for command in ("stats", "verify", "compact"):
            self.refused(USAGE, "the directory is empty", command)
        (self.data / "cluster.toml").write_text("cluster_id = 7\n" * 20)
        self.refused(USAGE, "name the directory of one store", "compact")
        self.data /= "cluster.toml"
        self.refused(USAGE, "not a directory", "stats")
        self.refused(USAGE, "not an SST file", "sst")

    def test_words_that_name_nothing(self):
        self.copy()
        for code, cause, *words in [
                (USAGE, 'no command "nope"; there are stats', "nope"), (USAGE, "--region is required", "log"),
                (ABSENT, "no replica of region 77", "log", "--region", 77), (ABSENT, "region 77", "regions", "--region", 77),
                (USAGE, "not a region id", "log", "--region", 0), (USAGE, "--limit", "scan", "--limit", -1),
                (ABSENT, 'no keyspace "nope"', "scan", "--keyspace", "nope"), (USAGE, "16777215", "scan", "--keyspace", 1 << 24),
                (USAGE, "--at needs --kind txn", "get", "a", "--at", 5), (USAGE, "not base64", "get", "--base64", "Yi"),
                (ABSENT, "no version and no lock", "versions", "stats"), (USAGE, "not an SST file", "sst", "CURRENT"),
                (USAGE, "not an SST file", "sst", self.live_file("blob", "data")), (USAGE, "No such file", "sst", "999999.sst"),
                (USAGE, "name a table", "sst")]:
            self.refused(code, cause, *words)

    def test_later_formats(self):
        self.copy()
        self.inject((META, b"s/format", struct.pack("<Q", 9)))
        for command in ("stats", "verify", "compact"):
            self.refused(REFUSED, "storage format 9", command)

    def test_a_running_store(self):
        self.copy()
        cluster = self.stores()
        cluster.start(1)
        cluster.run("kv", "get", "newest")
        for command in ("stats", "verify", "compact"):
            self.assertRegex(self.inspect(command, code=REFUSED).errors, r"in use by process \d+")
        (self.data / "process.lock").unlink()
        self.assertIn("in use", self.inspect("stats", code=REFUSED).errors)

    def paused_scan(self):
        """Its output is more than a pipe holds."""
        scan = start([ORRERY, "inspect", self.data, "scan", "-o", "json"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(stop, scan)
        self.assertEqual(os.read(scan.stdout.fileno(), 1), b"{")
        return scan

    def test_no_store_starts_during_an_inspection(self):
        config = self.stores().config
        for has_process_lock in (True, False):
            self.copy("killed")
            if not has_process_lock:
                (self.data / "process.lock").unlink()
            before = contents(self.data / "engine")
            scan = self.paused_scan()
            self.inspect("verify")
            store = capture([ORRERY, "store", "--config", config, "--id", 1], 120)
            self.assertEqual(store.exit_code, REFUSED if has_process_lock else STORAGE, store.errors)
            self.assertRegex(store.errors, "in use|LOCK")
            self.inspect("compact", code=store.exit_code)
            self.assertEqual(pairs_of(map(json.loads, (b"{" + scan.communicate()[0]).splitlines())), Originals.pairs)
            self.assertEqual(scan.returncode, OK)
            self.assertEqual({name: file[1] for name, file in contents(self.data / "engine").items()},
                             {name: file[1] for name, file in before.items()})

    def test_a_start_is_noticed_where_there_is_no_file_to_lock(self):
        self.copy()
        for name in ("process.lock", "engine/LOCK"):
            (self.data / name).unlink()
        scan = self.paused_scan()
        self.stores().start(1)
        wait_for("the store takes its lock", 120, (self.data / "process.lock").exists)
        self.assertIn(b"discard what was printed", scan.communicate()[1])
        self.assertEqual(scan.returncode, REFUSED)


class Damage(InspectCase):
    def assert_found(self, cause):
        before = contents(self.data)
        verdict = self.answer("verify", code=STORAGE)
        self.assertFalse(verdict["ok"])
        self.assertRegex(json.dumps(verdict["problems"]), cause)
        for words in (["stats"], ["regions"], ["files"], ["scan"], ["log", "--region", 2]):
            done = capture([ORRERY, "inspect", self.data, *words], 120)
            self.assertIn(done.exit_code, (OK, STORAGE), done.errors)
        self.assertEqual(contents(self.data), before)

    def test_each_damaged_file_is_named(self):
        harms = {"flip": lambda path: flip(path, path.stat().st_size // 3), "delete": pathlib.Path.unlink,
                 "cut": lambda path: os.truncate(path, path.stat().st_size // 2)}
        self.copy("killed")
        journal = max(self.data.glob("engine/*.jnl")).name
        names = [self.live_file("table", "data"), self.live_file("blob", "data"), "engine/CURRENT",
                 "engine/" + next(self.data.glob("engine/MANIFEST-*")).name]
        cases = [(name, harm) for name in names for harm in harms] + [(f"engine/{journal}", "flip first")]
        cases += [("engine/JOURNAL", harm) for harm in harms]
        harms["flip first"] = lambda path: flip(path, 0)  # Most of a small journal is padding.
        for name, harm in cases:
            with self.subTest(name=name, harm=harm):
                self.copy("killed")
                harms[harm](self.data / name)
                # A manifest that lacks its end may only show in the files that it still lists.
                self.assert_found("MANIFEST|is missing|Missing WAL" if "MANIFEST" in name and harm == "cut" else name)
                self.refused(STORAGE, "CORRUPTION", "compact")

    def test_small_files(self):
        for name in ("IDENT", "CLUSTER"):
            self.copy()
            flip(self.data / name, 9)
            self.refused(STORAGE, name, "verify")
        (self.data / "IDENT").unlink()
        self.refused(STORAGE, "holds data but no IDENT", "stats")
        self.copy()
        for path in self.data.glob("engine/*.log"):
            path.unlink()
        self.assert_found("the write-ahead log is missing")

    def test_all_damaged_files_are_listed_at_once(self):
        self.copy()
        names = [self.live_file("table", "raft"), self.live_file("table", "data"), self.live_file("blob", "data")]
        flip(self.data / names[0], -1)
        flip(self.data / names[1], 100)
        flip(self.data / names[2], -1)
        self.assertEqual([problem["file"] for problem in self.answer("verify", code=STORAGE)["problems"]], names)
        self.assertEqual([row["file"] for row in self.answer("files", code=STORAGE) if row["state"] == "damaged"], names[:1])
        for name in names[:2]:
            self.refused(STORAGE, name, "sst", name)

    def test_what_a_crash_leaves_is_no_damage(self):
        self.copy("killed")
        wal, manifest = max(self.data.glob("engine/*.log")), next(self.data.glob("engine/MANIFEST-*"))
        for path in (wal, manifest):
            with path.open("ab") as file:
                file.write(struct.pack("<IHB", 7, 500, 1) + b"half a record")
        with manifest.open("ab") as file:
            file.write(bytes(600))  # The file's size has reached the disk, but the rest of the record has not.
        segment = append_group(self.data, b"half a group")
        os.truncate(segment, 30)
        (self.data / "engine/999999.sst").write_bytes(b"half a table")
        self.assertCountEqual([row["file"] for row in self.answer("verify")["warnings"]],
                              [f"engine/{path.name}" for path in (wal, manifest, segment)])
        self.assertEqual([row["file"] for row in self.answer("files") if row["state"] == "unused"], ["engine/999999.sst"])
        self.assertEqual(pairs_of(self.lines("scan")), Originals.pairs)

    def test_records_that_contradict_each_other(self):
        self.copy()
        raw = self.answer("regions", "--region", 2)[0]
        last, term = raw["last_index"], raw["last_term"]
        newest = self.lines("versions", "account")[0]
        record = next(bytes_of(row, "value") for file in self.answer("files") if file["type"] == "table"
                      for row in self.lines("sst", file["file"]) if row.get("place") == "region 2 region record")
        widened = record[5:].replace(prefixed(bytes.fromhex(raw["start_key"])), prefixed(row_key(b"r", b"key0900")))
        for cause, change in [
                (f"entry {last - 1} should come next", (RAFT, entry_key(2, last - 1), None)),
                (f"entry {last - 1}: checksum mismatch", (RAFT, entry_key(2, last - 1), b"other bytes")),
                ("is applied, but the log ends", group_record(2, APPLY_STATE, b"\2" + varint(last + 1) + varint(term))),
                ("was applied with term 99", group_record(2, APPLY_STATE, b"\2" + varint(last) + varint(99))),
                ("is committed, but the log ends", group_record(2, HARD_STATE, b"\1" + varint(term) + b"\1" + varint(last + 1))),
                ("but the stored term is 1", group_record(2, HARD_STATE, b"\1\1\1" + varint(last))),
                ("region 2: its region record is missing", (RAFT, struct.pack(">QB", 2, REGION_STATE), None)),
                ("region 2 .* overlaps region", group_record(2, REGION_STATE, widened)),
                ("region 2: garbage points", (META, b"u/machine/" + struct.pack(">Q", 2) + b"g", b"")),
                ("key raw key0001: raw value with flags", (DATA, row_key(b"r", b"key0001"), b"value\x07")),
                ("key txn account: the value .* is missing", (DATA, version_key(b"account", newest["start_ts"]), None)),
                ("transaction 30 is committed at 20", (WRITE, version_key(b"early", 20), commit_record(30, b"v"))),
                ("family lock, key txn account", (LOCK, row_key(b"x", b"account"), b"\1")),
                ("but has committed the key", (LOCK, row_key(b"x", b"account"), put_lock(b"a", newest["start_ts"], b"v")))]:
            with self.subTest(cause=cause):
                self.copy()
                self.inject(change)
                self.assert_found(cause)


class Compaction(InspectCase):
    def test_it_frees_space_and_keeps_the_data_and_the_options(self):
        self.copy("killed")
        reads = [["regions"], ["scan"], ["versions", "account"], ["log", "--region", 2]]
        before = [self.lines(*words) for words in reads]
        blob_bytes = self.answer("stats")["families"]["data"]["blob_bytes"]
        sizes = self.answer("compact")
        self.assertLess(sizes["bytes_after"], sizes["bytes_before"] - 900_000)
        self.assertEqual([self.lines(*words) for words in reads], before)
        data = self.answer("stats")["families"]["data"]
        self.assertEqual((data["deletions"], data["wal_entries"]), (0, 0))
        self.assertLess(data["blob_bytes"], blob_bytes - 900_000)
        options = max(self.data.glob("engine/OPTIONS-*")).read_text()
        self.assertIn("min_blob_size=4096", options)
        self.assertIn("blob_compression_type=kZSTD", options)
        self.inspect("verify")
        cluster = self.stores()
        cluster.start(1)
        self.assertEqual(pairs_of(map(json.loads, cluster.run("kv", "scan", "-o", "json").splitlines())), Originals.pairs)

    def test_a_full_disk_stops_it_and_keeps_the_data(self):
        self.copy("killed")
        library, size = self.folder / "faulty_machine.so", self.folder / "fault.size"
        must(["cc", "-shared", "-fPIC", "-o", library, ROOT / "ci/tools/faulty_machine.c"], "cc")
        faults = os.environ | {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0",
                               "ORRERY_FAULTS": str(self.folder / "fault"), "ORRERY_FAULTS_DATA": str(self.data)}
        used = self.answer("stats")["bytes"]
        before = contents(self.data)
        for free, cause in [(1 << 20, "nothing was changed"), ((16 << 20) + 500_000, "no data is lost")]:
            self.assertEqual(contents(self.data), before)
            size.write_text(f"{used + free}\n")
            done = capture([ORRERY, "inspect", self.data, "compact"], 120, env=faults)
            self.assertEqual(done.exit_code, STORAGE, done.errors)
            self.assertIn(cause, done.errors)
        self.inspect("verify")
        self.assertEqual(pairs_of(self.lines("scan")), Originals.pairs)


class Releases(InspectCase):
    def unpack(self, name):
        with tarfile.open(ROOT / f"tests/releases/data/{name}.tar.xz") as archive:
            archive.extractall(self.folder / name)
        return self.folder / name

    def assert_holds(self, listing, *scans):
        """`listing` is what the release's own client has read."""
        pairs = [pair for words in scans for pair in pairs_of(self.lines("scan", *words))]
        expected = [line.split() for line in listing.read_text().splitlines()]
        self.assertGreater(len(expected), 40)
        self.assertEqual([(key[:24].hex(), len(key), len(value)) for key, value in pairs],
                         [(words[0], int(words[2]), int(words[5])) for words in expected])
        for (_, value), words in zip(pairs, expected, strict=True):
            if len(value) < 1000:  # Longer ones would take Python seconds.
                self.assertEqual(crc32c(value), int(words[6], 16))

    def test_00001bd_is_read(self):
        for name in ("00001bd-clean", "00001bd-killed"):
            site = self.unpack(name)
            before = contents(site)
            for store in (1, 2, 3):
                self.data = site / f"store-{store}"
                self.assertEqual(self.answer("verify")["warnings"], [])
                self.assertEqual(self.answer("stats")["store"], store)
                self.assert_holds(site / "pairs.txt", [], ["--kind", "txn", "--prefix", "t/"])
            self.assertEqual([(row["key"], row["type"]) for row in self.lines("locks")], [("t/large", "pessimistic")])
            self.assertEqual(contents(site), before)

    def test_embedded_databases(self):
        site = self.unpack("00001bd-killed")
        self.data = site / "redis"
        self.inspect("verify")
        self.data = site / "embedded"
        self.assertEqual(self.answer("stats")["type"], "embedded")
        self.assertEqual(self.inspect("get", "suffix").output, "second\n")
        self.assert_holds(site / "embedded.txt", [])
        for words in (["regions"], ["log", "--region", 2], ["versions", "a"], ["locks"], ["keyspaces"]):
            self.refused(REFUSED, "this is an embedded database", *words)
        self.refused(USAGE, "do not apply to an embedded database", "scan", "--kind", "txn")
        self.inspect("compact")
        self.assert_holds(site / "embedded.txt", [])
        self.inject((DATA, b"short", b"row"))
        self.refused(STORAGE, "family data, key short", "verify")

    def test_6e614ba_is_refused_until_it_is_migrated(self):
        for name in ("6e614ba-killed-touched", "6e614ba-killed", "6e614ba-clean"):
            site = self.unpack(name)
            self.data = site / "store-2"
            for command in ("stats", "verify", "compact"):
                self.refused(REFUSED, "`orrery migrate", command)
        must([ORRERY, "migrate"], "migrate", cwd=site, env=os.environ | {"ORRERY_CONFIG": "cluster.toml"})
        self.inspect("verify")
        self.assert_holds(site / "pairs.txt", [])


if __name__ == "__main__":
    main(overlap=True)
