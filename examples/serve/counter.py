#!/usr/bin/env python3
"""Counts page views in Redis, retrying on errors, and checks the count. Needs only Python's standard library.

    orrery-sim serve --seed 7 -- python3 counter.py            # counts a view twice, and exits with 1
    orrery-sim serve --seed 7 -- python3 counter.py --fixed    # passes

A lost connection does not mean that the command failed: the store may have executed it. Repeating INCR then counts
twice. The fix gives each view an id and counts it in a script that ignores an id it has seen.
"""

import argparse
import os
import socket
import sys
import time

RETRY_SECONDS = 60
COUNT_ONCE = """
if redis.call('SET', KEYS[2], 1, 'NX', 'EX', 3600) then return redis.call('INCR', KEYS[1]) end
return redis.call('GET', KEYS[1])
"""


class RetryingClient:
    """A minimal Redis client that repeats a command until it has a reply, as many client libraries do."""

    def __init__(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        self.address = (host, int(port))
        self.connection: socket.socket | None = None

    def call(self, *words: str) -> str:
        give_up = time.monotonic() + RETRY_SECONDS
        while True:
            try:
                return self.call_once(words)
            except OSError as error:
                if time.monotonic() > give_up:
                    raise
                print(f"retrying {words[0]}: {error}", flush=True)
                self.close()
                time.sleep(0.2)

    def call_once(self, words: tuple[str, ...]) -> str:
        if self.connection is None:
            self.connection = socket.create_connection(self.address, timeout=15)
        request = f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)
        self.connection.sendall(request.encode())
        with self.connection.makefile("rb") as replies:
            line = replies.readline().decode()
            if line.startswith("$") and not line.startswith("$-1"):
                line = "+" + replies.readline().decode()
        if not line.endswith("\r\n") or line.startswith(("-UNKNOWN", "-TRYAGAIN")):
            raise ConnectionError(line.strip() or "the store closed the connection")
        if line.startswith("-"):
            raise RuntimeError(line.strip())
        return line[1:].strip()

    def close(self) -> None:
        if self.connection is not None:
            self.connection.close()
        self.connection = None


def count_views(client: RetryingClient, views: int, fixed: bool) -> bool:
    """Returns whether the counter always equalled the number of views. The cluster starts empty."""
    for view in range(1, views + 1):
        if fixed:
            counted = client.call("EVAL", COUNT_ONCE, "2", "counter", f"seen:{view}")
        else:
            counted = client.call("INCR", "counter")  # The bug: this is not safe to repeat.
        if int(counted) != view:
            print(f"WRONG: counter is {counted} after {view} views")
            return False
    print(f"ok: counter is {views} after {views} views")
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--fixed", action="store_true", help="make the retry idempotent")
    parser.add_argument("--views", type=int, default=2000, help="how many views to count (default: %(default)s)")
    arguments = parser.parse_args()
    if "ORRERY_REDIS" not in os.environ:
        parser.error("ORRERY_REDIS is not set: run this program under `orrery-sim serve --`")
    client = RetryingClient(os.environ["ORRERY_REDIS"].split(",")[-1])  # Any store will do.
    return 0 if count_views(client, arguments.views, arguments.fixed) else 1


if __name__ == "__main__":
    sys.exit(main())
