"""Runs the build's tests and other commands in one pool of ctest, so that those that wait overlap with those that compute."""

import dataclasses
import json
import pathlib
import re
import xml.etree.ElementTree
from collections.abc import Sequence

from common import CPUS, ROOT, Failure, must, start, stop
from score import Score

SLOTS_PER_CPU = 4
SLOTS_IF_COMPUTING, SLOTS_IF_WAITING = 3, 2
TIMEOUT_SECONDS = 1800  # Only ends what hangs.


@dataclasses.dataclass(frozen=True)
class Check:
    """A command that must exit with 0. It runs in the project's root."""
    name: str
    command: Sequence[object]
    computes: bool = True


def labels_of_tests(build: pathlib.Path) -> dict[str, list[str]]:
    tests = json.loads(must(["ctest", "--test-dir", build, "--show-only=json-v1"], "listing the tests"))["tests"]
    return {test["name"]: next((one["value"] for one in test.get("properties", []) if one["name"] == "LABELS"), [])
            for test in tests}


def quoted(*words: object) -> str:
    return " ".join(f"[==[{word}]==]" for word in words)


def write_pool(build: pathlib.Path, tests: dict[str, list[str]], checks: list[Check], first: Sequence[str]) -> pathlib.Path:
    lines = [f"subdirs({quoted(build)})"]
    for check in checks:
        lines += [f"add_test({quoted(check.name, *check.command)})",
                  f"set_tests_properties({quoted(check.name)} PROPERTIES WORKING_DIRECTORY {quoted(ROOT)})"]
    computes = {name: "computes" in labels for name, labels in tests.items()} | {one.name: one.computes for one in checks}
    for name, busy in computes.items():
        cost = next((len(first) - rank for rank, pattern in enumerate(first) if re.fullmatch(pattern, name)), 0) + 1
        lines.append(f"set_tests_properties({quoted(name)} PROPERTIES LABELS chosen COST {cost} "
                     f"PROCESSORS {SLOTS_IF_COMPUTING if busy else SLOTS_IF_WAITING})")
    folder = build / "pool"
    folder.mkdir(exist_ok=True)
    (folder / "CTestTestfile.cmake").write_text("\n".join(lines) + "\n")
    return folder


def first_complaint(output: str) -> str:
    """What unittest or doctest found first, for the summary: a log may be cut before that."""
    found = re.search(r"^(?:\w+Error: (?!test_)|\S+: (?:FATAL )?ERROR: ).*", output, re.MULTILINE)
    return f": {found[0][:300]}" if found else ""


def run_pool(score: Score, build: pathlib.Path, tests: dict[str, list[str]], checks: list[Check],
             first: Sequence[str] = ()) -> None:
    """`tests`: those of `build` to run, with their labels. `first`: patterns of names, in the order in which to begin."""
    folder = write_pool(build, tests, checks, first)
    junit = folder / "results.xml"
    junit.unlink(missing_ok=True)
    process = start(["ctest", "--test-dir", folder, "-L", "chosen", "-j", SLOTS_PER_CPU * CPUS, "--timeout", TIMEOUT_SECONDS,
                     "--test-output-truncation", "head", "--output-on-failure",
                     "--no-label-summary", "--progress", "--output-junit", junit])
    process.wait()
    stop(process)
    if not junit.exists():
        raise Failure(f"ctest wrote no results (exit {process.returncode})")
    cases = {case.get("name"): case for case in xml.etree.ElementTree.parse(junit).getroot().findall("testcase")}
    if not cases:
        raise Failure("ctest found no tests")
    for name in [*tests, *(check.name for check in checks)]:
        case = cases.get(name, xml.etree.ElementTree.Element("testcase", status="not run"))
        skipped = case.find("skipped")
        # ctest also calls a test skipped whose program is missing.
        if skipped is not None and skipped.get("message", "").startswith("SKIP_"):
            reasons = re.findall(r"^skipped: (.*)", case.findtext("system-out", ""), re.MULTILINE)
            score.skip(f"test {name}", "; ".join(reasons) or "see its output")
        else:
            score.add(case.get("status") in ("run", "pass"),
                      f"test {name}: {case.get('status')}{first_complaint(case.findtext('system-out', ''))}")
