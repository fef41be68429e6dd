"""ci/tidy [FOLDER...]: clang-tidy over our sources with the checks of .clang-tidy; without folders, over all of them.

Prints every finding once, however many sources include it. Exit code 1 if there are any.
"""

import argparse
import collections
import sys

from linting import clang_tidy
from common import CPUS, ROOT, Failure, must, run_main, say, section, table


def sources(folders):
    """Our sources and headers below the folders."""
    for folder in folders:
        if not (ROOT / folder).exists():
            raise Failure(f"there is no {folder}")
    listed = must(["git", "ls-files", "--cached", "--others", "--exclude-standard", "--", *folders], "git ls-files")
    return [path for path in listed.splitlines() if path.endswith((".cc", ".h"))]


def main():
    parser = argparse.ArgumentParser(prog="ci/tidy", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folders", nargs="*", default=["."], help="folders or files (default: all our folders)")
    parser.add_argument("--jobs", type=int, default=CPUS, help="at a time (default: one per CPU)")
    arguments = parser.parse_args()
    options = clang_tidy.prepare()
    chosen = [path for path in sources(arguments.folders) if path in options or path.endswith(".h")]
    section(f"clang-tidy over {len(chosen)} sources")
    findings = clang_tidy.Checker(chosen, options, analyzed=chosen).findings(max(1, arguments.jobs))
    for finding in findings:
        say(finding)
    counts = collections.Counter(finding.rsplit("[", 1)[1].rstrip("]") for finding in findings)
    if counts:
        say("\n" + table(["check", "findings"], sorted(counts.items(), key=lambda row: -row[1])))
    say(f"{len(chosen)} sources, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(run_main("ci/tidy", main))
