"""`orrery redis-import`, DUMP and RESTORE, and HyperLogLog, with a real redis-server beside three stores."""
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import unittest

import redis
import resp
from clusters import DevCluster
from common import ROOT, capture, free_ports, start, stop, wait_for

sys.path.append(str(ROOT / "tests" / "bad_input"))
from harness import make_certificates  # noqa: E402

ORRERY = os.environ["ORRERY"]
USAGE, REFUSED = 1, 6


def stream_of(client, key):
    info = client.xinfo_stream(key)
    groups = [(group["name"], group["last-delivered-id"], [one["name"] for one in client.xinfo_consumers(key, group["name"])],
               [(one["message_id"], one["consumer"], one["times_delivered"])
                for one in client.xpending_range(key, group["name"], "-", "+", 10000)]) for group in client.xinfo_groups(key)]
    return client.xrange(key), info["last-generated-id"], info["entries-added"], info["max-deleted-entry-id"], groups


def contents(client):
    readers = {b"string": client.get, b"hash": client.hgetall, b"set": client.smembers,
               b"list": lambda key: client.lrange(key, 0, -1), b"zset": lambda key: client.zrange(key, 0, -1, withscores=True),
               b"stream": lambda key: stream_of(client, key)}
    return {key: (readers[client.type(key)](key), client.pexpiretime(key)) for key in client.keys()}


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.cluster = self.enterContext(DevCluster(self.folder / "cluster", orrery=ORRERY, redis=True))
        self.cluster.await_regions()
        self.port = free_ports(1)
        self.serve("--port", self.port)
        self.source, self.target = redis.Redis("127.0.0.1", self.port), redis.Redis("127.0.0.1", self.cluster.redis_port(2))
        wait_for("redis-server answers", 60, lambda: resp.answers(self.port))

    def serve(self, *words):
        self.addCleanup(stop, start(["redis-server", "--bind", "127.0.0.1", "--save", "", *words], cwd=self.folder,
                                    stdout=subprocess.DEVNULL))

    def command(self, *words, source=None):
        targets = self.cluster.redis_addresses()
        return [ORRERY, "redis-import", "--from", source or f"127.0.0.1:{self.port}", "--to", targets, *words]

    def run_import(self, code, *words, source=None):
        done = capture(self.command(*words, source=source), 300)
        self.assertEqual(done.exit_code, code, done.output + done.errors)
        return done.output + done.errors

    def fill(self):
        self.source.mset({b"": b"", b"\0\xff\r\n": bytes(range(256)), "long": "x" * (2 << 20)})
        self.source.hset("hash", mapping={n: n * n for n in range(2500)})
        self.source.sadd("set", *range(2500))
        self.source.zadd("zset", {n: n / 7 for n in range(2500)} | {"low": "-inf"})
        self.source.rpush("list", *range(2500))
        for key in ("long", "list"):
            self.source.pexpire(key, 10**8)

    def fill_streams(self):
        for n in range(1, 1301):
            self.source.xadd("stream", {"n": n} if n % 7 else {"other": "x" * n, "n": -n}, f"{n}-1")
        for line in ("XGROUP CREATE stream g 0", "XGROUP CREATE stream idle $", "XGROUP CREATECONSUMER stream idle nobody",
                     "XREADGROUP GROUP g a COUNT 1200 STREAMS stream >", "XCLAIM stream g b 0 50-1", "XACK stream g 60-1",
                     "XTRIM stream MINID 10", "XDEL stream 1100-1 1300-1", "XADD empty MAXLEN 0 5-5 a b"):
            self.source.execute_command(*line.split())


class Payloads(Case):
    def fill_small(self):
        """Values that Redis holds in its compact encodings, with integers and strings of every width."""
        words = [0, 127, -1, 4095, -4096, 32767, -2**23, 2**31 - 1, -2**63, "", "007", "x" * 63, "y" * 64]
        self.source.mset({f"string {word}": word for word in words})
        self.source.hset("small hash", mapping={word: word for word in words})
        self.source.zadd("small zset", {word: at - 2.5 for at, word in enumerate(words)} | {"high": "inf", "whole": 3})
        self.source.rpush("small list", *words, "z" * 4095, "z" * 4096, "z" * 20000)
        for width in (15, 31, 63):
            self.source.sadd(f"intset {width}", -2**width, 0, 2**width - 1)

    @staticmethod
    def transfer(source, target):
        for key in source.keys():
            target.restore(key, max(source.pexpiretime(key), 0), source.dump(key), absttl=True)

    def test_every_type_in_both_directions(self):
        self.fill()
        self.fill_small()
        self.fill_streams()
        wanted = contents(self.source)
        self.transfer(self.source, self.target)
        self.assertEqual(contents(self.target), wanted)
        self.source.flushall()
        self.source.config_set("sanitize-dump-payload", "yes")
        self.transfer(self.target, self.source)
        self.assertEqual(contents(self.source), wanted)

    def test_functions_in_both_directions(self):
        self.source.function_load("#!lua name=a\nredis.register_function('twice', function(_, words) return 2 * words[1] end)")
        self.target.function_restore(self.source.function_dump())
        self.source.function_flush()
        self.source.function_restore(self.target.function_dump())
        self.assertEqual([server.fcall("twice", 0, 21) for server in (self.source, self.target)], [42, 42])
        self.assertEqual(self.source.function_list(withcode=True), self.target.function_list(withcode=True))


class Import(Case):
    def test_the_way_back(self):
        self.fill()
        self.fill_streams()
        wanted = contents(self.source)
        self.run_import(0)
        self.source.flushall()
        back = [ORRERY, "redis-import", "--from", f"127.0.0.1:{self.cluster.redis_port(1)}", "--to", f"127.0.0.1:{self.port}"]
        done = capture(back, 300)
        self.assertEqual(done.exit_code, 0, done.output + done.errors)
        self.assertEqual(contents(self.source), wanted)
        self.target.execute_command("HEXPIRE hash 1000 FIELDS 2 7 2400")
        done = capture([*back, "--replace"], 300)
        if self.source.command_list(pattern="hpexpireat"):
            self.assertEqual(done.exit_code, 0, done.output + done.errors)
            expiries = [server.execute_command("HPEXPIRETIME hash FIELDS 3 7 8 2400") for server in (self.source, self.target)]
            self.assertEqual(*expiries)
        else:
            self.assertEqual(done.exit_code, REFUSED)
            self.assertIn("key hash: the target replied ERR unknown command 'HPEXPIREAT'", done.output)

    def test_types_databases_and_repeats(self):
        self.fill()
        redis.Redis("127.0.0.1", self.port, 15).set("last", 1)
        self.assertIn("copied 8 keys", self.run_import(0))
        self.assertEqual(contents(self.target), contents(self.source))
        self.assertEqual(redis.Redis("127.0.0.1", self.cluster.redis_port(1), 15).get("last"), b"1")
        self.assertIn("copied 0 keys", self.run_import(0))
        changes = ["HSET hash 7 x", "ZINCRBY zset 0.001 7", "LSET list 2400 x", "SMOVE set extra 7", "SADD set x", "PERSIST long"]
        for change in changes:
            self.target.execute_command(*change.split())
        output = self.run_import(REFUSED)
        for key in ("hash", "zset", "list", "set", "extra", "long"):
            self.assertIn(f"key {key}: ", output)
        self.assertEqual(self.target.hget("hash", 7), b"x")
        self.assertIn("copied 5 keys", self.run_import(0, "--replace", "--merge"))
        self.assertIn("deleted 1", self.run_import(0, "--delete-extra"))
        self.assertEqual(contents(self.target), contents(self.source))

    def test_streams(self):
        self.fill_streams()
        self.run_import(0)
        self.assertEqual(contents(self.target), contents(self.source))
        self.target.xack("stream", "g", "50-1")
        self.assertIn("key stream: ", self.run_import(REFUSED, "--compare-only"))

    def test_a_key_beyond_the_limits_is_named_and_the_rest_copied(self):
        self.source.mset({"long": "xy" * (9 << 20) + "z", "k" * 5000: 1, "fine": 1})
        self.source.rpush("huge", "x" * (17 << 20))
        self.assertIn("key huge: a value exceeds", self.run_import(REFUSED))
        self.assertEqual(sorted(self.target.keys()), [b"fine", b"long"])
        self.assertTrue(self.target.get("long") == self.source.get("long"))

    def test_a_killed_store_duplicates_nothing(self):
        self.source.rpush("list", *range(30000))
        process = start(self.command())
        while process.poll() is None and not self.target.exists("list"):
            pass
        os.kill(self.cluster.pid(1), signal.SIGKILL)
        self.assertEqual(process.wait(300), 0)
        self.assertEqual(contents(self.target), contents(self.source))

    def test_rdb_file(self):
        self.fill()
        self.source.save()
        self.serve("--port", 0, "--unixsocket", self.folder / "rdb.sock", "--dbfilename", "dump.rdb")
        self.run_import(0, source=self.folder / "rdb.sock")
        self.assertEqual(contents(self.target), contents(self.source))

    def test_tls_and_users(self):
        make_certificates(self.folder)
        port = free_ports(1)
        ca, certificate, key, password = (self.folder / name for name in ("ca.pem", "certificate.pem", "key.pem", "password"))
        self.source.set("a", 1)
        self.source.save()
        self.serve("--port", 0, "--tls-port", port, "--tls-cert-file", certificate, "--tls-key-file", key, "--tls-ca-cert-file",
                   ca, "--requirepass", "other", "--user", "reader", "on", ">secret", "~*", "+@read", "+@connection")
        words = ["--from-tls", "--from-cert", certificate, "--from-key", key, "--from-user", "reader", "--from-password-file",
                 password]
        source = f"127.0.0.1:{port}"
        password.write_text("wrong\n")
        self.assertIn("certificate", self.run_import(REFUSED, *words, source=source))
        self.assertIn("WRONGPASS", self.run_import(REFUSED, *words, "--from-ca", ca, source=source))
        password.write_text("secret\n")
        self.run_import(0, *words, "--from-ca", ca, source=source)
        self.assertEqual(self.target.get("a"), b"1")

    def test_unsuitable_sources(self):
        self.assertIn("same server", self.run_import(USAGE, source=f"127.0.0.1:{self.cluster.redis_port(1)}"))
        port = free_ports(2)
        self.serve("--port", port, "--cluster-enabled", "yes", "--cluster-port", port + 1)
        self.assertIn("--merge", self.run_import(USAGE, source=f"127.0.0.1:{port}"))


class HyperLogLog(Case):
    def test_values_and_counts_agree_with_redis(self):
        draw = random.Random(1)
        for size in (0, 1, 100, 1000, 2000, 50000):
            elements = [draw.randbytes(draw.randrange(30)) for _ in range(size)]
            for client in (self.source, self.target):
                client.pfadd(f"h{size}", *elements)
                client.pfmerge("all", f"h{size}")
            for key in (f"h{size}", "all"):
                ours, theirs = self.target.get(key), self.source.get(key)
                self.assertEqual(ours[:8] + ours[16:], theirs[:8] + theirs[16:])  # All but the cached estimate.
                self.target.set("copy", theirs)
                self.source.set("copy", ours)
                counts = {client.pfcount(name) for client in (self.source, self.target) for name in (key, "copy")}
                self.assertEqual(len(counts), 1, counts)


if __name__ == "__main__":
    unittest.main(warnings="ignore")
