"""A part of ci/bench: how long real processes take to give up, to refuse, and to get past a failure.

The tests of bad input report these figures with their bounds, but do not judge them, because they may run on a busy machine."""

import argparse
import json
import os
import re
import sys
from typing import Any

from common import ROOT, Failure, build, must, program, say, section, table, write_result

TESTS: dict[str, list[str]] = {
    "patience": [], "wire": ["Strangers"], "grpc": ["HostileClients.test_attacks"],
    "shell": ["Shell.test_locks_of_a_dead_client"], "start": ["Dev.test_second_one"],
    "control": ["Control.test_a_store_that_is_gone"], "value_size": []}


def figures_of(name: str) -> list[dict[str, Any]]:
    output = must([sys.executable, ROOT / "tests" / "bad_input" / f"{name}_test.py", program("orrery"), "unused", *TESTS[name]],
                  f"{name}_test.py", timeout=1800, env=os.environ | {"ORRERY_TEST_SERIAL": "1"})
    figures = [json.loads(line) for line in re.findall(r"^figure: (\{.*\})", output, re.MULTILINE)]
    if not figures:
        raise Failure(f"{name}_test.py reported no figure")
    return figures


def timeouts(_: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    section("the worst figure of each kind")
    worst: dict[str, dict[str, Any]] = {}
    for row in (row for name in TESTS for row in figures_of(name)):
        worst[row["what"]] = max(worst.get(row["what"], row), row, key=lambda each: each["figure"])
    over = [what for what, row in worst.items() if row["figure"] > row["bound"]]
    say(table(["", "measured", "bound", "unit", ""], [[what, round(row["figure"], 2), row["bound"], row["unit"],
                                                       "OVER" if what in over else ""] for what, row in worst.items()]))
    write_result("timeouts", {"command": "ci/bench timeouts", "figures": list(worst.values())})
    if over:
        raise Failure("over the bound: " + "; ".join(over))
