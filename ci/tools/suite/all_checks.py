""".ci/run: ./ci/test, ./ci/lint and the second tier of tests on the release build, each whatever became of the one before.

Ends with the time of each, and the line "N passed, N failed" for all of them.
"""

import argparse
import subprocess
import time

from common import run_main, say, section, start, stop, table
from process_tree import end_with_parent
from score import Score

STAGES = ("./ci/test", "./ci/lint", "./ci/test --second-tier")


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
    for command in STAGES:
        section(command)
        began = time.monotonic()
        run_stage(command, score)
        times.append([command, f"{time.monotonic() - began:.0f}"])
    section("all checks")
    say(table(["stage", "seconds"], times))
    return score.finish()


if __name__ == "__main__":
    run_main(".ci/run", main)
