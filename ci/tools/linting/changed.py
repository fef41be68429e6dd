"""changed.py FILE...: the static checks and the house rules of tests/lint on these files alone, for `ci/test --changed`."""

import sys

from common import ROOT, run_main
from linting import static_checks
from linting.added_files import added_files
from score import Score

ENDS_OF_TOOL: dict[str, tuple[str, ...]] = {"ruff": (".py",), "mypy": (".py",), "clang-tidy": (".cc", ".h")}


def main() -> int:
    files = [path for path in sys.argv[1:] if (ROOT / path).is_file()]
    added = added_files(ROOT)
    score = Score(may_skip=False)
    for tool, ends in ENDS_OF_TOOL.items():
        if chosen := [path for path in files if path in added and path.endswith(ends)]:
            static_checks.check(tool, score, chosen)
    if any(path.endswith(".js") for path in files):
        static_checks.check("tsc", score, added)  # The scripts of a page are checked together.
    if sources := [path for path in files if path.endswith((".cc", ".h"))]:
        command = [sys.executable, str(ROOT / "tests" / "lint" / "lint.py")]
        static_checks.check("house rules and format", score, sources, lambda paths: static_checks.complaints_of(command, paths))
    return score.finish()


if __name__ == "__main__":
    run_main("ci/test --changed", main)
