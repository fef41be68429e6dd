"""The clients that use the cluster while a step disturbs it."""

import contextlib
import dataclasses
import json
import secrets
import socket
import ssl
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from common import Failure, capture, say
from kubernetes.cluster import PATIENCE_SECONDS, expect
from kubernetes.page import FOLDER
from resp import Error, Redis

SERVICE = "db.default.svc"
ENDPOINTS = ",".join(f"db-{number}.db-stores.default.svc.cluster.local" for number in range(3))
ATTEMPT_SECONDS = 2
GIVE_UP_SECONDS = 60
WRITE_INTERVAL_SECONDS = 0.05
BANK_SECONDS = 8


@dataclasses.dataclass
class Tally:
    """What the clients have seen during one step."""

    writes: int = 0
    retried: int = 0
    failed: int = 0  # Writes that the client gave up.
    longest_pause: float = 0  # Seconds from the first attempt of a write to its acknowledgement.
    transactions: int = 0  # Those of the bank that were acknowledged. It lets others fail on purpose.


def tls_connection(host: str, port: int, name: str) -> ssl.SSLSocket:
    """Without a client certificate. The server's must be from the reader's CA, and for `name`."""
    context = ssl.create_default_context(cafile=FOLDER / "certs" / "ca.pem")
    return context.wrap_socket(socket.create_connection((host, port), ATTEMPT_SECONDS), server_hostname=name)


class ServiceConnection(Redis):
    def __init__(self) -> None:
        self.socket = tls_connection(SERVICE, 6379, SERVICE)
        self.stream = self.socket.makefile("rb")


class RedisClient:
    """Reaches the stores through their Service as the user `app`, and repeats a command until it works."""

    def __init__(self) -> None:
        self.acknowledged: dict[str, str] = {}
        self._connection: Redis | None = None

    def close(self) -> None:
        if self._connection:
            self._connection.close()
        self._connection = None

    def _attempt(self, *words: object) -> Any:
        try:
            if not self._connection:
                self._connection = ServiceConnection()
                # A store hashes a password when it first sees it. On a busy machine, giving that up only adds work.
                self._connection.socket.settimeout(GIVE_UP_SECONDS)
                if (reply := self._connection("AUTH", "app", (FOLDER / "app.txt").read_text().strip())) != "OK":
                    return reply
                self._connection.socket.settimeout(ATTEMPT_SECONDS)
            return self._connection(*words)
        except OSError as error:
            return Error(f"-{error}")

    def call(self, *words: object) -> tuple[Any, int]:
        """The reply, which is an Error if the client has given up, and the number of attempts."""
        deadline, attempts = time.monotonic() + GIVE_UP_SECONDS, 1
        while isinstance(reply := self._attempt(*words), Error):
            say(f"{words[0]} is retried after {time.monotonic() - deadline + GIVE_UP_SECONDS:.1f} s: {reply[1:]}")
            self.close()
            if time.monotonic() > deadline:
                break
            time.sleep(0.1)
            attempts += 1
        return reply, attempts

    def write(self, tally: Tally, size: int = 16) -> None:
        key, value, began = f"key-{secrets.token_hex(8)}", secrets.token_hex(size // 2), time.monotonic()
        reply, attempts = self.call("SET", key, value)
        tally.writes += 1
        tally.retried += attempts > 1
        tally.failed += reply != "OK"
        tally.longest_pause = max(tally.longest_pause, time.monotonic() - began)
        if reply == "OK":
            self.acknowledged[key] = value

    def check_acknowledged(self) -> None:
        keys = list(self.acknowledged)
        for first in range(0, len(keys), 100):
            some = keys[first:first + 100]
            values, _ = self.call("MGET", *some)
            expect(not isinstance(values, Error), f"the Redis keys cannot be read: {values}")
            lost = [key for key, value in zip(some, values, strict=True) if value != self.acknowledged[key]]
            expect(not lost, f"acknowledged writes are lost, such as {lost[:3]}")


def write_until(ended: threading.Event, client: RedisClient, tally: Tally) -> None:
    while not ended.wait(WRITE_INTERVAL_SECONDS):
        client.write(tally)


def bank_until(ended: threading.Event, tally: Tally) -> None:
    """The workload judges its history when its time is over, so it runs again and again."""
    while not ended.is_set():
        done = capture(["orrery", "workload", "run", "bank", "--endpoints", ENDPOINTS, "--certificates", FOLDER / "db-certs",
                        "--clients", 2, "--seconds", BANK_SECONDS, "--timeout", GIVE_UP_SECONDS, "-o", "json"], PATIENCE_SECONDS)
        if done.exit_code != 0:
            raise Failure(f"the bank workload has ended with exit code {done.exit_code}: {(done.output + done.errors).strip()}")
        tally.transactions += json.loads(done.output)["acknowledged"]


@contextlib.contextmanager
def under_load(client: RedisClient, tally: Tally) -> Iterator[None]:
    """Fails if a write was given up or lost, or if the bank's invariant broke."""
    ended = threading.Event()
    with ThreadPoolExecutor() as pool:
        clients = [pool.submit(write_until, ended, client, tally), pool.submit(bank_until, ended, tally)]
        try:
            yield
        finally:
            ended.set()
    for each in clients:
        each.result()
    expect(tally.failed == 0, f"the Redis client has given up {tally.failed} of {tally.writes} writes")
    expect(tally.writes and tally.transactions, "a client has done nothing")
    client.check_acknowledged()
