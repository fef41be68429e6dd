"""Runs tests in one pool of ctest, so that those that wait overlap with those that compute, and measures their CPU time."""

import pathlib
import re
import sys
import xml.etree.ElementTree
from collections.abc import Callable, Sequence

from common import CPUS, ROOT, Failure, start, stop
from process_tree import end_with_parent
from score import Score
from suite.catalog import Test

SLOTS_PER_CPU = 4
SLOTS_IF_COMPUTING, SLOTS_IF_WAITING = 3, 2
TIMEOUT_SECONDS = 1800  # Only ends what hangs.
WAITING_FACTOR = 4  # A test that waits lasts about so many times its CPU time.


def quoted(*words: object) -> str:
    return " ".join(f"[==[{word}]==]" for word in words)


def seconds_file(build: pathlib.Path, name: str) -> pathlib.Path:
    """Holds the CPU seconds of the test's last run in this build folder."""
    return build / "pool" / "cpu_seconds" / name


def write_pool(build: pathlib.Path, tests: Sequence[Test], cost: Callable[[Test], float], limit: Callable[[Test], float]) -> None:
    lines = []
    for test in tests:
        measured = [sys.executable, "-S", ROOT / "ci" / "tools" / "run.py", "suite.measure", seconds_file(build, test.name),
                    limit(test), *test.command]
        slots, factor = (SLOTS_IF_COMPUTING, 1) if test.has("computes") else (SLOTS_IF_WAITING, WAITING_FACTOR)
        properties = {**test.properties, "PROCESSORS": slots, "COST": 1 + factor * cost(test), "_BACKTRACE_TRIPLES": ""}
        lines += [f"add_test({quoted(test.name, *measured)})",
                  *(f"set_tests_properties({quoted(test.name)} PROPERTIES {quoted(key, value)})"
                    for key, value in properties.items() if value)]
    seconds_file(build, "any").parent.mkdir(parents=True, exist_ok=True)
    (build / "pool" / "CTestTestfile.cmake").write_text("\n".join(lines) + "\n")


def first_complaint(output: str) -> str:
    """What unittest or doctest found first, for the summary: a log may be cut before that."""
    found = re.search(r"^(?:\w+Error: (?!test_)|\S+: (?:FATAL )?ERROR: ).*", output, re.MULTILINE)
    return f": {found[0][:300]}" if found else ""


def run_pool(score: Score, build: pathlib.Path, tests: Sequence[Test], cost: Callable[[Test], float] = lambda _: 0,
             limit: Callable[[Test], float] = lambda _: 0) -> set[str]:
    """Returns the names of the tests that passed.

    `cost`: the CPU seconds that a test is expected to take. The longest begin first, so that none runs alone at the end.
    `limit`: the CPU seconds after which a test is stopped and fails, or 0."""
    write_pool(build, tests, cost, limit)
    junit = build / "pool" / "results.xml"
    junit.unlink(missing_ok=True)
    process = start(["ctest", "--test-dir", junit.parent, "-j", SLOTS_PER_CPU * CPUS, "--timeout", TIMEOUT_SECONDS,
                     "--test-output-truncation", "head", "--output-on-failure",
                     "--no-label-summary", "--progress", "--output-junit", junit], preexec_fn=end_with_parent)
    process.wait()
    stop(process)
    if not junit.exists():
        raise Failure(f"ctest wrote no results (exit {process.returncode})")
    cases = {case.get("name"): case for case in xml.etree.ElementTree.parse(junit).getroot().findall("testcase")}
    if not cases:
        raise Failure("ctest found no tests")
    passed = set()
    for name in (test.name for test in tests):
        case = cases.get(name, xml.etree.ElementTree.Element("testcase", status="not run"))
        skipped = case.find("skipped")
        # ctest also calls a test skipped if one of its REQUIRED_FILES is missing.
        if skipped is not None and skipped.get("message", "").startswith("SKIP_"):
            reasons = re.findall(r"^skipped: (.*)", case.findtext("system-out", ""), re.MULTILINE)
            score.skip(f"test {name}", "; ".join(reasons) or "see its output")
            continue
        if case.get("status") in ("run", "pass"):
            passed.add(name)
        score.add(name in passed, f"test {name}: {case.get('status')}{first_complaint(case.findtext('system-out', ''))}")
    return passed
