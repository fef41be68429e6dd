"""A part of ci/bench: the write path against the last release and the peers, in turns, with a chart."""

import argparse
import functools
import json
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import bench_backup
import bench_overheads
import redis_load
from bench_etcd import Etcd
from clusters import PATIENCE_SECONDS
from common import CPUS, build, free_ports, fresh_folder, must, program, say, section, start, stop, table, wait_for, write_result
from measuring import FOLDER, in_turns, new_cluster, orrery_bench, orrery_load, release_program
from nightly.upgrade import LAST_RELEASE

NEW, OLD, ETCD = "Orrery", f"Orrery {LAST_RELEASE}", "etcd"
WARMUP_SECONDS = 0.5
CURVE_CLIENTS = (1, 8, 64, 256)
LOAD_BYTES_PER_SECOND = 30_000_000
BUSY_SCRIPT = "local sum = 0 for i = 1, 20000 do sum = sum + i end return redis.call('INCR', KEYS[1])"
SHARD_KEYS = ("a", "z")
SHARD_BORDER = b"x\0\0\0redi\xffs/00/m\0\0\xfd"  # The row key of "redis/00/m" (api/keys/keys.h).
# The rows of the table, by the names of their figures.
ROWS = {"put/64": "Raw put, 64 clients", "put/1": "Raw put, one client", "txn-put": "One-key commit, 64 clients",
        "regions": "Raw put over 100 regions, 256 clients", "large": "Put of 1 MiB, 4 clients", "load": "kv load, MB",
        "set/64": "Redis SET, 64 clients", "set/1": "Redis SET, one client", "scan": "Transactional scan of 256 rows of 1 kB",
        "scan/history": "The same with three versions a row"}

Figures = dict[str, float]


def put_curve(target: str, where: list[object], seconds: float) -> Figures:
    figures: Figures = {}
    for clients in CURVE_CLIENTS:
        result = orrery_load(target, where, "put", clients, 100000, 256, seconds, WARMUP_SECONDS)
        figures |= {f"put/{clients}": result["per_second"], f"put/{clients}/p99_ms": result["p99_us"] / 1000}
    return figures


def set_curve(server: redis_load.Server, seconds: float) -> Figures:
    figures: Figures = {}
    for clients in CURVE_CLIENTS:
        result = redis_load.measure(server, f"-r 10000 -d 100 -c {clients} -t set", seconds, calibration=200 + 16 * clients)
        figures |= {f"set/{clients}": result["per_second"], f"set/{clients}/p99_ms": result["p99_ms"]}
    return figures


def measure_orrery(orrery: pathlib.Path, records: pathlib.Path, seconds: float) -> Figures:
    """The clients are always those of this build."""
    with new_cluster("writes/cluster", redis=True, orrery=orrery) as cluster:
        def rate(mix: str, clients: int, keys: int = 100000, value_bytes: int = 256, most: int = 0) -> float:
            result = orrery_bench(cluster, mix, clients, keys, value_bytes, 2 if most else seconds, WARMUP_SECONDS,
                                  "--rate", most, "--timeout", PATIENCE_SECONDS)
            return float(result["put"]["per_second"] + result["get"]["per_second"])

        leader = redis_load.store_of(cluster, redis_load.LEADER)
        figures = put_curve("orrery", ["--config", cluster.config], seconds) | set_curve(leader, seconds)
        for name, keys in (("scan", 100000), ("scan/history", 2000)):
            rate("txn-put10", 16, keys=keys, value_bytes=1000, most=250)  # Limited, so that both have as many versions.
            figures[name] = rate("txn-scan", 8, keys=keys * 85 // 100)
        figures["txn-put"] = rate("txn-put", 64)
        bench_overheads.split_evenly(cluster)
        figures["regions"] = rate("put", 256)
        began = time.monotonic()
        cluster.run("kv", "load", records, orrery=program("orrery"))
        figures["load"] = records.stat().st_size / 1e6 / (time.monotonic() - began)
        figures["large"] = rate("put", 4, keys=100, value_bytes=1 << 20)
    return figures


def measure_etcd(seconds: float) -> Figures:
    with Etcd() as etcd:
        return put_curve("etcd", etcd.where(), seconds)


def measure_peer(name: str, seconds: float) -> Figures:
    with redis_load.serving(name) as server:
        return set_curve(server, seconds)


def measure_shards(shards: int, seconds: float, port: int = 0) -> Figures:
    """Scripts that keep a core busy, on the keys of two regions of one unreplicated machine."""
    port = port or free_ports(shards + 1)
    folder = fresh_folder(FOLDER / "writes" / f"shards-{port}")
    config, redis_port = folder / "cluster.toml", port + shards
    config.write_text(f'cluster_id = 7\n[[store]]\nid = 1\naddress = "127.0.0.1:{port}"\n'
                      f'redis_address = "127.0.0.1:{redis_port}"\n'
                      f'data_dir = "{folder}/data"\nroles = ["store", "pd"]\nlabels = {{ host = "here" }}\nshards = {shards}\n')

    def control(*words: object) -> str:
        return str(must([program("orrery"), "ctl", *words, "-c", config, "--timeout", PATIENCE_SECONDS], "orrery ctl"))

    def last_regions() -> list[dict[str, int]]:
        return list(json.loads(control("region", "list", "-o", "json"))[-2:])

    host = start([program("orrery"), "host", "-c", config, "--name", "here", "--new"], stderr=subprocess.DEVNULL)
    try:
        control("init", "--wait-for-all")
        control("config", "set", "balance_regions=false")
        control("region", "split", "--hex", "--key", SHARD_BORDER.hex())
        first, last = wait_for("both regions have a leader", PATIENCE_SECONDS,
                               lambda: (regions := last_regions()) and all(region["leader"] for region in regions) and regions)
        if shards > 1 and first["leader"] == last["leader"]:
            control("region", "move", "--region", last["id"], "--from", last["leader"], "--to", 1002 - last["leader"])
        wait_for("each shard leads one", PATIENCE_SECONDS, lambda: len({region["leader"] for region in last_regions()}) == shards)
        redis_load.awaited(redis_port, [host.pid])
        scripts, began = int(2000 * seconds), time.monotonic()
        loads = [start(["redis-benchmark", "-p", redis_port, "-c", 16, "-r", 1000, "-n", scripts, "eval", BUSY_SCRIPT, 1,
                        key + "__rand_int__"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for key in SHARD_KEYS]
        if any(load.wait(PATIENCE_SECONDS) for load in loads):
            raise subprocess.SubprocessError("redis-benchmark failed")
        return {"scripts": len(loads) * scripts / (time.monotonic() - began)}
    finally:
        stop(host)


def measure_two_clusters(seconds: float) -> Figures:
    """The most that two shards could reach on this machine."""
    first = free_ports(4)
    with ThreadPoolExecutor() as pool:
        return {"scripts": sum(pool.map(lambda port: measure_shards(1, 2 * seconds, port)["scripts"], (first, first + 2)))}


def draw_chart(medians: dict[str, Figures], path: pathlib.Path) -> None:
    script = [f"set terminal svg size 900,360 font 'sans,12' background 'white'; set output '{path}'", "set multiplot layout 1,2",
              "set logscale y; set grid; set key top left; set xrange [0:]; set format x '%.0s%c'",
              "set xlabel 'writes a second'; set ylabel 'p99 latency, ms'"]
    for load, title in (("put", "Put of 256 bytes, three replicas"), ("set", "Redis SET; only Orrery is replicated")):
        shown = [system for system in medians if system != OLD and f"{load}/1" in medians[system]]
        script += [f"set title '{title}'", "plot " + ", ".join(
            f"'-' with linespoints lw 2 pt 7 ps 0.6 linecolor {list(medians).index(system) + 1} title '{system}'"
            for system in shown)]
        for system in shown:
            script += [f"{medians[system][f'{load}/{n}']} {medians[system][f'{load}/{n}/p99_ms']}" for n in CURVE_CLIENTS] + ["e"]
    commands = FOLDER / "writes" / "chart.gnuplot"
    commands.write_text("\n".join(script) + "\nunset multiplot\n")
    must(["gnuplot", commands], "gnuplot")
    say(f"written: {path}")


def against_release(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery", "orrery_load")
    old, seconds, records = release_program(), arguments.seconds, fresh_folder(FOLDER / "writes") / "records.txt"
    bench_backup.write_records(records, int(seconds * LOAD_BYTES_PER_SECOND))
    systems: dict[str, Callable[[], Figures]] = {
        NEW: lambda: measure_orrery(program("orrery"), records, seconds), OLD: lambda: measure_orrery(old, records, seconds),
        ETCD: lambda: measure_etcd(seconds),
        **{peer: functools.partial(measure_peer, peer, seconds) for peer in redis_load.PEERS}}
    compared = list(systems)
    systems |= {"one shard": lambda: measure_shards(1, 2 * seconds), "two shards": lambda: measure_shards(2, 2 * seconds),
                "two separate clusters": lambda: measure_two_clusters(seconds)}
    rounds, medians = in_turns(arguments.rounds, systems, lambda system: systems[system]())

    def cell(system: str, name: str) -> str:
        if name not in medians[system]:
            return ""
        figure = medians[system][name]
        return f"{figure:,.0f}" + ("" if system == NEW else f" ({medians[NEW][name] / figure:.2f}x)")

    section(f"a second (Orrery's rate against it), every write synced, {CPUS} CPUs for clients and servers")
    say(table(["medians", *compared], [[words, *(cell(system, name) for system in compared)] for name, words in ROWS.items()]))
    scripts = {system: medians[system]["scripts"] for system in systems if system not in compared}
    say("\n" + table(["unreplicated", *scripts], [["Scripts that keep a core busy", *(
        f"{rate:,.0f} ({rate / scripts['one shard']:.2f}x)" for rate in scripts.values())]]))
    result = write_result("writes", {"command": f"ci/bench writes --seconds {seconds:g} --rounds {arguments.rounds}",
                                     "medians": medians, "rounds": rounds})
    if shutil.which("gnuplot"):
        draw_chart(medians, result.with_suffix(".svg"))
    else:
        say("no chart is drawn: see ci/packages-bench.txt")
