"""Clients of Redis that ask a real process for more than it should hold, read slowly, or only sit there."""
import resource

import harness
from resp import Redis

MIB = 1 << 20


class GreedyClients(harness.Case):
    def setUp(self):
        super().setUp()
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.port = harness.free_ports(1)[0]
        self.server = self.spawn("redis", "--dir", self.path("data"), "--port", self.port)
        self.redis = self.connect()

    def connect(self):
        return self.enterContext(Redis(self.port, wait=True))

    def memory(self):
        with open(f"/proc/{self.server.pid}/statm") as pages:
            return int(pages.read().split()[1]) * resource.getpagesize()

    def fill_list(self):
        elements = ["%05d" % i * 2000 for i in range(3000)]
        for i in range(0, len(elements), 300):
            self.redis("RPUSH", "list", *elements[i:i + 300])
        return elements

    def test_slow_readers_of_a_long_list_cost_a_page_each_and_see_one_moment(self):
        elements = self.fill_list()
        before = self.memory()
        readers = [self.connect() for _ in range(30)]
        for reader in readers:
            reader.send("LRANGE", "list", 0, -1)
            reader.stream.peek(1)
        self.assertLess(self.memory() - before, 400 * MIB)  # The replies have 900 MB.
        readers[0].close()
        self.assertEqual(self.redis("LSET", "list", -1, "later"), "OK")
        self.assertTrue(readers[-1].read() == elements)
        self.assertEqual(readers[-1]("LINDEX", "list", -1), "later")

    def test_a_message_waits_for_the_end_of_a_long_reply(self):
        elements = self.fill_list()
        reader = self.connect()
        reader("HELLO", 3)
        reader("SUBSCRIBE", "news")
        reader.send("LRANGE", "list", 0, -1)
        reader.stream.peek(1)
        self.assertEqual(self.redis("PUBLISH", "news", "hello"), 1)
        self.assertTrue(reader.read() == elements)
        self.assertEqual(reader.read(), ["message", "news", "hello"])

    def test_a_long_range_of_scores_is_counted_and_then_sent(self):
        members = ["%05d" % i * 200 for i in range(3000)]
        self.redis("ZADD", "board", *(word for pair in enumerate(members) for word in pair))
        self.assertTrue(self.redis("ZRANGEBYSCORE", "board", 10, "(2900") == members[10:2900])
        self.assertTrue(self.redis("ZREVRANGEBYSCORE", "board", 2900, 10, "LIMIT", 300, 2000) == members[2600:600:-1])
        self.assertEqual(self.redis("ZCOUNT", "board", 10, "(2900"), 2890)

    def test_a_pipeline_larger_than_the_socket_buffers_is_answered(self):
        words = ["%05d" % i * 10000 for i in range(800)]
        for word in words:
            self.redis.send("ECHO", word)
        self.assertTrue([self.redis.read() for _ in words] == words)

    def test_a_small_command_with_a_reply_of_80_gigabytes_is_refused(self):
        self.redis("SET", "k", bytes(8 * MIB))
        self.assertIn("-ERR the reply would exceed", self.redis("MGET", *["k"] * 10000))
        self.assertEqual(self.redis("PING"), "PONG")
        self.assertLess(self.memory(), 400 * MIB)

    def test_a_server_that_is_never_idle_gives_back_the_memory_of_a_refused_reply(self):
        self.redis("SET", "k", bytes(8 * MIB))
        busy = self.connect()
        for _ in range(1000):
            busy.send("EVAL", "for i = 1, 1e7 do end", 0)
        self.assertIn("-ERR the reply would exceed", self.redis("MGET", *["k"] * 10000))
        self.assertEqual(self.redis("PING"), "PONG")
        self.assertLess(self.memory(), 400 * MIB)

    def test_idle_connections_with_half_a_command_cost_little(self):
        before = self.memory()
        for _ in range(min(9998, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 2)):  # With the other two: as many as are let in.
            self.connect().socket.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$8000000\r\nhalf")
        self.assertEqual(self.connect()("PING"), "PONG")
        self.assertLess(self.memory() - before, 400 * MIB)


if __name__ == "__main__":
    harness.main(__name__)
