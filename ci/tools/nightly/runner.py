"""Runs a piece of work in a forked child, so that it and every process it starts can be stopped at a given time."""

import contextlib
import dataclasses
import enum
import json
import mmap
import os
import pathlib
import signal
import sys
import time
import traceback
from collections.abc import Callable
from typing import NoReturn

from common import BUILD, Failure
from nightly import logs
from process_tree import adopt_orphans, end_descendants

WORKTREES = ("mutants/tree", "regressions/tree", "upgrade/*/tree")  # Those that stages use, below build/.


class NotReady(Exception):
    """The work lacks what another stage makes. That is neither a pass nor a failure."""


class End(enum.Enum):
    DONE = "done"
    FAILED = "failed"
    NOT_READY = "not ready"
    STOPPED = "stopped"


@dataclasses.dataclass(frozen=True)
class Ending:
    how: End
    words: str = ""


def attempt(work: Callable[[], object]) -> Ending:
    """Whatever the work raises is its failure."""
    try:
        return Ending(End.DONE, str(work()))
    except NotReady as reason:
        return Ending(End.NOT_READY, str(reason))
    except Failure as failure:
        return Ending(End.FAILED, str(failure))
    except Exception as error:
        return Ending(End.FAILED, f"{type(error).__name__}: {error}\n\n{traceback.format_exc()}")


def unlock_worktrees(build: pathlib.Path) -> None:
    """A git that was killed leaves its lock files, and every later git in that worktree would refuse to work."""
    for pattern in WORKTREES:
        for link in build.glob(f"{pattern}/.git"):
            with contextlib.suppress(OSError):
                for lock in (link.parent / link.read_text().removeprefix("gitdir:").strip()).glob("*.lock"):
                    lock.unlink()


def reap() -> dict[int, int]:
    """The exit codes of the children that have ended, by process id. Adopted orphans are among them."""
    codes = {}
    with contextlib.suppress(ChildProcessError):
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            codes[ended[0]] = os.waitstatus_to_exitcode(ended[1])
    return codes


class Runner:
    """The clock and the processes of a run. Tests replace it."""

    def __init__(self) -> None:
        self.signal = 0  # The signal that has asked the run to end, if any.

    def catch_signals(self) -> None:
        """A signal is only noted, so that it cannot interrupt the writing of the history or the summary."""
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            if signal.getsignal(number) != signal.SIG_IGN:  # As under nohup.
                signal.signal(number, lambda caught, _: setattr(self, "signal", caught))

    def now(self) -> float:
        return time.monotonic()

    def date(self) -> float:
        return time.time()

    def call(self, work: Callable[[], object], until: float) -> Ending:
        """No process of the work is left afterwards. Work that has logged a failure before it is stopped has failed."""
        adopt_orphans()
        earlier_logs = logs.names()
        sys.stdout.flush()
        with mmap.mmap(-1, 1 << 24) as answer:  # The child shares this memory, so it can answer even if the disk is full.
            child = os.fork()
            if child == 0:
                self._be_child(work, answer)
            try:
                while (code := reap().get(child)) is None and not self.signal and self.now() < until:
                    time.sleep(0.05)
                answer_text = answer.readline() if code == 0 else b""
                # The logs are read first, because stopping a program's children makes it print failures.
                printed = None if answer_text else logs.first_failure(logs.names() - earlier_logs)
            finally:
                end_descendants()
                reap()
        if answer_text:
            how, words = json.loads(answer_text)
            return Ending(End(how), words)
        unlock_worktrees(BUILD)
        if code is not None and not self.signal:
            return Ending(End.FAILED, f"its process ended without a result (exit {code})")
        return Ending(End.FAILED, f"it was cut short after it had printed: {printed}") if printed else Ending(End.STOPPED)

    def _be_child(self, work: Callable[[], object], answer: mmap.mmap) -> NoReturn:
        code = 1
        try:
            # The child must not outlive the programs that are stopped with it and report their end as a failure.
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            ending = attempt(work)
            answer.write(json.dumps([ending.how.value, ending.words]).encode() + b"\n")
            code = 0
            sys.stdout.flush()
        finally:
            os._exit(code)
