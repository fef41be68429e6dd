"""ci/budget [MINUTES]: divides the runner minutes of one night among the jobs of campaign.yml and nightly.yml.

The jobs of ci/nightly get at most a third, and take turns if that is too little for all. Campaigns get the rest.
Prints the plan, and in a workflow also sets the outputs `jobs`, `releases` and `shards`, which are the matrices, and `run`,
the campaign's name.
"""

import argparse
import json
import math
import os
from typing import NamedTuple

from common import Failure, run_main, say
from rotation import today

DEFAULT_MINUTES = 1000
# What the jobs take besides their own work. The build expects the compiler cache of ci.yml.
PLANNING_MINUTES, BUILD_MINUTES, MERGE_MINUTES, SETUP_MINUTES = 3, 20, 5, 5
SHARD_MINUTES_MIN, SHARD_MINUTES_MAX = 10, 120
SHARDS_MAX = 256  # GitHub's limit of a matrix.
SECOND_RELEASE_FROM = 300  # With so many minutes for campaigns, Debian 13 gets a third of them.
LEAST_MINUTES = PLANNING_MINUTES + BUILD_MINUTES + MERGE_MINUTES + SETUP_MINUTES + SHARD_MINUTES_MIN


class Job(NamedTuple):
    """A run of ci/nightly. Its minutes allow for building with an empty cache."""
    name: str
    stages: str
    minutes: int
    debian: int = 12


class Shard(NamedTuple):
    debian: int
    shard: str  # As in `orrery-sim campaign --shard`.
    minutes: int


# Every stage but the campaign is in one job on Debian 12.
JOBS = (
    Job("processes", "tests,clients,upgrade,soak", 235),
    Job("analyzer", "analyzer", 325),
    Job("sanitizers", "sanitizers", 180),
    Job("mutants", "regressions,mutants,shrinking", 180),
    Job("size", "size", 100),
    Job("kubernetes", "kubernetes", 70),
    Job("searches", "models,checkers,explorer,decisions", 85),
    Job("benchmarks", "benchmarks", 85),
    Job("mutation", "mutation", 85),
    Job("fuzzing", "fuzzing", 85),
    Job("coverage", "coverage", 70),
    Job("scale", "scale", 65),
    Job("soak", "soak", 60, debian=13),
)


def cost(jobs: list[Job]) -> int:
    return sum(job.minutes + SETUP_MINUTES for job in jobs)


def nights_of_jobs(minutes: int) -> list[list[Job]]:
    """Consecutive nights, each within `minutes`, in which every job that fits has one turn. There is at least one night."""
    nights: list[list[Job]] = [[]]
    for job in JOBS:
        if cost([job]) <= minutes:
            night = next((night for night in nights if cost([*night, job]) <= minutes), None)
            if night is None:
                nights.append([job])
            else:
                night.append(job)
    return nights


def shards_of(debian: int, minutes: int) -> list[Shard]:
    """`minutes` also pay for the build and the merge."""
    minutes -= BUILD_MINUTES + MERGE_MINUTES
    count = math.ceil(minutes / (SHARD_MINUTES_MAX + SETUP_MINUTES))
    return [Shard(debian, f"{index}/{count}", minutes // count - SETUP_MINUTES) for index in range(count)]


def plan(minutes: int, day: int) -> tuple[list[Job], list[Shard]]:
    if minutes < LEAST_MINUTES:
        raise Failure(f"a night needs at least {LEAST_MINUTES} minutes, to build, run one shard and merge")
    nights = nights_of_jobs(minutes // 3)
    jobs = nights[day % len(nights)]
    rest = minutes - PLANNING_MINUTES - cost(jobs)
    # This must not depend on the night's jobs, or a release would be tested only on some nights.
    second = rest // 3 if minutes - minutes // 3 >= SECOND_RELEASE_FROM else 0
    shards = shards_of(12, rest - second) + (shards_of(13, second) if second else [])
    if len(shards) > SHARDS_MAX:
        raise Failure(f"{minutes} minutes need {len(shards)} shards, and GitHub allows {SHARDS_MAX}: choose fewer minutes")
    return jobs, shards


def run_name() -> str:
    """A history refuses a name that it has, so each attempt that plans anew gets another. ci/replay downloads by the run's id."""
    run, attempt = os.environ.get("GITHUB_RUN_ID", ""), os.environ.get("GITHUB_RUN_ATTEMPT", "1")
    return run if attempt == "1" else f"{run}-{attempt}"


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/budget", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("minutes", nargs="?", default="", help=f"default, also if it is empty: {DEFAULT_MINUTES}")
    parser.add_argument("--day", type=int, default=today(), help="chooses whose turn it is (default: days since 1970)")
    arguments = parser.parse_args()
    if arguments.minutes and not arguments.minutes.isdecimal():
        raise Failure(f"the budget must be a whole number of minutes, and not {arguments.minutes!r}: correct NIGHT_MINUTES")
    minutes = int(arguments.minutes or DEFAULT_MINUTES)
    jobs, shards = plan(minutes, arguments.day)
    releases = sorted({shard.debian for shard in shards})
    for debian in releases:
        own = [shard for shard in shards if shard.debian == debian]
        say(f"campaign on Debian {debian}: {len(own)} x {own[0].minutes} minutes")
    for job in jobs:
        say(f"{job.name} on Debian {job.debian}: {job.minutes} minutes")
    nights = nights_of_jobs(minutes // 3)
    if len(nights) > 1:
        say(f"each job of ci/nightly runs once in {len(nights)} nights")
    if never := [job.name for job in JOBS if not any(job in night for night in nights)]:
        say(f"never run, because a third of {minutes} minutes is too little: {', '.join(never)}")
    if path := os.environ.get("GITHUB_OUTPUT"):
        outputs = {"jobs": [job._asdict() for job in jobs], "releases": releases, "shards": [one._asdict() for one in shards]}
        with open(path, "a", encoding="utf-8") as file:
            file.writelines(f"{name}={json.dumps(value)}\n" for name, value in outputs.items())
            file.write(f"run={run_name()}\n")
    return 0


if __name__ == "__main__":
    run_main("ci/budget", main)
