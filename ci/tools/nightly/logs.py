"""The folder of ci/nightly's report, and the commands whose output goes there."""

import contextlib
import re
import shutil
import subprocess
from collections.abc import Iterable, Sequence

from common import BUILD, ROOT, Failure, say, start, stop
from score import failed_checks

FOLDER = BUILD / "nightly"
# How the stages' programs announce a failure before they end. A campaign prints "(known) FAILED" for one that is excused.
FAILURE_LINE = re.compile(r"^(FAIL|FAILED|FINDING)\b|\bFAILED: |\*\*\*(Failed|Exception|Timeout|Not Run)|"
                          r"NEW SURVIVOR|DOES NOT BUILD|(ERROR|WARNING): \w+Sanitizer|, [1-9]\d* failed$|: [1-9]\d* findings")


def keep_last_night() -> None:
    """Makes the report's folder. What is there is kept for one more start, with --only too."""
    if FOLDER.exists():
        previous = FOLDER.with_name(FOLDER.name + ".previous")
        if previous.exists():
            shutil.rmtree(previous)
        FOLDER.rename(previous)
        say(f"the last report is kept: {previous.relative_to(ROOT)}")
    FOLDER.mkdir(parents=True)


def names() -> set[str]:
    return {path.name for path in FOLDER.glob("*") if path.is_file()}


def read(name: str) -> str:
    """A file of the report, nothing if it is not there."""
    path = FOLDER / name
    return path.read_text(errors="replace") if path.exists() else ""


def full_lines(name: str) -> list[str]:
    return [line for line in read(name).splitlines() if line.strip()]


def first_failure(logs: Iterable[str]) -> str | None:
    """The first line of these logs that announces a failure, with the name of its log."""
    return next((f"{line.strip()} (in {log})" for log in sorted(logs) for line in full_lines(log) if FAILURE_LINE.search(line)),
                None)


def begin(command: Sequence[object], log: str, errors: str | None = None) -> subprocess.Popen[bytes]:
    """Starts a command with its output in a file of the report. Standard error goes there too, or to the file `errors`."""
    with contextlib.ExitStack() as files:
        out = files.enter_context(open(FOLDER / log, "w"))
        err = files.enter_context(open(FOLDER / errors, "w")) if errors else subprocess.STDOUT
        process: subprocess.Popen[bytes] = start(command, stdout=out, stderr=err)
    return process


def verdict(process: subprocess.Popen[bytes], log: str, quoted: int = 25) -> str:
    """Waits for the process and returns the last line of its log. A failure quotes the end of the log.

    If the last line only counts checks, the failure begins with the first check that failed."""
    code = process.wait()
    stop(process)
    lines = full_lines(log)
    last = lines[-1] if lines else "no output"
    if code != 0:
        if failed := failed_checks(lines):
            last = f"{failed[0]}; {last}"
        raise Failure(f"{last} (exit {code})\n" + "\n".join(lines[-quoted:]))
    return last


def run_logged(command: Sequence[object], log: str) -> str:
    return verdict(begin(command, log), log)
