"""ci/test: builds Orrery without optimization (the preset `quick`), and runs the first of three tiers of tests.

The first tier has tests of every folder, real processes through each protocol, released data, a short demo and some seeds.
.ci/run adds the second, and --full runs all three. tests/tiers.txt says which test is where.

Installs the packages that are missing. Ends with the line "N passed, N failed"; ", N skipped" follows if a test lacks its
toolchain, which is a failure with --no-skips, the default where CI=true.
"""

import argparse
import collections
import os
import subprocess
import sys
import tempfile
from collections.abc import Sequence

from common import BUILD, ROOT, build, commit, configure, progress, run_main, say, section, stage, start, stop, write_result
from score import Score
from suite import changes, tiers
from suite.catalog import SEEDS_RUN_TWICE, Test, tests_of
from suite.running import build_for, run_tests

SEEDS_IF_FULL = 20


def say_what_is_left(tests: Sequence[Test]) -> None:
    costs = tiers.read_costs()
    left = collections.Counter(tiers.tier_of(test, costs) for test in tests)
    if left[tiers.FIRST]:
        say(f"left to ./ci/test: {left[tiers.FIRST]} longer tests")
    if left[tiers.SECOND]:
        say(f"left to .ci/run: {left[tiers.SECOND]} longer tests and seeds, the regression capsules and the static checks")
    say(f"left to ./ci/test --full: {left[tiers.THIRD]} tests and seeds that take long or need outside programs, and further seeds")


def run_tier(score: Score, tier: int, seeds: int | None = None) -> None:
    """The first tier or the second. `seeds` replaces the tier's own choice of seeds by so many of each scenario."""
    preset = "quick" if tier == tiers.FIRST else "release"
    configure(preset)
    costs = tiers.read_costs()
    tests = tests_of(preset, SEEDS_RUN_TWICE if seeds is None else seeds)
    chosen = [test for test in tests if tiers.tier_of(test, costs) == tier or (seeds is not None and tiers.seed_of(test))]
    build_for(preset, chosen)
    run_tests(score, preset, chosen)
    section("summary")
    say_what_is_left([test for test in tests if test not in chosen and tiers.tier_of(test, costs) > tier])


def run_full(score: Score, seeds: int, only_outside: bool) -> None:
    """Everything runs on the release build, so that the first tier sees the optimized code too."""
    with stage("building"):
        build("release", "all", "benchmarks")
        build("quick", "orrery", "orrery-sim")
    run_tests(score, "release", [test for test in tests_of("release", seeds) if test.has("outside") or not only_outside])
    section("summary")
    if not only_outside and not score.failures and not score.skipped and not commit().endswith("+changes"):
        write_result("tests", {"passed": True, "seeds": seeds})  # ci/nightly does not repeat it.


def run_changed(score: Score) -> None:
    """Runs the affected tests that are cheap, and edited tests of any tier. The static checks run while it builds."""
    files = changes.changed_files()
    say(f"{len(files)} changed files: {', '.join(files[:5])}{', ...' * (len(files) > 5)}")
    with tempfile.TemporaryFile("w+") as output:
        linter = start([sys.executable, ROOT / "ci" / "tools" / "run.py", "linting.changed", *files], stdout=output,
                       stderr=subprocess.STDOUT)
        configure("quick")
        costs = tiers.read_costs()
        graph = changes.Graph((BUILD / "quick" / "targets.txt").read_text())
        tests = changes.affected(tests_of("quick", SEEDS_RUN_TWICE), files, graph, BUILD / "quick")
        chosen = [test for test in tests if (tiers.tier_of(test, costs) == tiers.FIRST and test.name not in tiers.ALWAYS_FIRST)
                  or (changes.is_edited(test, files, graph) and not test.has("outside") and not tiers.seed_of(test))]
        build_for("quick", chosen)
        run_tests(score, "quick", chosen)
        section("static checks of the changed files")
        linter.wait()
        output.seek(0)
        lines = output.read().splitlines()
    say("\n".join(lines[:-1]))
    score.add_script("static checks", stop(linter), lines)
    section("summary; the change can affect these too")
    say_what_is_left([test for test in tests if test not in chosen])


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/test", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--changed", action="store_true",
                      help="only what the uncommitted and unpushed work, or else the last commit, can affect; with its lint")
    part.add_argument("--full", action="store_true",
                      help=f"every test on the release build, with {SEEDS_IF_FULL} seeds of each scenario")
    part.add_argument("--outside", action="store_true",
                      help="only that part of --full which needs outside clients, servers, tools or another build")
    part.add_argument("--second-tier", action="store_true", help=argparse.SUPPRESS)  # For .ci/run.
    parser.add_argument("--seeds", type=int, default=os.environ.get("ORRERY_TEST_SEEDS"), help="run so many of each scenario")
    parser.add_argument("--seed-seconds", help=argparse.SUPPRESS)  # Accepted for old callers: every seed runs.
    parser.add_argument("--no-skips", action="store_true", default=os.environ.get("CI") == "true",
                        help="a test that cannot run here fails")
    arguments = parser.parse_args()
    score = Score(may_skip=not arguments.no_skips)
    progress.start()
    if arguments.changed:
        run_changed(score)
    elif arguments.full or arguments.outside:
        run_full(score, SEEDS_IF_FULL if arguments.seeds is None else arguments.seeds, arguments.outside)
    elif arguments.second_tier:
        run_tier(score, tiers.SECOND)
    else:
        run_tier(score, tiers.FIRST, arguments.seeds)
    return score.finish()


if __name__ == "__main__":
    sys.exit(run_main("ci/test", main))
