"""A part of ci/bench: backup against `tar | zstd`, its cost to clients, and restore and bulk import against `kv load`."""

import argparse
import itertools
import json
import pathlib
import random
import shutil
import statistics
import subprocess
import time
from typing import NamedTuple

from clusters import DevCluster
from common import BUILD, CPUS, Failure, build, fresh_folder, must, say, section, start, stop, table, write_result
from measuring import new_cluster

CLIENTS = 16
OFFERED_SHARE = 0.3  # Of what the clients reach in a closed loop.
WARMUP_SECONDS = 1.0
LATENCY_ROUNDS = 5
LIMITED_BYTES_PER_SECOND = 20 << 20
PATIENCE_SECONDS = 7200


class Timed(NamedTuple):
    seconds: float
    peak_mb: float
    output: str


def write_records(path: pathlib.Path, size: int) -> None:
    """Paragraphs like those of a package index, in no order: fixed fields, checksums, and words of a Zipf distribution."""
    draw = random.Random(1)
    words = ["".join(draw.choices("etaoinshrdlucmfwyp", k=draw.randint(2, 10))) for _ in range(20_000)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))
    phrases = [" ".join(draw.choices(words, cum_weights=weights, k=10)) for _ in range(50_000)]
    with path.open("w") as out:
        written = 0
        for number in itertools.count():
            if written >= size:
                break
            name = f"{draw.choice(words)}-{draw.choice(words)}{number}"
            version = f"{draw.randrange(9)}.{draw.randrange(30)}-{draw.randrange(1, 5)}"
            needs = ", ".join(f"lib{word} (>= 2.{len(word)})" for word in draw.choices(words, cum_weights=weights, k=4))
            description = "\n ".join(draw.choices(phrases, k=draw.randint(2, 12)))
            written += out.write(
                f"Package: {name}\nVersion: {version}\nArchitecture: amd64\nPriority: optional\n"
                f"Maintainer: The {words[number % 300]} team <{words[number % 300]}@lists.example.org>\nDepends: {needs}\n"
                f"Filename: pool/main/{name[0]}/{name}/{name}_{version}_amd64.deb\nSize: {draw.randrange(1 << 22)}\n"
                f"SHA256: {draw.randbytes(32).hex()}\nDescription: {description}\n\n")


def timed(folder: pathlib.Path, *command: object) -> Timed:
    """GNU time reports the peak: a child of this process would count this process's memory as its own."""
    report = folder / "peak"
    began = time.monotonic()
    output = must(["time", "-f", "%M", "-o", report, *command], " ".join(map(str, command[:3])), PATIENCE_SECONDS)
    return Timed(time.monotonic() - began, int(report.read_text()) * 1024 / 1e6, output)


def orrery(cluster: DevCluster, *words: object) -> Timed:
    return timed(cluster.folder, cluster.orrery, *words, "--config", cluster.config, "--timeout", 600)


def clients(cluster: DevCluster, seconds: float, rate: float) -> dict[str, dict[str, float]]:
    result = json.loads(orrery(cluster, "bench", "mixed", "--clients", CLIENTS, "--keys", 1000, "--seconds", seconds,
                               "--warmup", WARMUP_SECONDS, "--rate", rate, "-o", "json").output)
    if result["errors"]:
        raise Failure(f"{result['errors']} requests of the clients failed")
    return {kind: result[kind] for kind in ("put", "get")}


def latencies(cluster: DevCluster, folder: pathlib.Path, size: int, seconds: float) -> dict[str, float]:
    """Clients' p99 at one offered rate, as medians of alternating rounds. The backup is slow enough to outlast a round."""
    offered = round(OFFERED_SHARE * sum(kind["per_second"] for kind in clients(cluster, seconds, 0).values()))
    limit = min(LIMITED_BYTES_PER_SECOND, int(size / (2 * (WARMUP_SECONDS + seconds) + 3)))
    runs: dict[str, list[dict[str, dict[str, float]]]] = {"alone": [], "beside": []}
    while len(runs["beside"]) < LATENCY_ROUNDS:
        alone = clients(cluster, seconds, offered)
        backup = start([cluster.orrery, "backup", "create", fresh_folder(folder / "limited"), "--config", cluster.config,
                        "--rate", limit], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        beside = clients(cluster, seconds, offered)
        ended = backup.poll()
        stop(backup)
        if ended is None:
            runs["alone"].append(alone)
            runs["beside"].append(beside)
        elif ended == 0:
            limit //= 2
        else:
            raise Failure(f"the rate-limited backup failed with exit code {ended}")
    return {"offered_per_second": offered, "backup_bytes_per_second": limit,
            **{f"{kind}_p99_us_{name}": statistics.median(run[kind]["p99_us"] for run in rounds)
               for name, rounds in runs.items() for kind in ("put", "get")}}


def backup_and_restore(arguments: argparse.Namespace) -> None:
    for tool in ("zstd", "time"):
        if not shutil.which(tool):
            raise Failure(f"{tool} is not installed: see ci/packages-bench.txt")
    section("building")
    build("release", "orrery")
    folder = fresh_folder(BUILD / "bench" / "backup")
    records, location, archive = folder / "records.txt", folder / "backups", folder / "records.tar.zst"
    size = int(arguments.megabytes * 1e6)
    section(f"{arguments.megabytes:g} MB of records, three stores, {CPUS} CPUs for clients and servers")
    write_records(records, size)
    runs: dict[str, Timed] = {}
    with new_cluster("backup/cluster") as cluster:
        runs["kv load"] = orrery(cluster, "kv", "load", records)
        loaded = orrery(cluster, "kv", "checksum").output
        must(["sync", records], "sync")
        runs["tar | zstd"] = timed(folder, "bash", "-c", 'set -o pipefail; tar -C "$1" -c "$2" | zstd -q -o "$3" && sync "$3"',
                                   "bash", folder, records.name, archive)
        runs["backup"] = orrery(cluster, "backup", "create", location, "-o", "json")
        p99 = latencies(cluster, folder, size, arguments.seconds)
    for name, words in (("restore", ["restore", location]),
                        ("kv load --ingest", ["kv", "load", "--ingest", records, "--temp-dir", folder])):
        with new_cluster("backup/cluster") as cluster:
            runs[name] = orrery(cluster, *words)
            if orrery(cluster, "kv", "checksum").output != loaded:
                raise Failure(f"{name} has left other data than kv load")

    ratios = {
        "backup rate, against tar | zstd": runs["tar | zstd"].seconds / runs["backup"].seconds,
        "backup size, against tar | zstd": json.loads(runs["backup"].output)["stored_bytes"] / archive.stat().st_size,
        "restore rate, against kv load": runs["kv load"].seconds / runs["restore"].seconds,
        "kv load --ingest rate, against kv load": runs["kv load"].seconds / runs["kv load --ingest"].seconds,
        **{f"p99 of {kind}s beside a limited backup, against none": p99[f"{kind}_p99_us_beside"] / p99[f"{kind}_p99_us_alone"]
           for kind in ("put", "get")}}
    say(table(["command", "seconds", "MB/s of the input", "peak RSS, MB"],
              [[name, f"{run.seconds:.2f}", f"{size / 1e6 / run.seconds:.1f}", f"{run.peak_mb:.0f}"]
               for name, run in runs.items()]))
    say(f"\nclients offer {p99['offered_per_second']:.0f} operations a second; "
        f"the limited backup reads {p99['backup_bytes_per_second'] / 2**20:.1f} MiB a second\n")
    say(table(["ratio", ""], [[name, f"{ratio:.2f}x"] for name, ratio in ratios.items()]))
    write_result("backup", {"command": f"ci/bench backup --megabytes {arguments.megabytes:g} --seconds {arguments.seconds:g}",
                            "ratios": ratios, "clients": p99,
                            "runs": {name: {"seconds": run.seconds, "peak_mb": run.peak_mb} for name, run in runs.items()}})
    shutil.rmtree(folder)
