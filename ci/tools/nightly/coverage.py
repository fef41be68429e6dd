"""ci/coverage: line and branch coverage of every product folder by simulation alone.

Builds orrery-sim with coverage, runs --seeds seeds of all ordinary scenarios in turn, and prints a table per file and per
folder. One seed in twenty runs with trace and debug log. Shows whether raft/region, kv, txn and pd reach their goal of 90 %.
Fails when a seed fails, or when raft/core, raft/region, storage and runtime/rpc together are below --threshold.
Writes build/results/coverage/COMMIT.json, and the conditions with an outcome that no seed took to branches.txt beside it.
"""

import argparse
import concurrent.futures
import json
import math
import sys
import time

import pinned
from nightly import branch_coverage
from common import (BUILD, CPUS, EXIT_CODES, ROOT, Failure, build, capture, run_main, say, scenario_names, section, simulate,
                    table, write_result)

LOOKED_AT = 20  # One seed in so many is traced.
NOT_PRODUCT = ("bench", "build", "ci", "cmake", "docs", "examples", "faults", "sim", "tests", "workloads")
# Reported apart from their parent folders.
APART = ("api/protocol", "client/backup", "raft/core", "raft/kv", "raft/region", "runtime/real", "runtime/rpc", "server/offline",
         "server/redis")
GATED = ("raft/core", "raft/region", "storage", "runtime/rpc")
GOAL_PERCENT = 90
GOAL_FOLDERS = ("raft/region", "raft/kv", "txn", "pd")
LEFT_OUT = [r".*_(test|fuzz|bench)\.cc", r".*_fixture\.(cc|h)", r".*/testing/.*", r".*/test_.*", r".*/fuzz/.*",
            r".*/fake_network\.h", r"raft/core/(explorer|model|scripts)/.*", r"raft/models/.*",
            # No store runs these: the oracle of the model's tests (simulation has its own), and the canonical form of a
            # peer's state, by which the explorer compares.
            r"raft/core/oracles\.(cc|h)", r"raft/core/canonical\.cc"]


def product_folders():
    """Every top folder with C++ in it, so that a new one is reported without being listed here."""
    return sorted(path.name for path in ROOT.iterdir()
                  if path.is_dir() and path.name not in NOT_PRODUCT and path.name[0] != "." and any(path.rglob("*.cc")))


def run_seeds(simulator, scenarios, seeds, jobs, seconds=math.inf, first_seed=1):
    """Returns (seeds run, complaints). Each scenario gets its first seed however late it is."""
    ends = time.monotonic() + seconds

    def run(number):
        seed = first_seed + number - 1
        if number > len(scenarios) and time.monotonic() >= ends:
            return None
        scenario = scenarios[number % len(scenarios)]
        more = ["--trace", "/dev/null", "--debug"] if number % LOOKED_AT == 0 else []
        return scenario, seed, simulate(simulator, scenario, seed, more=more, timeout=900)

    count, complaints = 0, []
    next_line = time.monotonic() + 15
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for scenario, seed, (code, report) in filter(None, pool.map(run, range(1, seeds + 1))):
            count += 1
            if code != 0:
                complaints.append(f"{scenario} seed {seed}: {EXIT_CODES.get(code, code)}: {report['outcome']}")
                say(f"FAILED {complaints[-1]}")
            if time.monotonic() > next_line:
                next_line = time.monotonic() + 15
                say(f"{count} of {seeds} seeds")
    return count, complaints


def measure(out, full):
    """Returns the summary's files. `full` receives the report by line."""
    filters = [word for folder in product_folders() for word in ("--filter", f"{folder}/")]
    excludes = [word for pattern in LEFT_OUT for word in ("--exclude", pattern)]
    # Our sources have paths from the root, so --relative-only spares gcov the system's headers.
    done = capture([pinned.program("gcovr"), "--root", ROOT, "--gcov-executable", "gcov --relative-only", *filters, *excludes,
                    "--merge-lines", "--exclude-unreachable-branches", "--gcov-ignore-parse-errors", "-j", CPUS,
                    "--json-summary", out, "--json", full, BUILD / "coverage"], timeout=1800)
    # gcovr only warns when it drops an object whose sources it cannot find.
    if done.exit_code != 0 or "could not infer a working directory" in done.errors:
        raise Failure(f"gcovr: exit {done.exit_code}: {done.errors.strip()[-1000:]}")
    return json.loads(out.read_text())["files"]


def folder_of(name):
    return next((folder for folder in APART if name.startswith(folder + "/")), name.split("/")[0])


def percent(covered, total):
    return 100.0 * covered / total if total else 0.0


def summarise(files, folders):
    """By folder: [covered, lines]. Both are 0 for a folder of which the simulator's build compiles nothing."""
    sums = {folder: [0, 0] for folder in [*folders, *APART] if folder != "raft"}  # All of raft/ is reported apart.
    for entry in files:
        pair = sums.setdefault(folder_of(entry["filename"]), [0, 0])
        pair[0] += entry["line_covered"]
        pair[1] += entry["line_total"]
    return dict(sorted(sums.items()))


def summarise_branches(files, folders):
    """By folder: [taken, outcomes]; and a line of text for each condition with an outcome that was never taken."""
    sums, missed = {folder: [0, 0] for folder in folders}, []
    for entry in sorted(files, key=lambda entry: entry["file"]):
        pair = sums.setdefault(folder_of(entry["file"]), [0, 0])
        for one in branch_coverage.decisions(entry, (ROOT / entry["file"]).read_text(encoding="utf-8")):
            pair[0] += one.taken
            pair[1] += one.outcomes
            if one.taken < one.outcomes:
                missed.append(f"{entry['file']}:{one.line}: {one.taken} of {one.outcomes}: {one.code}\n")
    return sums, missed


def goal_words(folder, covered, total):
    if folder in GOAL_FOLDERS:
        return f"{GOAL_PERCENT} %: " + ("reached" if percent(covered, total) >= GOAL_PERCENT else "MISSED")
    return "" if total else "not in the simulator"


def judge(sums, threshold, seeds, complaints):
    """The last line, and the exit code."""
    if unseen := [folder for folder in sorted({*GATED, *GOAL_FOLDERS}) if not sums.get(folder, [0, 0])[1]]:
        raise Failure("gcovr saw no lines of " + ", ".join(unseen))
    gated = percent(*(sum(sums[folder][i] for folder in GATED) for i in (0, 1)))
    goals = ", ".join(f"{folder} {percent(*sums[folder]):.1f}" + (" (MISSED)" if percent(*sums[folder]) < GOAL_PERCENT else "")
                      for folder in GOAL_FOLDERS)
    words = (f"{seeds} seeds; goal {GOAL_PERCENT} %: {goals}; {' + '.join(GATED)}: {gated:.1f} %, threshold {threshold:g} %"
             + ("" if gated >= threshold else ": NOT reached") + (f"; {len(complaints)} seeds failed" if complaints else ""))
    return words, 0 if gated >= threshold and not complaints else 1


def main():
    parser = argparse.ArgumentParser(prog="ci/coverage", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seeds", type=int, default=200, help="of all scenarios together (default 200)")
    parser.add_argument("--first-seed", type=int, default=1, help="default 1")
    parser.add_argument("--minutes", type=float, default=math.inf, help="begin no further seed after this")
    parser.add_argument("--scenarios", default=",".join(scenario_names()), help="in turn; one may stand twice (default: all)")
    parser.add_argument("--jobs", type=int, default=CPUS, help="seeds at a time")
    parser.add_argument("--threshold", type=float, default=90.0, help="percent of lines (default 90)")
    arguments = parser.parse_args()

    section("building with coverage")
    folder = build("coverage", "orrery-sim")
    for old in folder.rglob("*.gcda"):
        old.unlink()
    section(f"{arguments.seeds} seeds of {arguments.scenarios}")
    seeds, complaints = run_seeds(folder / "orrery-sim", arguments.scenarios.split(","), arguments.seeds, arguments.jobs,
                                  arguments.minutes * 60, arguments.first_seed)
    section("lines")
    files = [entry for entry in measure(folder / "coverage.json", folder / "lines.json") if entry["line_total"]]
    rows = [[f"{percent(e['line_covered'], e['line_total']):.1f}", e["line_covered"], e["line_total"], e["filename"]]
            for e in sorted(files, key=lambda e: percent(e["line_covered"], e["line_total"]))]
    say(table(["percent", "covered", "lines", "file"], rows))
    sums = summarise(files, product_folders())
    branches, missed = summarise_branches(json.loads((folder / "lines.json").read_text())["files"], sums)
    all_branches = [sum(pair[i] for pair in branches.values()) for i in (0, 1)]

    def cells(pair):
        return [f"{percent(*pair):.1f}" if pair[1] else "-", *pair]

    say()
    say(table(["percent", "covered", "lines", "percent", "taken", "branches", "folder", "goal"],
              [[*cells(pair), *cells(branches[name]), name, goal_words(name, *pair)] for name, pair in sums.items()]))
    words, code = judge(sums, arguments.threshold, seeds, complaints)
    path = write_result("coverage", {
        "command": f"ci/coverage --seeds {seeds} --first-seed {arguments.first_seed} --scenarios {arguments.scenarios}",
        "failed_seeds": complaints, "branches": branches,
        "percent": round(percent(*(sum(sums[name][i] for name in GATED) for i in (0, 1))), 2),
        "folders": {name: round(percent(*pair), 2) for name, pair in sums.items()}})
    path.with_name("branches.txt").write_text("".join(missed), encoding="utf-8")
    say(f"{words}; branches: {percent(*all_branches):.1f} % of {all_branches[1]}")
    return code


if __name__ == "__main__":
    sys.exit(run_main("ci/coverage", main))
