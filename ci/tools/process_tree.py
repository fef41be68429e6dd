"""Ends everything that a script has started, however it was started.

Ending a child's process group is not enough: a test gives each of its stores a session of its own, and does not stop them
if it is killed itself.
"""

import collections
import contextlib
import ctypes
import os
import pathlib
import signal
import time
from typing import NamedTuple

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
PF_EXITING = 4
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


def _prctl(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, value, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), f"prctl({option}) failed")


def adopt_orphans() -> None:
    """From now on, a descendant whose parent ends becomes a child of this process instead of init. A fork must call it again."""
    _prctl(PR_SET_CHILD_SUBREAPER, 1)


def end_with_parent() -> None:
    """This process gets SIGTERM when the thread that started it ends, even by SIGKILL. That lasts through an exec."""
    _prctl(PR_SET_PDEATHSIG, signal.SIGTERM)


class ProcessStat(NamedTuple):
    """CPU times are user and system time together, of all threads."""

    is_zombie: bool
    parent: int
    cpu_seconds: float
    children_cpu_seconds: float  # Of the children that it has waited for.


def read_stat(process: int) -> ProcessStat:
    """Raises OSError if there is no such process."""
    # The name comes before these fields, and may contain anything.
    fields = pathlib.Path(f"/proc/{process}/stat").read_bytes().rpartition(b")")[2].split()
    user, system, children_user, children_system = (int(ticks) / TICKS_PER_SECOND for ticks in fields[11:15])
    return ProcessStat(fields[0] == b"Z", int(fields[1]), user + system, children_user + children_system)


def descendants(root: int) -> list[int]:
    """The ids of all living processes below `root`, parents first."""
    children: dict[int, list[int]] = collections.defaultdict(list)
    for folder in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError, ValueError):  # The process may have ended meanwhile.
            stat = read_stat(int(folder.name))
            if not stat.is_zombie:
                children[stat.parent].append(int(folder.name))
    found = list(children[root])
    for process in found:
        found += children[process]
    return found


def _is_exiting(process: int) -> bool:
    try:
        return bool(int(pathlib.Path(f"/proc/{process}/stat").read_bytes().rpartition(b")")[2].split()[6]) & PF_EXITING)
    except OSError:
        return True


def end_descendants(patience: float = 5.0) -> None:
    """Sends SIGTERM to every descendant, and SIGKILL after `patience` seconds. Blocks until none is left.

    A process of another user, such as one started by sudo, cannot be ended and is left alone."""
    ends = time.monotonic() + patience
    asked: set[int] = set()
    foreign: set[int] = set()
    while left := set(descendants(os.getpid())) - foreign:
        late = time.monotonic() >= ends
        for process in left if late else left - asked:
            try:
                os.kill(process, signal.SIGKILL if late else signal.SIGTERM)
                os.kill(process, signal.SIGCONT)  # A paused store handles no other signal.
            except ProcessLookupError:
                pass
            except PermissionError:
                foreign.add(process)
        asked |= left
        # The first process of a PID namespace cannot finish its exit until our caller has reaped the orphans from there.
        if time.monotonic() >= ends + patience and all(map(_is_exiting, left)):
            return
        time.sleep(0.02)
