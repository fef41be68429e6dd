"""The cluster's settings and requirements, and the origins of ids, with real stores (docs/operate/settings.md)."""

import json
import secrets
import subprocess

import resp
from cluster_case import ClusterCase, main
from clusters import PATIENCE_SECONDS
from common import capture, free_ports
from joining_test import REFUSED, USAGE, JoiningCase, page


class Joined(JoiningCase):
    def found_with(self, *words):
        for machine in range(3):
            self.boot(machine, *words)
        done = self.attempt("ctl", "init", "--endpoints", self.join, "--timeout", PATIENCE_SECONDS)
        self.assertEqual(done.exit_code, 0, done.errors)

    def restart(self, machine, *words):
        self.halt(machine)
        self.boot(machine, *words)
        self.await_caught_up(machine)

    def config_of(self, machine):
        return json.loads(page(self.hosts[machine], "/config")[1] or "{}")

    def health(self):
        done = self.attempt("ctl", "health", ORRERY_JOIN=self.join)
        return done.exit_code, done.output

    def test_a_store_without_a_protection_stays_out_until_the_requirement_is_lifted(self):
        for name, text in (("key", secrets.token_hex(32)), ("password", "secret")):
            (self.folder / name).write_text(text + "\n")
        key, password = ["--key-file", "key"], ["--set", "redis.password_file=password"]
        self.found_with(*key, *password)
        self.data(3).mkdir()
        self.refused(REFUSED, ["requires encryption = true", "--key-file"], *self.store_words(3), *password)
        self.refused(REFUSED, ["requires redis.password = true"], *self.store_words(3), *key)
        self.assertFalse((self.data(3) / "IDENT").exists())
        self.halt(2)
        self.refused(REFUSED, ["ctl config set redis.password=false"], *self.store_words(2), *key)
        self.ctl("config", "set", "redis.password=false")
        for machine in (2, 3):
            self.boot(machine, *key)
            self.await_caught_up(machine)
        self.assertGreater(self.id_of(3), 65000)
        self.refused(REFUSED, ["before every store has it"], "ctl", "config", "set", "redis.password=true", ORRERY_JOIN=self.join)

    def test_a_value_follows_the_stores_until_it_is_set(self):
        kept = "placement.versions_kept_ms"
        self.found_with("--set", f"{kept}=1d")
        self.restart(0, "--set", f"{kept}=2d")
        self.assertEqual(self.config_of(0)[kept], 86_400_000)
        self.until("health names the store", lambda: self.health()[0] == 7 and "172800000 on store 1" in self.health()[1])
        self.assertIn("172800000 on store 1", self.ctl("config", "show")["differences"][0])
        self.ctl("health", "--wait")
        for machine in (1, 2):
            self.restart(machine, "--set", f"{kept}=2d")
        self.until("the change is the cluster's", lambda: self.config_of(0)[kept] == 172_800_000)
        with resp.Redis(6379, host=self.hosts[0]) as redis:
            self.ctl("config", "set", f"{kept}=1h", "redis.standalone=true", 'redis.redeliver_prefixes=["a,b", "q:"]')
            self.until("the store follows", lambda: self.config_of(0)["redis.redeliver_prefixes"] == ["a,b", "q:"])
            self.assertIn("cluster support disabled", str(redis("CLUSTER", "SLOTS")))
        self.assertEqual(self.config_of(0)[kept], 3_600_000)
        self.until("the old flags are only a notice", lambda: self.health()[0] == 0)
        for setting, words in (("limits.memory_bytes=1GiB", "each store's own"), ("raft.tick_ms=50", "cannot change online"),
                               ("pd_members=2", "9 or auto"), ("tls.ca=x", "names a store's own file")):
            self.refused(USAGE, [words], "ctl", "config", "set", setting, ORRERY_JOIN=self.join)


class Listed(ClusterCase):
    def unlisted(self, store, *words):
        port = free_ports(1)
        return ["store", "--config", self.cluster.config, "--id", store, "--new", "--address", f"127.0.0.1:{port}",
                "--data-dir", self.folder / f"new-{store}", *words]

    def test_a_new_store_of_another_lease_timing_gets_no_directory(self):
        self.found()
        done = capture([self.cluster.orrery, *self.unlisted(4, "--set", "raft.tick_ms=50")], PATIENCE_SECONDS)
        self.assertEqual(done.exit_code, REFUSED, done.errors)
        self.assertIn("requires raft.tick_ms = 100", done.errors)
        self.assertFalse((self.folder / "new-4").exists())

    def test_a_listed_store_cannot_take_the_id_of_one_that_has_joined(self):
        self.found()
        (self.folder / "joined").mkdir()
        closed = [word for door in ("status", "redis", "tikv", "pd", "pd-raw", "pd-v2") for word in (f"--{door}-address", "none")]
        words = ["store", "--join", self.cluster.tables[1]["address"], "--advertise", f"127.0.0.1:{free_ports(1)}",
                 "--data-dir", self.folder / "joined", *closed]
        with subprocess.Popen([self.cluster.orrery, *words], stderr=subprocess.DEVNULL) as joined:
            try:
                self.until("it joins", lambda: len(self.cluster.ctl("store", "list")) == 4)
            finally:
                joined.terminate()
        store = self.cluster.ctl("store", "list")[-1]["store"]
        done = capture([self.cluster.orrery, *self.unlisted(store)], PATIENCE_SECONDS)
        self.assertEqual(done.exit_code, REFUSED, done.errors)
        self.assertIn(f"the id {store} belongs to a store that has joined", done.errors)


if __name__ == "__main__":
    main(overlap=True)
