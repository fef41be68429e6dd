"""Adds 10 to a balance exactly once: deposit.py REDIS_ADDRESSES CERTIFICATES REQUEST_ID"""
import sys
import time

import redis


def deposit(address: str, certs: str, marker: str) -> int:
    client = redis.from_url(f"rediss://{address}", ssl_ca_certs=f"{certs}/ca.pem", ssl_check_hostname=True,
                            ssl_certfile=f"{certs}/user-root.pem", ssl_keyfile=f"{certs}/user-root.key", socket_timeout=15)
    with client, client.pipeline() as txn:
        txn.watch("balance", marker)  # The transaction fails if somebody else changes one of them.
        balance, done = txn.mget("balance", marker)
        if done:  # An earlier attempt has committed.
            return int(balance)
        balance = int(balance or 0) + 10
        txn.multi()
        txn.set("balance", balance).set(marker, "yes", ex=86400).execute()
        return int(balance)


addresses, certs, request = sys.argv[1].split(","), sys.argv[2], sys.argv[3]
for attempt in range(30):
    try:
        print("balance", deposit(addresses[attempt % len(addresses)], certs, f"done/{request}"))
        sys.exit(0)
    except redis.RedisError as error:  # It may have committed all the same. The marker makes another attempt safe.
        print("retrying:", error, file=sys.stderr)
        time.sleep(0.1 * attempt)
sys.exit("the outcome is unknown: run this again with the same request id")
