"""Branch outcomes from gcovr's full report: both ways of every condition, and of each operand of && and ||."""

import dataclasses
import itertools
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

DECISION = re.compile(r"\b(if|for|while|switch) \(| &&| \|\||\s\? ")
# Error propagation, assertions, logging and probes.
NOT_COUNTED = re.compile(r"\s*(ORRERY_|if \(!\w+\.ok\(\)\) return \w+(\.status\(\))?;)")


@dataclasses.dataclass(frozen=True)
class Decision:
    """A source line with branches."""
    line: int
    code: str
    taken: int
    outcomes: int


def outcomes_of(branches: Sequence[Mapping[str, Any]]) -> list[int]:
    """How often each was taken. gcov shows a call that may throw as a pair of branches, the second marked `throw`."""
    throws = [bool(branch["throw"]) for branch in branches]
    return [branch["count"] for at, branch in enumerate(branches) if not any(throws[at:at + 2])]


def outcomes_by_line(entry: Mapping[str, Any]) -> dict[int, list[int]]:
    """gcovr lists a line once for each function that has it, such as each instance of a template. Their counts are added."""
    sums: dict[int, list[int]] = {}
    for line in entry["lines"]:
        pairs = itertools.zip_longest(sums.get(line["line_number"], []), outcomes_of(line["branches"]), fillvalue=0)
        sums[line["line_number"]] = [before + count for before, count in pairs]
    return sums


def decisions(entry: Mapping[str, Any], source: str) -> Iterator[Decision]:
    """Of one file of `gcovr --json`. Branches that the compiler adds on other lines, as for destructors, are left out."""
    lines = ["", *source.split("\n")]
    for number, counts in outcomes_by_line(entry).items():
        code = lines[number].partition("//")[0]
        decides = DECISION.search(code) or lines[number - 1].endswith(("&&", "||"))
        if counts and decides and not NOT_COUNTED.match(code):
            yield Decision(number, code.strip(), sum(count > 0 for count in counts), len(counts))
