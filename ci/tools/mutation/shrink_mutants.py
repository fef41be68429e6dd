"""ci/shrink-mutants: how small the failures of planted bugs become, and whether campaigns group them rightly.

For each mutant that ci/mutants has caught on this tree: its cheapest detections (--detections each) are shrunk, every candidate against
the clean build too, for --cpu-minutes of CPU time at most. Writes the small capsules to build/mutants/small/TREE/ and
build/results/shrinking/COMMIT.json; what is there already is not shrunk again.

Grouping is judged over all pairs of shrunk failures: a campaign puts two into one group if signature and hint at the cause
are equal (CauseHint of faults/capsule/cause_hint.h); they belong together if they come of one mutant, or of two that
faults/mutants/README.md declares indistinguishable.

--goal measures ten fixed transaction and region mutants instead, which it builds and hunts itself: see docs/internals/shrinker.md.
"""

import argparse
import concurrent.futures
import itertools
import json
import math
import re
import statistics
import sys
import time
import tomllib

from mutation import mutants
from replay import regressions
from common import CPUS, ROOT, Failure, build, capture, fresh_folder, run_main, say, section, table, write_result

SUMMARY = re.compile(r"^(\d+) faults? \(of (\d+)\), (\d+) operations? \(of (\d+)\), (\d+) bytes, (\d+) runs in (\d+) s, "
                     r"(\d+) CPU s(; out of time)?", re.MULTILINE)
# Five transaction and five region mutants. Of these, GOAL_MET_MIN must shrink to GOAL_FAULTS and GOAL_OPERATIONS in time.
GOAL_MUTANTS = ("79-repeat-forgets-commit", "80-reads-not-noted", "84-lost-lock-forgiven", "90-blind-retry", "106-rollback-over-commit",
                "69-child-forgets-writes", "100-children-of-old-members", "102-border-parts-versions", "199-absorb-after-majority",
                "219-split-applied-with-others")
GOAL_FAULTS, GOAL_OPERATIONS, GOAL_MET_MIN = 5, 50, 8
# Those of the commit in which the bugs are planted.
GOAL_SCENARIOS = mutants.TREE.path / "workloads" / "scenarios"


def declared_alike():
    """Sets of mutants that nobody could tell apart by their failures."""
    text = (mutants.FOLDER / "README.md").read_text()
    section_text = text.split("\n## Indistinguishable\n", 1)[1].split("\n## ", 1)[0]
    return [set(re.findall(r"\b\d+-[\w-]+", line)) for line in section_text.splitlines() if line.startswith("* ")]


def shrink(mutant, found, tree_hash, minutes, goal_shrinker=None):
    """A row about one failure. `goal_shrinker`: the orrery-sim that shrinks instead of the mutant's own, and stops at the goal."""
    row = {"mutant": mutant.name, "scenario": found["scenario"], "seed": found["seed"], "signature": found["signature"]}
    folder = mutants.WORK / "small" / tree_hash / mutant.hash
    if goal_shrinker:
        folder = fresh_folder(mutants.WORK / "goal" / mutant.name)  # Candidates known from an earlier start would cost no time.
    folder.mkdir(parents=True, exist_ok=True)
    capsule = folder / f"{found['scenario']}-{found['seed']}.toml"
    kept = capsule.with_suffix(".json")
    if kept.exists():
        return json.loads(kept.read_text())
    program = mutants.simulator_of(tree_hash, mutant.hash)
    command = [program, "shrink", "--scenarios-dir", ROOT / "workloads" / "scenarios"]
    if goal_shrinker:
        command = [goal_shrinker, "shrink", "--scenarios-dir", GOAL_SCENARIOS, "--program", program,
                   "--target-faults", GOAL_FAULTS, "--target-operations", GOAL_OPERATIONS]
    done = capture([*command, "--scenario", found["scenario"], "--seed", found["seed"], "--clean", mutants.simulator_of(tree_hash, "clean"),
                    "--cpu-minutes", minutes, "--jobs", 1, "--out", capsule], timeout=minutes * 600 + 600)
    summary = SUMMARY.search(done.output)
    if done.exit_code != 0 or summary is None:
        words = (done.errors.strip() or done.output.strip() or "no words").splitlines()[-1]
        return {**row, "error": f"exit {done.exit_code}: {words}"}
    faults, faults_before, operations, operations_before, size, runs, wall, cpu = map(int, summary.groups()[:8])
    parsed = tomllib.loads(capsule.read_text())
    try:
        again = regressions.replay(program, capsule)  # In a fresh process.
    except Failure as failure:
        return {**row, "error": str(failure)}
    row.update(faults=faults, faults_before=faults_before, operations=operations, operations_before=operations_before,
               bytes=size, runs=runs, wall_seconds=wall, cpu_seconds=cpu, complete=summary.group(9) is None,
               signature=parsed["expected"]["signature"])
    row.update(kinds=again["kinds"], cause_hint=again["cause_hint"], reproduces=again.get("signature") == row["signature"])
    kept.write_text(json.dumps(row))
    return row


def grouping(rows):
    """Precision and recall over pairs."""
    alike = declared_alike()

    def together(a, b):
        return a["mutant"] == b["mutant"] or any({a["mutant"], b["mutant"]} <= one for one in alike)

    def grouped(a, b):
        return (a["signature"], a["cause_hint"]) == (b["signature"], b["cause_hint"])

    pairs = [(together(a, b), grouped(a, b)) for a, b in itertools.combinations(rows, 2)]
    both = sum(1 for truth, said in pairs if truth and said)
    said = sum(1 for _, said in pairs if said)
    true = sum(1 for truth, _ in pairs if truth)
    return {"failures": len(rows), "pairs_grouped": said, "pairs_together": true, "pairs_right": both,
            "precision": both / said if said else None, "recall": both / true if true else None}


def figures_text(size):
    return (f"median {size['median_faults']:g} faults and {size['median_operations']:g} operations; at most 10 faults and 20 operations "
            f"within 5 CPU minutes: {percent(size['small_within_5_minutes'])}, within 15: {percent(size['small_within_15_minutes'])}")


def shrunk(rows):
    return [row for row in rows if "error" not in row]


def is_small(row):
    return "error" not in row and row["faults"] <= 10 and row["operations"] <= 20


def figures(groups):
    """Of groups of rows, of which the smallest counts, and as small in time any that is. Medians are those of what was shrunk; a
    shrink that failed is none that became small."""
    def size(row):
        return (not is_small(row), row["faults"] + row["operations"], row["cpu_seconds"])

    good = [min(shrunk(rows), key=size) for rows in groups if shrunk(rows)]

    def share(seconds):
        return sum(1 for rows in groups if any(is_small(row) and row["cpu_seconds"] <= seconds for row in rows)) / len(groups)
    return {"shrunk": len(good), "failed": len(groups) - len(good),
            "median_faults": statistics.median(row["faults"] for row in good),
            "median_operations": statistics.median(row["operations"] for row in good),
            "small_within_5_minutes": share(300), "small_within_15_minutes": share(900),
            "largest_bytes": max(row["bytes"] for row in good),
            "reproduce": sum(1 for row in good if row["reproduces"])}


def by_mutant(rows):
    """The rows of each mutant together: a campaign shrinks two failures of a group, and whoever reads it reads the smaller."""
    groups = {}
    for row in rows:
        groups.setdefault(row["mutant"], []).append(row)
    return list(groups.values())


def percent(share):
    return "-" if share is None else f"{100 * share:.0f} %"


def meets_goal(row, minutes):
    return ("error" not in row and row["reproduces"] and row["faults"] <= GOAL_FAULTS and row["operations"] <= GOAL_OPERATIONS
            and row["cpu_seconds"] <= minutes * 60)


def goal_cells(row, minutes):
    if "error" in row:
        return [row["mutant"], *["-"] * 6, f"MISS: {row['error']}"]
    return [row["mutant"], f"{row['scenario']} {row['seed']}", row["signature"][:40], f"{row['faults_before']} to {row['faults']}",
            f"{row['operations_before']} to {row['operations']}", row["runs"], row["cpu_seconds"],
            "met" if meets_goal(row, minutes) else "MISS"]


def measure_goal(arguments):
    """Shrinks the first failure of each of GOAL_MUTANTS, one at a time. A mutant that is not caught is a miss."""
    shrinker = build("release", "orrery-sim") / "orrery-sim"
    tree_hash = mutants.prepare_tree(arguments.at)
    by_name = {mutant.name: mutant for mutant in mutants.load_mutants("")}
    chosen = [by_name[name] for name in GOAL_MUTANTS]
    hunt = argparse.Namespace(mix=[], detections=1, cpu_seconds=1200, seeds=math.inf, minutes=0, jobs=arguments.jobs)
    clean = mutants.build_simulator(tree_hash, "clean")
    results = mutants.hunt_all(chosen, clean, tree_hash, mutants.load_results(tree_hash, []), hunt, GOAL_SCENARIOS)
    rows = []
    for mutant in chosen:
        result = results[mutant.name]
        if result.get("found"):
            mutants.build_mutant(mutant, tree_hash)
            rows.append(shrink(mutant, result["found"][0], tree_hash, arguments.cpu_minutes, shrinker))
        else:
            rows.append({"mutant": mutant.name, "error": result.get("error", "not caught")})
        say("  ".join(map(str, goal_cells(rows[-1], arguments.cpu_minutes))))
    section("summary")
    say(table(["mutant", "from", "signature", "faults", "operations", "runs", "CPU s", "goal"],
              [goal_cells(row, arguments.cpu_minutes) for row in rows]))
    write_result("shrinking-goal", {"command": "ci/shrink-mutants " + " ".join(sys.argv[1:]), "rows": rows})
    met = sum(1 for row in rows if meets_goal(row, arguments.cpu_minutes))
    say(f"{met} of {len(rows)} reached {GOAL_FAULTS} faults and {GOAL_OPERATIONS} operations within {arguments.cpu_minutes:g} CPU minutes; "
        f"the goal is {GOAL_MET_MIN}")
    return 0 if met >= GOAL_MET_MIN else 1


def main():
    parser = argparse.ArgumentParser(prog="ci/shrink-mutants", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--only", default="", help="mutants whose names contain one of these words, comma-separated")
    parser.add_argument("--detections", type=int, default=2, help="failures of each mutant, the cheapest (default 2)")
    parser.add_argument("--cpu-minutes", type=float, default=5, help="for each failure, on one core (default 5)")
    parser.add_argument("--jobs", type=int, default=CPUS, help="failures at a time (default: one for each CPU)")
    parser.add_argument("--minutes", type=float, default=0, help="of wall time; after that none is begun (default: no limit)")
    parser.add_argument("--goal", action="store_true", help="measure the goal for transaction and region mutants")
    parser.add_argument("--at", default="HEAD", metavar="COMMIT", help="with --goal: plant the bugs in this commit; the working tree shrinks")
    arguments = parser.parse_args()
    if arguments.jobs < 1 or arguments.detections < 1:
        raise Failure("--jobs and --detections must be at least 1")
    if arguments.goal:
        if arguments.only or arguments.minutes:
            raise Failure("--goal measures all of its mutants: it takes neither --only nor --minutes")
        return measure_goal(arguments)
    if arguments.at != "HEAD":
        raise Failure("--at needs --goal")
    declared_alike()  # Complains before time is spent.
    tree_hash = mutants.prepare_tree()
    known = mutants.load_results(tree_hash, [])
    wanted = []
    for mutant in mutants.load_mutants(arguments.only):
        found = known.get(mutant.hash, {}).get("found", [])
        if not found or not mutants.simulator_of(tree_hash, mutant.hash).exists():
            say(f"{mutant.name}: not caught on this tree, or its build is gone: run ci/mutants first")
            continue
        cheapest = sorted(found, key=lambda one: one["cpu_seconds"])[:arguments.detections]
        wanted += [(turn, mutant, one) for turn, one in enumerate(cheapest)]
    wanted = [(mutant, one) for _, mutant, one in sorted(wanted, key=lambda turn: turn[0])]  # One of each mutant first.
    if not wanted:
        raise Failure("no mutant has been caught on this tree: run ci/mutants first")

    section(f"{len(wanted)} failures, at most {arguments.cpu_minutes:g} CPU minutes each, {arguments.jobs} at a time")
    rows = []
    ends = time.monotonic() + arguments.minutes * 60 if arguments.minutes else math.inf

    def shrink_in_time(one):
        return shrink(*one, tree_hash, arguments.cpu_minutes) if time.monotonic() < ends else None

    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for row in pool.map(shrink_in_time, wanted):
            if row is None:
                continue
            rows.append(row)
            say(f"{row['mutant']} {row['scenario']} {row['seed']}: " + (row.get("error") or
                f"{row['faults']} faults, {row['operations']} operations, {row['cpu_seconds']} CPU s: {', '.join(row['kinds'])}"))
    good = shrunk(rows)
    if not good:
        raise Failure("nothing was shrunk")

    section("summary")
    say(table(["mutant", "from", "faults", "operations", "bytes", "runs", "CPU s"],
              [[row["mutant"], f"{row['scenario']} {row['seed']}", row["faults"], row["operations"], row["bytes"], row["runs"],
                row["cpu_seconds"]] for row in good]))
    mutant_rows = by_mutant(rows)
    size, smaller, groups = figures([[row] for row in rows]), figures(mutant_rows), grouping(good)
    write_result("shrinking", {"command": "ci/shrink-mutants " + " ".join(sys.argv[1:]), "rows": rows, "figures": size,
                               "figures_by_mutant": smaller, "grouping": groups})
    say(f"each of {len(rows)} failures: {figures_text(size)}")
    say(f"{len(mutant_rows)} mutants, any of their failures: {figures_text(smaller)}")
    say(f"groups: precision {percent(groups['precision'])}, recall {percent(groups['recall'])} over {groups['failures']} failures")
    left = len(wanted) - len(rows)
    say(f"{size['reproduce']} of {len(rows)} reproduce in a fresh process"
        + (f"; {size['failed']} failed" if size["failed"] else "")
        + (f"; {left} not begun in time" if left else ""))
    return 0 if size["reproduce"] == len(rows) else 1


if __name__ == "__main__":
    sys.exit(run_main("ci/shrink-mutants", main))
