"""redis-py as a client of failover_test.py."""
import itertools
import sys
import time

from redis.cluster import ClusterNode

import redis

mode, addresses, key = sys.argv[1:]
nodes = [(host, int(port)) for host, port in (address.split(":") for address in addresses.split(","))]
if mode == "sentinel":
    client = redis.Sentinel(nodes).master_for("mymaster")
else:
    client = redis.RedisCluster(startup_nodes=[ClusterNode(*node) for node in nodes])
    client.set("scanned", 1)
    assert list(client.scan_iter("scanned")) == [b"scanned"]
for number in itertools.count():
    try:
        client.rpush(key, number)
        print(number, flush=True)
    except redis.RedisError as error:
        print(key, error, file=sys.stderr)
    time.sleep(0.02)
