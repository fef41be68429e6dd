"""python3 ci/tools/run.py suite.record [NAME...]: measures tests, and writes their CPU seconds into tests/tiers.txt.

Runs the named tests on the build `quick`, or without names those that the file lacks. A test is stopped once it is too long for
the first tier. The figures for `release` are those of each test's last run in build/release, for example by `./ci/test --full`.
"""

import argparse
import dataclasses

from common import BUILD, Failure, configure, run_main, say
from score import Score
from suite import tiers
from suite.catalog import SEEDS_RUN_TWICE, tests_of
from suite.pool import run_pool, seconds_file
from suite.running import build_for


def main() -> None:
    parser = argparse.ArgumentParser(prog="suite.record", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*")
    names = set(parser.parse_args().names)
    costs = tiers.read_costs()
    configure("quick")
    candidates = [test for test in tests_of("quick", SEEDS_RUN_TWICE) if tiers.may_be_first(test)]
    if unknown := names - {test.name for test in candidates}:
        raise Failure(f"no test that may be in the first tier is called {', '.join(sorted(unknown))}")
    chosen = [test for test in candidates if (test.name in names if names else test.name not in costs)]
    if chosen:
        build_for("quick", chosen)
        passed = run_pool(Score(may_skip=True), BUILD / "quick", chosen,
                          limit=lambda test: 0 if test.name in tiers.ALWAYS_FIRST else tiers.FIRST_SECONDS_MAX + 1)
        for test in chosen:
            seconds = float(seconds_file(BUILD / "quick", test.name).read_text()) if test.name in passed else None
            costs[test.name] = dataclasses.replace(costs.get(test.name, tiers.Cost()), quick=seconds)
    configure("release")
    tests = tests_of("release", SEEDS_RUN_TWICE)
    for test in tests:
        if (file := seconds_file(BUILD / "release", test.name)).exists():
            costs[test.name] = dataclasses.replace(costs.get(test.name, tiers.Cost()), release=float(file.read_text()))
    tiers.write_costs(tests, costs)
    say(f"written: {tiers.FILE}")


if __name__ == "__main__":
    run_main("suite.record", main)
