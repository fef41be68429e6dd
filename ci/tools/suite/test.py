"""ci/test: builds the release preset, then runs the tests, a short demo, the regression capsules and some seeds.

It needs only the distribution's packages, and installs those that are missing. Each scenario runs its first seeds, and the very
first of them twice: two runs of one seed must have one fingerprint. Ends with the line "N passed, N failed"; ", N skipped"
follows if a test lacks its toolchain, which is a failure with --no-skips, the default where CI=true.
"""

import argparse
import os
import sys

from replay import regressions
from suite import smoke
from common import BUILD, build, run_main, scenario_names, section, stage
from suite.pool import Check, labels_of_tests, run_pool
from score import Score

SEEDS, SEEDS_IF_FULL = 3, 20
CLANG_PYTHON = os.environ.get("ORRERY_CLANG_PYTHON", "/usr/bin/python3")  # As in ci/mutate.
# The longest come first, so that none of them is left to run alone at the end.
FIRST = ["smoke_.*", "clients_.*", "bad_input_ctl_property", "operations_(backup|access|cluster_page|resources)",
         "orrery_.*_command_test", "demo", "releases", "orrery_(cluster|tikv|redis|faults).*", "operations_.*", "bad_input_.*",
         "orrery_.*_test", "seed_(everything|transactions).*"]


def script(name, *words):
    return [sys.executable, "ci/tools/run.py", name, *words]


def own_checks(seeds, double_runs):
    return [
        Check("demo", script("demo.demo_test"), computes=False),
        Check("ci_bench_page_test", script("bench_page_test")),
        Check("ci_mutate_test", script("mutation.mutate_test")),
        Check("mutants_apply", script("mutation.mutants", "--check")),
        *(Check(f"regression_{one.name}", ["env", "ORRERY_NO_BUILD=1", *script("replay.regressions", "--clean-only", "--only", one.name)])
          for one in regressions.load()),
        *(Check(f"seed_{scenario}_{seed}", script("suite.check_seed", scenario, seed, *["--twice"] * (seed <= double_runs)))
          for seed in range(1, seeds + 1) for scenario in scenario_names())]


def main():
    parser = argparse.ArgumentParser(prog="ci/test", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    part = parser.add_mutually_exclusive_group()
    part.add_argument("--outside", action="store_true",
                      help="instead: the tests with outside clients, servers and tools, and a smoke test of each script in ci/")
    part.add_argument("--full", action="store_true", help=f"both parts, with {SEEDS_IF_FULL} seeds, two of them run twice")
    parser.add_argument("--seeds", type=int, default=os.environ.get("ORRERY_TEST_SEEDS"), help=f"per scenario (default {SEEDS})")
    parser.add_argument("--seed-seconds", help=argparse.SUPPRESS)  # Accepted for old callers: every seed runs.
    parser.add_argument("--no-skips", action="store_true", default=os.environ.get("CI") == "true",
                        help="a test that cannot run here fails")
    arguments = parser.parse_args()
    own, outside = not arguments.outside, arguments.outside or arguments.full
    seeds = (SEEDS_IF_FULL if arguments.full else SEEDS) if arguments.seeds is None else arguments.seeds

    with stage("building"):
        build("release", "all", *["benchmarks"] * outside)
    tests = {name: labels for name, labels in labels_of_tests(BUILD / "release").items()
             if (outside if "outside" in labels else own)}
    checks = own_checks(seeds, 2 if arguments.full else 1) if own else []
    if outside:
        checks += [Check(f"smoke_{project}", script("suite.smoke", "--project", project), computes=False) for project in smoke.PROJECTS]
        checks.append(Check("ci_mutant_sites_test", [CLANG_PYTHON, "ci/tools/run.py", "mutation.mutant_sites_test"]))
    score = Score(may_skip=not arguments.no_skips)
    with stage(f"{len(tests) + len(checks)} tests"):
        run_pool(score, BUILD / "release", tests, checks, FIRST)
    section("summary" + ("; `ctest --test-dir build/release/pool -R NAME` repeats a test" if score.failures else ""))
    return score.finish()


if __name__ == "__main__":
    sys.exit(run_main("ci/test", main))
