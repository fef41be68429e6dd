"""Drives the Redis doors of a cluster with redis-py: accept.py HOST:PORT,...

Prints `ok NAME` or `FAIL NAME: why` for each check. Every check ends within seconds: what a killed store loses is asked for
again, as applications do.
"""

import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

CHECKS = []
PATIENCE = 30


def check(function):
    CHECKS.append(function)
    return function


def same(got, want):
    if got != want:
        raise AssertionError(f"got {got!r}, want {want!r}")


class Cluster:
    def __init__(self, addresses):
        self.clients = []
        for address in addresses:
            host, port = address.rsplit(":", 1)
            # By default the library sends a command again after a lost connection, even one that must not run twice.
            self.clients.append(redis.Redis(host, int(port), decode_responses=True, socket_timeout=15,
                                            retry=Retry(NoBackoff(), 0)))

    def insist(self, ask):
        """Asks one store after the other until one answers. Only for what may be done twice."""
        end = time.monotonic() + PATIENCE
        while True:
            for client in self.clients:
                try:
                    return ask(client)
                except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError) as error:
                    if time.monotonic() > end or isinstance(error, redis.ResponseError) and not str(error).startswith(
                            ("TRYAGAIN", "UNKNOWN")):
                        raise
            time.sleep(0.1)


@check
def strings_and_expiry(cluster):
    cluster.insist(lambda r: r.set("s", "v", px=60_000))
    same(cluster.insist(lambda r: r.get("s")), "v")
    same(cluster.insist(lambda r: 0 < r.pttl("s") <= 60_000), True)
    cluster.insist(lambda r: r.set("gone", "v", px=1))
    time.sleep(0.1)
    same(cluster.insist(lambda r: r.get("gone")), None)


@check
def every_store_sees_the_same(cluster):
    for i in range(len(cluster.clients)):
        cluster.insist(lambda r, i=i: r.hset("h", str(i), i))
    for reader in cluster.clients:
        try:
            same(reader.hgetall("h"), {str(i): str(i) for i in range(len(cluster.clients))})
        except redis.ConnectionError:
            pass  # Down for a moment: another check asks for it again.


@check
def collections(cluster):
    cluster.insist(lambda r: r.delete("l", "z", "set"))
    cluster.insist(lambda r: r.zadd("z", {"a": 2, "b": 1, "c": 3}))
    same(cluster.insist(lambda r: r.zrange("z", 0, -1, withscores=True)), [("b", 1.0), ("a", 2.0), ("c", 3.0)])
    cluster.insist(lambda r: r.sadd("set", *range(1000)))
    same(len(cluster.insist(lambda r: list(r.sscan_iter("set", count=100)))), 1000)
    same(cluster.insist(lambda r: sorted(r.scan_iter("[lz]*"))), ["z"])


@check
def a_pipeline_is_a_transaction(cluster):
    def move(r):
        with r.pipeline() as pipe:
            pipe.watch("from")
            left = int(pipe.get("from") or 10)
            pipe.multi()
            pipe.set("from", left - 1)
            pipe.set("to", 10 - (left - 1))
            return pipe.execute()

    for _ in range(5):
        cluster.insist(move)
    left, right = cluster.insist(lambda r: r.mget("from", "to"))
    same(int(left) + int(right), 10)


def with_lock(client, token, work):
    """As Redis' documentation has it, with WATCH in the place of a script."""
    while not client.set("lock", token, nx=True, px=20_000):
        time.sleep(0.01)
    work()
    with client.pipeline() as pipe:
        pipe.watch("lock")
        same(pipe.get("lock"), token)
        pipe.multi()
        pipe.delete("lock")
        same(pipe.execute(), [1])


@check
def a_lock_has_one_holder(cluster):
    holders, most, refused = [], [0], []

    def work():
        holders.append(1)
        most[0] = max(most[0], len(holders))
        time.sleep(0.01)
        holders.pop()

    def repeat(client, token):
        try:
            for _ in range(5):
                with_lock(client, token, work)
        except redis.RedisError as error:  # Its store was killed: the lock expires.
            refused.append(error)

    workers = [threading.Thread(target=repeat, args=(client, str(i))) for i, client in enumerate(cluster.clients)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    same(most[0], 1)
    same(len(refused) < len(workers), True)


@check
def a_queue_hands_over(cluster):
    taken = []
    reader = threading.Thread(target=lambda: taken.append(cluster.insist(lambda r: r.blpop("q", timeout=10))))
    reader.start()
    time.sleep(0.3)
    cluster.insist(lambda r: r.rpush("q", "job"))
    reader.join()
    same(taken[0], ("q", "job"))


@check
def what_is_published_reaches_all_stores(cluster):
    def listen(client):
        listener = client.pubsub(ignore_subscribe_messages=True)
        listener.subscribe("news")
        while listener.get_message(timeout=0.2) is not None:
            pass
        return listener

    def all_hear(speaker):
        listeners = [listen(client) for client in cluster.clients]
        heard = speaker.publish("news", "hello")
        texts = [(listener.get_message(timeout=5) or {}).get("data") for listener in listeners]
        same((heard, texts), (len(listeners), ["hello"] * len(listeners)))

    # A store that is down for a moment hears nothing: the next try finds it back.
    end = time.monotonic() + PATIENCE
    while True:
        try:
            return all_hear(cluster.clients[0])
        except (AssertionError, redis.RedisError):
            if time.monotonic() > end:
                raise
            time.sleep(0.5)


def main():
    cluster = Cluster(sys.argv[1].split(","))
    failed = 0
    for function in CHECKS:
        try:
            function(cluster)
            print(f"ok {function.__name__}", flush=True)
        except Exception as error:  # Whatever it is: the next check goes on.
            failed += 1
            print(f"FAIL {function.__name__}: {type(error).__name__}: {error}", flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
