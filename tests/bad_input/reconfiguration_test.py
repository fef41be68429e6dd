"""What changes while a cluster lives: its version, its settings, and the addresses of its stores."""
import json
import os
import pathlib
import shutil
import signal
import socket

import harness
from harness import OK, REFUSED, UNAVAILABLE, USAGE, Cluster, free_ports


class Reconfiguration(Cluster):
    placement = True

    def ctl(self, *words):
        return json.loads(self.ok("ctl", *words, "-c", self.config, "-o", "json"))

    def await_finalizable(self):
        self.await_true(lambda: self.ctl("upgrade", "status")["can_finalize"], "not every store answers")

    def await_addresses(self, words, wanted):
        self.await_true(lambda: [row["address"] for row in self.ctl(*words)["members"]] == wanted, "old addresses are shown")

    def test_a_new_cluster_is_finalized(self):
        self.boot()
        status = self.ctl("upgrade", "status")
        self.assertEqual((status["cluster_version"], status["finalized"], status["can_roll_back"]), (5, True, False))

    def test_only_the_operator_finalizes_an_existing_cluster(self):
        for store in self.ports:
            self.start(store, "--new")
        self.ctl("init", "--no-finalize")
        self.refused(OK, ["ctl upgrade finalize", "adapt_raw=true"], "ctl", "init", "-c", self.config)
        self.ctl("init", "--if-new")
        self.kill(3)
        self.refused(UNAVAILABLE, ["store 3 does not answer"], "ctl", "upgrade", "finalize", "-c", self.config)
        self.assertIn("cluster version 1: rollback is possible", self.ok("ctl", "upgrade", "status", "-c", self.config))
        self.start(3)
        self.await_finalizable()
        self.assertEqual(self.ctl("upgrade", "finalize"), {"cluster_version": 5})
        self.assertIn("cluster version 5: finalized", self.ok("ctl", "upgrade", "status", "-c", self.config))

    def test_settings_and_labels(self):
        for store in self.ports:
            self.start(store, "--new", "--label", f"zone=z{store}", "--label", f"host=h{store}")
        self.ctl("init")
        self.assertEqual(self.ctl("store", "show", "--store", 2)["labels"], {"zone": "z2", "host": "h2"})
        self.refused(USAGE, ["--label", "NAME=VALUE"], "store", "-c", self.config, "--id", 1, "--label", "zone=a b")
        for code, words, settings in ((USAGE, "is not NAME=VALUE", ["replicas"]), (USAGE, "twice", ["replicas=1", "replicas=2"]),
                                      (USAGE, "no setting", ["replicas=1", "\x1b=1"]), (USAGE, "whole number", ["replicas=-1"]),
                                      (USAGE, "true or false", ["balance_leaders="]),
                                      (REFUSED, "as many stores", ["replicas=4"])):
            self.assertNotIn("\x1b", self.refused(code, [words], "ctl", "config", "set", "-c", self.config, *settings))
        self.assertEqual(self.ctl("config", "show")["replicas"], "3")
        self.assertEqual(self.ctl("config", "set", "replicas=1", "down_after_ms=60000")["down_after_ms"], "60000")
        self.await_true(lambda: {len(region["peers"]) for region in self.ctl("region", "list")} == {1}, "replicas stay")

    def test_all_stores_move_at_once(self):
        for self.placement in (True, False):
            with self.subTest(placement=self.placement):
                self.config = self.write_config("c.toml", 7)
                self.boot()
                self.put("a", 1)
                for store in self.ports:
                    self.assertEqual(self.kill(store, signal.SIGTERM), OK)
                self.ports = dict(enumerate(free_ports(self.STORES), 1))
                self.write_config("c.toml", 7)
                for store in self.ports:
                    self.start(store)
                self.assertEqual(self.get("a"), "1")
                words = ["member", "list"] if self.placement else ["members"]
                wanted = [f"127.0.0.1:{port}" for port in self.ports.values()]
                self.await_addresses(words, wanted)
                self.cluster.kill_all()
                for store in self.ports:
                    shutil.rmtree(self.path(f"store-{store}"))

    def test_a_store_listens_apart_from_its_address(self):
        port, tikv = free_ports(2)
        self.write("c.toml", f'cluster_id = 7\n[[store]]\nid = 1\ndata_dir = "{self.dir}/store-1"\nroles = ["store", "pd"]\n'
                             f'address = "127.0.0.2:{port}"\ntikv_address = "127.0.0.2:{tikv}"\n'
                             f'listen_address = "0.0.0.0:{port}"\n')
        self.start(1, "--new")
        self.ctl("init")
        self.assertEqual(self.ctl("store", "list")[0]["address"], f"127.0.0.2:{port}")
        for listening in (port, tikv):
            socket.create_connection(("127.0.0.3", listening), 10).close()

    def test_a_second_process_is_refused_after_its_store_has_moved(self):
        self.boot()
        self.assertEqual(self.kill(3, signal.SIGTERM), OK)
        shutil.copytree(self.path("store-3"), self.path("copy"))
        moved = f"127.0.0.1:{free_ports(1)[0]}"
        self.start(3, "--address", moved)
        self.await_true(lambda: self.ctl("store", "show", "--store", 3)["address"] == moved, "the move is not registered")
        for store in (1, 2):  # They have heard of the move once they have saved it.
            known = pathlib.Path(self.path(f"store-{store}/CLUSTER"))
            self.await_true(lambda known=known: moved.encode() in known.read_bytes(), "the move is not saved")
        for words in (["--data-dir", self.path("copy")], ["--new", "--data-dir", self.path("other")]):
            self.refused(REFUSED, ["is running already", moved], "store", "-c", self.config, "--id", 3, *words)
        self.assertFalse(os.path.exists(self.path("other")))
        self.assert_alive()


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
