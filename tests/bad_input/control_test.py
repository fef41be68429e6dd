"""Nonsense told to a cluster with a placement driver: each is refused by name, and nothing is half done."""
import concurrent.futures
import json
import shutil
import signal
import struct

import harness
import wire
from harness import ABSENT, Cluster, REFUSED, USAGE, free_ports, run

KV_GET = 289  # api/service.h


def varint(number):
    text = b""
    while number > 127:
        text += bytes([number & 127 | 128])
        number >>= 7
    return text + bytes([number])


def field(number, value):
    """One field of a protobuf message: a number, or bytes."""
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    return varint(number << 3 | 2) + varint(len(value)) + value


class Control(Cluster):
    placement = True

    def ctl(self, *words):
        return self.ok("ctl", *words, "-c", self.config)

    def rows(self, *words):
        return json.loads(self.ctl(*words, "-o", "json"))

    def no(self, code, names, *words):
        self.refused(code, names, "ctl", *words, "-c", self.config)

    def boot(self, more=""):
        super().boot(more)
        self.await_true(lambda: len([r for r in self.rows("region", "list") if r["leader"] != 0]) == 2,
                        "the regions were not founded")
        self.await_true(lambda: len(self.rows("store", "list")) == self.STORES, "not all stores have registered")

    def map(self):
        return [(r["id"], r["epoch"]["version"], sorted(p["store"] for p in r["peers"]))
                for r in self.rows("region", "list")]

    def test_wishes_that_cannot_be(self):
        self.boot()
        self.put("k", "v")
        before = self.map()
        # Draining the last possible store.
        self.no(REFUSED, ["store 3 cannot be drained", "2 others would be left for 3 replicas"], "store", "drain", "--store", 3)
        self.no(ABSENT, ["store 9 is not known"], "store", "drain", "--store", 9)
        self.no(REFUSED, ["store 3 holds the placement driver"], "store", "remove", "--store", 3)
        # Split keys outside of the region.
        raw, txn = self.rows("region", "list")
        self.no(USAGE, ["is not in region 2"], "region", "split", "--region", 2, "--hex", "--key", txn["start_key"] + "00")
        self.no(USAGE, ["is not in region 3"], "region", "split", "--region", 3, "--key", "k")
        self.no(USAGE, ["would leave a region without keys"], "region", "split", "--region", 3, "--hex", "--key",
                txn["start_key"])
        self.no(USAGE, ['"zz" is not hexadecimal'], "region", "split", "--region", 2, "--hex", "--key", "zz")
        self.no(ABSENT, ["region 99 is not known"], "region", "split", "--region", 99)
        self.no(ABSENT, ["region 99 is not known"], "region", "show", "--region", 99)
        self.no(ABSENT, ["store 9 is not known"], "region", "transfer", "--region", 2, "--to", 9)
        self.no(REFUSED, ["region 2 has a replica on store 2 already"], "region", "move", "--region", 2, "--from", 1, "--to", 2)
        self.no(ABSENT, ["no operator"], "operator", "cancel", "--region", 2)
        # Those that hold the driver.
        self.no(REFUSED, ["store 9 is not a member; members are 1, 2, 3"], "member", "remove", "--store", 9)
        self.no(ABSENT, ["store 9 is not known"], "member", "add", "--store", 9)
        # A hot key's keyspace is a name or a number.
        self.no(USAGE, ["no keyspace nobody"], "hot", "limit", "k", 5, "--keyspace", "nobody")
        self.no(USAGE, ["16777216 is not a number from 0"], "hot", "limit", "k", 5, "--keyspace", 2**24)
        number = next(row["number"] for row in self.rows("keyspace", "create", "tenant") if row["keyspace"] == "tenant")
        self.no(USAGE, ["Redis keys are always in keyspace 0"], "hot", "limit", "k", 5, "--kind", "redis", "--keyspace", "tenant")
        self.ctl("hot", "limit", "k", 5, "--keyspace", "tenant")
        self.assertEqual([row["keyspace"] for row in self.rows("hot", "list")["limits"]], [number])
        self.ctl("hot", "free", "k", "--keyspace", number)
        self.assertEqual(self.rows("hot", "list")["limits"], [])
        # Old versions.
        self.no(USAGE, ["lies in the future"], "gc", "set", "--safe-point", 2**62)
        self.no(USAGE, ['"soon" is neither a timestamp nor "now"'], "gc", "set", "--safe-point", "soon")
        self.ctl("gc", "set", "--service", "backup", "--ttl", 600)
        kept = self.rows("gc", "list")["services"][0]["safe_point"]
        self.assertLessEqual(self.rows("gc", "set")["safe_point"], kept)  # As far as the backup allows.
        self.no(REFUSED, ["late asks to keep versions since 5"], "gc", "set", "--service", "late", "--safe-point", 5)
        # What belongs to clusters without a driver.
        spare = f"127.0.0.1:{free_ports(1)[0]}"
        for words in (["add", "--store", 4, "--address", spare], ["remove", "--store", 3], ["transfer", "--store", 2],
                      ["replace", "--old", 3, "--store", 4, "--address", spare]):
            self.no(USAGE, ["has a placement driver", "ctl store drain", "ctl member"], *words)
        self.assertEqual(self.map(), before)
        self.assertEqual(self.get("k"), "v")
        self.assert_alive()

    def kv_get(self, port, version, timestamp):
        """What a store answers to a transactional read that names this version of region 3."""
        epoch = field(1, 1) + field(2, version)
        request = field(1, field(1, 3) + field(2, epoch)) + field(2, b"key") + field(3, timestamp)
        header = struct.pack("<BBQQHQ", 1, 1, 7, 1, KV_GET, 10**10)
        with wire.Peer(port) as peer:
            peer.greet().read_hello()
            peer.send(wire.frame(wire.RPC, header + request))
            return peer.read_frame()

    def test_stale_epochs(self):
        self.boot()
        region = self.rows("region", "show", "--region", 3)
        leader = self.ports[region["leader"]]
        now = int(self.ctl("tso"))
        self.assertNotIn(b"epoch", self.kv_get(leader, region["epoch"]["version"], now))
        self.ctl("region", "split", "--region", 3, "--hex", "--key", region["start_key"] + "ff")
        answer = self.kv_get(leader, region["epoch"]["version"], now)
        self.assertIn(b"epoch", answer)
        self.assertIn(b"region 3", answer)
        self.assert_alive()

    def test_directories_addresses_and_clusters_of_others(self):
        self.boot()
        self.put("k", "v")
        # The directory of another member.
        self.kill(2, signal.SIGTERM)
        self.kill(3, signal.SIGTERM)
        self.refused(REFUSED, ['belongs to cluster "7" store 3', 'was started as cluster "7" store 2'], "store", "-c",
                     self.config, "--id", 2, "--data-dir", self.path("store-3"))
        self.start(3)
        # One address twice: store 4 says that it is where store 2 is.
        self.start(4, "--new", "--address", f"127.0.0.1:{self.ports[2]}", "--data-dir", self.path("store-4"))
        self.await_true(lambda: f"its address is 127.0.0.1:{self.ports[2]}, but that is store 2" in self.log(4),
                        "nobody says that the address is taken")
        self.kill(4, signal.SIGTERM)
        self.start(2)
        # A store of another cluster.
        spare = f"127.0.0.1:{free_ports(1)[0]}"
        config, self.config = self.config, self.write_config("other.toml", 8)
        self.start(5, "--new", "--address", spare, "--data-dir", self.path("store-5"))
        self.config = config
        self.await_true(lambda: "another cluster: it is node" in self.log(5), "nobody says that it is another cluster")
        self.assertEqual([row["store"] for row in self.rows("store", "list")], [1, 2, 3])
        self.assertEqual(self.get("k"), "v")
        self.assert_alive(1, 2, 3, 5)

    def test_what_is_told_of_stores_is_so(self):
        """Also of one that has joined since the file was written."""
        self.boot()
        self.ports[4] = free_ports(1)[0]
        config, self.config = self.config, self.write_config("four.toml", 7)
        self.start(4, "--new")
        self.config = config
        self.await_true(lambda: len(self.rows("store", "list")) == 4, "store 4 does not register")
        address = f"127.0.0.1:{self.ports[4]}"
        self.await_true(lambda: all("error" not in row for row in self.rows("status")), "a store is said to be down")
        status = {row["store"]: row["counters"] for row in self.rows("status")}
        self.assertEqual(sorted(status), [1, 2, 3, 4])
        self.assertEqual([sum(row[what] for row in status.values()) for what in ("holds_driver", "leads_driver")], [3, 1])
        self.assertGreaterEqual(sum(row["replicas"] for row in status.values()), 6)
        self.assertRegex(self.ctl("status"), rf"(?m)^4 .* {address} +up$")
        members = {row["store"]: row for row in self.rows("members")["members"]}
        self.assertEqual(members[4], {"store": 4, "state": "up", "holds_driver": False, "address": address})
        self.assertTrue(members[1]["holds_driver"])
        self.kill(3)
        self.assertIn("error", next(row for row in self.rows("status") if row["store"] == 3))
        self.assertTrue(next(row for row in self.rows("member", "list")["members"] if row["store"] == 3)["state"].startswith("down"))

    def state_of(self, store):
        return next(row["state"] for row in self.rows("store", "list") if row["store"] == store)

    def test_a_store_that_is_gone(self):
        """What it has by the map, which stays true, and soon that it is silent."""
        self.boot()
        victim = next(row["store"] for row in self.rows("store", "list") if row["replicas"] > 0)
        self.kill(victim)
        with harness.timed("a killed store is listed as silent", 15):
            self.await_true(lambda: self.state_of(victim) == "silent", "nobody misses it")
        row = next(row for row in self.rows("store", "list") if row["store"] == victim)
        self.assertGreater(row["replicas"], 0)
        self.assertEqual(row["replicas"], self.rows("store", "show", "--store", victim)["replicas"])

    def test_a_second_process_with_an_id_in_use_ends(self):
        self.boot()
        spare = f"127.0.0.1:{free_ports(1)[0]}"
        self.refused(REFUSED, ["store 3 is running already", f"127.0.0.1:{self.ports[3]}"], "store", "-c", self.config,
                     "--id", 3, "--new", "--address", spare, "--data-dir", self.path("twin"))
        self.assert_alive()
        # One whose store has ended takes its place.
        self.kill(3)
        shutil.rmtree(self.path("store-3"))
        self.start(3, "--new", "--address", f"127.0.0.1:{self.ports[3]}")
        self.await_true(lambda: self.state_of(3) == "up", "the new store 3 was not taken")
        self.assert_alive()

    def drivers(self):
        return {row["store"]: row for row in self.rows("member", "list")["members"]}

    def test_a_lost_disk_costs_the_driver_no_member(self):
        self.boot()
        self.put("k", "v")
        before = self.drivers()
        self.kill(2)
        shutil.rmtree(self.path("store-2"))
        self.assertIn("down", self.drivers()[2]["state"])
        self.start(2, "--new")
        self.await_true(lambda: self.drivers()[2]["incarnation"] != before[2]["incarnation"], "nobody replaces it")
        self.await_true(lambda: [(row["role"], row["state"]) for row in self.drivers().values()] == 3 * [("voter", "up")],
                        "the driver has not all its members again")
        # The new member counts: with another one gone it makes the quorum.
        self.kill(3)
        self.assertGreater(int(self.ctl("tso")), 0)

    def test_before_there_is_a_cluster(self):
        for i in self.ports:
            self.start(i, "--new")
        for words in (["kv", "get", "k"], ["kv", "put", "k", "v"]):
            self.await_true(lambda: "see ctl init" in run(*words, "-c", self.config, "--timeout", 1)[2], "nobody says what is missing")

    def test_splits_of_what_is_split(self):
        self.boot()
        self.ctl("region", "split", "--key", "r")
        self.assertEqual(len(self.rows("region", "list")), 3)  # At once.
        self.no(USAGE, ["begins at raw r already"], "region", "split", "--key", "r")

    def test_commands_that_split_at_the_same_keys_at_once(self):
        self.boot()
        keys = [word for number in range(12) for word in ("--key", f"k{number:02}")]
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            results = list(pool.map(lambda _: run("ctl", "region", "split", *keys, "-c", self.config), range(3)))
        for code, output, errors in results:
            if code == 0:
                self.assertEqual(len(output.splitlines()), 12)
            else:  # It came late, and did nothing.
                self.assertEqual(output, "")
                self.assertIn("already", errors)
        self.assertIn(0, [code for code, _, _ in results])

    def test_configurations_of_other_times(self):
        """Written before the cluster had a placement driver, or for one that it never had."""
        self.boot()
        self.put("k", "v")
        self.placement = False
        old, new = self.write_config("old.toml", 7), self.config
        self.config = old
        for i in self.ports:
            self.kill(i, signal.SIGTERM)
            self.start(i)
        self.assertEqual(self.get("k"), "v")
        self.no(USAGE, ["old.toml", 'the role "pd"'], "store", "list")
        self.config = new
        self.assertEqual(len(self.rows("store", "list")), 3)
        self.assert_alive()


class OneRegion(Cluster):
    def test_a_driver_that_the_cluster_never_had(self):
        self.boot()
        self.kill(1, signal.SIGTERM)
        self.placement = True
        self.refused(USAGE, ["created without a placement driver", "leave out"], "store", "-c",
                     self.write_config("new.toml", 7), "--id", 1)
        self.start(1)
        self.put("k", "v")


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
