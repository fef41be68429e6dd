"""A part of ci/bench: gets from the disk, with ten times as much data as the block cache holds."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import threading
from collections.abc import Iterator

from clusters import StoreProcesses
from common import BUILD, build, fresh_folder, must, program, say, section, table, write_result

CACHE_BYTES = 32 << 20
VALUE_BYTES = 1000
KEYS = 10 * CACHE_BYTES // VALUE_BYTES
CLIENTS = (1, 8, 64)
EVICTION_PAUSE_SECONDS = 0.05


@contextlib.contextmanager
def without_page_cache(folder: pathlib.Path) -> Iterator[None]:
    """Keeps evicting the tables from the kernel's cache, which would otherwise hold them all."""
    done = threading.Event()

    def evict() -> None:
        while not done.wait(EVICTION_PAUSE_SECONDS):
            for path in folder.rglob("*.sst"):
                with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    thread = threading.Thread(target=evict)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def measure(orrery: pathlib.Path, seconds: float) -> dict[int, dict[str, float]]:
    folder = fresh_folder(BUILD / "bench" / "cold")
    cluster = StoreProcesses(folder, orrery, 1, f"[placement]\nreplicas = 1\n[storage]\nblock_cache_bytes = {CACHE_BYTES}\n")
    config = ["--config", str(cluster.config), "--timeout", "120"]
    cluster.start(1, "--new")
    try:
        must([orrery, "ctl", "init", *config], "ctl init", timeout=150)
        records = "".join(f"bench/{key:08}\t{os.urandom(VALUE_BYTES // 2).hex()}\n" for key in range(KEYS))
        subprocess.run([orrery, "kv", "load", "--format", "tsv", *config, "-"], input=records, text=True, capture_output=True,
                       timeout=600, check=True)
        must([orrery, "ctl", "compact", *config], "ctl compact", timeout=600)
        figures = {}
        with without_page_cache(folder):
            for clients in CLIENTS:
                output = must([orrery, "bench", "get", *config, "--clients", clients, "--keys", KEYS, "--seconds", seconds,
                               "-o", "json"], "orrery bench get", timeout=seconds + 150)
                figures[clients] = {name: json.loads(output)["get"][name] for name in ("per_second", "p99_us")}
        return figures
    finally:
        cluster.stop(1, kill=True)
        shutil.rmtree(folder, ignore_errors=True)


def cold_reads(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    section(f"one store, {KEYS} values of {VALUE_BYTES} bytes, a block cache of {CACHE_BYTES >> 20} MiB")
    figures = measure(program("orrery"), arguments.seconds)
    say(table(["clients", "gets a second", "against one client", "p99 us"],
              [[clients, f"{row['per_second']:.0f}", f"{row['per_second'] / figures[1]['per_second']:.1f}x", row["p99_us"]]
               for clients, row in figures.items()]))
    write_result("cold", {"command": f"ci/bench cold --seconds {arguments.seconds:g}", "figures": figures})
