"""Part of ci/bench: what it costs to merge a large campaign, and to keep a year of nights.

Running so many seeds would take days. So a few real results and capsules are copied under other seeds and signatures, and
the real `orrery-sim merge` reads them.
"""

import argparse
import json
import os
import pathlib
import shutil
import subprocess
import time
from typing import Any

import pinned
from common import (
    BUILD,
    CPUS,
    ROOT,
    Failure,
    build,
    capture,
    fresh_folder,
    must,
    program,
    say,
    section,
    start,
    stop,
    write_result,
)

SHARDS, SEEDS, NIGHTS = 64, 100_000, 365
SCENARIOS = 30
# A new failure every fourth night. It lasts for a week, except that every tenth is never fixed; every other one is shrunk.
NIGHTS_BETWEEN_FAILURES, NIGHTS_UNTIL_FIX = 4, 7
SAFETY = 10


class Samples:
    """Real output of the simulator, from which shards are made."""

    def __init__(self, folder: pathlib.Path) -> None:
        simulator, scenarios = program("orrery-sim"), ["--scenarios-dir", ROOT / "workloads" / "scenarios"]
        must([simulator, "campaign", *scenarios, "--scenarios", "dense", "--seeds", 4, "--canary-seeds", 0, "--out", folder],
             "a campaign", timeout=900)
        self.record = json.loads((folder / "shard.json").read_text())
        self.results = [json.loads(line) for line in (folder / "results.jsonl").read_text().splitlines()]
        capture([simulator, "run", *scenarios, "--scenario", "canary", "--seed", 7, "--capsule", folder / "whole"], timeout=900)
        self.whole = (folder / "whole").read_text()
        self.shrunk = max((ROOT / "faults" / "regressions").glob("*.capsule"), key=lambda path: path.stat().st_size).read_text()
        self.scenarios = [f"scenario{number}" for number in range(SCENARIOS)]
        # Without the keys that differ, and without its opening brace.
        self.tails = [json.dumps({key: value for key, value in result.items() if key not in ("scenario", "seed")},
                                 separators=(",", ":"))[1:] for result in self.results]

    def passing_lines(self, first_seed: int, count: int) -> list[str]:
        return [f'{{"scenario":"{self.scenarios[number % SCENARIOS]}","seed":{first_seed + number // SCENARIOS},'
                f'{self.tails[number // SCENARIOS % len(self.tails)]}' for number in range(count)]

    def write_shard(self, folder: pathlib.Path, lines: list[str], campaign: dict[str, Any], **fields: Any) -> None:
        setup = self.record["campaign"] | {"scenarios": self.scenarios, "seeds": 0} | campaign
        (folder / "results.jsonl").write_text("\n".join(lines) + "\n")
        (folder / "shard.json").write_text(json.dumps(self.record | {"campaign": setup, "result_lines": len(lines)} | fields))


def merge(shards: pathlib.Path, history: pathlib.Path, *more: object) -> dict[str, float]:
    began = time.monotonic()
    process = start([program("orrery-sim"), "merge", shards, "--history", history, "--new-history", *more],
                    stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    stop(process)
    if process.returncode not in (0, SAFETY):
        raise Failure(f"orrery-sim merge: exit {process.returncode}")
    return {"seconds": time.monotonic() - began, "cpu_seconds": usage.ru_utime + usage.ru_stime,
            "peak_mib": usage.ru_maxrss / 1024}


def megabytes_in(folder: pathlib.Path) -> float:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 1e6


def large_merge(samples: Samples, folder: pathlib.Path, seeds: int) -> dict[str, float]:
    for index in range(SHARDS):
        lines = samples.passing_lines(1 + index * 10**9, (seeds + index) // SHARDS)
        samples.write_shard(fresh_folder(folder / "shards" / str(index)), lines, {"shards": SHARDS}, index=index)
    figures = merge(folder / "shards", folder / "history", "--out", folder / "report")
    [night] = json.loads((folder / "history" / "ledger.json").read_text())["nights"]
    if night["seeds"] != seeds:
        raise Failure(f"the merge counted {night['seeds']} of {seeds} seeds")
    figures |= {"seeds": seeds, "input_megabytes": megabytes_in(folder / "shards")}
    shutil.rmtree(folder)
    return figures


def write_night(samples: Samples, shard: pathlib.Path, history: pathlib.Path, night: int) -> None:
    first_seed = 1 + night * 1000
    lines = samples.passing_lines(first_seed, SCENARIOS * len(samples.tails))
    present = {f"safety/planted-{bug}": bug for bug in range(night // NIGHTS_BETWEEN_FAILURES + 1)
               if bug % 10 == 0 or night < bug * NIGHTS_BETWEEN_FAILURES + NIGHTS_UNTIL_FIX}
    shrunk = []
    for signature, bug in present.items():
        seeds = [first_seed + 100 + 3 * bug + number for number in range(1 + (night + bug) % 3)]
        run = {"scenario": samples.scenarios[bug % SCENARIOS], "seed": seeds[0]}
        story = "".join(f"{line}. A store of the planted failure {bug} did something at this point.\n" for line in range(30))
        lines += [json.dumps(samples.results[0] | run | {"seed": seed, "exit_code": SAFETY, "outcome": "planted",
                                                          "signature": signature, "words": story}) for seed in seeds]
        stem = f"{run['scenario']}-{run['seed']}"
        if bug % 2:
            (shard / f"{stem}.whole.capsule").write_text(samples.whole)
        else:
            (shard / f"{stem}.capsule").write_text(samples.shrunk)
            shrunk.append(run | {"kinds": ["kill", "put"], "hint": "anywhere", "story": story})
    replays = []
    for failure in json.loads((history / "failures.json").read_text())["failures"] if night else []:
        fails = failure["signature"] in present
        replays += [{"signature": failure["signature"], "example": example["name"], "outcome": "failed" if fails else "passed",
                     "passes": 0 if fails else 21, "shown": failure["signature"] if fails else "",
                     "exit_code": SAFETY if fails else 0, "words": f"orrery-sim replay {example['capsule']}" if fails else ""}
                    for example in failure["examples"] if failure["state"] != "gone"]
    date = time.strftime("%Y-%m-%d", time.gmtime(time.time() + (night - NIGHTS) * 86400))
    commit = f"{(night + 1) * 0x9E3779B97F4B % 16**12:012x}"
    samples.write_shard(shard, lines, {"run": f"night-{night}", "label": f"{date} {commit}", "first_seed": first_seed},
                        shrunk=shrunk, replays=replays)


def long_history(samples: Samples, folder: pathlib.Path, nights: int) -> dict[str, float]:
    history = folder / "history"
    for night in range(nights):
        write_night(samples, fresh_folder(folder / "shard"), history, night)
        last = merge(folder / "shard", history)
    figures = {"nights": nights, "failures": len(json.loads((history / "failures.json").read_text())["failures"]),
               "megabytes": megabytes_in(history), "page_megabytes": (history / "index.html").stat().st_size / 1e6,
               "last_merge_cpu_seconds": last["cpu_seconds"]}
    if shutil.which("chromedriver") is None:
        say("the page is not opened: that needs Chromium, which `ci/deps outside` installs")
        return figures
    command = [pinned.python("selenium"), "-B", ROOT / "tests" / "browser" / "time_paint.py", history / "index.html", "--static"]
    return figures | {"page_seconds": float(must(command, "time_paint.py", timeout=300))}


def merge_and_history(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery-sim")
    folder = fresh_folder(BUILD / "bench" / "campaign")
    samples = Samples(folder / "samples")
    share = min(arguments.seconds / 5, 1) ** 2
    section(f"merging {SHARDS} shards, {CPUS} CPUs")
    merged = large_merge(samples, folder / "large", round(SEEDS * share))
    say("{seeds} seeds in {input_megabytes:.0f} MB: {seconds:.1f} s, {cpu_seconds:.1f} CPU s, {peak_mib:.0f} MiB"
        .format(**merged))
    section("a history")
    kept = long_history(samples, folder / "year", round(NIGHTS * share))
    say("{nights} nights with {failures} failures: {megabytes:.1f} MB; the last merge took {last_merge_cpu_seconds:.1f} CPU s"
        .format(**kept))
    if "page_seconds" in kept:
        say("its page of {page_megabytes:.1f} MB is loaded and painted after {page_seconds:.2f} s".format(**kept))
    write_result("campaign", {"command": f"ci/bench campaign --seconds {arguments.seconds:g}",
                              "medians": {"merge": merged, "history": kept}})
