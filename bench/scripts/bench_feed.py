"""A part of ci/bench: how late a change feed is, and what it costs."""

import argparse
import concurrent.futures
import datetime
import json
import shutil
import statistics
import subprocess
import threading
import time

from bench_overheads import measure
from clusters import PATIENCE_SECONDS, DevCluster
from common import BUILD, CPUS, build, fresh_folder, say, section, start, stop, table, wait_for, write_result
from cpu_meter import cpu_seconds
from resp import Redis

MIXES = ("txn-put", "txn-put10")
REGIONS_PER_SECOND = 2000  # Of --seconds.
SPLITS_AT_ONCE = 100
SPLITTERS = 16


def watch(cluster: DevCluster, output: int) -> subprocess.Popen[bytes]:
    process: subprocess.Popen[bytes] = start([cluster.orrery, "watch", "--config", cluster.config], stdout=output)
    return process


def cost_to_writers(cluster: DevCluster, mix: str, seconds: float, feed_first: bool) -> dict[str, float]:
    rates = {}
    for with_feed in (feed_first, not feed_first):
        consumer = watch(cluster, subprocess.DEVNULL) if with_feed else None
        rates["with" if with_feed else "without"] = measure(cluster, mix, 64, seconds)["per_second"]
        if consumer:
            stop(consumer)
            wait_for("the stores stop noting commits", PATIENCE_SECONDS,
                     lambda: all(b"\norrery_feed_index_bytes 0\n" in cluster.page(store, "/metrics") for store in cluster.stores))
    return rates


def delays_under_load(cluster: DevCluster, rate: float, seconds: float) -> dict[str, float]:
    """From the acknowledgement of a marked write to its line in a feed; and the age of the latest restorable moment."""
    consumer = watch(cluster, subprocess.PIPE)
    marks = start(["grep", "--line-buffered", "-o", "/mark:[0-9]*"], stdin=consumer.stdout, stdout=subprocess.PIPE, text=True)
    follower = start([cluster.orrery, "backup", "follow", cluster.folder / "changes", "-o", "json", "--config", cluster.config],
                     stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    arrived: dict[int, float] = {}
    restorable = [json.loads(follower.stdout.readline())["restorable_ms"] / 1000]
    ages = [0.0]

    def read_marks() -> None:
        for line in marks.stdout:
            arrived[int(line.split(":")[1])] = time.monotonic()

    def read_moments() -> None:
        for line in follower.stdout:
            ages.append(datetime.datetime.now(datetime.UTC).timestamp() - restorable[-1])
            restorable.append(json.loads(line)["restorable_ms"] / 1000)

    for reader in (read_marks, read_moments):
        threading.Thread(target=reader, daemon=True).start()
    load = start([cluster.orrery, "bench", "txn-put", "--rate", rate, "--seconds", seconds, "--config", cluster.config],
                 stdout=subprocess.DEVNULL)
    written: list[float] = []
    with Redis(cluster.redis_port(1)) as redis:
        while load.poll() is None:
            redis("SET", f"mark:{len(written)}", 1)
            written.append(time.monotonic())
            time.sleep(0.01)
    wait_for("all marks arrive", PATIENCE_SECONDS, lambda: len(arrived) == len(written))
    for process in (consumer, marks, follower):
        stop(process)
    delays = sorted(1000 * (arrived[mark] - at) for mark, at in enumerate(written))
    return {"p50_ms": statistics.median(delays), "p99_ms": delays[len(delays) * 99 // 100], "restorable_age_s": max(ages)}


def idle_percent(cluster: DevCluster, regions: int, seconds: float) -> float:
    """Of one CPU, for the stores and the consumer together, beyond what they take without a feed."""
    def split(numbers: range) -> None:
        # Row keys of four-byte transactional keys: one full group of eight bytes, and an empty one.
        borders = (f"78000000{number:08x}ff{0:016x}f7" for number in numbers)
        cluster.ctl_text("region", "split", "--hex", *(word for key in borders for word in ("--key", key)))

    # One region splits at a time, so several are made first.
    firsts = range(1, regions, SPLITS_AT_ONCE)
    split(firsts)
    with concurrent.futures.ThreadPoolExecutor(SPLITTERS) as pool:
        list(pool.map(split, (range(first + 1, min(first + SPLITS_AT_ONCE, regions)) for first in firsts)))

    def percent(pids: list[int]) -> float:
        time.sleep(3 * seconds)  # For the regions to fall asleep.
        before = cpu_seconds(pids)
        time.sleep(2 * seconds)
        return float(50 * (cpu_seconds(pids) - before) / seconds)

    consumer = watch(cluster, subprocess.DEVNULL)
    followed = percent([*cluster.pids(), consumer.pid])
    stop(consumer)
    return followed - percent(cluster.pids())


def feed(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    section(f"three stores, {CPUS} CPUs for writers, stores and consumers")
    folder = BUILD / "bench" / "feed"
    with DevCluster(fresh_folder(folder), redis=True) as cluster:
        cluster.await_regions()
        rounds = {mix: [cost_to_writers(cluster, mix, arguments.seconds, number % 2 == 1) for number in range(arguments.rounds)]
                  for mix in MIXES}
        figures = {f"{mix}: rate with a feed, against none": statistics.median(each["with"] / each["without"]
                                                                               for each in rounds[mix]) for mix in MIXES}
        half = statistics.median(each["without"] for each in rounds["txn-put"]) / 2
        figures |= {"half the peak rate": half} | delays_under_load(cluster, half, 4 * arguments.seconds)
    regions = round(REGIONS_PER_SECOND * arguments.seconds)
    with DevCluster(fresh_folder(folder)) as cluster:
        figures[f"{regions} idle regions: percent of a CPU"] = idle_percent(cluster, regions, arguments.seconds)
    shutil.rmtree(folder, ignore_errors=True)
    say(table(["figure", "value"], [[name, f"{value:.2f}"] for name, value in figures.items()]))
    write_result("feed", {"command": f"ci/bench feed --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                          "figures": figures, "rounds": rounds})
