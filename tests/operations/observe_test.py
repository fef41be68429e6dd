"""/config, the profiles, and logs."""

import concurrent.futures
import json
import re
import signal

from cluster_case import ORRERY, ClusterCase, main
from common import must


class Observe(ClusterCase):
    def test_config_shows_derived_values_and_pprof_reads_the_profile(self):
        cluster = self.found("[limits]\nmemory_bytes = 1073741824\n[redis]\nredeliver_prefixes = ['jobs']\n")
        config = cluster.page(1, "/config").decode()
        self.assertRegex(config, r"block_cache_bytes\W+268435456\b")
        self.assertEqual(json.loads(config)["redis.redeliver_prefixes"], ["jobs"])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            profile = pool.submit(cluster.page, 1, "/debug/pprof/profile?seconds=3")
            # Checking a set takes linear time. The search for an order of registers may run out of steps on a busy machine.
            while not profile.done():
                self.orrery("workload", "run", "set", "--seconds", 2, "--clients", 16)
        (self.folder / "profile").write_bytes(profile.result())
        self.assertIn("orrery::", must(["google-pprof", "--text", "--cum", ORRERY, self.folder / "profile"], "pprof"))

    def test_heap_profile_and_a_slow_log_of_its_own(self):
        slow = self.folder / "slow.log"
        cluster = self.found("[limits]\nslow_request_ms = 1\n", "--heap-profile", "--slow-log-file", slow, count=1)
        with open(f"/proc/{cluster.pid(1)}/comm") as name:
            self.assertEqual(name.read(), "orrery\n")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            profile = pool.submit(cluster.page, 1, "/debug/pprof/profile?seconds=2")
            while not profile.done():
                cluster.redis(1, [f"SET key{number} {'v' * 20000}" for number in range(500)])
        self.assertTrue(profile.result())
        (self.folder / "heap").write_bytes(cluster.page(1, "/debug/pprof/heap"))
        self.assertIn("rocksdb::", must(["google-pprof", "--text", "--cum", ORRERY, self.folder / "heap"], "pprof"))
        self.until("a slow request", lambda: cluster.redis(1, ["SET a b"] * 20) and "[slow]" in slow.read_text())
        self.assertTrue(all("[slow]" in line for line in slow.read_text().split("\n")[:-1]))
        self.assertNotIn("[slow]", cluster.log(1).read_text())
        slow.rename(self.folder / "slow.old")
        slow.mkdir()
        cluster.signal(1, signal.SIGHUP)
        self.until("the main log to say that it cannot reopen", lambda: "cannot reopen" in cluster.log(1).read_text())

    def test_a_new_cluster_is_split_at_the_keys_of_its_file(self):
        self.found('[placement]\nsplit_keys = ["m", "t"]\nraw_split_keys = ["b"]\n')
        listed = self.orrery("ctl", "region", "list")
        for border in ("txn m", "txn t", "raw b"):
            self.assertIn(border, listed)

    def test_the_regions_of_each_list_of_split_keys_are_led_by_all_stores(self):
        keys = json.dumps([f"k{number:02}" for number in range(60)])
        regions = self.found(f"[placement]\nsplit_keys = {keys}\nraw_split_keys = {keys}\n").ctl("region", "list")
        for half in (regions[1:61], regions[-60:]):
            self.assertEqual(len({region["leader"] for region in half} - {"-", None}), 3)

    def test_json_logs_have_slow_requests_and_follow_the_level(self):
        cluster = self.found("[limits]\nslow_request_ms = 1\n", "--log-format", "json")

        def lines():
            return [json.loads(line) for store in cluster.stores for line in cluster.log(store).read_text().split("\n")[:-1]]

        def writes_and_finds(pattern):
            cluster.redis(1, ["SET a b"] * 20)
            self.orrery("kv", "put", "a", "b")
            return any(re.search(pattern, f"{line['level']} {line['message']}") for line in lines())

        self.until("a slow request with its stages", lambda: writes_and_finds(r"(?i)set took \d+ ms.*\w \d+ ms"))
        self.assertNotIn("debug", {line["level"] for line in lines()})
        self.orrery("ctl", "log-level", "debug")
        self.until("a debug line", lambda: writes_and_finds("^debug "))


if __name__ == "__main__":
    main()
