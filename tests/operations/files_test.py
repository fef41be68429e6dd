"""The files that commands write: only their owner can read them, and the owner of a directory can use all that is in it."""

import os
import re
import shutil
import subprocess
import sys
import tarfile

import resp
from cluster_case import ORRERY, ClusterCase, main
from common import ROOT, capture, free_ports, must, start, stop

ABSENT, REFUSED, SKIPPED = 2, 6, 77
OWNER, STRANGER = 65534, 65533
# Every command of the program is in one of these lists. Those of the first need a case in `Owners`.
OFFLINE = {"backup", "encryption", "inspect", "migrate", "recover", "restore"}
SERVERS = {"store", "pd", "host", "dev", "redis"}
WITHOUT_DATA_DIRECTORY = {"kv", "ctl", "workload", "bench", "cert", "watch", "redis-import", "sql-blacklist", "completion"}


def commands_after(*words):
    return set(must([ORRERY, "completion", "bash", "--after", "--", *words, ""], "completion").split())


def give(folder, user):
    for path in [folder, *folder.rglob("*")]:
        os.chown(path, user, user)


class FilesCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.key = self.folder / "key"
        self.key.write_text(os.urandom(32).hex())
        self.with_key = ["--key-file", self.key]
        self.encrypted = f'[encryption]\nkey_file = "{self.key}"\n'

    def tool(self, *words, code=0, orrery=ORRERY, **options):
        """Under a umask that protects nothing. Returns its standard error."""
        done = capture([orrery, *words], 120, cwd=self.folder, umask=0, **options)
        self.assertEqual(done.exit_code, code, f"{words}: {done.errors}")
        return done.errors

    def make_database(self, *words):
        port = free_ports(1)
        server = start([ORRERY, "redis", "--dir", self.folder / "db", "--port", port, *words], stderr=subprocess.DEVNULL)
        self.addCleanup(stop, server)
        self.until("it serves", lambda: resp.answers(port, "SET k v", "OK"))
        stop(server)
        return self.folder / "db"


class Modes(FilesCase):
    def test_files_are_private_and_plain_copies_of_encrypted_data_draw_a_warning(self):
        for name, settings in (("plain", ""), ("encrypted", self.encrypted)):
            out = self.folder / f"{name}-files"
            out.mkdir()
            cluster = self.define(1, settings, self.folder / name)
            cluster.found("--log-file", out / "logs/store", "--slow-log-file", out / "slow")
            cluster.run("kv", "put", "k", "v")
            online, offline = ["--config", cluster.config], self.with_key if settings else []
            self.tool("ctl", "diagnostics", out / "diagnostics", *online)
            self.tool("backup", "create", out / "backups", *online)
            said = [self.tool("kv", "get", "k", "--file", out / "value", *online),
                    self.tool("workload", "run", "set", "--seconds", 0.2, "--clients", 1, "--history", out / "history", *online)]
            cluster.stop(1, kill=False)
            said += [self.tool("inspect", cluster.data(1), "get", "k", "--file", out / "stored", *offline),
                     self.tool("recover", "inspect", cluster.data(1), "--out", out / "survey", *offline)]
            self.assertEqual([errors.count("in plain text") for errors in said], [int(bool(settings))] * 4, said)
            self.assertEqual((out / "value").read_text(), "v")
            files = [path for folder in (out, cluster.data(1)) for path in folder.rglob("*") if path.is_file()]
            self.assertLessEqual({out / "logs/store", out / "slow", out / "history"}, set(files))
            self.assertEqual([path for path in files if path.stat().st_mode & 0o777 != 0o600], [])

    def test_an_embedded_restore_names_what_encryption_does_not_cover(self):
        database = self.make_database()
        self.tool("backup", "create", "plain", "--embedded", database)
        self.tool("backup", "create", "encrypted", "--embedded", database, *self.with_key)
        cases = [("plain", [], []), ("plain", self.with_key, ["not authenticated"]), ("encrypted", self.with_key, []),
                 ("encrypted", ["--plain", *self.with_key], ["in plain text"])]
        for number, (location, flags, warnings) in enumerate(cases):
            errors = self.tool("restore", location, "--embedded", f"copy-{number}", *flags)
            self.assertEqual(re.findall("not authenticated|in plain text", errors), warnings)

    def test_no_command_is_unknown_to_this_file(self):
        self.assertEqual(commands_after(), OFFLINE | SERVERS | WITHOUT_DATA_DIRECTORY)
        self.assertEqual(commands_after("recover"), {"inspect", "plan", "show", "apply"})
        self.assertEqual(commands_after("encryption"), {"status", "rotate"})
        self.assertEqual(commands_after("backup"), {"create", "follow", "list", "verify", "remove", "prune"})


class Owners(FilesCase):
    def setUp(self):
        super().setUp()
        self.folder.chmod(0o777)

    def leaves_usable(self, folders, *words, code=0, **options):
        errors = self.tool(*words, code=code, **options)
        if code == REFUSED:
            self.assertIn(f"belongs to user {OWNER}", errors)
        self.assertEqual([path for folder in folders for path in folder.rglob("*") if path.lstat().st_uid != OWNER], [], words)

    def test_a_store(self):
        cluster = self.found(self.encrypted)
        cluster.ctl_text("compact", "--store", 1)  # So that there is a table.
        cluster.kill_all()
        data = cluster.data(1)
        self.tool("recover", "inspect", data, *self.with_key)
        self.tool("recover", "plan", "store-1.survey", "--lost", "2,3", "--allow-empty")
        self.assertEqual((self.folder / "recovery.plan").stat().st_mode & 0o777, 0o600)
        give(data, OWNER)
        arguments = {"get": ["k"], "versions": ["k"], "log": ["--region", 1], "sst": [next(data.glob("engine/*.sst")).name]}
        for verb in commands_after("inspect", data):
            done = capture([ORRERY, "inspect", data, verb, *arguments.get(verb, []), *self.with_key], 120)
            self.assertIn(done.exit_code, [REFUSED] if verb == "compact" else [0, ABSENT], done.errors)
        self.leaves_usable([data], "encryption", "status", data)
        for words in (["inspect", data, "compact"], ["recover", "inspect", data], ["recover", "apply", "recovery.plan", data],
                      ["encryption", "rotate", data]):
            self.leaves_usable([data], *words, *self.with_key, code=REFUSED)

    def test_an_embedded_database_and_its_backups(self):
        folders = database, backups, copy = self.make_database(*self.with_key), self.folder / "backups", self.folder / "copy"
        for folder in folders:
            folder.mkdir(exist_ok=True)
            give(folder, OWNER)
        os.chown(database, 0, 0)  # As a volume that is mounted for a service.
        for words in (["create", backups, "--embedded", database], ["create", backups, "--embedded", database], ["list", backups],
                      ["verify", backups], ["prune", backups, "--keep", 1]):
            self.leaves_usable(folders, "backup", *words, *self.with_key)
        self.leaves_usable(folders, "encryption", "rotate", backups, *self.with_key, code=REFUSED)

        for path in [self.key, *folders, *database.rglob("*"), *backups.rglob("*")]:
            path.chmod(0o777)
        stranger = {"orrery": shutil.copy(ORRERY, self.folder), "user": STRANGER, "group": STRANGER, "extra_groups": []}
        for words in (["backup", "create", "other", "--embedded", database], ["restore", backups, "--embedded", copy]):
            self.leaves_usable(folders, *words, *self.with_key, code=REFUSED, **stranger)

        self.leaves_usable(folders, "restore", backups, "--embedded", copy, *self.with_key)
        self.assertEqual([path.stat().st_uid for path in (copy, copy / "engine/CURRENT")], [OWNER, OWNER])

    def test_a_migration(self):
        with tarfile.open(ROOT / "tests/releases/data/6e614ba-clean.tar.xz") as archive:
            archive.extractall(self.folder)
        stores = sorted(self.folder.glob("store-*"))
        for store in stores:
            give(store, OWNER)
        os.chown(stores[0], 0, 0)
        self.leaves_usable(stores, "migrate", "--dry-run", *stores)
        self.leaves_usable(stores, "migrate", *stores)
        self.assertEqual(len(list(self.folder.glob("store-*/MIGRATED"))), 3)


def become_root():
    """Only root can act as several users."""
    if shutil.which("sudo") and capture(["sudo", "-n", "true"]).exit_code == 0:
        os.execvp("sudo", ["sudo", "-n", "env", f"PYTHONPATH={ROOT / 'ci/tools'}", sys.executable, "-B", *sys.argv])
    print("skipped: it needs root, or sudo without a password")
    sys.exit(SKIPPED)


if __name__ == "__main__":
    if os.geteuid() != 0 and any(name.startswith("Owners") for name in sys.argv[2:] or ["Owners"]):
        become_root()
    main()
