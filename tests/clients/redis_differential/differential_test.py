"""Sends the same random commands to redis-server and to a cluster of three stores, and compares the replies.

Rounds of 300 commands start from empty databases. Commands go alone, in pipelines, within MULTI and through EVAL, to any
store, in RESP2 and RESP3. It prints the shortest example of each kind of difference. Without redis-server it exits with 77,
which counts as skipped.
"""
import argparse
import collections
import pathlib
import random
import re
import shutil
import socket
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from commands import READ_ALL, draw

from clients_test import DevCluster, free_ports, skip

ROUND_COMMANDS = 300
UNORDERED = {"keys", "hkeys", "hvals", "smembers", "sinter", "sunion", "sdiff", "spop", "srandmember", "hrandfield"}
SCRIPT = "return redis.pcall(unpack(ARGV))"


class Client:
    """Keeps the types of replies apart: all but arrays, integers and bulk strings are pairs of the type's byte and the value."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

    def read(self):
        line = self.input.readline()
        if not line:
            raise ConnectionError("the server closed the connection")
        kind, rest = chr(line[0]), line[1:-2].decode("latin-1")
        if kind == ":":
            return int(rest)
        if kind == ",":
            return float(rest)
        if kind in "+-_" or rest == "-1":
            return (kind, rest)
        if kind == "$":
            return self.input.read(int(rest) + 2)[:-2].decode("latin-1")
        items = [self.read() for _ in range(int(rest) * (2 if kind == "%" else 1))]
        return items if kind == "*" else (kind, sorted(items) if kind == "~" else pairs(items))

    def pipeline(self, commands):
        for command in commands:
            words = [str(word).encode() for word in command]
            self.socket.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
        return [self.read() for _ in commands]


def pairs(items):
    return sorted(zip(items[::2], items[1::2], strict=True), key=repr)


def comparable(name, reply):
    """Removes the differences that docs/redis.md lists, in the rows that the comments name."""
    if name[0] == "z" and isinstance(reply, str) and re.fullmatch(r"-?\d+(\.\d+)?(e.\d+)?", reply) and not reply.isdigit():
        return repr(float(reply))  # "Scores"
    if not isinstance(reply, list):
        return reply
    if name.endswith("scan"):  # "Order"
        return [reply[0], pairs(reply[1]) if name == "hscan" else sorted(reply[1])]
    if name in UNORDERED or name == "hgetall":  # "Order"
        return pairs(reply) if name == "hgetall" else sorted(reply)
    return [comparable(name, part) for part in reply]


def replies(client, commands, multi=False, script=False):
    sent = [["eval", SCRIPT, 0, *words] for words in commands] if script else commands
    got = client.pipeline([["multi"], *sent, ["exec"]])[-1] if multi else client.pipeline(sent)
    return [comparable(words[0], reply) for words, reply in zip(commands, got, strict=True)]


def differences(redis, store, commands, **how):
    # "Order": SORT BY nosort returns a set in the server's own order, so the type is asked for first.
    commands = [sent for words in commands for sent in ([["type", words[1]], words] if "nosort" in words else [words])]
    wanted, got = replies(redis, commands, **how), replies(store, commands, **how)
    return [(words, wanted[at], got[at]) for at, words in enumerate(commands)
            if wanted[at] != got[at] and not ("nosort" in words and wanted[at - 1] == ("+", "set"))]


def run_round(dice, redis, stores, found, scripts):
    """Ends early once the data differs, because all later replies would."""
    protocol = dice.choice([2, 3])
    for client in [redis, *stores]:
        client.pipeline([["hello", protocol]])
    for client in (redis, stores[0]):
        client.pipeline([["flushall"]])
    done = 0
    while done < ROUND_COMMANDS:
        commands = [draw(dice) for _ in range(dice.choice([1, 1, 5, 20]))]
        done += len(commands)
        commands += READ_ALL if done >= ROUND_COMMANDS else []
        how = {"multi": dice.random() < 0.4, "script": dice.random() < 0.2 and scripts}
        differing = differences(redis, dice.choice(stores), commands, **how)
        # Redis does not promise that a page of SCAN is full.
        differing = [row for row in differing if row[0][0] != "scan" or row[2][0] == "0"]
        apart = bool(differing and differences(redis, stores[0], READ_ALL, multi=True))
        for words, wanted, got in differing[:1] if apart else differing:
            text = f"RESP{protocol} {[way for way in how if how[way]]} {words}: Redis {wanted!r}, Orrery {got!r}"
            found[words[0], type(wanted).__name__, type(got).__name__].append(re.sub("m{60,}", lambda m: f"m*{len(m[0])}", text))
        if apart:
            return


def connect(port):
    for _ in range(200):
        try:
            return Client(port)
        except ConnectionRefusedError:
            time.sleep(0.05)
    sys.exit(f"nothing listens at port {port}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("orrery")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=20, help="1000 for a nightly run")
    parser.add_argument("--no-scripts", action="store_true", help="send nothing through EVAL")
    options = parser.parse_args()
    if not shutil.which("redis-server"):
        skip("redis-server is not installed")
    found = collections.defaultdict(list)
    with DevCluster(options.orrery, redis=True) as cluster:
        port = free_ports(1)[0]
        server = subprocess.Popen(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--dir", cluster.folder,
                                   "--save", ""], stdout=subprocess.DEVNULL)
        try:
            redis = connect(port)
            stores = [connect(int(address.rsplit(":", 1)[1])) for address in cluster.redis_addresses().split(",")]
            dice = random.Random(options.seed)
            for _ in range(options.rounds):
                run_round(dice, redis, stores, found, not options.no_scripts)
        finally:
            server.kill()
            server.wait()
    for _, examples in sorted(found.items()):
        print(f"{len(examples):4} x {min(examples, key=len)[:500]}")
    print(f"seed {options.seed}, {options.rounds} rounds: {sum(map(len, found.values()))} differences of {len(found)} kinds")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
