"""Keyspace notifications and CLIENT TRACKING on real processes (docs/use/redis/events.md)."""

import contextlib
import json
import signal

from cluster_case import ORRERY, ClusterCase, main
from common import capture, free_ports, start, stop
from resp import Redis


def invalidation(key):
    return ["invalidate", [key]]


class Checks:
    """For a cluster and for the standalone server. `self.ports` are where the reader and the writer connect."""

    def connect(self, side=0, *commands):
        client = self.enterContext(Redis(self.ports[side], wait=True))
        for reply in client.pipeline(commands):
            self.assertNotEqual(reply.kind, "-", reply)
        return client

    def pushes(self, readers, writer, *commands):
        """All that each reader is told of the writer's commands."""
        for reader in readers:
            self.assertEqual(reader("SUBSCRIBE", "__keyspace@0__:end")[0], "subscribe")
        writer.pipeline(["CONFIG SET notify-keyspace-events K$", *commands, "SET end 1"])
        return [list(iter(reader.read, ["message", "__keyspace@0__:end", "set"])) for reader in readers]

    def test_events_come_in_order_and_only_for_what_took_effect(self):
        writer = self.connect(1, "CONFIG SET notify-keyspace-events Eg$lx")
        subscriber = self.connect(0)
        self.assertEqual(subscriber("CONFIG", "GET", "notify*"), ["notify-keyspace-events", "g$lxE"])
        subscriber("PSUBSCRIBE", "__keyevent@*")
        writer.pipeline(["WATCH z", "SET z 1", "MULTI", "SET never 1", "EXEC", "SET z 2 NX", "SADD unwanted 1",
                         "MULTI", "RPUSH y 1", "INCR y", "RENAME z a", "LPOP y", "EXEC", "SELECT 3", "SET short 1 PX 300"])
        wanted = [(0, "set", "z"), (0, "rpush", "y"), (0, "rename_from", "z"), (0, "rename_to", "a"), (0, "lpop", "y"),
                  (0, "del", "y"),
                  (3, "set", "short"), (3, "expire", "short"), (3, "expired", "short")]
        self.assertEqual([subscriber.read()[2:] for _ in wanted],
                         [[f"__keyevent@{db}__:{name}", key] for db, name, key in wanted])

    def test_bad_input_is_refused_with_its_cause(self):
        client = self.connect(0)
        for command, cause in [("CONFIG SET notify-keyspace-events Km", "does not support 'm'"),
                               ("CONFIG SET maxmemory 1", "only CONFIG GET"),
                               ("CLIENT TRACKING ON PREFIX a", "requires BCAST"), ("CLIENT TRACKING ON OPTIN OPTOUT", "both"),
                               ("CLIENT TRACKING ON BCAST PREFIX a PREFIX ab", "overlaps"), ("CLIENT TRACKING MAYBE", "syntax"),
                               ("CLIENT TRACKING ON REDIRECT 99999", "does not exist"), ("CLIENT CACHING YES", "tracking mode")]:
            self.assertIn(cause, client(*command.split()))
        self.assertEqual((client("CLIENT", "GETREDIR"), client("CONFIG", "GET", "notify*")), (-1, ["notify-keyspace-events", ""]))

    def test_a_read_is_invalidated_once_by_a_write_or_an_expiry(self):
        writer = self.connect(1, "MSET a 1 b 1 c 1", "HSET h f 1")
        reader = self.connect(0, "HELLO 3", "CLIENT TRACKING ON", "MGET a b missing", "HGET h f")
        [pushes] = self.pushes([reader], writer, "SET a 2", "SET a 3", "SET c 2", "HSET h g 1", "SET missing 1")
        self.assertCountEqual(pushes, map(invalidation, ["a", "h", "missing"]))
        self.assertEqual((reader("SET", "b", 2), reader.read()), ("OK", invalidation("b")))
        writer("SET", "short", 1, "PX", 1500)
        if reader("GET", "short") is not None:
            self.assertEqual(reader.read(), invalidation("short"))

    def test_a_stream_read_is_tracked_also_after_it_has_waited(self):
        writer = self.connect(1)
        reader = self.connect(0, "HELLO 3", "CLIENT TRACKING ON")
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "s", 0)
        self.until("it waits", lambda: "flags=b" in self.connect(0)("CLIENT", "LIST"))
        writer("XADD", "s", "*", "f", 1)
        next(frame for frame in iter(reader.read_frame, None) if frame.kind != ">")
        writer("DEL", "s")
        self.assertEqual(reader.read(), invalidation("s"))

    def test_a_client_chooses_what_is_tracked(self):
        writer = self.connect(1)
        reads = ["GET a", "MULTI", "PTTL b", "GET c", "EXEC", "GET d"]
        opting_in = self.connect(0, "HELLO 3", "CLIENT TRACKING ON OPTIN", reads[0], "CLIENT CACHING YES", *reads[1:])
        opting_out = self.connect(0, "HELLO 3", "CLIENT TRACKING ON OPTOUT", reads[0], "CLIENT CACHING NO", *reads[1:])
        broadcast = self.connect(0, "HELLO 3", "CLIENT TRACKING ON BCAST PREFIX d PREFIX b", "MGET a b")
        stopped = self.connect(0, "HELLO 3", "CLIENT TRACKING ON", "GET a", "CLIENT TRACKING OFF")
        redirected = self.connect(0)
        self.connect(0, f"CLIENT TRACKING ON REDIRECT {redirected('CLIENT', 'ID')}", "GET c")
        redirected("SUBSCRIBE", "__redis__:invalidate")
        self.assertEqual(self.pushes([opting_in, opting_out, broadcast, stopped], writer, "MSET a 1 b 1 c 1 d 1"),
                         [list(map(invalidation, keys)) for keys in ("bc", "ad", "bd", "")])
        self.assertEqual(redirected.read(), ["message", "__redis__:invalidate", ["c"]])


class Standalone(Checks, ClusterCase):
    def setUp(self):
        super().setUp()
        self.ports = [free_ports(1)] * 2
        self.addCleanup(stop, start([ORRERY, "redis", "--dir", self.folder / "data", "--port", self.ports[0]]))


class Stores(Checks, ClusterCase):
    def setUp(self):
        super().setUp()
        self.found("[redis]\nstandalone = true\n")
        self.ports = [self.cluster.redis_port(store) for store in self.cluster.stores]
        self.until("the cluster has feeds",
                   lambda: all(self.cluster.redis(store, ["CLIENT TRACKING ON"]) == ["OK"] for store in self.cluster.stores))

    def test_the_cluster_command_can_be_turned_off(self):
        self.assertIn("cluster support disabled", self.cluster.redis(1, ["CLUSTER SLOTS"])[0])

    def test_the_id_of_a_client_at_another_store_names_nobody(self):
        here, there = ([self.connect(side) for _ in range(5)] for side in (0, 1))
        self.assertEqual([client("PING") for client in here], ["PONG"] * 5)
        for client in there:
            self.assertIn("does not exist", here[0]("CLIENT", "TRACKING", "ON", "REDIRECT", client("CLIENT", "ID")))

    def test_a_subscriber_that_would_miss_events_is_disconnected(self):
        subscriber = self.connect(2, "CONFIG SET notify-keyspace-events E$", "SUBSCRIBE __keyevent@0__:set")
        self.cluster.signal(3, signal.SIGSTOP)
        self.until("the others write", lambda: self.connect(0)("SET", "missed", 1) == "OK")
        cursor = json.loads(self.orrery("watch", "--snapshot", "--until", "now").splitlines()[-1])["cursor"]
        self.until("the write is behind the safe point", lambda: self.orrery("ctl", "gc", "set") and "safe point" in
                   capture([ORRERY, "watch", "--cursor", cursor, "--until", "now", "-c", self.cluster.config]).errors)
        self.cluster.signal(3, signal.SIGCONT)
        with contextlib.suppress(ConnectionError):
            self.assertEqual(subscriber.read()[2], "missed")

    def test_the_setting_and_expiries_outlive_all_stores(self):
        self.connect(1, "CONFIG SET notify-keyspace-events Ex", "SET session 1 EX 3600")
        self.cluster.kill_all()
        for store in (1, 2):
            self.cluster.start(store)
        self.until("two stores serve", lambda: self.connect(1)("GET", "session") == "1")
        subscriber = self.connect(0, "SUBSCRIBE __keyevent@0__:expired")
        self.connect(1, "PEXPIRE session 100")
        self.assertEqual(subscriber.read()[2], "session")

    def test_caches_are_emptied_while_their_store_is_cut_off(self):
        reader = self.connect(0, "HELLO 3", "CLIENT TRACKING ON", "GET a")
        for store in (2, 3):
            self.cluster.signal(store, signal.SIGSTOP)
        self.assertEqual(reader.read(), ["invalidate", None])


main(overlap=True)
