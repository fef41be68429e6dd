"""ci/lint [TOOL...]: clang-tidy, ruff, mypy and tsc on the files added after release 0.1.0. .ci/run runs it too.

clang-tidy and ruff check tests as well; mypy and tsc do not. Older files are exempt, also after a move. clang-tidy's static
analyzer, which takes most of its time, sees the product sources that the last commit or uncommitted work changes. With
--analyze-all, as in ci/nightly, it sees all files.
clang-format checks all files. Ends with "N passed, N failed", which counts tools; exit code 1 on any finding.
"""

import argparse
import concurrent.futures
import functools
import math
import os
import pathlib
import sys
import time
from collections.abc import Callable

import pinned
from common import CPUS, ROOT, Failure, capture, choose, run_main, say
from linting import clang_tidy
from linting.added_files import added_files, is_test, recently_changed
from score import Score

TSC_OPTIONS = ["--noEmit", "--allowJs", "--checkJs", "--strict", "--target", "es2022", "--lib", "es2022,dom,dom.iterable",
               "--typeRoots", "none", "--noUnusedLocals", "--noUnusedParameters", "--noImplicitReturns",
               "--noFallthroughCasesInSwitch", "--allowUnreachableCode", "false"]


def complaints_of(command: list[str], files: list[str]) -> list[str]:
    if not files:
        return []  # Without names these tools would check the whole tree.
    done = capture(command + files, timeout=600)
    return [] if done.exit_code == 0 else (done.output + done.errors).splitlines() or [f"exit code {done.exit_code}"]


def run_ruff(files: list[str]) -> list[str]:
    return complaints_of([str(pinned.program("ruff")), "check", "--quiet", "--no-cache", "--config", str(ROOT / "ruff.toml")],
                         [path for path in files if path.endswith(".py")])


def run_mypy(files: list[str]) -> list[str]:
    return complaints_of([str(pinned.program("mypy")), "--config-file", str(ROOT / "mypy.ini")],
                         [path for path in files if path.endswith(".py") and not is_test(path)])


def run_tsc(files: list[str]) -> list[str]:
    """The scripts of one folder make one page, so they are checked together."""
    pages: dict[str, list[str]] = {}
    for path in files:
        if path.endswith(".js") and not is_test(path):
            pages.setdefault(os.path.dirname(path), []).append(path)
    command = [str(pinned.program("tsc")), *TSC_OPTIONS]
    return [complaint for scripts in pages.values() for complaint in complaints_of(command, scripts)]


def run_clang_format(_: list[str], root: pathlib.Path = ROOT) -> list[str]:
    """On all files. It is here and not in ci/test because its versions differ."""
    return complaints_of([sys.executable, str(ROOT / "tests" / "lint" / "lint.py"), "--root"], [str(root)])


def run_clang_tidy(files: list[str], analyze_all: bool = False, seconds: float = math.inf, day: int = 0) -> list[str]:
    chosen = [path for path in files if path.endswith((".cc", ".h"))]
    analyzed = chosen if analyze_all else [path for path in recently_changed(ROOT) if not is_test(path)]
    checker = clang_tidy.Checker(chosen, clang_tidy.prepare(), analyzed)
    findings = checker.findings(CPUS, seconds, day)
    if analyze_all:
        total = len(checker.inputs)
        say(f"analyzed, now or in an earlier run: {total - len(checker.not_begun)} of {total} sources")
    return findings


TOOLS: dict[str, Callable[[list[str]], list[str]]] = {
    "ruff": run_ruff, "mypy": run_mypy, "tsc": run_tsc, "clang-format": run_clang_format, "clang-tidy": run_clang_tidy}


def check(tool: str, score: Score, files: list[str] | None = None, run: Callable[[list[str]], list[str]] | None = None) -> None:
    """Prints what the tool finds in `files`, by default in all added ones. `run` is for a tool that TOOLS does not have."""
    began = time.monotonic()
    try:
        findings = (run or TOOLS[tool])(added_files(ROOT) if files is None else files)
    except Failure as failure:
        findings = [str(failure)]
    say("\n".join([*findings, f"{tool}: {len(findings)} findings, {time.monotonic() - began:.0f} s"]))
    score.add(not findings, ": ".join([f"ci/lint {tool}", *findings[:1]]))


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/lint", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("tools", nargs="*", help=f"any of {', '.join(TOOLS)} (default: all)")
    parser.add_argument("--analyze-all", action="store_true", help="run the static analyzer on every file: hours, the first time")
    parser.add_argument("--minutes", type=float, default=math.inf, help="with --analyze-all: begin no further source after this")
    parser.add_argument("--day", type=int, default=0, help="with --analyze-all: each day starts at another source")
    arguments = parser.parse_args()
    if arguments.minutes != math.inf and not arguments.analyze_all:
        raise Failure("--minutes needs --analyze-all")
    TOOLS["clang-tidy"] = functools.partial(run_clang_tidy, analyze_all=arguments.analyze_all, seconds=arguments.minutes * 60,
                                            day=arguments.day)
    score = Score(may_skip=False)
    tools = choose(list(TOOLS), str, ",".join(arguments.tools), "tool")
    # Only clang-tidy uses several CPUs, so the other tools run beside it.
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(functools.partial(check, score=score), sorted(tools, key=lambda tool: tool != "clang-tidy")))
    return score.finish()


if __name__ == "__main__":
    run_main("ci/lint", main)
