"""Divides a budget of time among the stages of ci/nightly, runs them, and records what became of each."""

import dataclasses
import time
import traceback
from collections.abc import Callable

from common import Failure, say, section

PASSED, FAILED, LEFT_OUT = "passed", "FAILED", "LEFT OUT"


@dataclasses.dataclass
class Stage:
    """`build` and `run` get the stage's seconds. `run` returns one line on what it did, or raises."""
    name: str
    least: float  # Seconds below which the stage is not worth running.
    weight: float  # Its share of the time that is left when every stage has its least.
    run: Callable[[float], str]
    build: Callable[[float], object] = lambda seconds: None  # Not charged to the budget.


@dataclasses.dataclass
class Outcome:
    name: str
    status: str
    detail: str
    run_seconds: float = 0
    build_seconds: float = 0


def admitted(stages: list[Stage], budget: float) -> list[Stage]:
    """The stages whose least times fit into the budget, in their order. Heavier ones are admitted first."""
    if len(stages) == 1:
        return [dataclasses.replace(stages[0], least=min(stages[0].least, budget))]
    names = set()
    for stage in sorted(stages, key=lambda stage: -stage.weight):
        if stage.least <= budget:
            budget -= stage.least
            names.add(stage.name)
    return [stage for stage in stages if stage.name in names]


class Night:
    """An admitted stage always runs: one that overruns takes spare time from later ones, but never their least."""

    def __init__(self, minutes: float) -> None:
        self.budget = minutes * 60
        self.outcomes: list[Outcome] = []
        self.notes: list[str] = []

    def spent(self) -> float:
        return sum(outcome.run_seconds for outcome in self.outcomes)

    def run(self, stages: list[Stage]) -> None:
        waiting = admitted(stages, self.budget)
        for stage in stages:
            if not waiting or waiting[0].name != stage.name:
                self.outcomes.append(Outcome(stage.name, LEFT_OUT, f"the budget lacks the {stage.least:.0f} s that it needs"))
                continue
            spare = max(0, self.budget - self.spent() - sum(one.least for one in waiting))
            seconds = waiting[0].least + spare * stage.weight / (sum(one.weight for one in waiting) or 1)
            self.outcomes.append(self._run_stage(waiting.pop(0), seconds))

    def _run_stage(self, stage: Stage, seconds: float) -> Outcome:
        section(f"{stage.name}, {seconds:.0f} s")
        began = time.monotonic()
        built = None
        try:
            stage.build(seconds)
            built = time.monotonic()
            status, detail = PASSED, stage.run(seconds)
        # Whatever a stage raises is its failure, and the next stages still run. ^C and SIGTERM are no Exception.
        except Exception as error:
            words = str(error) if isinstance(error, Failure) else f"{type(error).__name__}: {error}\n\n{traceback.format_exc()}"
            self.notes.append(f"## {stage.name}: what failed\n\n```\n{words.rstrip()}\n```\n")
            status, detail = FAILED, words.partition("\n")[0]
        ended = time.monotonic()
        built = ended if built is None else built
        say(f"{stage.name}: {status}: {detail}")
        return Outcome(stage.name, status, detail, run_seconds=ended - built, build_seconds=built - began)

    def count(self, status: str) -> int:
        return sum(outcome.status == status for outcome in self.outcomes)

    def is_green(self) -> bool:
        return self.count(PASSED) > 0 and self.count(FAILED) == 0

    def time_line(self) -> str:
        building = sum(outcome.build_seconds for outcome in self.outcomes)
        over = " (OVER the budget)" if self.spent() > self.budget else ""
        return f"{self.spent() / 60:.1f} of {self.budget / 60:g} minutes{over}, and {building / 60:.1f} minutes of building"

    def last_line(self) -> str:
        left_out = f", {self.count(LEFT_OUT)} left out" if self.count(LEFT_OUT) else ""
        return f"{self.count(PASSED)} passed, {self.count(FAILED)} failed{left_out}"
