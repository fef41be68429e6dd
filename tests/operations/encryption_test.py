"""Encryption at rest on real processes: stores, `orrery redis`, backups, the offline tools, rotation and conversion."""

import json
import os
import shutil
import subprocess

import resp
from backup_case import REFUSED, STORAGE, UNAVAILABLE, USAGE, BackupCase
from cluster_case import ORRERY, main
from clusters import DevCluster
from common import capture, free_ports, must, start, stop
from plain_text import PLANTED, files_with_plain_text, planted_pairs


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


class EncryptionCase(BackupCase):
    def setUp(self):
        super().setUp()
        self.keys = self.new_key("keys")
        self.with_key = ["--key-file", self.keys]
        self.settings = f'[encryption]\nkey_file = "{self.keys}"\n'

    def new_key(self, name):
        path = self.folder / name
        path.write_text(os.urandom(32).hex() + "\n")
        return path

    def tool(self, *words):
        return must([ORRERY, *words], f"orrery {words[0]}", 120)

    def fails(self, code, words, *command):
        done = capture([ORRERY, *command], 120)
        self.assertEqual(done.exit_code, code, done.errors)
        self.assertIn(words, done.errors)
        self.assertNotIn(self.keys.read_text()[:20], done.errors)


class Stores(EncryptionCase):
    def test_nothing_is_plain_and_the_tools_take_the_key(self):
        found = {}
        for settings in ("", self.settings):
            cluster = self.cluster_of(1, settings)
            self.location = cluster.folder / "backups"
            self.load(cluster, planted_pairs(20))
            self.back_up(cluster)
            self.assertIn(b"\norrery_data_encrypted %d\n" % bool(settings), cluster.page(1, "/metrics"))
            before = self.dump(cluster)
            cluster.stop(1, kill=True)
            leaks = files_with_plain_text([cluster.data(1), self.location])
            cluster.start(1)
            self.assertEqual(self.dump(cluster), before)
            cluster.ctl_text("compact", "--store", 1)
            cluster.stop(1, kill=False)
            found[settings] = {path.suffix for path in leaks + files_with_plain_text([cluster.data(1)])}
        self.assertLessEqual({".jnl", ".sst", ".blob", ".zst", ""}, found[""])
        self.assertEqual(found[self.settings], set())

        data = cluster.data(1)
        self.assertIn(PLANTED, self.tool("inspect", data, "scan", *self.with_key))
        tables = [self.tool("inspect", data, "sst", table.name, *self.with_key) for table in data.glob("engine/*.sst")]
        self.assertIn(PLANTED, "".join(tables))
        for verb in ("stats", "files", "manifest", "verify", "compact", "verify"):
            self.tool("inspect", data, verb, "--key-command", f"cat {self.keys}")
        self.assertEqual(files_with_plain_text([data]), [])
        shutil.copytree(data, self.folder / "copy", ignore=shutil.ignore_patterns("ENCRYPTION"))
        quarantine = (self.folder / "copy").rename(data / f"damaged-{1:016x}")
        self.assertIn(PLANTED, self.tool("inspect", quarantine, "scan", *self.with_key))
        self.tool("recover", "inspect", data, "--out", self.folder / "survey", *self.with_key)

        target = self.cluster_of(1)
        self.refused(target, REFUSED, "no key was given", "restore", self.location)
        target.run("restore", self.location, *self.with_key)
        self.assertEqual(self.dump(target), before)
        self.assertIn("is intact", self.local("verify", "--config", cluster.config).output)

    def test_a_wrong_or_missing_key_changes_no_file(self):
        cluster = self.cluster_of(1, self.settings)
        self.back_up(cluster)
        cluster.stop(1, kill=True)
        data = cluster.data(1)
        cluster.settings = ""
        cluster.write_config()
        (self.folder / "short").write_text(self.keys.read_text()[:-3])
        cases = [([], REFUSED, "no key was given"), (["--key-file", self.new_key("wrong")], REFUSED, "the keys given are"),
                 (["--key-file", self.folder / "absent"], USAGE, "No such file"),
                 (["--key-file", self.folder / "short"], USAGE, "line 1 is not a key"),
                 (["--key-file", self.folder], USAGE, "Is a directory"), (["--key-file", "/dev/zero"], USAGE, "more than"),
                 (["--key-command", f"cat {self.keys}; exit 3"], UNAVAILABLE, "exit code 3"),
                 (["--key-command", "false | base64 -d"], UNAVAILABLE, "there is no key"),
                 (["--key-command", "echo try later"], UNAVAILABLE, "line 1 is not a key"),
                 (["--key-command", "yes"], UNAVAILABLE, "more than")]
        before = contents(self.folder)
        for flags, code, words in cases:
            for command in (["store", "--id", 1, "-c", cluster.config], ["inspect", data, "compact"],
                            ["recover", "inspect", data, "--out", self.folder / "survey"],
                            ["backup", "prune", self.location, "--keep", 1]):
                with self.subTest(command=command[0], words=words):
                    self.fails(code, words, *command, *flags)
        self.fails(REFUSED, "the keys given are", "encryption", "rotate", data, "--key-file", self.folder / "wrong")
        self.assertEqual(contents(self.folder), before)
        for place, command in ((data, ["inspect"]), (self.location, ["backup", "verify"])):
            (place / "ENCRYPTION").unlink()
            self.fails(STORAGE, "ENCRYPTION", *command, place, *self.with_key)
            self.fails(STORAGE, "ENCRYPTION", "encryption", "status", place)

    def test_dev_takes_a_key_file_and_insists_on_it(self):
        with DevCluster(self.folder / "dev", 1, ORRERY, self.with_key) as cluster:
            self.assertIn("master key", self.tool("encryption", "status", cluster.data(1)))
        for words in (["status"], ["rotate", *self.with_key]):
            self.fails(REFUSED, "name the directory of each store", "encryption", *words, cluster.folder)
        self.fails(REFUSED, "not the data directory of a store", "encryption", "status", cluster.data(1) / "engine")
        self.fails(USAGE, "--key-file", "dev", "--dir", cluster.folder, "--key-file", self.new_key("other"))

    def test_the_environment_names_the_cluster_file_with_the_keys(self):
        def run(*words):
            return capture([ORRERY, *words], 120, env=os.environ | {"ORRERY_CONFIG": str(cluster.config)})

        cluster = self.cluster_of(1, self.settings)
        self.back_up(cluster)
        for words in (["backup", "list"], ["backup", "verify"], ["backup", "prune", "--keep", 1], ["encryption", "rotate"]):
            done = run(*words, self.location)
            self.assertEqual((done.exit_code, done.errors), (0, ""), words)
        # Whoever cannot get the keys still reads a plain location.
        plain = self.folder / "plain"
        self.tool("backup", "create", plain, "--endpoints", cluster.tables[1]["address"])
        self.fails(REFUSED, "not encrypted", "encryption", "status", plain)
        self.keys.unlink()
        self.assertEqual([run("backup", "verify", place).exit_code for place in (plain, self.location)], [0, USAGE])
        cluster.settings += "allow_plain = false\n"
        cluster.write_config()
        self.assertEqual(run("backup", "verify", plain).exit_code, REFUSED)

    def test_a_follower_ends_when_its_location_is_replaced(self):
        cluster = self.cluster_of(1, self.settings)
        follower = start([ORRERY, "backup", "follow", self.location, "--interval", 0.1, "-o", "json", "-c", cluster.config],
                         stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.addCleanup(stop, follower)
        follower.stdout.readline()
        self.location.rename(self.folder / "away")
        self.location.mkdir()
        follower.communicate(timeout=120)
        self.assertEqual(follower.returncode, STORAGE)

    def test_the_master_key_rotates_under_a_running_store(self):
        cluster = self.cluster_of(1, self.settings)
        cluster.run("kv", "put", "a", "1")
        self.back_up(cluster)
        places = [cluster.data(1), self.location]
        old, old_ids = self.keys.read_text(), self.tool("encryption", "status", *places)
        new = self.new_key("new").read_text()
        self.keys.write_text(new + old)
        self.assertEqual(self.tool("encryption", "rotate", *places, "-c", cluster.config).count(f"was {old_ids.split()[-1]}"), 2)
        self.keys.write_text(new)
        cluster.run("kv", "put", "b", "2")
        self.back_up(cluster, "--incremental")
        cluster.stop(1, kill=False)  # A store that stops repairs its small files, and must not undo the rotation.
        cluster.start(1)
        cluster.await_serving(1)
        cluster.stop(1, kill=True)
        self.keys.write_text(old + new)  # A start rotates too.
        cluster.start(1)
        self.assertEqual(cluster.run("kv", "scan", "--keys-only").split(), ["a", "b"])
        self.assertIn(self.tool("encryption", "status", places[0]), old_ids)
        self.assertEqual(self.local("verify", "--all", "--key-file", self.folder / "new").output.count("is intact"), 2)

    def test_a_running_cluster_converts_store_by_store(self):
        cluster = self.cluster_of(3)
        self.load(cluster, planted_pairs(20))
        self.back_up(cluster)
        before = self.dump(cluster)
        self.fails(REFUSED, "not encrypted", "encryption", "status", cluster.data(1))
        self.refused(cluster, REFUSED, "use a new location", "backup", "create", self.location, *self.with_key)
        cluster.stop(1, kill=False)
        self.fails(REFUSED, "created without encryption", "store", "--id", 1, "-c", cluster.config, *self.with_key)
        cluster.settings = self.settings + "allow_plain = true\n"
        cluster.write_config()
        cluster.start(1)
        for store in cluster.stores:
            self.until("the cluster is whole", lambda: capture([ORRERY, "ctl", "health", "-c", cluster.config]).exit_code == 0)
            cluster.stop(store, kill=False)
            shutil.rmtree(cluster.data(store))
            cluster.start(store, "--new")
            cluster.await_serving(store)
            self.assertEqual(self.dump(cluster), before)
        self.assertIn("NOT encrypted", cluster.log(1).read_text())
        self.assertEqual(files_with_plain_text(map(cluster.data, cluster.stores)), [])


class Embedded(EncryptionCase):
    def serve(self, folder, *words):
        self.port = free_ports(1)
        process = start([ORRERY, "redis", "--dir", folder, "--port", self.port, *words], stderr=subprocess.DEVNULL)
        self.addCleanup(stop, process)
        self.until("it serves", lambda: resp.answers(self.port, "EXISTS probe", 0))
        return process

    def test_it_converts_by_backup_and_restore_both_ways(self):
        plain, encrypted, back = (self.folder / name for name in ("plain", "encrypted", "back"))
        pairs = planted_pairs(5)
        server = self.serve(plain)
        resp.ask(self.port, [["SET", *pair] for pair in pairs.items()])
        stop(server)
        self.fails(REFUSED, "created without encryption", "redis", "--dir", plain, *self.with_key)
        self.tool("backup", "create", self.location, "--embedded", plain, *self.with_key)
        self.tool("restore", self.location, "--embedded", encrypted, *self.with_key)
        self.fails(REFUSED, "no key was given", "redis", "--dir", encrypted)

        saved = self.folder / "saved"
        server = self.serve(encrypted, *self.with_key, "--backup-dir", saved)
        resp.ask(self.port, [["SET", "later", PLANTED], "BGSAVE"])
        self.until("the backup is made", lambda: resp.ask(self.port, ["LASTSAVE"]) != [0])
        server.kill()
        server.wait()
        self.assertNotEqual(files_with_plain_text([plain]), [])
        self.assertEqual(files_with_plain_text([encrypted, saved, self.location]), [])
        self.assertEqual(len(json.loads(self.tool("backup", "list", saved, "-o", "json", *self.with_key))), 1)
        # Tools do not move a directory to the first key that they are given.
        before = self.tool("encryption", "status", encrypted)
        other = ["--key-command", f"cat {self.new_key('other')} {self.keys}"]
        self.tool("backup", "create", self.folder / "apart", "--embedded", encrypted, *other)
        self.tool("inspect", encrypted, "compact", *other)
        self.assertEqual(self.tool("encryption", "status", encrypted), before)
        self.tool("restore", saved, "--embedded", back, "--plain", *self.with_key)
        self.serve(back)
        self.assertEqual(resp.ask(self.port, [["MGET", *pairs, "later"]]), [[*pairs.values(), PLANTED]])


if __name__ == "__main__":
    main(overlap=True)
