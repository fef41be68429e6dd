"""Whatever clients do, by whichever protocol, a store stays within 120 % of the smallest memory limit."""

import concurrent.futures
import contextlib
import json
import random
import subprocess

import http2
from cluster_case import ORRERY, ClusterCase, main
from clusters import PATIENCE_SECONDS
from common import capture
from resp import Redis

MIB = 1 << 20
LIMIT = 256 * MIB
LARGEST = random.Random(1).randbytes(8 * MIB)


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, value):
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def together(count, action):
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        return list(pool.map(action, range(count)))


class Memory(ClusterCase):
    def start(self, count, more=""):
        return self.found(f"[limits]\nmemory_bytes = {LIMIT}\n[placement]\nsplit_bytes = {1 << 30}\n{more}", count=count)

    def check(self, after):
        self.cluster.check_running()
        peaks = [self.cluster.peak_memory(store) // MIB for store in self.cluster.stores]
        print(f"peak MiB after {after}: {peaks}")
        self.assertLessEqual(max(peaks) * MIB, 1.2 * LIMIT, after)

    def ask(self, *words):
        """None if the command was refused or had no time. A refusal must name a limit."""
        with contextlib.suppress(ConnectionError), Redis(self.cluster.redis_port(1)) as redis:
            reply = redis.pipeline([words])[0]
            if reply.kind != "-":
                return reply.value
            self.assertRegex(reply.value, rb"limits\.\w+_bytes|^TRYAGAIN|^UNKNOWN")
        return None

    def insist(self, expected, *words):
        self.until(words[0], lambda: self.ask(*words) == expected)

    def grpc(self, method, request):
        """The headers, the response and the trailers."""
        done = subprocess.run(["curl", "-si", "--noproxy", "*", "--http2-prior-knowledge", "--data-binary", "@-",
                               "-H", "content-type: application/grpc",
                               f"http://127.0.0.1:{self.cluster.port(1, 'tikv_address')}/tikvpb.Tikv/{method}"],
                              input=http2.message(request), capture_output=True, check=False)
        return done.stdout

    def test_the_largest_redis_values(self):
        self.start(3)
        keys = [f"big{number}" for number in range(16)]
        for key in keys:
            self.insist(b"OK", "SET", key, LARGEST)
        self.check("one writer")
        together(16, lambda number: self.ask("SET", keys[number], LARGEST))
        self.check("16 writers")
        self.assertLessEqual(set(together(16, lambda number: self.ask("GET", keys[number]))), {LARGEST, None})
        self.check("16 readers")
        self.insist(b"16", "EXISTS", *keys)
        self.check("EXISTS")
        self.insist(b"OK", "SET", "last", LARGEST)
        self.insist(LARGEST, "GET", "last")
        self.check("all")

    def test_a_string_larger_than_the_memory(self):
        self.start(3)
        self.insist(b"0", "SETBIT", "bits", 2**32 - 1, 1)
        self.insist(b"0", "SETBIT", "sparse", 800 * MIB - 1, 1)
        self.assertEqual(together(4, lambda _: len(self.ask("GET", "sparse"))), [100 * MIB] * 4)
        for number in range(4):
            self.insist(b"%d" % (512 * MIB), "SETRANGE", "bits", number * 100 * MIB + 1, LARGEST)
        value = self.ask("GET", "bits")
        self.assertEqual((len(value), value[-1], value.count(LARGEST)), (512 * MIB, 1, 4))
        self.insist(b"%d" % (4 * int.from_bytes(LARGEST, "big").bit_count() + 1), "BITCOUNT", "bits")
        with Redis(self.cluster.redis_port(1)) as redis:
            for words in (["GETSET", "bits", 1], ["BITOP", "NOT", "other", "bits"], ["EVAL", "redis.call('get', 'bits')", 0]):
                self.assertRegex(redis(*words), "^-OOM .*limits.memory_bytes")
            self.assertEqual(redis("STRLEN", "bits"), 512 * MIB)
        self.check("all")

    def test_long_replies_at_every_store(self):
        cluster = self.start(3)
        for number in range(1, 41):
            self.insist(b"%d" % (10 * number), "RPUSH", "list", *[LARGEST[:100_000]] * 10)

        def read(store):
            with Redis(cluster.redis_port(store)) as redis:
                return len(redis.pipeline([["LRANGE", "list", 0, -1]])[0].value)

        for store in cluster.stores:
            self.assertEqual(together(8, lambda _, store=store: read(store)), [400] * 8)
        self.check("LRANGE")

    def test_raw_writes_and_scans(self):
        cluster = self.start(1)

        def bench(mix):
            return capture([ORRERY, "bench", mix, "-c", cluster.config, "--value-bytes", MIB, "--keys", 20, "--clients", 64,
                            "--warmup", 0, "--seconds", 3, "--timeout", PATIENCE_SECONDS, "-o", "json"])

        for mix in ("put", "get"):
            for load in together(4, lambda _, mix=mix: bench(mix)):
                self.assertEqual(load.exit_code, 0, load.errors)
                counts = json.loads(load.output)
                self.assertEqual(counts["errors"], 0, mix)  # The store makes requests wait, but starves none.
                self.assertGreaterEqual(counts[mix]["count"], 64)
            self.check(f"native {mix}")
        region = self.regions()[0]
        context = field(1, field(1, region["id"]))
        puts = [context + field(2, b"big%d" % number) + field(3, LARGEST) for number in range(10)]
        together(30, lambda number: self.grpc("RawPut", puts[number % 10]))
        for put in puts:
            self.until("a put", lambda put=put: b"\n" + http2.message(b"") in self.grpc("RawPut", put))
        self.check("gRPC puts")
        together(30, lambda number: len(self.grpc("RawGet", context + field(2, b"big%d" % (number % 10)))))
        self.check("gRPC gets")
        scans = together(8, lambda _: self.grpc("RawScan", context + field(3, 1000))[:1000])
        self.check("gRPC scans")
        for scan in scans:
            self.assertRegex(scan, rb"limits\.memory_bytes|too large for one request, and has changed")
        # The scans have made the store split the region.
        context = field(1, field(1, cluster.ctl("region", "show", "--key", "big0")["id"]))
        self.assertGreater(len(self.grpc("RawScan", context + field(2, b"big") + field(3, 2))), 16 * MIB)
        self.check("all")

    def test_small_commands_with_large_effects(self):
        cluster = self.start(1, "[redis]\nsimple_layout = true\n")  # With pages, the first three have no large effect.
        for words in (["SETBIT", 60_000_000, 1], ["SETRANGE", 7_500_000, "x"], ["BITFIELD", "SET", "u8", 60_000_000, 1]):
            together(100, lambda number, words=words: self.ask(words[0], number, *words[1:]))
            self.check(words[0])
        self.insist(b"OK", "SET", "value", LARGEST[:MIB])
        self.insist(b"1", "HSET", "hash", "field", LARGEST[:45_000])
        self.insist(b"1-1", "XADD", "stream", "1-1", "field", LARGEST[:MIB])
        with Redis(cluster.redis_port(1)) as redis:
            for words in (["MGET", *["value"] * 450], ["HRANDFIELD", "hash", -10_000, "WITHVALUES"],
                          ["EVAL", "return #redis.call('hrandfield', 'hash', -10000, 'withvalues')", 0],
                          ["XREAD", "STREAMS", *["stream"] * 450, *[0] * 450]):
                attempts = (redis.pipeline([["MULTI"], ["SET", "half", 1], words, ["EXEC"]])[-1] for _ in range(10))
                reply = next(reply for reply in attempts if reply.value[:8] != b"TRYAGAIN")
                self.check(words[0])
                self.assertEqual(reply.kind, "-")
                self.assertRegex(reply.value, b"^OOM .*limits.memory_bytes")
            self.assertIsNone(redis("GET", "half"))
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Redis(cluster.redis_port(1))) for _ in range(600)]
            for number, client in enumerate(clients):
                client.send("BLPOP", *(f"{number}:{key}" for key in range(500)), 1)
            for client in clients:
                self.assertRegex(str(client.read()), "^None|^-OOM .*limits.memory_bytes|^-TRYAGAIN")
                client("SUBSCRIBE", "news")
            self.check("BLPOP")
            self.assertIsNotNone(self.ask("PUBLISH", "news", LARGEST[:MIB]))
            self.check("PUBLISH")

    def test_many_small_holders(self):
        cluster = self.start(1)
        script = ("local t = {} for i = 1, 3000 do t[i] = ('x'):rep(999) .. i end "
                  "for i = 1, 40 do redis.call('get', i) end return 1")
        self.assertIn(b"1", together(128, lambda _: self.ask("EVAL", script, 0)))
        self.check("scripts")
        with Redis(cluster.redis_port(1)) as early, contextlib.ExitStack() as clients:
            replies = set()
            for number in range(600):
                with contextlib.suppress(ConnectionError):
                    reply = clients.enter_context(Redis(cluster.redis_port(1)))("SUBSCRIBE", f"{number:0999999}")
                    replies.add("subscribed" if isinstance(reply, list) else reply.rpartition("and ")[2])
            self.check("subscribers")
            self.assertEqual(replies, {"subscribed", "limits.memory_bytes is 256 MiB"})
            self.assertEqual(early("SET", "small", 1), "OK")
        self.insist(b"OK", "SET", "large", LARGEST)
        self.assertIn(b"\norrery_request_memory_bytes 0\n", cluster.page(1, "/metrics"))
        self.check("all")


if __name__ == "__main__":
    main()
