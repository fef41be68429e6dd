""".ci/run: ./ci/test, ./ci/lint and the second tier of tests on the release build, each whatever became of the others.

The static checks run beside the rest at the lowest priority, so that they use the time in which tests wait.
Ends with the time of each, and the line "N passed, N failed" for all of them.
"""

import argparse
import subprocess
import tempfile
import time

from common import run_main, say, section, start, stop, table
from process_tree import end_with_parent
from score import Score

TESTS = ("./ci/test", "./ci/test --second-tier")
LINT = "./ci/lint"


def run_stage(command: str, score: Score) -> None:
    process = start(command.split(), stdout=subprocess.PIPE, text=True, errors="replace", preexec_fn=end_with_parent)
    lines = []
    for line in process.stdout:
        lines.append(line.rstrip("\n"))
        say(lines[-1])
    process.wait()
    score.add_script(command, stop(process), lines)


def main() -> int:
    argparse.ArgumentParser(prog=".ci/run", description=__doc__, formatter_class=argparse.RawTextHelpFormatter).parse_args()
    score = Score(may_skip=False)
    times = []
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        lint = start(["nice", "-n", 19, LINT], stdout=output, preexec_fn=end_with_parent)
        for command in TESTS:
            section(command)
            began = time.monotonic()
            run_stage(command, score)
            times.append([command, f"{time.monotonic() - began:.0f}"])
        section(LINT)
        began = time.monotonic()
        lint.wait()
        times.append([f"{LINT}, after the tests had ended", f"{time.monotonic() - began:.0f}"])
        output.seek(0)
        lines = output.read().splitlines()
    say("\n".join(lines))
    score.add_script(LINT, stop(lint), lines)
    section("all checks")
    say(table(["stage", "seconds"], times))
    return score.finish()


if __name__ == "__main__":
    run_main(".ci/run", main)
