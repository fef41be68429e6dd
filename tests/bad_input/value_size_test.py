"""The largest values there may be, from files, on real processes: one by one, and more of them at once than anybody can hold."""
import concurrent.futures
import json
import os
import threading
import time

import harness
from harness import Cluster, OK, USAGE, run

LARGEST = 8 << 20
AT_ONCE = 40
# Write buffers, the cache of blocks, queues and logs in memory have limits of their own; what is sent at once comes on top.
STORE_MEMORY_MAX = 1500 << 20


class LargestValues(Cluster):
    def value(self, name, size):
        with open(self.path(name), "wb") as f:
            f.write(os.urandom(size))
        return self.path(name)

    def test_a_file_goes_in_and_comes_back(self):
        self.boot()
        largest = self.value("largest", LARGEST)
        self.ok("kv", "put", "-c", self.config, "k", "--file", largest)
        self.ok("kv", "get", "-c", self.config, "k", "--file", self.path("back"))
        with open(largest, "rb") as sent, open(self.path("back"), "rb") as back:
            self.assertEqual(sent.read(), back.read())
        more = self.value("more", LARGEST + 1)
        self.refused(USAGE, ["TOO_LARGE", LARGEST + 1, LARGEST], "kv", "put", "-c", self.config, "k", "--file", more)
        self.refused(USAGE, ["cannot read", "nothing"], "kv", "put", "-c", self.config, "k", "--file", self.path("nothing"))
        self.refused(USAGE, ["value or --file"], "kv", "put", "-c", self.config, "k")
        self.assert_alive()

    def leadership(self):
        rows = json.loads(self.ok("ctl", "status", "-c", self.config, "-o", "json"))
        return {(row["term"], row["leader_store"]) for row in rows if "term" in row}

    def memory(self, store):
        with open(f"/proc/{self.children[store].pid}/statm") as pages:
            return int(pages.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def test_many_at_once_take_no_more_memory_than_there_is_room_and_depose_no_leader(self):
        self.boot()
        largest = self.value("largest", LARGEST)
        self.put("small", "v")
        before = self.leadership()
        peak = {store: 0 for store in self.children}
        over = threading.Event()

        def watch():
            while not over.wait(0.05):
                for store in peak:
                    peak[store] = max(peak[store], self.memory(store))

        watcher = threading.Thread(target=watch)
        watcher.start()
        try:
            with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
                # Forty processes on the stores' own machine would leave each of these a twentieth of a core.
                puts = [pool.submit(run, "-n", 19, harness.ORRERY, "kv", "put", "-c", self.config, f"k{i}", "--file", largest,
                                    "--timeout", 100, timeout=150, program="nice") for i in range(AT_ONCE)]
                longest = 0
                while not all(put.done() for put in puts):
                    begun = time.monotonic()
                    self.ok("kv", "put", "-c", self.config, "small", "v", "--timeout", 60, timeout=90)
                    longest = max(longest, time.monotonic() - begun)
                for put in puts:
                    self.assertEqual(put.result()[0], OK, put.result())
        finally:
            over.set()
            watcher.join()
        print(f"peak memory in MiB: {[bytes >> 20 for bytes in peak.values()]}, longest small write {longest:.1f} s")
        self.assertEqual(self.leadership(), before, "".join(self.log(store)[-1500:] for store in self.children))
        self.assertLess(max(peak.values()), STORE_MEMORY_MAX)
        self.assert_alive()


if __name__ == "__main__":
    harness.main(__name__)
