"""ci/mutants: how many seeds and how much CPU time the simulator takes to find each planted bug.

For each faults/mutants/*.patch: applies it in a worktree of its own (build/mutants/tree), builds orrery-sim, and runs seeds of
the scenarios that its header names, or else of all, until an invariant fails or the budget ends. If none fails, it runs
`orrery-sim decisions`, which a header may also name as its only scenario. A detection counts only if the clean build passes the
same seed. Results are kept per patch and tree: a run that was interrupted goes on where it
stopped. Writes build/results/mutants/COMMIT.json and report.md. Exit code 1 if a mutant survives whose header does not say
so, or does not compile. See docs/internals/mutants.md.
"""

import argparse
import collections
import concurrent.futures
import hashlib
import json
import math
import pathlib
import re
import sys
import time
from typing import Any

from common import (BUILD, CPUS, DECISIONS, EXIT_CODES, ROOT, Failure, Worktree, capture, choose, commit, must, run_main, say,
                    section, scenario_names, seed_words, simulate, table, write_result)
from replay.regressions import complaint_of_test
from rotation import rotated

FOLDER = ROOT / "faults" / "mutants"
WORK = BUILD / "mutants"
TREE = Worktree(WORK / "tree")
MIX = scenario_names()  # In turn, seed by seed.
DECISION_SEEDS = 100  # For a mutant that no scenario has caught.
CAUGHT_BY = (10, 11, 12)
MARKER = "mutant.reached"
# Runs of a survivor that are looked at for any effect, at most.
COMPARED_MAX = 200
FIELDS = ("Mutant", "Breaks", "Re-creates", "Marker")
PAGE = ROOT / "docs" / "internals" / "mutants.md"


def shown(path):
    """For messages: relative where the file is ours."""
    return path.relative_to(ROOT) if path.is_relative_to(ROOT) else path


class Mutant:
    def __init__(self, path):
        self.path = path
        self.name = path.stem
        text = path.read_text()
        self.hash = hashlib.sha256(text.encode()).hexdigest()[:12]
        header = text.split("\ndiff --git", 1)[0]
        self.fields = dict(re.findall(r"^([A-Z][\w-]*): (.+)$", header, re.MULTILINE))
        missing = [field for field in FIELDS if field not in self.fields]
        if missing:
            raise Failure(f"{shown(path)}: the header lacks {', '.join(missing)}")
        if self.fields["Mutant"] not in (self.name, self.name.split("-", 1)[-1]):
            raise Failure(f"{shown(path)}: the header names another mutant: {self.fields['Mutant']}")
        self.survives = self.fields.get("Survives")  # Why it is known to survive.
        self.scenarios = re.findall(r"[^,\s]+", self.fields.get("Scenarios", ""))
        if unknown := set(self.scenarios) - {*MIX, DECISIONS}:
            raise Failure(f"{shown(path)}: no scenario is called {', '.join(sorted(unknown))}")

    def hunt_arguments(self, arguments):
        """The run's arguments with the header's scenarios, unless --mix names some, and with a known survivor's budget."""
        budget = min(arguments.cpu_seconds, arguments.survivor_cpu_seconds) if self.survives else arguments.cpu_seconds
        return argparse.Namespace(**{**vars(arguments), "mix": arguments.mix or self.scenarios or MIX, "cpu_seconds": budget})


def load_mutants(only, folder=FOLDER):
    if not folder.is_dir():
        raise Failure(f"{folder}: no such folder")
    in_order = sorted(folder.glob("*.patch"), key=lambda path: (len(path.name.split("-", 1)[0]), path.name))
    mutants = [Mutant(path) for path in in_order]
    if not mutants:
        raise Failure(f"{shown(folder)} holds no patches")
    return choose(mutants, lambda mutant: mutant.name, only, "mutant")


def page_complaints(mutants, page):
    """What docs/internals/mutants.md says differently from the patches."""
    survivors = sum(1 for mutant in mutants if mutant.survives)
    total = f"**{len(mutants)} planted bugs, of which {survivors} are known survivors.**"
    return [] if total in page else [f"docs/internals/mutants.md must say: {total}"]


def complaints_of_tests(mutants):
    """Each known survivor must name a directed test, and each test that is named must exist."""
    complaints = []
    for mutant in mutants:
        if "Test" in mutant.fields:
            complaint = complaint_of_test(mutant.fields["Test"])
        else:
            complaint = mutant.survives and "a known survivor needs a Test line that names a test which fails with the patch"
        if complaint:
            complaints.append(f"{mutant.name}: {complaint}")
    return complaints


def check(mutants):
    """Every patch applies to the source as it stands."""
    bad = []
    for mutant in mutants:
        done = capture(["git", "apply", "--check", mutant.path], timeout=30)
        if done.exit_code != 0:
            bad.append(f"{mutant.name}: {done.errors.strip().splitlines()[0]}")
    if bad:
        raise Failure("patches that do not apply any more:\n  " + "\n  ".join(bad))
    say(f"{len(mutants)} mutants, every patch applies")


# --- Building ---------------------------------------------------------------------------------------------------------

def prepare_tree(revision="HEAD"):
    """The worktree at a commit, ours by default. Its name for the cache: the hash of the source without the patches."""
    head = must(["git", "rev-parse", "--verify", f"{revision}^{{commit}}"], "git rev-parse").strip()
    if revision == "HEAD" and capture(["git", "diff", "--quiet", "HEAD"]).exit_code != 0:
        say("note: uncommitted changes are left out; mutants are built from the last commit")
    TREE.check_out(head)
    listing = "\n".join(line for line in TREE.git("ls-tree", "-r", "HEAD").splitlines()
                        if re.search(r"\.(cc|h|fbs|proto|c|txt|cmake|toml|py)$|\tCMakePresets\.json$", line)
                        and "\tci/" not in line and "\tdocs/" not in line)
    return hashlib.sha256(listing.encode()).hexdigest()[:12]


def build_simulator(tree_hash, name):
    """Builds what stands in the tree; the program is kept."""
    kept = simulator_of(tree_hash, name)
    if kept.exists():
        return kept
    return TREE.build_simulator(kept)


def build_mutant(mutant, tree_hash):
    if not simulator_of(tree_hash, mutant.hash).exists():
        complaint = TREE.apply(mutant.path)
        if complaint:
            raise Failure(f"{shown(mutant.path)} does not apply: {complaint}")
    try:
        return build_simulator(tree_hash, mutant.hash)
    except Failure as failure:
        raise Failure(f"{shown(mutant.path)} does not compile: {failure}") from failure
    finally:
        TREE.clean()


# --- Running ----------------------------------------------------------------------------------------------------------

def runs_in_order(simulator, stop_at, jobs, mix, scenarios):
    """(scenario, seed, code, report) for `mix`, in order, `jobs` at a time, until stop_at() says so."""
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        waiting = []
        number = 0
        try:
            while not stop_at():
                while len(waiting) < jobs:
                    scenario, seed = mix[number % len(mix)], 1 + number // len(mix)
                    number += 1
                    waiting.append((scenario, seed, pool.submit(simulate, simulator, scenario, seed, 180, scenarios)))
                scenario, seed, future = waiting.pop(0)
                code, report = future.result()
                yield scenario, seed, code, report
        finally:
            for _, _, future in waiting:
                future.cancel()


def law_of(report):
    """The name of the law; behind it the class within it, such as the site of an assertion (faults/run/signature.h)."""
    return report.get("signature", report["outcome"]).split("/", 1)[-1]


def hunt(simulator, clean, arguments, scenarios=ROOT / "workloads" / "scenarios", ends=math.inf):
    """Runs until a law has fired `detections` times that the clean build keeps. Times and laws are those of the first;
    the rate (rate_of) is that of the runs in which a detection was looked for. At `ends` (time.monotonic) it is cut short."""
    result = {"caught": False, "seeds": 0, "cpu_seconds": 0.0, "marker_seeds": 0, "runs": 0, "detections": 0,
              "enough": False, "cpu_spent": 0.0, "found": [], "odd": []}
    reached = []  # Runs that passed though they went through the changed code: scenario, seed, fingerprint.
    stop = [False]
    for scenario, seed, code, report in runs_in_order(simulator, lambda: stop[0], arguments.jobs, arguments.mix,
                                                        scenarios):
        result["runs"] += 1
        result["cpu_spent"] = round(result["cpu_spent"] + report.get("cpu_seconds", 0), 2)
        marker = report.get("probes", {}).get(MARKER, 0)
        result["marker_seeds"] += 1 if marker else 0
        if code in CAUGHT_BY:
            clean_code, _ = simulate(clean, scenario, seed, 180, scenarios)
            if clean_code != 0:
                result["odd"].append(f"{scenario} {seed}: the clean build fails too ({EXIT_CODES.get(clean_code)})")
            else:
                result["detections"] += 1
                if scenario != DECISIONS:  # These are for ci/shrink-mutants, which needs a cluster's run.
                    result["found"].append({"scenario": scenario, "seed": seed, "signature": report.get("signature", ""),
                                            "cpu_seconds": report.get("cpu_seconds", 0)})
                if not result["caught"]:
                    result.update(caught=True, scenario=scenario, seed=seed, exit_code=code, law=law_of(report),
                                  marker=marker, seeds=result["runs"], cpu_seconds=result["cpu_spent"])
        elif code == 0:
            reached += [(scenario, seed, report["fingerprint"])] if marker else []
        else:
            result["odd"].append(f"{scenario} {seed}: {EXIT_CODES.get(code, code)}: {report['outcome']}")
        result["enough"] = result["detections"] >= arguments.detections
        stop[0] = (result["enough"] or result["cpu_spent"] >= arguments.cpu_seconds
                   or result["runs"] >= arguments.seeds or time.monotonic() >= ends)
    if not result["caught"]:
        result.update(seeds=result["runs"], cpu_seconds=result["cpu_spent"])
        result["story"] = survivor_story(clean, reached, result, scenarios, ends)
    return result


def hunt_with_decisions(simulator: pathlib.Path, clean: pathlib.Path, arguments: argparse.Namespace,
                        scenarios: pathlib.Path, ends: float) -> dict[str, Any]:
    """The scenarios go first, so that the report shows whether a cluster still catches the mutant."""
    result: dict[str, Any] = hunt(simulator, clean, arguments, scenarios, ends=ends)
    if result["caught"] or DECISIONS in arguments.mix or not is_whole(result, arguments):
        return result
    only = argparse.Namespace(**{**vars(arguments), "mix": [DECISIONS], "seeds": DECISION_SEEDS})
    decided: dict[str, Any] = hunt(simulator, clean, only, scenarios, ends=math.inf)
    return decided if decided["caught"] else result


def wilson(hits, runs, z=1.96):
    """The 95 % interval of a rate (Wilson 1927)."""
    if runs == 0:
        return 0.0, 1.0
    middle = (hits + z * z / 2) / (runs + z * z)
    reach = z * math.sqrt(hits * (runs - hits) / runs + z * z / 4) / (runs + z * z)
    return max(0.0, middle - reach), min(1.0, middle + reach)


def rate_of(result):
    """How often a run shows the bug. Without bias for hunts that end with the last detection wanted or after so many runs,
    whichever comes first (Girshick, Mosteller and Savage 1946); nearly so for a budget of CPU time. If one detection was
    wanted there is no such figure, and this is too high on average."""
    hits, runs = result["detections"], result["runs"]
    if result["enough"] and hits > 1:
        return (hits - 1) / (runs - 1)
    return hits / max(1, runs)


def rate_words(result):
    low, high = wilson(result["detections"], result["runs"])
    return f"{100 * rate_of(result):.1f} % ({100 * low:.1f} to {100 * high:.1f})"


def found_words(result):
    return f"{result['detections']} of {result['runs']}"


def survivor_story(clean, reached, result, scenarios, ends=math.inf):
    """Why nobody noticed. What passed through the changed code is run again on the clean build, until one run differs."""
    if result["marker_seeds"] == 0:
        return "marker never hit: workloads or faults do not get there"
    where = f"marker hit in {result['marker_seeds']} of {result['seeds']} seeds"
    if not reached:
        return f"{where}, none of which finished"
    compared = reached[::math.ceil(len(reached) / COMPARED_MAX)]  # From all over the hunt.
    for scenario, seed, fingerprint in compared:
        if time.monotonic() >= ends:
            return f"{where}; no time to compare them with the clean build"
        _, other = simulate(clean, scenario, seed, 180, scenarios)
        if other.get("fingerprint") != fingerprint:
            return f"{where}, {scenario} {seed} differs from the clean build's, no invariant violated: masked, or checkers blind"
    which = "all" if len(compared) == len(reached) else f"{len(compared)} compared"
    return f"{where}, in {which} of the {len(reached)} that ended well fingerprints as on the clean build: no effect seen in these"


# --- Reporting --------------------------------------------------------------------------------------------------------

CAUGHT, KNOWN, NEW, UNDECIDED, BROKEN = "caught", "known survivor", "NEW SURVIVOR", "undecided", "DOES NOT BUILD"


def status_of(mutant, result, arguments):
    """A mutant survives only a whole budget: a hunt that the end of the time cut short says nothing."""
    if "error" in result:
        return BROKEN
    if result["caught"]:
        return CAUGHT
    if not is_whole(result, mutant.hunt_arguments(arguments)):
        return UNDECIDED
    return KNOWN if mutant.survives else NEW


def row_of(mutant, result, status):
    if status == BROKEN:
        return [mutant.name, status, "-", "-", "-", "-", result["error"]]
    if status == CAUGHT:
        detail = f"{result['law']}: {seed_words(result['scenario'], result['seed'])}"
        detail += "; its header says that it survives" if mutant.survives else ""
    else:
        detail = result["story"]
    return [mutant.name, status, result["seeds"], f"{result['cpu_seconds']:.0f}", found_words(result), rate_words(result), detail]


def results_path(tree_hash, mix):
    """Results of an explicit --mix are kept apart."""
    return WORK / ("-".join(["results", tree_hash] + (mix or [])) + ".json")


def load_results(tree_hash, mix):
    """By hash of the patch: what hunt() has found in this tree so far."""
    try:
        return json.loads(results_path(tree_hash, mix).read_text())
    except (OSError, json.JSONDecodeError):
        return {}


def simulator_of(tree_hash, name):
    """Where the build of a mutant (by its hash), or "clean", is kept."""
    return WORK / "bin" / f"{tree_hash}-{name}" / "orrery-sim"


def is_whole(result, arguments):
    """Whether a hunt ended as this run's would."""
    return (result["detections"] >= arguments.detections or result["cpu_spent"] >= arguments.cpu_seconds
            or result["runs"] >= arguments.seeds)


def in_hunting_order(mutants, day):
    """Rotated, with one in front that is not a known survivor: a short run then has a detection to shrink."""
    order = rotated(mutants, day)
    first = next((mutant for mutant in order if not mutant.survives and mutant.scenarios != [DECISIONS]), order[0])
    return [first, *(mutant for mutant in order if mutant is not first)]


def hunt_all(mutants, clean, tree_hash, kept, arguments, scenarios=ROOT / "workloads" / "scenarios"):
    """By name: what is known of each already, or is found now; nothing of those for which the time was over. `kept` grows
    with what is found, on disk too. The first hunt is never cut short, so every run judges at least one mutant."""
    results = {}
    ends = time.monotonic() + arguments.minutes * 60 if arguments.minutes else math.inf
    for mutant in mutants:
        own = mutant.hunt_arguments(arguments)
        known = kept.get(mutant.hash)
        if known and is_whole(known, own):
            results[mutant.name] = known
            continue
        if results and time.monotonic() > ends:
            continue
        try:
            result = hunt_with_decisions(build_mutant(mutant, tree_hash), clean, own, scenarios, ends if results else math.inf)
        except Failure as failure:
            result = {"error": str(failure)}
        else:
            if not result["caught"] and mutant.fields["Marker"].startswith("none"):
                result["story"] = "no invariant failed; without a marker it is unknown whether runs reach it"
            kept[mutant.hash] = result
            results_path(tree_hash, arguments.mix).write_text(json.dumps(kept, indent=1, sort_keys=True))
        results[mutant.name] = result
        _, status, runs, cpu, _, _, detail = row_of(mutant, result, status_of(mutant, result, arguments))
        say(f"{mutant.name}: {status} after {runs} runs, {cpu} CPU s: {detail}")
        for odd in result.get("odd", [])[:3]:
            say(f"  odd: {odd}")
    return results


def judge(mutants, statuses):
    """The last line, and the exit code. `statuses`: by name, of those that were hunted."""
    counts = collections.Counter(statuses.values())
    parts = [f"{counts[CAUGHT]} caught", f"{counts[KNOWN]} known survivors"]
    for status in (NEW, BROKEN):
        if names := [name for name, other in statuses.items() if other == status]:
            parts.append(f"{len(names)} {status} ({', '.join(names)})")
    parts += [f"{counts[UNDECIDED]} cut short"] if counts[UNDECIDED] else []
    if rest := [mutant for mutant in mutants if mutant.name not in statuses]:
        parts.append(f"{len(rest)} not begun in time ({sum(1 for mutant in rest if mutant.survives)} of them known survivors)")
    return f"{len(mutants)} mutants: {', '.join(parts)}", 1 if counts[NEW] or counts[BROKEN] else 0


def report(mutants, results, arguments):
    """Prints the summary and writes it to build/results/mutants. Returns the exit code."""
    statuses = {one.name: status_of(one, results[one.name], arguments) for one in mutants if one.name in results}
    header = ["mutant", "result", "runs", "CPU s", "found", "rate", "detail"]
    rows = [row_of(one, results[one.name], statuses[one.name]) for one in mutants if one.name in results]
    verdict, code = judge(mutants, statuses)
    say(table(header[:4], [row[:4] for row in rows]))
    path = write_result("mutants", {"command": " ".join(["ci/mutants", *sys.argv[1:]]), "results": results, "statuses": statuses})
    lines = ["# Mutant run", "", f"{verdict}. Commit {commit()}.", "",
             *("| " + " | ".join(str(cell).replace("|", "/") for cell in row) + " |" for row in [header, ["---"] * 7, *rows]), ""]
    path.with_name("report.md").write_text("\n".join(lines))
    say(verdict)
    return code


def main():
    parser = argparse.ArgumentParser(prog="ci/mutants", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--check", action="store_true",
                        help="only check that every patch applies, every survivor has a test, and docs/internals/mutants.md is true")
    parser.add_argument("--only", default="", help="mutants whose names contain one of these words, comma-separated")
    parser.add_argument("--dir", type=pathlib.Path, default=FOLDER, help="a folder of patches (default faults/mutants)")
    parser.add_argument("--jobs", type=int, default=CPUS, help="runs at a time (default: one for each CPU)")
    parser.add_argument("--cpu-seconds", type=float, default=1200, help="budget for each mutant (default 1200)")
    parser.add_argument("--survivor-cpu-seconds", type=float, default=math.inf, help="a lower one for known survivors")
    parser.add_argument("--detections", type=int, default=5, help="stop a mutant after this many detections (default 5)")
    parser.add_argument("--seeds", type=int, default=100000, help="at most so many runs for each")
    parser.add_argument("--minutes", type=float, default=0, help="stop hunting after this; 0: no limit")
    parser.add_argument("--day", type=int, default=0, help="each day starts at another mutant")
    parser.add_argument("--mix", default="", help="scenarios, comma-separated, or `all` (default: those of each header, or all)")
    parser.add_argument("--again", action="store_true", help="forget earlier results for this tree")
    arguments = parser.parse_args()
    arguments.dir = arguments.dir.resolve()
    arguments.mix = MIX if arguments.mix == "all" else [name for name in arguments.mix.split(",") if name]
    if unknown := set(arguments.mix) - {*MIX, DECISIONS}:
        raise Failure(f"--mix: no scenario is called {', '.join(sorted(unknown))}")
    if arguments.jobs < 1 or arguments.detections < 1:
        raise Failure("--jobs and --detections must be at least 1")
    mutants = load_mutants(arguments.only, arguments.dir)
    check(mutants)
    if arguments.check:
        complaints = complaints_of_tests(mutants)
        if arguments.dir == FOLDER:
            complaints += page_complaints(load_mutants(""), PAGE.read_text())
        if complaints:
            raise Failure("\n  ".join(complaints))
        return 0

    section("the clean build")
    tree_hash = prepare_tree()
    clean = build_simulator(tree_hash, "clean")
    kept = {} if arguments.again else load_results(tree_hash, arguments.mix)
    section(f"{len(mutants)} mutants, {arguments.cpu_seconds:.0f} CPU s each, {arguments.jobs} runs at a time")
    results = hunt_all(in_hunting_order(mutants, arguments.day), clean, tree_hash, kept, arguments)

    section("summary")
    return report(mutants, results, arguments)


if __name__ == "__main__":
    sys.exit(run_main("ci/mutants", main))
