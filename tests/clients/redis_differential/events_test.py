"""Sends the same random commands to redis-server and to a cluster, and compares the keyspace notifications of each command.

Without redis-server it exits with 77, which counts as skipped.
"""
import argparse
import collections
import random
import shutil
import subprocess
import sys

from commands import draw, forms_of
from differential_test import replies, version_of, with_consumer_created

from clients_test import dev_cluster, skip
from common import free_ports, start, stop
from resp import Redis

ROUND_COMMANDS = 300


def events_by_command(subscriber, count):
    """Each command is followed by a SET of the key "end"."""
    events = [[]]
    while len(events) <= count:
        _, _, channel, key = subscriber.read()
        name = channel.partition(":")[2]
        if key == "end":
            events.append([])
        elif name != "expired":
            events[-1].append((channel.partition("@")[2].partition("_")[0], name, key))
    return events[:count]


def comparable(words, reply, events):
    """Removes the differences that docs/use/redis/events.md lists, in the rows that the comments name."""
    if words[0] in ("del", "unlink", "mset", "msetnx"):  # "Several keys"
        return sorted(set(events))
    if words[0] == "bitfield" and ("$", "") in reply:  # "No change"
        return None
    implied = {"xadd": "xtrim"}.get(words[0], "xgroup-createconsumer" if words[0] != "xgroup" else "")  # "Streams"
    return [event for event in events if event[1] != implied]


def run_round(dice, servers, version, found):
    commands = [draw(dice, forms_of(version)) for _ in range(ROUND_COMMANDS)]
    if version >= (7, 2):
        commands = [sent for words in commands for sent in with_consumer_created(words)]
    how = {"multi": dice.random() < 0.3, "script": dice.random() < 0.3}
    marked = [sent for words in commands for sent in (words, ["set", "end", 1])]
    sides = []
    for writer, subscriber in servers:
        writer("flushall")
        answers = [reply for at in range(0, len(marked), 20) for reply in replies(writer, marked[at:at + 20], **how)]
        sides.append(zip(answers[::2], events_by_command(subscriber, len(commands)), strict=True))
    compared = 0
    for words, (wanted_reply, wanted), (reply, got) in zip(commands, *sides, strict=True):
        if wanted_reply != reply:
            break  # That is the other test's business, and the data may differ from here on.
        compared += len(wanted)
        if comparable(words, reply, wanted) != comparable(words, reply, got) and (got or words[0] != "ltrim"):  # "No change"
            found[words[0], tuple(event[1] for event in wanted), tuple(event[1] for event in got)].append(
                f"{words} -> {reply}: Redis {wanted}, Orrery {got}")
    return compared


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("orrery")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=20)
    options = parser.parse_args()
    if not shutil.which("redis-server"):
        skip("redis-server is not installed")
    found = collections.defaultdict(list)
    dice = random.Random(options.seed)
    with dev_cluster(options.orrery, redis=True) as cluster:
        port = free_ports(1)
        server = start(["redis-server", "--bind", "127.0.0.1", "--port", port, "--dir", cluster.folder, "--save", ""],
                       stdout=subprocess.DEVNULL)
        try:
            ports = [(port, port), (cluster.redis_port(1), cluster.redis_port(2))]
            servers = [[Redis(each, wait=True) for each in pair] for pair in ports]
            for writer, subscriber in servers:
                assert writer("config", "set", "notify-keyspace-events", "EA") == "OK"
                subscriber("psubscribe", "__keyevent@*")
            version = version_of(servers[0][0])
            compared = sum(run_round(dice, servers, version, found) for _ in range(options.rounds))
        finally:
            stop(server)
    for _, examples in sorted(found.items()):
        print(f"{len(examples):4} x {min(examples, key=len)[:300]}")
    print(f"seed {options.seed}: {compared} events, {sum(map(len, found.values()))} differences of {len(found)} kinds")
    return 1 if found or compared == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
