"""A part of ci/bench: what three stores write, and how much more disk they need, to give a quarter of their data to a fourth."""

import argparse
import base64
import pathlib
import random
import time
from collections.abc import Callable

from clusters import StoreProcesses
from common import BUILD, Failure, build, fresh_folder, say, section, table, write_result

VALUE_BYTES = 1000
OLD_STORES = (1, 2, 3)
NEW_STORE = 4
QUIET_BYTES = 5_000_000
PATIENCE_SECONDS = 1800


def written_bytes(cluster: StoreProcesses, store: int) -> int:
    """To files: sockets are written by other calls."""
    return int(pathlib.Path(f"/proc/{cluster.pid(store)}/io").read_text().split("wchar:")[1].split()[0])


def await_quiet(cluster: StoreProcesses, seconds: float, sample: Callable[[], None] = lambda: None) -> None:
    """Until the stores have written next to nothing for so long."""
    began = since = time.monotonic()
    mark = 0
    while time.monotonic() < since + seconds:
        if time.monotonic() > began + PATIENCE_SECONDS:
            raise Failure("the stores do not stop writing")
        sample()
        if (total := sum(written_bytes(cluster, store) for store in cluster.processes)) > mark + QUIET_BYTES:
            mark, since = total, time.monotonic()
        time.sleep(0.25)


def load(cluster: StoreProcesses, megabytes: int) -> None:
    draw = random.Random(1)
    records = cluster.folder / "records.tsv"
    with records.open("wb") as out:
        for number in range(megabytes * 10**6 // VALUE_BYTES):
            out.write(b"k%09d\t%s\n" % (number, base64.b64encode(draw.randbytes(VALUE_BYTES * 3 // 4))))
    cluster.run("kv", "load", "--ingest", "--format", "tsv", records, timeout=PATIENCE_SECONDS)
    records.unlink()


def add_a_store(arguments: argparse.Namespace) -> None:
    section("building")
    orrery = build("release", "orrery") / "orrery"
    megabytes = max(1, int(arguments.megabytes * min(1, arguments.seconds / 5)))
    quiet_seconds = 15 * arguments.seconds  # By default longer than storage.reclaim_after_ms.
    section(f"{megabytes} MB of {VALUE_BYTES}-byte values, default settings")
    with StoreProcesses(fresh_folder(BUILD / "bench" / "rebalance"), orrery, NEW_STORE, services=()) as cluster:
        new = cluster.tables.pop(NEW_STORE)
        cluster.stores.remove(NEW_STORE)
        cluster.write_config()
        load(cluster.found(), megabytes)
        await_quiet(cluster, quiet_seconds)
        written = {store: written_bytes(cluster, store) for store in OLD_STORES}
        before = {store: cluster.used_bytes(store) for store in OLD_STORES}
        peak = dict(before)
        cluster.start(NEW_STORE, "--new", "--address", new["address"], "--data-dir", new["data_dir"])
        await_quiet(cluster, quiet_seconds,
                    lambda: peak.update({store: max(peak[store], cluster.used_bytes(store)) for store in peak}))
        rows = [[store, *(size // 10**6 for size in (written_bytes(cluster, store) - written[store], before[store], peak[store],
                                                     cluster.used_bytes(store)))] for store in OLD_STORES]
        moved = cluster.used_bytes(NEW_STORE) // 10**6
    header = ["store", "MB written", "MB on disk before", "at most", "after"]
    say(table(header, rows) + f"\nthe new store has {moved} MB")
    write_result("rebalance", {"command": f"ci/bench rebalance --megabytes {arguments.megabytes} --seconds {arguments.seconds:g}",
                               "moved_mb": moved, "stores": [dict(zip(header, row, strict=True)) for row in rows]})
