"""Which tier a test belongs to, by the CPU time that tests/tiers.txt records for it."""

import dataclasses
import pathlib
import re

from common import ROOT
from suite.catalog import Test

FILE = ROOT / "tests" / "tiers.txt"
FIRST, SECOND, THIRD = 1, 2, 3
FIRST_SECONDS_MAX = 6  # On the build `quick`.
SECOND_SECONDS_MAX = 60  # On the build `release`.
# These are in the first tier whatever they cost, so that it covers each folder, each protocol and released data.
ALWAYS_FIRST = frozenset({
    "demo", "lint",
    "bad_input_grpc",  # TiKV's protocol.
    "clients_redis_tools",
    "releases_085b90f_cluster"})  # It reads through etcd's API too.
HEADER = """\
# The CPU seconds of each test, which choose its tier. `python3 ci/tools/run.py suite.record` writes this file.
# A dash means that the test was not measured on that build, did not pass there, or was stopped as too long for the first tier.
#
"""


@dataclasses.dataclass(frozen=True)
class Cost:
    """CPU seconds on each build, if they are known."""
    quick: float | None = None
    release: float | None = None


def read_costs(file: pathlib.Path = FILE) -> dict[str, Cost]:
    rows = [line.split() for line in file.read_text().splitlines() if line and not line.startswith("#")]
    return {name: Cost(*(None if word == "-" else float(word) for word in seconds)) for name, _, *seconds in rows}


def write_costs(tests: list[Test], costs: dict[str, Cost], file: pathlib.Path = FILE) -> None:
    """The column of tiers is for readers and for cmake/tests.cmake."""
    def line(name: str, tier: object, quick: object, release: object) -> str:
        return f"{name:<52} {tier:>4} {'-' if quick is None else quick:>7} {'-' if release is None else release:>7}\n"

    rows = sorted((tier_of(test, costs), test.name) for test in tests if test.name in costs)
    file.write_text(HEADER + line("# test", "tier", "quick", "release")
                    + "".join(line(name, tier, costs[name].quick, costs[name].release) for tier, name in rows))


def seed_of(test: Test) -> int | None:
    found = re.fullmatch(r"seed_\w+_(\d+)", test.name)
    return int(found[1]) if found else None


def may_be_first(test: Test) -> bool:
    """The first seed of every scenario is kept for the second tier, so the first tier runs second seeds."""
    return not test.has("outside") and seed_of(test) in (None, 2)


def tier_of(test: Test, costs: dict[str, Cost]) -> int:
    """A test without a record is in the second tier, so every commit runs it."""
    cost = costs.get(test.name, Cost())
    if may_be_first(test) and (test.name in ALWAYS_FIRST or (cost.quick is not None and cost.quick <= FIRST_SECONDS_MAX)):
        return FIRST
    if seed_of(test) is not None:
        return SECOND if seed_of(test) == 1 else THIRD
    return THIRD if test.has("outside") or (cost.release or 0) > SECOND_SECONDS_MAX else SECOND
