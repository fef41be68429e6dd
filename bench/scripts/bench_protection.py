"""Two parts of ci/bench: what mutual TLS and encryption at rest cost, against the same cluster without them."""

import argparse
import json
import os
import shutil
from collections.abc import Callable

from bench_overheads import KEYS, VALUE_BYTES, measure
from clusters import StoreProcesses
from common import BUILD, CPUS, Failure, build, fresh_folder, program, say, section, table, write_result
from measuring import in_turns, new_cluster

FOLDER = BUILD / "bench" / "protection"
# Writes come first, so that the reads find their keys.
LOADS = [("put", 64), ("get", 64), ("txn-put", 64)]
LARGE_KEYS, LARGE_BYTES = 2000, 64 << 10
CACHE_BYTES = 16 << 20  # An eighth of the large values.
Figures = dict[str, dict[str, float]]


def with_tls(is_on: bool, seconds: float) -> Figures:
    with new_cluster("protection", more=["--secure"] if is_on else []) as cluster:
        return {f"{mix}/{clients}": measure(cluster, mix, clients, seconds) for mix, clients in [*LOADS, ("get", 1)]}


def with_encryption(is_on: bool, seconds: float) -> Figures:
    key = fresh_folder(FOLDER) / "master.key"
    key.write_text(os.urandom(32).hex())
    settings = f"[storage]\nblock_cache_bytes = {CACHE_BYTES}\n" + is_on * f"[encryption]\nkey_file = {json.dumps(str(key))}\n"
    with StoreProcesses(FOLDER, program("orrery"), 3, settings, options=["--share", 3]).found() as cluster:
        cluster.await_regions()
        figures = {f"{mix}/{clients}": measure(cluster, mix, clients, seconds) for mix, clients in LOADS}
        figures["put of 64 KiB/16"] = measure(cluster, "put", 16, seconds, LARGE_KEYS, LARGE_BYTES)
        for store in cluster.stores:
            cluster.ctl_text("compact", "--store", store)
        return figures | {"get of 64 KiB from files/16": measure(cluster, "get", 16, seconds, LARGE_KEYS, LARGE_BYTES)}


def against_plain(arguments: argparse.Namespace, part: str, title: str, run: Callable[[bool, float], Figures]) -> None:
    section("building")
    build("release", "orrery")
    rounds, medians = in_turns(arguments.rounds, ("plain", part), lambda side: run(side == part, arguments.seconds))
    section(f"three stores, {KEYS} keys, {VALUE_BYTES}-byte values, {CPUS} CPUs for clients and servers")
    shutil.rmtree(FOLDER, ignore_errors=True)
    if failed := {f"{side} {load}" for each in rounds for side in each for load, row in each[side].items() if row["errors"]}:
        raise Failure(f"requests failed: {', '.join(sorted(failed))}")
    plain, protected = medians["plain"], medians[part]
    ratios = {load: protected[load]["per_second"] / plain[load]["per_second"] for load in plain}
    say(table(["load/clients (medians)", "plain a second", f"{title} a second", "ratio", "plain server CPU us",
               f"{title} server CPU us"],
              [[load, f"{plain[load]['per_second']:.0f}", f"{protected[load]['per_second']:.0f}", f"{ratio:.2f}x",
                f"{plain[load]['cpu_us']:.1f}", f"{protected[load]['cpu_us']:.1f}"] for load, ratio in ratios.items()]))
    write_result(part, {"command": f"ci/bench {part} --seconds {arguments.seconds:g} --rounds {arguments.rounds}",
                        "ratios": ratios, "rounds": rounds})


def tls(arguments: argparse.Namespace) -> None:
    against_plain(arguments, "tls", "TLS", with_tls)


def encryption(arguments: argparse.Namespace) -> None:
    against_plain(arguments, "encryption", "encrypted", with_encryption)
