"""Smoke tests of the scripts in ci/; ci/test runs them. Alone: python3 ci/tools/smoke.py [SCRIPT...]

Every script must print its help and must have a small run in RUNS, or be one that ci/test runs in full. No verdict depends on
speed: the limit of time only ends a run that hangs.
"""

import concurrent.futures
import dataclasses
import os
import pathlib
import re
import sys
from collections.abc import Callable

from common import BUILD, CPUS, ROOT, Failure, capture, fresh_folder, run_main, say
from smoke_project import make_release_project, make_stand_in_project

HANG_SECONDS = 900
CHECKOUT, RELEASE, STAND_IN = "checkout", "release", "stand-in"
RUN_BY_CI_TEST = {"test", "demo", "lint"}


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
    Run(RELEASE, "nightly 10 --only campaign --seeds 1 --day 0", r"1 seeds green.*matrix: (?s:.*)\n1 passed, 0 failed\n"),
    Run(RELEASE, "nightly 0.01 --only explorer", r"no violation(?s:.*)\n1 passed, 0 failed\n"),
    Run(RELEASE, "checkers --quick --no-figures --count 20 --seed 1", r"\n[1-9]\d* histories, 0 differences"),
    Run(RELEASE, "idle-regions --regions 10 --seconds 1", "written: build/results/idle_regions/"),
    Run(RELEASE, "bench transactions --seconds 1", "written: build/results/transactions/"),
    Run(RELEASE, "bench backup --megabytes 2 --seconds 1", "written: build/results/backup/"),
    Run(RELEASE, "upgrade --old build/release/orrery --seconds 0.5", "upgraded, rolled back and finalized: "),
    Run(RELEASE, "soak --minutes 0.1", "soak passed: 10 faults"),
    Run(STAND_IN, "nightly 1000 --only regressions,mutants,shrinking,coverage",
        r"1 regressions, 0 complaints\n(?s:.*)1 caught(?s:.*)2 of 2 reproduce(?s:.*)kv 100.0(?s:.*)\n4 passed, 0 failed\n",
        also_runs=("regressions", "mutants", "shrink-mutants", "coverage")),
    Run(STAND_IN, "nightly 0.01 --only fuzzing", "fuzzing: passed: 1 passed, 0 failed", also_runs=("fuzz",)),
    Run(STAND_IN, "aging --from HEAD --on HEAD", "2 of 2 replays fail for the same law"),
    Run(STAND_IN, "bisect faults/regressions/lost.capsule --good main --bad broken", r"came with:\n +\w+ plant the bug"),
    Run(STAND_IN, "build-time orrery-sim --record", "written: build/results/build-time/"),
    Run(STAND_IN, "tidy simulator.cc", "1 sources, 0 findings"),
]


def scripts_in(folder: pathlib.Path) -> set[str]:
    """Every file but the lists of packages, so that a script that is not executable fails too."""
    return {path.name for path in folder.iterdir() if path.is_file() and path.suffix != ".txt"}


def untested(scripts: set[str]) -> list[str]:
    return sorted(scripts.difference(RUN_BY_CI_TEST, *(run.scripts() for run in RUNS)))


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


def check_all(score_add: Callable[[bool, str], object], only: frozenset[str] = frozenset()) -> None:
    """Calls score_add(good, complaint) for each check. `only`: names of scripts; all if empty."""
    scripts = scripts_in(ROOT / "ci")
    if unknown := only - scripts:
        raise Failure(f"no script is called {', '.join(sorted(unknown))}")
    score_add(not untested(scripts), f"no smoke test in ci/tools/smoke.py for: {', '.join(untested(scripts))}")
    helps = [Run(CHECKOUT, f"{script} --help", re.escape(f"ci/{script}")) for script in sorted(scripts)]
    projects: dict[str, list[Run]] = {STAND_IN: [], RELEASE: [], CHECKOUT: []}
    for run in RUNS + helps:
        if not only or run.scripts() & only:
            projects[run.project].append(run)
    with concurrent.futures.ThreadPoolExecutor(CPUS) as pool:
        for complaints in pool.map(run_project, projects, projects.values()):
            for complaint in complaints:
                score_add(complaint is None, complaint or "")


def main() -> int:
    checks: list[tuple[bool, str]] = []
    check_all(lambda good, complaint: checks.append((good, complaint)), frozenset(sys.argv[1:]))
    failures = [f"FAILED {complaint}" for good, complaint in checks if not good]
    say("\n".join([*failures, f"{len(checks) - len(failures)} passed, {len(failures)} failed"]))
    return 1 if failures else 0


if __name__ == "__main__":
    run_main("ci/tools/smoke.py", main)
