"""measure.py FILE LIMIT COMMAND...: runs a test, writes its CPU seconds into FILE, and ends whatever it has left running.

The seconds include every process that the test starts. If LIMIT is not 0, the test is stopped once it has used that many.
The exit code is the test's, or 128 plus the number of the signal that ended it.
"""

import contextlib
import os
import pathlib
import resource
import signal
import sys

from process_tree import adopt_orphans, descendants, end_descendants, end_with_parent, read_stat

POLL_SECONDS = 0.5


def cpu_seconds() -> float:
    """Of all descendants, ended or not."""
    living = 0.0
    for process in descendants(os.getpid()):
        with contextlib.suppress(OSError, ValueError):  # The process may have ended meanwhile.
            stat = read_stat(process)
            living += stat.cpu_seconds + stat.children_cpu_seconds
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime + living


def main(file: pathlib.Path, limit: float, command: list[str]) -> int:
    def check_limit(*_: object) -> None:
        if cpu_seconds() > limit:
            signal.setitimer(signal.ITIMER_REAL, 0)
            sys.exit(f"stopped after {limit:g} CPU seconds")

    adopt_orphans()
    end_with_parent()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    signal.signal(signal.SIGALRM, check_limit)
    signal.setitimer(signal.ITIMER_REAL, POLL_SECONDS if limit else 0, POLL_SECONDS)
    try:
        # Python ignores these two signals, and a test would inherit that.
        test = os.posix_spawnp(command[0], command, os.environ, setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))
        while (ended := os.wait())[0] != test:
            pass
    except OSError as error:
        sys.exit(f"cannot start {command[0]}: {error.strerror}")
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        seconds = cpu_seconds()
        end_descendants()
        file.write_text(f"{seconds:.1f}\n")
    code = os.waitstatus_to_exitcode(ended[1])
    if code < 0:
        print(f"{command[0]} was ended by {signal.Signals(-code).name}", file=sys.stderr)
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]), float(sys.argv[2]), sys.argv[3:]))
