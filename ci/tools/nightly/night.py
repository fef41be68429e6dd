"""Decides which stages of ci/nightly run before the deadline and for how long, and records what became of each.

The stages wait in a queue, the one that was neglected longest in front. The first that can begin gets its turn: its build, then
its run. The time is divided again before every turn, so what one stage leaves goes to the others.
docs/internals/nightly.md has the rules.
"""

import dataclasses
import functools
import time
from collections.abc import Callable

from common import say, section
from nightly.history import History
from nightly.runner import End, Ending, Runner

PASSED, FAILED, CUT_SHORT, LEFT_OUT, SKIPPED = "passed", "FAILED", "CUT SHORT", "LEFT OUT", "SKIPPED"
MARGIN_SECONDS = 60  # Stages are planned to end this long before the deadline.
BUILD_SLICE_SECONDS = 120  # A build that is stopped sooner may finish no batch of sources.
HANG_SECONDS = 3600  # A run that takes this much longer than expected has failed.
MEASUREMENT_SECONDS = 7 * 86400  # After this time an overrun is forgotten, so one slow run does not bar a stage for good.


@dataclasses.dataclass(frozen=True)
class Turn:
    planned: float  # The seconds that the stage's build was told. They choose the form of a stage whose build depends on it.
    seconds: float  # The seconds that the run should take, now that the build is over.


@dataclasses.dataclass(frozen=True)
class Stage:
    name: str
    least: float  # Seconds below which the stage is not worth running.
    weight: float  # Its share of the spare time; 0 if its work is fixed.
    run: Callable[[Turn], str]  # Returns one line on what it did, or raises.
    build: Callable[[float], object] | None = None  # What it needs besides the release build. It gets the planned seconds.
    after: str = ""  # The stage to wait for if `run` raises NotReady.
    endless: bool = False  # It can use any amount of time.
    done_elsewhere: Callable[[], str | None] = lambda: None  # Says where the same work has passed on this commit, if it has.
    note: Callable[[], str] = lambda: ""  # Its section of the summary, made from its logs.


@dataclasses.dataclass
class Outcome:
    name: str
    status: str = LEFT_OUT
    detail: str = ""
    run_seconds: float = 0
    build_seconds: float = 0


class Night:
    """One run of ci/nightly. `spent` seconds of its budget are already gone. `options` repeat it."""

    def __init__(self, minutes: float, history: History, runner: Runner, commit: str, options: str, spent: float = 0) -> None:
        self.budget = minutes * 60
        self.history = history
        self.commit = commit
        self.options = options
        self.outcomes: dict[str, Outcome] = {}
        self.notes: list[str] = []
        self.preparing_seconds = spent
        self._runner = runner
        self._began = runner.now() - spent
        self._deadline = self._began + self.budget
        self._slice = min(BUILD_SLICE_SECONDS, self.budget / 4)
        self._allowance = 0.0  # Seconds that builds may still take while other stages could run instead.
        self._has_one_stage = False
        self._queue: list[Stage] = []
        self._blocked: set[str] = set()  # Stages that have raised NotReady.

    def spent(self) -> float:
        return self._runner.now() - self._began

    def run(self, stages: list[Stage], prepare: Callable[[], object]) -> None:
        """`prepare` builds what all stages need. Stages that have waited equally long keep the order of `stages`."""
        self._queue = sorted(stages, key=lambda stage: self.history[stage.name].waits_since)
        self.outcomes = {stage.name: Outcome(stage.name) for stage in self._queue}
        self._queue = [stage for stage in self._queue if not self._skip(stage)]
        reason = self._prepare(prepare) if self._queue else ""
        self._allowance = self._usable() / 2
        self._has_one_stage = len(self._queue) == 1
        while not reason and not self._runner.signal and (stage := self._next()):
            self._take_turn(stage)
            self.history.save()
        for stage in self._queue:
            outcome = self.outcomes[stage.name]
            outcome.detail = outcome.detail or reason or self._why_not(stage)
        self.history.save()

    # --- Planning -----------------------------------------------------------------------------------------------------

    def _usable(self) -> float:
        return self._deadline - min(MARGIN_SECONDS, self.budget / 2) - self._runner.now()

    def _overrun(self, stage: Stage) -> float:
        record = self.history[stage.name]
        return record.overrun if self._runner.date() - record.measured_at < MEASUREMENT_SECONDS else 0

    def _need(self, stage: Stage) -> float:
        seconds = stage.least + self._overrun(stage)
        if self._has_one_stage:  # Whoever asks for one stage wants it tried, however short the time is.
            seconds = min(seconds, self._usable() / 2)
        return max(1, seconds)

    def _is_built(self, stage: Stage) -> bool:
        return stage.build is None or self.history[stage.name].built_on == self.commit

    def _is_blocked(self, stage: Stage) -> bool:
        return stage.name in self._blocked and any(other.name == stage.after for other in self._queue)

    def _can_run(self, stage: Stage) -> bool:
        return self._is_built(stage) and self._need(stage) <= self._usable() and not self._is_blocked(stage)

    def _build_limit(self, stage: Stage) -> float:
        """The seconds that its build may take now. They are all that is left if no other stage could use them."""
        left = self._deadline - self._runner.now()
        if not any(self._can_run(other) for other in self._queue if other is not stage):
            return left
        return min(left, max(self._allowance, self._slice) if self._is_built(stage) else self._allowance)

    def _building_reserve(self, stages: list[Stage]) -> float:
        return 0 if all(map(self._is_built, stages)) else max(0, self._allowance)

    def _next(self) -> Stage | None:
        """A stage that is not built gets its turn even if its run cannot fit, so that short runs add up to its build."""
        able = [stage for stage in self._queue
                if self._can_run(stage) or (not self._is_built(stage) and self._build_limit(stage) >= self._slice)]
        if sum(map(self._need, able)) + self._building_reserve(able) <= self._usable():
            able.sort(key=lambda stage: stage.endless)  # All will run, so the last should be one that can use what remains.
        return able[0] if able else None

    def _share(self, stage: Stage) -> float:
        """Its least time, and its part of what is spare once the waiting stages that fit have theirs."""
        spare, weights = self._usable() - self._need(stage), stage.weight
        others = [other for other in self._queue if other is not stage]
        for other in others:
            if self._need(other) <= spare:
                spare -= self._need(other)
                weights += other.weight
        spare = max(0, spare - self._building_reserve(others))
        # A twentieth of the part is kept back, because stages finish the work that they have begun.
        return max(1, min(self._usable(), stage.least + 0.95 * spare * stage.weight / (weights or 1)))

    def _why_not(self, stage: Stage) -> str:
        if self._runner.signal:
            return "the run was interrupted before its turn"
        building = "" if self._is_built(stage) else " and a build"
        return f"too little time was left: it needs about {self._need(stage):.0f} s{building}"

    # --- Running ------------------------------------------------------------------------------------------------------

    def _skip(self, stage: Stage) -> bool:
        """A pass elsewhere does not outweigh a failure on the same commit."""
        record = self.history[stage.name]
        where = stage.done_elsewhere()
        if where is None or record.failed_on == self.commit:
            return False
        self.outcomes[stage.name] = Outcome(stage.name, SKIPPED, where)
        record.waits_since = self._runner.date()
        self._forget_failure(stage)
        return True

    def _prepare(self, prepare: Callable[[], object]) -> str:
        """Returns why no stage can run, or an empty string."""
        section("the release build")
        ending, seconds = self._call(prepare, self._deadline - self._runner.now())
        self.preparing_seconds += seconds
        if ending.how is End.DONE:
            return ""
        if ending.how is End.STOPPED:
            return "the release build was cut short, and the next run resumes it"
        self.outcomes["release"] = Outcome("release", FAILED, ending.words.partition("\n")[0])
        self._note_failure("release", ending.words)
        return "the release build failed"

    def _call(self, work: Callable[[], object], limit: float) -> tuple[Ending, float]:
        began = self._runner.now()
        ending = self._runner.call(work, min(self._deadline, began + limit))
        return ending, self._runner.now() - began

    def _take_turn(self, stage: Stage) -> None:
        outcome, record = self.outcomes[stage.name], self.history[stage.name]
        planned = self._share(stage)
        section(stage.name)
        if self._build(stage, planned):
            if self._need(stage) <= self._usable() and not self._runner.signal:
                self._run(stage, Turn(planned, self._share(stage)))
            else:
                outcome.status, outcome.detail = LEFT_OUT, f"it is built now, but {self._why_not(stage)}"
                self._queue.remove(stage)
        if outcome.status != LEFT_OUT:
            record.ran_at, record.result = self._runner.date(), outcome.status
        say(f"{stage.name}: {outcome.status}: {outcome.detail}")

    def _build(self, stage: Stage, planned: float) -> bool:
        """Returns whether the build is complete. One that is stopped goes to the end of the queue, so that others get theirs."""
        if stage.build is None:
            return True
        outcome, record = self.outcomes[stage.name], self.history[stage.name]
        ending, seconds = self._call(functools.partial(stage.build, planned), self._build_limit(stage))
        self._allowance -= seconds
        outcome.build_seconds += seconds
        record.build_seconds = outcome.build_seconds
        record.built_on = self.commit if ending.how is End.DONE else ""
        if ending.how is End.DONE:
            return True
        self._queue.remove(stage)
        if ending.how is End.STOPPED:
            outcome.status, outcome.detail = CUT_SHORT, "its build was stopped, and a later run resumes it"
            record.waits_since = self._runner.date()
            self._queue.append(stage)
        else:
            self._fail(stage, ending.words)
        return False

    def _run(self, stage: Stage, turn: Turn) -> None:
        outcome, record = self.outcomes[stage.name], self.history[stage.name]
        say(f"{stage.name} is given {turn.seconds:.0f} s")
        limit = turn.seconds + max(0, self._overrun(stage)) + HANG_SECONDS
        ending, seconds = self._call(lambda: stage.run(turn), limit)
        if ending.how is End.NOT_READY:
            outcome.status, outcome.detail = LEFT_OUT, ending.words
            self._blocked.add(stage.name)
            if not self._is_blocked(stage):
                self._queue.remove(stage)
            return
        self._queue.remove(stage)
        outcome.run_seconds = record.run_seconds = seconds
        if note := stage.note():
            self.notes.append(note)
        if ending.how is End.DONE:
            outcome.status, outcome.detail = PASSED, ending.words
            record.waits_since = self._runner.date()
            self._expect(stage, max(0, seconds - turn.seconds) if stage.weight else seconds - stage.least)
            self._forget_failure(stage)
        elif ending.how is End.FAILED:
            self._fail(stage, ending.words)
        elif self._runner.signal:
            outcome.status, outcome.detail = CUT_SHORT, "the run was interrupted"
        elif seconds >= limit:
            self._fail(stage, f"it hangs: it was given {turn.seconds:.0f} s and had not ended after {seconds:.0f} s")
        else:
            outcome.status, outcome.detail = CUT_SHORT, f"it was stopped at the deadline, after {seconds:.0f} s"
            # It keeps its place in the queue but asks for more time, so it cannot take every run that is too short for it.
            self._expect(stage, max(self._overrun(stage), 2 * (seconds - turn.seconds)))

    def _expect(self, stage: Stage, overrun: float) -> None:
        record = self.history[stage.name]
        record.overrun, record.measured_at = overrun, self._runner.date()

    def _fail(self, stage: Stage, words: str) -> None:
        outcome, record = self.outcomes[stage.name], self.history[stage.name]
        outcome.status, outcome.detail = FAILED, words.partition("\n")[0]
        day = time.strftime("%Y-%m-%d", time.gmtime(self._runner.date()))
        record.failure = f"on {day}, at commit {self.commit}, with `{self.options}`: {outcome.detail}"
        record.failed_on, record.waits_since = self.commit, self._runner.date()
        self._note_failure(stage.name, words)

    def _note_failure(self, name: str, words: str) -> None:
        self.notes.append(f"## {name}: what failed\n\n```\n{words.rstrip()}\n```\n")

    def _forget_failure(self, stage: Stage) -> None:
        record = self.history[stage.name]
        if record.failure:
            self.notes.append(f"## {stage.name}: no longer failing\n\nIt had failed {record.failure}\n")
        record.failure = record.failed_on = ""

    # --- The verdict --------------------------------------------------------------------------------------------------

    def count(self, status: str) -> int:
        return sum(outcome.status == status for outcome in self.outcomes.values())

    def still_failing(self) -> list[str]:
        """The chosen stages that failed in an earlier run and have neither passed nor failed since."""
        return [name for name in self.history.failures() if name in self.outcomes and self.outcomes[name].status != FAILED]

    def is_green(self) -> bool:
        return self.count(PASSED) > 0 and self.count(FAILED) == 0 and not self.still_failing()

    def time_line(self) -> str:
        building = self.preparing_seconds + sum(outcome.build_seconds for outcome in self.outcomes.values())
        return f"{self.spent() / 60:.1f} of {self.budget / 60:g} minutes, {building / 60:.1f} of them for installing and building"

    def last_line(self) -> str:
        others = [f", {self.count(status)} {status.lower()}" for status in (CUT_SHORT, LEFT_OUT, SKIPPED) if self.count(status)]
        earlier = f"; failed earlier and not passed since: {', '.join(self.still_failing())}" if self.still_failing() else ""
        return f"{self.count(PASSED)} passed, {self.count(FAILED)} failed{''.join(others)}{earlier}"
