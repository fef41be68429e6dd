"""redis-cli and redis-benchmark, from Debian's redis-tools, on a cluster of real processes: redis_tools_test.py ORRERY"""
import os
import subprocess
import sys
import time

from clients_test import dev_cluster
from clusters import PATIENCE_SECONDS
from resp import Redis

# What is typed, and what redis-cli prints.
TYPED = [
    ("SET greeting hello EX 100", "OK"),
    ("GET greeting", "hello"),
    ("INCR visits", "1"),
    ("RPUSH jobs a b c", "3"),
    ("LRANGE jobs 0 -1", "a\nb\nc"),
    ("HSET user name ann", "1"),
    ("GET jobs", "WRONGTYPE Operation against a key holding the wrong kind of value"),
    ("FLUSHALL", "OK"),
    ("DBSIZE", "0"),
]
BENCHMARKS = ["ping", "set", "get", "incr", "lpush", "rpush", "lpop", "rpop", "sadd", "hset", "spop", "zadd", "zpopmin",
              "lrange_100", "mset"]


def run_cli(address):
    """Every line at the next store."""
    wrong = 0
    addresses = address.split(",")
    for i, (typed, printed) in enumerate(TYPED):
        host, port = addresses[i % len(addresses)].rsplit(":", 1)
        done = subprocess.run(["redis-cli", "-h", host, "-p", port, *typed.split()], capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS)
        if done.stdout.strip() != printed:
            wrong += 1
            print(f"FAIL redis-cli {typed}: {done.stdout.strip()!r} {done.stderr.strip()!r}, want {printed!r}")
    print(f"redis-cli: {len(TYPED) - wrong} of {len(TYPED)} as in Redis")
    return wrong


def run_benchmark(address):
    """A little of it: every command that it knows and we have, also in pipelines."""
    host, port = address.split(",")[0].rsplit(":", 1)
    for test in BENCHMARKS:
        done = subprocess.run(["redis-benchmark", "-h", host, "-p", port, "-t", test, "-n", "500", "-c", "10", "-P", "4", "-r",
                               "1000", "--csv"], capture_output=True, text=True, timeout=PATIENCE_SECONDS)
        if done.returncode != 0 or f'\n"{test.upper()}' not in done.stdout or "rror" in done.stdout + done.stderr:
            print(f"FAIL redis-benchmark {test}: {done.returncode} {done.stdout[-300:]!r} {done.stderr[-300:]!r}")
            return 1
    print(f"redis-benchmark: {len(BENCHMARKS)} kinds of commands")
    return 0


def run_limit(cluster):
    """Clients that ask for a limited key at one moment count one by one, as they share no transaction with anybody.

    The time has a lower bound only, which a busy machine cannot break."""
    cluster.run("ctl", "hot", "limit", "hot", 10, "--kind", "redis")
    clients = [Redis(cluster.redis_port(1)) for _ in range(40)]
    begun = time.monotonic()
    for client in clients:
        client.send("GET", "hot")
    for client in clients:
        with client:
            client.read()
    took = time.monotonic() - begun
    print(f"{'FAIL ' if took < 3 else ''}40 reads of a key that allows 10 a second took {took:.1f} s")
    return int(took < 3)


def main():
    with dev_cluster(os.path.abspath(sys.argv[1]), redis=True) as cluster:
        return int(any([run_cli(cluster.redis_addresses()), run_benchmark(cluster.redis_addresses()), run_limit(cluster)]))


if __name__ == "__main__":
    sys.exit(main())
