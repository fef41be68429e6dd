"""ci/mutate: generates mutants of node code, and measures how many of them the simulator catches at the first try.

A random sample of the mutants is built into one program, each behind a switch; the sources stay as they are. One clean pass
over new seeds shows where each mutant would differ, and the mutant is then run on those seeds only.
Writes build/results/mutate/COMMIT.json and report.md. Exit code 1 if a seed of the clean pass fails; survivors do not fail it.
See docs/internals/mutants.md.
"""

import argparse
import collections
import math
import pathlib
import random
import re
import shlex
import sys
import time
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

import mix
from common import (
    BUILD,
    CPUS,
    DECISIONS,
    ROOT,
    Failure,
    build,
    commit,
    must,
    repro,
    run_main,
    say,
    scenario_names,
    seed_words,
    simulate,
    stage,
    table,
    write_result,
)
from mutation import mutant_build, mutant_trial
from mutation.mutant_trial import CAUGHT, CLASSES, NEVER_DIFFERS, REJECTED, SAME_FINGERPRINT, UNNOTICED, Run, Verdict
from mutation.mutants import wilson
from mutation.mutation import BOUNDARY, Mutant
from nightly.coverage import LEFT_OUT

NODE_FOLDERS = ("raft", "txn", "pd", "storage", "server", "client")
WORK = BUILD / "mutate"
COMPARED_RUNS = 3
DECISIONS_SHARE = 0.1  # Of the CPU time that the scenarios get.


def changed_lines(diff: str) -> dict[str, set[int]]:
    """By file: the new lines of a `git diff -U0`. For a deletion, the lines on both sides of it."""
    lines: dict[str, set[int]] = collections.defaultdict(set)
    path = ""
    for match in re.finditer(r"^\+\+\+ (?:b/)?(\S+)|^@@ \S+ \+(\d+)(?:,(\d+))? @@", diff, re.MULTILINE):
        if match[1]:
            path = match[1]
        else:
            lines[path].update(range(int(match[2]), int(match[2]) + (int(match[3] or 1) or 2)))
    return lines


def lines_since(revision: str, root: pathlib.Path = ROOT) -> dict[str, set[int]]:
    """Uncommitted work counts, and so does every line of an untracked source."""
    command = ["git", "diff", "-U0", "-M", "--no-color", "--no-ext-diff", "--dst-prefix=b/", revision, "--", "*.cc"]
    lines = changed_lines(must(command, f"--since {revision}", cwd=root))
    for path in must(["git", "ls-files", "--others", "--exclude-standard", "*.cc"], "git ls-files", cwd=root).splitlines():
        lines[path] = set(range(1, (root / path).read_bytes().count(b"\n") + 2))
    return lines


def chosen_sources(linked: Iterable[str], prefixes: Sequence[str]) -> list[str]:
    """The sources of node code below any of the prefixes, which are files or folders."""
    def is_below(path: str, prefix: str) -> bool:
        return pathlib.PurePath(path).is_relative_to(prefix)

    sources = [path for path in linked if not path.endswith(".pb.cc") and not any(re.fullmatch(one, path) for one in LEFT_OUT)]
    if prefixes != NODE_FOLDERS and (empty := [one for one in prefixes if not any(is_below(path, one) for path in sources)]):
        raise Failure(f"the simulator links no product source in {', '.join(empty)}")
    return sorted(path for path in sources if any(is_below(path, prefix) for prefix in prefixes))


def candidates(made: mutant_build.Build, arguments: argparse.Namespace) -> list[Mutant]:
    from mutation import mutant_sites  # Needs libclang, which --help and the tests of this file do not.

    prefixes = [name.split(":")[0] for name in arguments.only] or arguments.paths or NODE_FOLDERS
    sources = chosen_sources((path for batch in made.batches for path in batch.sources), prefixes)
    changed = lines_since(arguments.since) if arguments.since else None
    sources = [path for path in sources if changed is None or path in changed]
    found = mutant_sites.find(ROOT, sources, made.parser_flags(sources), arguments.jobs)
    if changed is not None:
        found = [one for one in found if changed[one.path].intersection(range(one.line, one.last_line + 1))]
    if arguments.only:
        named = {name: [one for one in found if f"{one.name}:".startswith(f"{name}:")] for name in arguments.only}
        if unknown := [name for name, matches in named.items() if not matches]:
            raise Failure(f"there is no mutant at {', '.join(unknown)}")
        found = sorted({one for matches in named.values() for one in matches})
    return found


def check_switches_are_neutral(clean: Sequence[Run], release: pathlib.Path) -> None:
    """With no mutant active, the cheapest runs must be those of the release build."""
    passed = sorted((one for one in clean if not one.failure), key=lambda one: one.cpu_seconds)
    of_clusters = [one for one in passed if one.scenario != DECISIONS]
    for one in of_clusters[:COMPARED_RUNS] + [one for one in passed if one.scenario == DECISIONS][:1]:
        if simulate(release, one.scenario, one.seed)[1].get("fingerprint") != one.fingerprint:
            raise Failure(f"with no mutant active, {one.scenario} seed {one.seed} differs from the release build")


def score_line(verdicts: Iterable[Verdict], failed_seeds: int) -> str:
    counts = collections.Counter(verdict.status for verdict in verdicts)
    changing = counts[CAUGHT] + counts[UNNOTICED]
    classes = ", ".join(f"{counts[name]} {name}" for name in CLASSES if counts[name])
    words = f"{counts.total()} mutants: {classes or 'none to run'}"
    if changing:
        low, high = wilson(counts[CAUGHT], changing)
        words += (f"; caught {100 * counts[CAUGHT] / changing:.0f} % ({100 * low:.0f} to {100 * high:.0f}) "
                  "of those that change a run, "
                  f"{100 * counts[CAUGHT] / (changing + counts[SAME_FINGERPRINT]):.0f} % of those that differ")
    return words + (f"; {failed_seeds} CLEAN SEEDS FAILED" if failed_seeds else "")


def failed_seeds(clean: Sequence[Run]) -> list[str]:
    return [f"{one.failure}: {repro(one.scenario, one.seed)}" for one in clean if one.failure]


def detail_of(verdict: Verdict) -> str:
    run = verdict.witness
    return f"{run.failure} {seed_words(run.scenario, run.seed)}".strip() if run else ""


def idle_conditions(sample: Sequence[Mutant], verdicts: Mapping[int, Verdict]) -> list[str]:
    """The conditions of the sample that the clean pass has evaluated, but that never decided a result."""
    idle = sorted(sample[number] for number, verdict in verdicts.items() if verdict.status == NEVER_DIFFERS)
    lines = [f"  {one.path}:{one.line}: {'never equal' if one.kind == BOUNDARY else f'always {one.forced}'.lower()}: {one.code}"
             for one in idle if one.kind == BOUNDARY or one.forced is not None]
    return [f"{len(lines)} conditions of the sample never decided a result", *lines]


def shares_of(scenarios: Sequence[str]) -> dict[str, float]:
    """Equal shares of CPU time for those that are named. By default the nightly mix, and the decisions on generated states."""
    weights = mix.weights(scenario_names())
    return dict.fromkeys(scenarios, 1.0) or {**weights, DECISIONS: DECISIONS_SHARE * sum(weights.values())}


def report(sample: Sequence[Mutant], verdicts: Mapping[int, Verdict], clean: Sequence[Run], command: str) -> int:
    """Prints the summary and writes the results. Returns the exit code."""
    failed = failed_seeds(clean)
    last_line = score_line(verdicts.values(), len(failed))
    counts = collections.Counter((sample[number].path.split("/")[0], verdict.status) for number, verdict in verdicts.items())
    folders = table(["folder", *CLASSES], [[folder, *(counts[folder, name] for name in CLASSES)]
                                           for folder in sorted({folder for folder, _ in counts})])
    ways = collections.Counter(verdict.witness.failure.split("/")[0] for verdict in verdicts.values()
                               if verdict.status == CAUGHT and verdict.witness)
    idle = idle_conditions(sample, verdicts)
    caught_by = ", ".join(f"{count} {way}" for way, count in ways.most_common()) or "nothing"
    summary = [folders, "", *idle, "", f"caught by: {caught_by}",
               *(f"CLEAN SEED FAILED: {line}" for line in failed), f"repeat with: {command}"]
    rows = [{"number": number, "mutant": sample[number].name, "code": sample[number].code, "class": verdict.status,
             "differing seeds": verdict.differing_seeds, "runs": verdict.runs, "CPU s": round(verdict.cpu_seconds, 1),
             "detail": detail_of(verdict)}
            for number, verdict in sorted(verdicts.items(), key=lambda item: (CLASSES.index(item[1].status), sample[item[0]]))]
    path = write_result("mutate", {"command": command, "score": last_line, "mutants": rows, "failed_seeds": failed,
                                   "idle_conditions": [line.strip() for line in idle[1:]],
                                   "clean_seeds": collections.Counter(one.scenario for one in clean)})
    cells = [list(rows[0]), ["---"] * len(rows[0]),
             *([f"`{value}`" if key == "code" else str(value) for key, value in row.items()] for row in rows)]
    path.with_name("report.md").write_text("\n".join([
        "# Generated mutants", "", f"{last_line}. Commit {commit()}.", "", "```", *summary, "```", "",
        *("| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in cells), ""]))
    say("\n".join([*summary, last_line]))
    return 1 if failed else 0


def parse_arguments() -> argparse.Namespace:
    def names(text: str) -> list[str]:
        return [name for name in text.split(",") if name]

    parser = argparse.ArgumentParser(prog="ci/mutate", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--sample", type=int, default=200, metavar="N", help="at most so many mutants (default 200)")
    parser.add_argument("--seed", type=int, help="chooses the sample and the simulator's seeds (default: a new one)")
    parser.add_argument("--since", metavar="COMMIT", help="only lines that have changed since, committed or not")
    parser.add_argument("--paths", type=names, default=[], help=f"files or folders (default {','.join(NODE_FOLDERS)})")
    parser.add_argument("--only", type=names, default=[], metavar="NAMES", help="mutants as a report names them, or FILE:LINE")
    parser.add_argument("--scenarios", type=names, default=[],
                        help="with equal shares; `decisions` may be one (default: that and the nightly campaign's mix)")
    parser.add_argument("--clean-seconds", type=float, default=400, help="CPU time of the clean pass (default 400)")
    parser.add_argument("--cpu-seconds", type=float, default=30, help="CPU time for each mutant (default 30)")
    parser.add_argument("--minutes", type=float, default=math.inf, help="begin no mutant after this; building comes on top")
    parser.add_argument("--jobs", type=int, default=CPUS, help="processes at a time (default: one for each CPU)")
    parser.add_argument("--list", action="store_true", help="only print the sample")
    parser.add_argument("--build-only", action="store_true", help="only build; a run with the same --seed then finds it cached")
    arguments = parser.parse_args()
    if not all(value > 0 for value in (arguments.sample, arguments.clean_seconds, arguments.cpu_seconds, arguments.minutes,
                                       arguments.jobs)) or (arguments.seed or 0) < 0:
        raise Failure("--seed must be at least 0, and the other numbers above 0")
    if unknown := set(arguments.scenarios) - {*scenario_names(), DECISIONS}:
        raise Failure(f"--scenarios: no scenario is called {', '.join(sorted(unknown))}")
    return arguments


def try_mutants(sample: Sequence[Mutant], rejected: set[int], arguments: argparse.Namespace,
                seed: int) -> tuple[list[Run], dict[int, Verdict]]:
    ends = time.monotonic() + arguments.minutes * 60
    weights = shares_of(arguments.scenarios)
    run = mutant_trial.runner_of(WORK / "orrery-sim", len(sample))
    with stage(f"the clean pass, {arguments.clean_seconds:g} CPU s"):
        clean = mutant_trial.clean_pass(run, weights, mix.first_seed(seed), arguments.clean_seconds, arguments.jobs)
        failed = failed_seeds(clean)
        say("\n".join([f"{len(clean)} seeds of {len({one.scenario for one in clean})} scenarios, {len(failed)} failed", *failed]))
        check_switches_are_neutral(clean, BUILD / "release" / "orrery-sim")

    def judge(number: int) -> Verdict:
        if number in rejected:
            return Verdict(REJECTED)
        verdict = mutant_trial.judge(run, number, clean, weights, arguments.cpu_seconds, ends)
        if verdict.runs:
            say(f"{number} {sample[number].name}: {verdict.status} after {verdict.runs} runs {detail_of(verdict)}".rstrip())
        return verdict

    with stage(f"the mutants, {arguments.cpu_seconds:g} CPU s each"), ThreadPoolExecutor(arguments.jobs) as pool:
        return clean, dict(enumerate(pool.map(judge, range(len(sample)))))


def main() -> int:
    arguments = parse_arguments()
    seed = mix.fresh_seed() if arguments.seed is None else arguments.seed
    command = shlex.join(["ci/mutate", *sys.argv[1:], *(["--seed", str(seed)] if arguments.seed is None else [])])
    say(command)
    made = mutant_build.read_build(ROOT, build("release", "orrery-sim"))
    with stage("finding mutants"):
        found = candidates(made, arguments)
        sample = random.Random(seed).sample(found, min(arguments.sample, len(found)))
        say(f"a sample of {len(sample)} of the {len(found)} mutants in {len({one.path for one in found})} sources")
    if arguments.list or not sample:
        say("\n".join(f"{one.name}  {one.code}" for one in sorted(sample)) or score_line([], 0))
        return 0
    with stage("building"):
        rejected = mutant_build.build_program(made, dict(enumerate(sample)), WORK, arguments.jobs)
    if arguments.build_only:
        return 0
    clean, verdicts = try_mutants(sample, rejected, arguments, seed)
    return report(sample, verdicts, clean, command)


if __name__ == "__main__":
    run_main("ci/mutate", main)
