"""ci/size: a real cluster with much data, and one with a tenth of it. Small steps may cost at most twice as much in the first.

Three stores have the default settings and a memory limit of 1 GiB. They hold raw rows of 1 kB and Redis strings of 100 bytes.
Under a steady load they go through a kill and restart, an outage, a feed that is behind, a split, INFO, an added and a removed
store, full and incremental backups, deleted keyspaces and restores. All data, the feed's events and the replicas are compared.
Memory must stay within the limit, and the space of removed data must return within five minutes. nightly/size_verdict.py has
the rules. At its peak a run takes about one and a half times its size. The logs stay in build/size, and the data is deleted.
"""

import argparse
import contextlib
import pathlib
import shutil
import threading
import time

from common import BUILD, Failure, build, fresh_folder, run_main, say, section, write_result
from nightly.size_meter import MB, file_bytes
from nightly.size_run import SizeRun, Waits, make_cluster
from nightly.size_verdict import Figures, complaints, figure_table

GB = 1000 * MB
FULL_BYTES = 30 * GB
BYTES_MIN = 10 * MB
PEAK_FACTOR = 1.5  # A backup adds a third, and journals and compactions add the rest.
PROGRESS_SECONDS = 30


def choose_size(gigabytes: float | None, free_bytes: int) -> int:
    """The bytes that all stores of the full run hold together."""
    size = min(FULL_BYTES, free_bytes / 2) if gigabytes is None else gigabytes * GB
    if not BYTES_MIN <= size <= free_bytes / PEAK_FACTOR:
        raise Failure(f"with {free_bytes / GB:.1f} GB free, the size must be between {BYTES_MIN / GB} and "
                      f"{free_bytes / PEAK_FACTOR / GB:.2f} GB")
    return int(size)


def report_progress(run: SizeRun, folder: pathlib.Path, done: threading.Event) -> None:
    while not done.wait(PROGRESS_SECONDS):
        megabytes = file_bytes(folder) / MB
        run.meter.note_peak("on disk at most: MB", megabytes)
        say(f"{run.step}: {megabytes:,.0f} MB on disk")


def run_size(folder: pathlib.Path, program: pathlib.Path, size: int, waits: Waits, seed: int, figures: Figures) -> None:
    began, done = time.monotonic(), threading.Event()
    try:
        with make_cluster(folder, program) as cluster:
            run = SizeRun(cluster, waits, figures)
            threading.Thread(target=report_progress, args=(run, folder, done), daemon=True).start()
            run.run(size, seed)
            run.meter.note_peak("on disk at most: MB", file_bytes(folder) / MB)
    finally:
        done.set()
        figures["minutes"] = (time.monotonic() - began) / 60
        for data in filter(pathlib.Path.is_dir, folder.iterdir()):
            with contextlib.suppress(OSError):
                shutil.rmtree(data)


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/size", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--gigabytes", type=float, help="on all stores together (default: 30, or half of the free space if less)")
    parser.add_argument("--once", action="store_true", help="leave out the run at a tenth of the size, and so all comparisons")
    parser.add_argument("--outage-seconds", type=int, default=60, help="also the time between two backups (default 60)")
    parser.add_argument("--feed-seconds", type=int, default=300, help="how far the feed falls behind (default 300)")
    parser.add_argument("--program", type=pathlib.Path, help="the orrery to run (default: that of the release build)")
    parser.add_argument("--seed", type=int, default=1, help="of the data (default 1)")
    arguments = parser.parse_args()
    waits = Waits(arguments.outage_seconds, arguments.feed_seconds)
    if not 1 <= min(waits) <= max(waits) <= 600:
        raise Failure("--outage-seconds and --feed-seconds must be between 1 and 600")
    program = (arguments.program or pathlib.Path(build("release", "orrery")) / "orrery").resolve()
    folder = fresh_folder(BUILD / "size")
    size = choose_size(arguments.gigabytes, shutil.disk_usage(folder).free)
    sizes = {"full": size} if arguments.once else {"tenth": size // 10, "full": size}
    runs: dict[str, Figures] = {}
    try:
        for name, size_bytes in sizes.items():
            section(f"the {name} run: {size_bytes / GB:.2f} GB")
            run_size(folder / name, program, size_bytes, waits, arguments.seed, runs.setdefault(name, {}))
            if name == "tenth":
                say(figure_table(runs))
    finally:
        say(figure_table(runs))
    found = complaints(runs)
    write_result("size", {"bytes": sizes, "seconds": waits._asdict(), "runs": runs, "complaints": found})
    if found:
        raise Failure("\n  ".join([f"{len(found)} figures are wrong:", *found]))
    say(f"size passed: {size / GB:.2f} GB" + (", without comparisons" if arguments.once else " and a tenth of that"))


if __name__ == "__main__":
    run_main("ci/size", main)
