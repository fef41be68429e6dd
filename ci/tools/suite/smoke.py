"""Smoke tests of the scripts in ci/; `ci/test --outside` runs them. Alone: python3 ci/tools/run.py suite.smoke [SCRIPT...]

Every script must print its help and must have a small run in RUNS, or be one that is run in full elsewhere. No verdict depends on
speed: the limit of time only ends a run that hangs.
"""

import argparse
import dataclasses
import os
import pathlib
import re

from common import BUILD, ROOT, Failure, capture, fresh_folder, run_main, say
from score import Score
from suite.smoke_project import make_release_project, make_stand_in_project

HANG_SECONDS = 900
PROJECTS = CHECKOUT, RELEASE, STAND_IN = "checkout", "release", "stand-in"
RUN_IN_FULL = {"test", "demo", "lint",
               "toolchain",  # It replaces the system's compilers, so only the workflows run it.
               "budget", "campaign", "issues", "release", "replay"}  # These by their own tests, in a project of stand_ins.py.


@dataclasses.dataclass(frozen=True)
class Run:
    project: str  # Runs of one project are made in order.
    command: str
    expected: str  # A pattern that the output must contain; the exit code must be 0.
    also_runs: tuple[str, ...] = ()  # Scripts that the command starts.

    def scripts(self) -> set[str]:
        return {self.command.split()[0], *self.also_runs}


RUNS = [
    Run(CHECKOUT, "deps", "every package is there"),
    Run(CHECKOUT, "kubernetes --list", r"\nupdate +A rolling update"),  # Its steps need root. The night runs them.
    Run(RELEASE, "nightly 10 --only campaign --seeds 1 --day 0", r"1 seeds green.*matrix: (?s:.*)\n1 passed, 0 failed\n"),
    Run(RELEASE, "nightly 0.5 --only explorer", r"no violation(?s:.*)\n1 passed, 0 failed\n"),
    Run(RELEASE, "nightly 0.2 --only decisions", r"every decision was right(?s:.*)\n1 passed, 0 failed\n"),
    Run(RELEASE, "checkers --quick --no-figures --count 20 --seed 1", r"\n[1-9]\d* histories, 0 differences"),
    Run(RELEASE, "idle-regions --regions 10 --seconds 1", "written: build/results/idle_regions/"),
    Run(RELEASE, "bench transactions --seconds 1", "written: build/results/transactions/"),
    Run(RELEASE, "bench backup --megabytes 2 --seconds 1", "written: build/results/backup/"),
    Run(RELEASE, "upgrade --old build/release/orrery --seconds 0.5", "upgraded, rolled back and finalized: "),
    Run(RELEASE, "soak --minutes 0.1", "soak passed: 13 faults"),
    Run(RELEASE, "size --gigabytes 0.01 --once --outage-seconds 1 --feed-seconds 1", "size passed: 0.01 GB"),
    Run(STAND_IN, "nightly 1000 --only regressions,mutants,shrinking,coverage",
        r"1 regressions, 0 complaints\n(?s:.*)1 caught(?s:.*)2 of 2 reproduce(?s:.*)raft/kv 100.0.*"
        r"branches: 66.7 % of 6\n(?s:.*)\n4 passed, 0 failed\n",
        also_runs=("regressions", "mutants", "shrink-mutants", "coverage")),
    Run(STAND_IN, "mutate --paths raft/kv/clamp.cc --clean-seconds 3",
        r"\n6 mutants: 2 caught, 1 same fingerprint, 3 never differs; caught 100 %"),
    Run(STAND_IN, "nightly 14 --only mutation", r"mutation: passed: 1\d mutants: ", also_runs=("mutate",)),
    Run(STAND_IN, "nightly 14 --only fuzzing", "fuzzing: passed: 1 passed, 0 failed", also_runs=("fuzz",)),
    Run(STAND_IN, "bisect faults/regressions/lost.capsule --good main --bad broken", r"came with:\n +\w+ plant the bug"),
    Run(STAND_IN, "tidy simulator.cc", "1 sources, 0 findings"),
]


def scripts_in(folder: pathlib.Path) -> set[str]:
    """Every file but the lists of packages and the README, so that a script that is not executable fails too."""
    return {path.name for path in folder.iterdir() if path.is_file() and path.suffix not in (".txt", ".md")}


def untested(scripts: set[str]) -> list[str]:
    return sorted(scripts.difference(RUN_IN_FULL, *(run.scripts() for run in RUNS)))


def complaint_of(run: Run, root: pathlib.Path) -> str | None:
    script, *words = run.command.split()
    environment = {**os.environ, "ORRERY_NO_BUILD": "1" if run.project == RELEASE else ""}
    try:
        done = capture([root / "ci" / script, *words], HANG_SECONDS, cwd=root, env=environment)
    except Failure as failure:
        return f"ci/{run.command}: {failure}"
    if done.exit_code == 0 and re.search(run.expected, done.output):
        return None
    return f"ci/{run.command}: exit {done.exit_code}, expected /{run.expected}/\n{(done.output + done.errors)[-3000:]}"


def run_project(project: str, runs: list[Run]) -> list[str | None]:
    root = ROOT
    if project != CHECKOUT:
        root = fresh_folder(BUILD / "smoke" / project)
        (make_release_project if project == RELEASE else make_stand_in_project)(root)
    return [complaint_of(run, root) for run in runs]


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/tools/run.py suite.smoke", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("scripts", nargs="*", help="names in ci/ (default: all)")
    parser.add_argument("--project", choices=PROJECTS, help="only the runs in this project")
    arguments = parser.parse_args()
    scripts, only = scripts_in(ROOT / "ci"), set(arguments.scripts)
    if unknown := only - scripts:
        raise Failure(f"no script is called {', '.join(sorted(unknown))}")
    score = Score(may_skip=False)
    score.add(not untested(scripts), f"no smoke test in ci/tools/suite/smoke.py for: {', '.join(untested(scripts))}")
    helps = [Run(CHECKOUT, f"{script} --help", re.escape(f"ci/{script}")) for script in sorted(scripts)]
    for project in [arguments.project] if arguments.project else PROJECTS:
        runs = [run for run in RUNS + helps if run.project == project and (not only or run.scripts() & only)]
        for complaint in run_project(project, runs):
            if complaint:
                say(complaint)
            score.add(complaint is None, complaint or "")
    return score.finish()


if __name__ == "__main__":
    run_main("ci/tools/suite/smoke.py", main)
