"""Moves money with redis-py's transactions at all stores at once, and checks the total: transfers.py SECONDS HOST:PORT,...

A transfer keeps the total whether it happens never, once or twice, so no fault excuses a wrong one.
"""

import concurrent.futures
import random
import sys
import time

from accept import Cluster, same

import redis

ACCOUNTS = [f"account:{number}" for number in range(20)]
BALANCE = 100


def transfer(client):
    giver, taker = random.sample(ACCOUNTS, 2)

    def move(pipe):
        given, taken = map(int, pipe.mget(giver, taker))
        pipe.multi()
        pipe.set(giver, given - 1).set(taker, taken + 1)

    client.transaction(move, giver, taker)


def transfer_until(end, addresses):
    """Returns the number of transfers."""
    cluster = Cluster(addresses)
    count = 0
    while count == 0 or time.monotonic() < end:
        cluster.insist(transfer)
        same(sum(map(int, cluster.insist(lambda client: client.mget(ACCOUNTS)))), BALANCE * len(ACCOUNTS))
        count += 1
    return count


def main():
    end, addresses = time.monotonic() + float(sys.argv[1]), sys.argv[2].split(",")
    Cluster(addresses).insist(lambda client: client.msetnx(dict.fromkeys(ACCOUNTS, BALANCE)))
    with concurrent.futures.ThreadPoolExecutor(len(addresses)) as pool:
        counts = [pool.submit(transfer_until, end, addresses[i:] + addresses[:i]) for i in range(len(addresses))]
    print(f"{sum(count.result() for count in counts)} transfers with redis-py {redis.__version__} kept the total")


if __name__ == "__main__":
    main()
