"""Disk space, memory, merges, and several stores on one machine."""

import base64
import functools
import json
import random
import signal
import socket
import subprocess

from cluster_case import ORRERY, ClusterCase, main
from clusters import PATIENCE_SECONDS, FaultyCluster
from common import capture, free_ports, must, start, stop, wait_for
from resp import Redis

MIB = 1 << 20


class Resources(ClusterCase):
    def records(self, count, size):
        draw = random.Random(1)
        path = self.folder / "records.tsv"
        path.write_text("".join(f"key{i:06}\t{base64.b64encode(draw.randbytes(size)).decode()}\n" for i in range(count)))
        return path

    def attempt(self, *words):
        return capture([ORRERY, *words, "--config", self.cluster.config, "--timeout", 60])

    def insist(self, commands):
        """Repeats a command that had no effect: on a busy machine a heavy one may pass the store's deadline."""
        def replies(command):
            return [reply for reply in [redis(*command.split())] if not str(reply).startswith("-TRYAGAIN")]

        with Redis(self.cluster.redis_port(1)) as redis:
            return [wait_for(command[:20], PATIENCE_SECONDS, functools.partial(replies, command))[0] for command in commands]

    def test_full_disks_refuse_writes_until_data_is_deleted(self):
        cluster = self.found(f"[storage]\nreserve_bytes = {64 * MIB}\nwrite_buffer_bytes = {2 * MIB}\nreclaim_after_ms = 3000\n"
                             f"wal_bytes_max = {8 * MIB}\n[raft]\nlog_bytes_max = {2 * MIB}\n", launcher=FaultyCluster)
        with cluster.fault("size", dict.fromkeys(cluster.stores, 110 * MIB)):
            load = self.attempt("kv", "load", "--format", "tsv", self.records(12000, 7500))
            self.assertNotEqual(load.exit_code, 0)
            self.assertIn("the disk is nearly full", load.errors)
            self.assertLess(max(map(cluster.used_bytes, cluster.stores)), 110 * MIB)
            self.assertEqual(len(self.orrery("kv", "get", "key000001").strip()), 10000)
            self.orrery("kv", "delete-range", "--all")
            self.until("writes resume", lambda: self.attempt("kv", "put", "a", "b").exit_code == 0)
            self.until("space returns", lambda: max(map(cluster.used_bytes, cluster.stores)) < 15 * MIB)
            self.until("sizes are right", lambda: sum(region["size_bytes"] for region in self.regions()) < MIB)
        cluster.check_running()

    def test_compact_frees_what_was_deleted(self):
        self.found("[storage]\nreclaim_after_ms = 0\n")
        self.orrery("kv", "load", "--format", "tsv", self.records(2000, 7500))
        full = json.loads(self.orrery("ctl", "compact", "-o", "json"))
        self.orrery("kv", "delete-range", "--all")
        empty = json.loads(self.orrery("ctl", "compact", "--store", 2, "-o", "json"))
        self.assertEqual([row["store"] for row in full + empty], [1, 2, 3, 2])
        self.assertLess(empty[0]["bytes_after"], full[1]["bytes_after"] - 12 * MIB)
        self.assertIn("store 9 is not known", self.attempt("ctl", "compact", "--store", 9).errors)

    def test_two_deletions_do_not_rewrite_the_store(self):
        cluster = self.found(f"[storage]\nfile_bytes = {MIB}\nreclaim_after_ms = 600\n", count=1)
        self.orrery("kv", "load", "--format", "tsv", self.records(2000, 7500))
        self.orrery("ctl", "compact")
        keys = [json.loads(line)["key"] for line in self.orrery("kv", "scan", "-o", "json").splitlines()]

        def tables():
            return set(cluster.data(1).glob("engine/*.sst"))

        before = tables()
        # Each flush shows that the round before it has had its turn.
        for number in range(3):
            flushed = tables()
            for key in (keys[number], keys[-1 - number]):
                self.orrery("kv", "del", key)
            self.until("the deletions are written", lambda flushed=flushed: tables() - flushed)
        self.assertGreater(len(before & tables()), 10)

    def test_slow_readers_do_not_take_the_memory(self):
        cluster = self.found(f"[limits]\nmemory_bytes = {512 * MIB}\n[redis]\nsimple_layout = true\n")  # Pages are streamed.
        self.assertEqual(cluster.redis(1, ["SETRANGE big 4000000 x"]), [4000001])
        readers = [self.enterContext(socket.create_connection(("127.0.0.1", cluster.redis_port(1)))) for _ in range(100)]
        for reader in readers:
            reader.sendall(b"GET big\r\n" * 8)
        self.until("a reader is dropped", lambda: "does not read its replies" in cluster.log(1).read_text())
        self.assertEqual(cluster.redis(1, ["SET a b"]), ["OK"])
        self.assertLess(cluster.peak_memory(1), 512 * MIB)

    def test_a_subscriber_that_does_not_read_is_disconnected_with_one_line_in_the_log(self):
        cluster = self.found("", count=1)
        subscriber = self.enterContext(socket.create_connection(("127.0.0.1", cluster.redis_port(1))))
        subscriber.sendall(b"SUBSCRIBE news\r\n")
        self.assertIn(b"subscribe", subscriber.recv(100))
        script = "return(redis.call('publish','news',string.rep('x',2^20)))"
        counts = [cluster.redis(1, [f"EVAL {script} 0"])[0] for _ in range(100)]
        self.assertEqual(counts[:32], [1] * 32)
        self.until("it is gone", lambda: cluster.redis(1, ["PUBLISH news x"]) == [0])
        self.assertEqual(cluster.log(1).read_text().count("reads its messages too slowly"), 1)

    def test_commands_on_many_keys_do_not_hold_their_strings(self):
        cluster = self.found(f"[limits]\nmemory_bytes = {256 * MIB}\n[redis]\nsimple_layout = true\n")
        keys = [f"big{i:02}" for i in range(24)]
        self.assertEqual(self.insist([f"SETRANGE {key} 8000000 x" for key in keys]), [8000001] * 24)
        named = " ".join(keys)
        self.assertEqual(self.insist(["RPUSH all " + named]), [24])
        for reply in self.insist([f"MGET {named}", "SORT all BY nosort GET *"]):
            self.assertRegex(reply, "^-OOM .*limits.memory_bytes")
        values, removed = self.insist(["MGET missing " + " ".join(keys[:3]), "DEL all"])
        self.assertEqual(([len(value) for value in values[1:]], removed), ([8000001] * 3, 1))
        replies = self.insist([f"EXISTS {named}", "DBSIZE", "KEYS big07", "SCAN 0 MATCH big08 COUNT 100", f"WATCH {named}",
                               f"MSETNX {' v '.join(keys)} v", "DEL " + " ".join(keys[:12]), "FLUSHDB", "DBSIZE"])
        self.assertEqual(replies, [24, 24, ["big07"], ["0", ["big08"]], "OK", 0, 12, "OK", 0])
        self.assertLess(max(map(cluster.peak_memory, cluster.stores)), 1.2 * 256 * MIB)

    def test_commands_hold_no_more_than_their_share(self):
        cluster = self.found(f"[limits]\nmemory_bytes = {256 * MIB}\n", count=1)
        refused = "^-OOM .*64 MiB, a quarter of limits.memory_bytes"
        with Redis(cluster.redis_port(1)) as redis, Redis(cluster.redis_port(1)) as other:
            redis("SETBIT", "bits", 8_000_000, 1)
            self.assertEqual(redis("EVAL", "for i = 1, 500 do redis.call('setbit', 'bits', i, 1) end return 1", 0), 1)
            replies = redis.pipeline([["MULTI"], *(["SETBIT", "bits", 1000 + i, 1] for i in range(500)), ["EXEC"]])
            self.assertEqual((replies[-1].plain(), redis("BITCOUNT", "bits")), ([0] * 500, 1001))
            for body in ("t[i] = v .. i", "t[i] = v", "redis.call('set', 'k' .. i, v)"):
                script = f"local t, v = {{}}, ('x'):rep(1e6) for i = 1, 200 do {body} end return t"
                self.assertRegex(redis("EVAL", script, 0), refused)
            self.assertEqual(redis("DBSIZE"), 1)
            for client in (redis, other):
                client("MULTI")
            queued = [client("SET", "k", "x" * MIB) for _ in range(40) for client in (redis, other)]
            self.assertEqual(queued[:60], ["QUEUED"] * 60)
            self.assertRegex(next(reply for reply in queued if reply != "QUEUED"), refused)
            self.assertEqual([redis("DISCARD"), other("DISCARD")], ["OK", "OK"])
        self.assertIn(b"\norrery_redis_command_memory_bytes 0\n", cluster.page(1, "/metrics"))
        self.assertLess(cluster.peak_memory(1), 256 * MIB)

    def test_regions_are_merged_by_hand_and_by_themselves(self):
        self.found()
        records = self.records(200, 30)
        self.orrery("kv", "load", "--format", "tsv", records)
        self.orrery("ctl", "region", "split", *(word for i in range(5, 200, 5) for word in ("--key", f"key{i:06}")))
        before = self.regions()
        self.orrery("ctl", "region", "merge", "--region", before[3]["id"])
        self.assertEqual([row["id"] for row in self.regions()], [row["id"] for row in before[:3] + before[4:]])
        self.assertIn("no next region", self.attempt("ctl", "region", "merge", "--region", before[-1]["id"]).errors)
        self.orrery("ctl", "config", "set", "merge_after_ms=1000")
        self.until("the rest is merged", lambda: len(self.regions()) == 2)
        self.orrery("kv", "verify", "--format", "tsv", records)

    def test_one_setting_gives_existing_stores_more_shards(self):
        port, config = free_ports(12), self.folder / "shards.toml"
        keys = [f"k{i:02}" for i in range(12)]
        log = self.enterContext((self.folder / "hosts.log").open("a"))

        def await_message(text):
            self.until(text, lambda: text in (self.folder / "hosts.log").read_text())

        def control(*words):
            return json.loads(must([ORRERY, "ctl", *words, "-c", config, "--timeout", 60, "-o", "json"], "ctl"))

        def run_hosts(setting, *words):
            config.write_text("cluster_id = 7\n" + "".join(
                f'[[store]]\nid = {i + 1}\naddress = "127.0.0.1:{port + 4 * i}"\n'
                f'redis_address = "127.0.0.1:{port + 4 * i + 3}"\ndata_dir = "{self.folder}/{i}"\n'
                f'labels = {{ host = "h{i}" }}\nroles = ["store", "pd"]\n{setting}' for i in range(3)))
            hosts = [start([ORRERY, "host", "-c", config, "--name", f"h{i}", *words], stderr=log) for i in range(3)]
            for host in hosts:
                self.addCleanup(stop, host)
            return hosts

        def shards_of_regions():
            return {frozenset(peer["store"] // 1000 for peer in region["peers"]) for region in control("region", "list")}

        hosts = run_hosts("", "--new")
        control("init", "--wait-for-all")
        for key in keys:
            control("region", "split", "--key", key)
            must([ORRERY, "kv", "put", key, key, "-c", config, "--timeout", 60], "kv put")
        self.assertEqual([stop(host, PATIENCE_SECONDS) for host in hosts], [0, 0, 0])
        hosts = run_hosts("shards = 2\n")
        self.until("regions stand on matching shards, and on both",
                   lambda: shards_of_regions() == {frozenset({0}), frozenset({1})})
        for key in keys:
            self.assertEqual(must([ORRERY, "kv", "get", key, "-c", config, "--timeout", 60], "kv get").strip(), key)
        served_by = set()
        for count in range(1, 41):
            with Redis(port + 3) as redis:
                self.assertEqual(redis("INCR", "visits"), count)
                served_by.add(redis("SENTINEL", "MYID"))
                self.assertEqual(len(redis("SENTINEL", "REPLICAS", "mymaster")), 2)
        self.assertEqual(len(served_by), 2)

        # Another cluster cannot join the shared port.
        other = self.folder / "other.toml"
        other.write_text(config.read_text().replace("cluster_id = 7", "cluster_id = 8").replace(f'{self.folder}/', "other/")
                         .replace(f':{port}"', f':{free_ports(2)}"'))
        refused = capture([ORRERY, "host", "-c", other, "--name", "h0", "--new"], timeout=60, cwd=self.folder)
        self.assertEqual((refused.exit_code, "already in use" in refused.errors), (6, True), refused.errors)

        # A folder that is missing is not created again, and its shard counts when another host is to stop.
        stop(hosts[1], PATIENCE_SECONDS)
        (self.folder / "1/shard-1").rename(self.folder / "away")
        hosts[1] = start([ORRERY, "host", "-c", config, "--name", "h1"], stderr=log)
        self.addCleanup(stop, hosts[1])
        await_message("shard-1 is missing")
        self.assertFalse((self.folder / "1/shard-1").exists())
        answer = capture([ORRERY, "ctl", "store", "can-stop", "--store", 1, "-c", config])
        self.assertEqual((answer.exit_code, "also runs store 1001" in answer.output), (6, True), answer.output)

        for host in hosts:
            stop(host, PATIENCE_SECONDS)
        run_hosts("")
        await_message("shard-1 is not served")

    def test_hosts_run_their_stores_and_never_hold_a_region_twice(self):
        port, config = free_ports(6), self.folder / "hosts.toml"
        config.write_text("cluster_id = 7\n" + "".join(
            f'[[store]]\nid = {i + 1}\naddress = "127.0.0.1:{port + i}"\ndata_dir = "{self.folder}/{i}"\n'
            f'labels = {{ host = "h{i % 3}" }}\nroles = {json.dumps(["store", "pd"] if i < 3 else ["store"])}\n'
            for i in range(6)))
        hosts = [start([ORRERY, "host", "-c", config, "--name", f"h{i}", "--new"], stderr=subprocess.DEVNULL) for i in range(3)]
        for host in hosts:
            self.addCleanup(stop, host)

        def control(*words):
            return must([ORRERY, "ctl", *words, "-c", config, "--timeout", 60], "ctl")

        def children():
            with open(f"/proc/{hosts[0].pid}/task/{hosts[0].pid}/children") as listed:
                return listed.read().split()

        control("init", "--wait-for-all")
        control("region", "split", *(word for i in range(12) for word in ("--key", f"k{i:02}")))
        self.until("every store has replicas",
                   lambda: all(store["replicas"] > 0 for store in json.loads(control("store", "list", "-o", "json"))))
        for region in json.loads(control("region", "list", "-o", "json")):
            self.assertEqual({peer["store"] % 3 for peer in region["peers"]}, {0, 1, 2})
        victim = children()[0]
        must(["kill", "-9", victim], "kill")
        self.until("the store is restarted", lambda: len(children()) == 2 and victim not in children())
        hosts[0].send_signal(signal.SIGTERM)
        self.assertEqual(hosts[0].wait(60), 0)
        self.assertIn("no store with the label", capture([ORRERY, "host", "-c", config, "--name", "nowhere"]).errors)


if __name__ == "__main__":
    main()
