"""ci/nightly [MINUTES]: everything that takes long, for MINUTES (default 360), building included.

It starts with the stages that were neglected longest. The others are reported as left out or cut short, and are not counted as passed.
Builds resume, so several short runs add up to a whole night. docs/internals/nightly.md lists the stages and the rules.
Every start uses new seeds, and prints the options that repeat them. A stage that fails does not stop the next ones.
Writes build/nightly/summary.md and the logs beside it; what was there goes to build/nightly.previous. build/ledger remembers all runs.
Exit code 1 if no stage passed, or if a chosen stage failed, now or in an earlier run without passing since.
"""

import argparse
import math
import os
import subprocess
import sys
import time

import mix
from common import ROOT, START, Failure, choose, commit, progress, run_main, say
from nightly.campaign import LEDGER
from nightly.history import History
from nightly.logs import FOLDER, keep_last_night
from nightly.night import Night, Stage
from nightly.runner import Runner
from nightly.stages import PACKAGE_LISTS, build_programs, stages
from nightly.summary import write_summary
from rotation import today


def day_and_seed(day, seed):
    """With the defaults of the options. --day alone repeats a night."""
    if seed is None:
        seed = mix.fresh_seed() if day is None else day
    return today() if day is None else day, seed


def install_packages(chosen: list[Stage]) -> None:
    """ci/deps stays in our session, so that sudo can ask for a password."""
    lists = sorted({name for stage in chosen for name in PACKAGE_LISTS.get(stage.name, ())})
    if lists and subprocess.run([ROOT / "ci" / "deps", *lists], check=False).returncode != 0:
        raise Failure("the packages of the chosen stages are not installed")


def main():
    parser = argparse.ArgumentParser(prog="ci/nightly", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("minutes", type=float, nargs="?", default=360)
    parser.add_argument("--only", default="", help="stages whose names contain one of these words, comma-separated")
    parser.add_argument("--day", type=int, help="chooses where stages start in their lists (default: days since 1970)")
    parser.add_argument("--seed", type=int, help="chooses all seeds (default: the value of --day if it is given, else a new one)")
    parser.add_argument("--seeds", type=int, default=0, help="of each scenario in the campaign, at most (default: no limit)")
    arguments = parser.parse_args()
    day, seed = day_and_seed(arguments.day, arguments.seed)
    if not 0 < arguments.minutes < math.inf or min(day, seed, arguments.seeds) < 0:
        raise Failure("MINUTES must be above 0, --day, --seed and --seeds at least 0")
    tested = commit()
    chosen = choose(stages(tested, day, seed, arguments.seeds), lambda stage: stage.name, arguments.only, "stage")
    options = f"--day {day} --seed {seed}"
    say(f"to repeat this night's seeds: {options}")
    runner = Runner()
    runner.catch_signals()
    install_packages(chosen)
    installing = float(os.environ.pop("ORRERY_INSTALL_SECONDS", 0)) + time.monotonic() - START  # ci/nightly sets the variable.
    keep_last_night()
    progress.start(lambda: FOLDER.glob("*.log"))
    night = Night(arguments.minutes, History(LEDGER / "stages.json"), runner, tested, options, spent=installing)
    try:
        night.run(chosen, build_programs)
    finally:
        write_summary(night)
    if runner.signal:
        return 128 + runner.signal
    return 0 if night.is_green() else 1


if __name__ == "__main__":
    sys.exit(run_main("ci/nightly", main))
