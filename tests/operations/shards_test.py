"""`orrery store --shards`, with --join and with a cluster file."""

import json
import os
import shutil
import subprocess

from cluster_case import ORRERY, main
from clusters import PATIENCE_SECONDS
from common import start, stop
from joining_test import REFUSED, USAGE, JoiningCase, page
from resp import Redis

BUSY_SCRIPT = "local sum = 0 for i = 1, 200000 do sum = sum + i end return redis.call('INCR', KEYS[1])"


class Shards(JoiningCase):
    def stores(self):
        """The stores that were not removed, by their addresses."""
        return {store["address"]: store for store in self.ctl("store", "list") if store["state"] != "tombstone"}

    def await_stores(self, count):
        self.until(f"{count} stores are up", lambda: [store["state"] for store in self.stores().values()] == ["up"] * count)

    def ports_of_regions(self):
        ports = {store["store"]: address.rpartition(":")[2] for address, store in self.stores().items()}
        return {frozenset(ports[peer["store"]] for peer in region["peers"]) for region in self.ctl("region", "list")}

    def test_a_joined_cluster_gets_shards_and_each_machine_still_stops_as_one(self):
        for machine in range(3):
            self.boot(machine)
        self.ctl("init")
        keys = [f"k{number:02}" for number in range(12)]
        for key in keys:
            self.ctl("region", "split", "--key", key)
            self.assertEqual(self.attempt("kv", "put", key, key, ORRERY_JOIN=self.join).exit_code, 0)
        for machine in range(3):
            self.halt(machine)
            self.boot(machine, ORRERY_SHARDS="2")
            self.await_caught_up(machine)
        self.await_stores(6)
        self.until("regions stand on matching shards, and on both",
                   lambda: self.ports_of_regions() == {frozenset({"7700"}), frozenset({"7701"})})
        for key in keys:
            self.assertEqual(self.attempt("kv", "get", key, ORRERY_JOIN=self.join).output.strip(), key)
        served_by, nodes = set(), set()
        for count in range(1, 41):
            with Redis(6379, host=self.hosts[0]) as redis:
                self.assertEqual(redis("INCR", "visits"), count)
                served_by.add(redis("SENTINEL", "MYID"))
                nodes.add(redis("CLUSTER", "MYID"))
        self.assertEqual((len(served_by), len(nodes)), (2, 1))
        second = self.stores()[f"{self.hosts[0]}:7701"]["store"]
        self.assertEqual(self.ctl("store", "show", "--store", second)["labels"], {"host": f"{self.hosts[0]}-7700", "shard": "1"})

        # The shards of a killed command are still stopping when it is started again.
        self.processes[2].kill()
        self.processes[2].wait()
        self.boot(2, "--shards", 2)
        self.until("the new processes serve", lambda: self.log(2).count("serves, incarnation") == 5)
        self.await_caught_up(2)

        # A folder that is missing is not created again. Its machine has not caught up, and no other may stop.
        self.halt(1)
        (self.data(1) / "shard-1").rename(self.folder / "away")
        self.boot(1, "--shards", 2)
        self.until("the folder is missed", lambda: "shard-1 is missing" in self.log(1))
        self.until("the first shard waits", lambda: "does not answer" in page(self.hosts[1], "/caught-up")[1])
        answer = self.attempt("ctl", "store", "can-stop", "--store", f"{self.hosts[0]}:7700", ORRERY_JOIN=self.join)
        self.assertEqual((answer.exit_code, f"also runs store {second}" in answer.output), (REFUSED, True), answer.output)

        # A machine whose disk is lost takes the ids of all its shards over.
        before = {address: store["store"] for address, store in self.stores().items()}
        self.assertEqual(stop(self.processes[1], PATIENCE_SECONDS), REFUSED)
        shutil.rmtree(self.data(1))
        self.boot(1, "--shards", 2)
        self.await_caught_up(1)
        self.ctl("health", "--wait")
        self.assertEqual({address: store["store"] for address, store in self.stores().items()}, before)

        self.halt(2)
        self.boot(2)
        self.until("the unserved shard is named", lambda: "shard-1 is not served" in self.log(2))

    def test_few_scripts_that_fill_a_loop_are_spread_over_the_shards(self):
        self.join = self.hosts[0]
        self.boot(0, "--shards", 2)
        self.ctl("init")
        self.await_stores(2)
        self.ctl("config", "set", "balance_regions=false", "balance_leaders=false")
        command = ["eval", BUSY_SCRIPT, 1, "k__rand_int__"]
        load = start(["redis-benchmark", "-h", self.hosts[0], "-c", 32, "-r", 1000, "-l", *command],
                     stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(stop, load)
        self.until("each shard leads a part", lambda: len({region["leader"] for region in self.ctl("region", "list")[1:]}) == 2)
        self.assertIsNone(load.poll())

    def test_client_commands_reach_the_connections_of_all_shards(self):
        self.join = self.hosts[0]
        self.boot(0, "--shards", 2)
        self.ctl("init")
        self.await_stores(2)
        by_shard = {}

        def reaches_both():
            redis = self.enterContext(Redis(6379, wait=True, host=self.hosts[0]))
            by_shard.setdefault(redis("CLIENT", "ID") >> 36, redis)
            return len(by_shard) == 2

        self.until("each shard has taken a connection", reaches_both)
        here, there = by_shard.values()
        other = there("CLIENT", "ID")
        there.send("BLPOP", "queue", 0)
        self.until("the other client is listed as blocked", lambda: "flags=b" in here("CLIENT", "LIST", "ID", other))
        self.assertEqual([here("CLIENT", "UNBLOCK", other), there.read_frame().plain()], [1, None])
        self.assertEqual([here("CLIENT", "KILL", "ID", other), here("CLIENT", "KILL", "ID", other)], [1, 0])
        self.assertRaises(OSError, there, "PING")

    def test_a_listed_store_takes_the_flag(self):
        config = self.folder / "cluster.toml"
        config.write_text(f'cluster_id = 7\n[[store]]\nid = 1\naddress = "{self.hosts[0]}:7700"\n'
                          f'data_dir = "{self.data(0)}"\nroles = ["store", "pd"]\n')

        def control(*words):
            return self.attempt("ctl", *words, "-c", config, "--timeout", PATIENCE_SECONDS, "-o", "json")

        def states():
            return {store["store"]: store["state"] for store in json.loads(control("store", "list").output)}

        self.launch(0, [ORRERY, "store", "-c", config, "--id", 1, "--new", "--shards", 3, "--share", 5])
        self.assertEqual(control("init").exit_code, 0)
        self.until("all shards are up", lambda: states() == dict.fromkeys((1, 1001, 2001), "up"))
        self.halt(0)
        # `auto` keeps the shards that have data, however few cores there are.
        core = min(os.sched_getaffinity(0))
        self.launch(0, ["taskset", "-c", core, ORRERY, "store", "-c", config, "--id", 1, "--shards", "auto"])
        self.until("all shards answer", lambda: control("health").exit_code == 0)
        self.assertNotIn("is not served", self.log(0))

    def test_wrong_values_are_refused_before_anything_starts(self):
        self.data(0).mkdir()
        words = self.store_words(0)
        for value in ("0", "65", "all", "-1", "2.5"):
            self.assertIn("neither auto nor a number", self.attempt(*words, f"--shards={value}").errors)
        self.refused(USAGE, ["ORRERY_SHARDS"], *words, ORRERY_SHARDS="many")
        self.refused(USAGE, ["256 MiB for each"], *words, "--shards", 4, "--set", "limits.memory_bytes=536870912")
        self.refused(USAGE, ["label shard"], *words, "--shards", 2, "--label", "shard=7")
        self.refused(USAGE, ["--shards", "65535"], *words, "--shards", 2, "--status-address", f"{self.hosts[0]}:65535")
        self.assertEqual(list(self.data(0).iterdir()), [])
        self.data(0).rmdir()
        self.assertEqual(self.attempt(*words, "--shards", 2).exit_code, REFUSED)


if __name__ == "__main__":
    main()
