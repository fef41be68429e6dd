"""Counts checks, and prints the line that every script of checks ends with."""

import re

from common import say

LAST_LINE = re.compile(r"(\d+) passed, (\d+) failed(?:, (\d+) skipped)?")


def failed_checks(lines: list[str]) -> list[str]:
    """The complaints with which Score.finish() has ended these lines. There are none if the lines end otherwise."""
    counts = LAST_LINE.fullmatch(lines[-1]) if lines else None
    return [line.removeprefix("FAILED ") for line in lines[-1 - int(counts[2]):-1]] if counts else []


class Score:
    def __init__(self, may_skip: bool) -> None:
        self.may_skip = may_skip
        self.passed = 0
        self.skipped = 0
        self.failures: list[str] = []

    def add(self, good: bool, complaint: str) -> None:
        if good:
            self.passed += 1
        else:
            self.failures.append(complaint)

    def skip(self, what: str, why: str) -> None:
        if self.may_skip:
            self.skipped += 1
            say(f"SKIPPED {what}: {why}")
        else:
            self.add(False, f"{what} did not run: {why}")

    def add_script(self, name: str, exit_code: int, lines: list[str]) -> None:
        """Adds the checks of a script that ends with finish(). Any other end is a failure."""
        counts = LAST_LINE.fullmatch(lines[-1]) if lines else None
        if counts is None or (exit_code == 0) != (counts[2] == "0"):
            return self.add(False, f"{name}: exit {exit_code}: {lines[-1] if lines else 'no output'}")
        self.passed += int(counts[1])
        self.skipped += int(counts[3] or 0)
        self.failures += failed_checks(lines)

    def last_line(self) -> str:
        return f"{self.passed} passed, {len(self.failures)} failed" + (f", {self.skipped} skipped" if self.skipped else "")

    def finish(self) -> int:
        """Prints a line for each failure, then the counts. Returns the exit code."""
        for complaint in self.failures:
            say(f"FAILED {complaint.splitlines()[0]}")
        say(self.last_line())
        return 1 if self.failures else 0
