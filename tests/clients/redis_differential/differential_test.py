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
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from commands import KEYS, READ_ALL, draw, forms_of

from clients_test import dev_cluster, skip
from common import free_ports, start, stop
from resp import Redis

ROUND_COMMANDS = 300
# Scans step over the retained versions of all earlier rounds, until an EXEC with several of them meets its time limit.
ROUNDS_PER_CLUSTER = 50
UNORDERED = {"keys", "hkeys", "hvals", "smembers", "sinter", "sunion", "sdiff", "spop", "srandmember", "hrandfield"}
SCRIPT = "return redis.pcall(unpack(ARGV))"


def typed(frame):
    """Keeps the types of replies apart: all but arrays, integers and bulk strings are pairs of the type's byte and the value."""
    if frame.value is None or frame.kind in "+-":
        return (frame.kind, (frame.value or b"").decode("latin-1"))
    if not isinstance(frame.value, list):
        return frame.plain() if frame.kind in ":,$" else tuple(frame)
    items = list(map(typed, frame.value))
    return items if frame.kind == "*" else (frame.kind, sorted(items) if frame.kind == "~" else pairs(items))


def pairs(items):
    return sorted(zip(items[::2], items[1::2], strict=True), key=repr)


def comparable(words, reply):
    """Removes the differences that docs/use/redis/README.md lists, in the rows that the comments name."""
    name = words[0]
    if name == "sort" and "alpha" in words and isinstance(reply, str):
        return reply.partition("\0")[0]  # "Order"
    if name[0] == "z" and isinstance(reply, str) and re.fullmatch(r"-?\d+(\.\d+)?(e.\d+)?", reply) and not reply.isdigit():
        return repr(float(reply))  # "Scores"
    if name.startswith("geo") and isinstance(reply, str | float) and re.fullmatch(r"-?\d+\.\d{5,}(e.\d+)?", str(reply)):
        return f"{float(reply):.14f}"  # "Scores": the coordinates.
    if not isinstance(reply, list):
        return reply
    if name.endswith("scan"):  # "Order"
        return [reply[0], pairs(reply[1]) if name == "hscan" else sorted(reply[1])]
    if name in UNORDERED or name == "hgetall":  # "Order"
        return pairs(reply) if name == "hgetall" else sorted(reply)
    return [comparable(words, part) for part in reply]


def replies(client, commands, multi=False, script=False):
    sent = [["eval", SCRIPT, 0, *words] for words in commands] if script else commands
    got = typed(client.pipeline([["multi"], *sent, ["exec"]])[-1]) if multi else list(map(typed, client.pipeline(sent)))
    if not isinstance(got, list):  # EXEC failed as a whole.
        got = [got] * len(commands)
    return [comparable(words, reply) for words, reply in zip(commands, got, strict=True)]


def with_preparation(words):
    if "nosort" in words:  # "Order": a set comes in the server's own order, so the type is asked for first.
        return [["type", words[1]], words]
    if words[0] == "dbsize":  # Redis counts an expired key until a command touches it or its own sweep finds it.
        return [["exists", *KEYS], words]
    return [words]


def differences(redis, store, commands, **how):
    commands = [sent for words in commands for sent in with_preparation(words)]
    wanted, got = replies(redis, commands, **how), replies(store, commands, **how)
    return [(words, wanted[at], got[at]) for at, words in enumerate(commands)
            if wanted[at] != got[at] and not ("nosort" in words and wanted[at - 1] == ("+", "set"))]


def version_of(redis):
    version = re.search(r"redis_version:(\d+)\.(\d+)", redis("info", "server"))
    return int(version[1]), int(version[2])


def with_consumer_created(words):
    """The command, preceded by the creation of its consumer. Both sides get both, and all replies are compared.

    Since 7.2, a read or claim creates its consumer even if it gets nothing. Orrery follows 7.0."""
    if words[0] == "xreadgroup":
        return [["xgroup", "createconsumer", words[-2], words[2], words[3]], words]
    if words[0] in ("xclaim", "xautoclaim"):
        return [["xgroup", "createconsumer", *words[1:4]], words]
    return [words]


def run_round(dice, redis, stores, found, scripts, version):
    """Ends early once the data differs, because all later replies would."""
    protocol = dice.choice([2, 3])
    for client in [redis, *stores]:
        client.pipeline([["hello", protocol]])
    for client in (redis, stores[0]):
        client.pipeline([["flushall"]])
    done = 0
    while done < ROUND_COMMANDS:
        commands = [draw(dice, forms_of(version)) for _ in range(dice.choice([1, 1, 5, 20]))]
        done += len(commands)
        if version >= (7, 2):
            commands = [sent for words in commands for sent in with_consumer_created(words)]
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


def run_rounds(options, rounds, dice, found):
    with dev_cluster(options.orrery, redis=True) as cluster:
        port = free_ports(1)
        server = start(["redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", cluster.folder, "--save", ""],
                       stdout=subprocess.DEVNULL)
        try:
            redis = Redis(port, wait=True)
            stores = [Redis(cluster.redis_port(store), wait=True) for store in cluster.stores]
            for _ in range(rounds):
                run_round(dice, redis, stores, found, not options.no_scripts, version_of(redis))
        finally:
            stop(server)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("orrery")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--no-scripts", action="store_true", help="send nothing through EVAL")
    options = parser.parse_args()
    if not shutil.which("redis-server"):
        skip("redis-server is not installed")
    found = collections.defaultdict(list)
    dice = random.Random(options.seed)
    for done in range(0, options.rounds, ROUNDS_PER_CLUSTER):
        run_rounds(options, min(ROUNDS_PER_CLUSTER, options.rounds - done), dice, found)
    for _, examples in sorted(found.items()):
        print(f"{len(examples):4} x {min(examples, key=len)[:500]}")
    print(f"seed {options.seed}, {options.rounds} rounds: {sum(map(len, found.values()))} differences of {len(found)} kinds")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
