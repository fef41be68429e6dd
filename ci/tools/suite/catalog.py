"""Every test that a build offers: those that CMake declares, and the seeds, capsules and scripts that are listed here."""

import dataclasses
import os
import pathlib
import re
import shlex
import sys
from collections.abc import Iterable, Iterator, Sequence

from common import BUILD, ROOT, scenario_names
from replay import regressions
from suite import smoke

SEEDS_RUN_TWICE = 2
CLANG_PYTHON = os.environ.get("ORRERY_CLANG_PYTHON") or sys.executable  # As in ci/mutate.
PROGRAMS = ("orrery", "orrery-sim")


@dataclasses.dataclass(frozen=True)
class Test:
    """A command that must exit with 0. `properties` are those of ctest; cmake/tests.cmake explains the labels."""
    name: str
    command: Sequence[str]
    properties: dict[str, str] = dataclasses.field(default_factory=dict)

    def listed(self, key: str) -> list[str]:
        return [item for item in self.properties.get(key, "").split(";") if item]

    def has(self, label: str) -> bool:
        return label in self.listed("LABELS")


def declared_tests(folder: pathlib.Path) -> Iterator[Test]:
    """Reads CMake's files itself, because ctest does not show the command of a test whose program is not built yet."""
    tests: dict[str, Test] = {}
    for call, text in re.findall(r"^(\w+)\((.*)\)$", (folder / "CTestTestfile.cmake").read_text(), re.MULTILINE):
        name, *words = shlex.split(text)
        name = name.removeprefix("[=[").removesuffix("]=]")
        if call == "subdirs":
            yield from declared_tests(folder / name)
        elif call == "add_test":
            tests[name] = Test(name, words, {"WORKING_DIRECTORY": str(folder)})
        elif call == "set_tests_properties":
            tests[name].properties.update(zip(words[1::2], words[2::2], strict=True))
    yield from tests.values()


def script(name: str, module: str, *words: object, needs: Iterable[pathlib.Path] = (), labels: str = "computes",
           python: str = sys.executable) -> Test:
    return Test(name, [python, str(ROOT / "ci" / "tools" / "run.py"), module, *map(str, words)],
                {"WORKING_DIRECTORY": str(ROOT), "LABELS": labels, "REQUIRED_FILES": ";".join(map(str, needs)),
                 "ENVIRONMENT": "ORRERY_NO_BUILD=1" if needs else ""})


def release_only_tests() -> Iterator[Test]:
    simulator, other = BUILD / "release" / "orrery-sim", BUILD / "quick" / "orrery-sim"
    for one in regressions.load():
        yield script(f"regression_{one.name}", "replay.regressions", "--clean-only", "--only", one.name, needs=[simulator])
    for scenario in scenario_names():
        yield script(f"builds_agree_{scenario}", "suite.check_seed", scenario, 1, simulator, other, needs=[simulator, other],
                     labels="computes;outside")
    for project in smoke.PROJECTS:
        yield script(f"smoke_{project}", "suite.smoke", "--project", project, labels="outside")
    yield script("ci_mutant_sites_test", "mutation.mutant_sites_test", labels="computes;outside", python=CLANG_PYTHON)


def tests_of(preset: str, seeds: int) -> list[Test]:
    """Requires: the preset is configured. `seeds`: how many of each scenario."""
    folder = BUILD / preset
    simulator = folder / "orrery-sim"
    twice = SEEDS_RUN_TWICE if preset == "release" else 0  # On `quick` the demo compares two runs.
    return [
        *declared_tests(folder),
        script("demo", "demo.demo_test", preset, needs=[folder / name for name in PROGRAMS], labels=""),
        script("mutants_apply", "mutation.mutants", "--check"),
        *(script(f"seed_{scenario}_{seed}", "suite.check_seed", scenario, seed, *[simulator] * (1 + (seed <= twice)),
                 needs=[simulator])
          for seed in range(1, seeds + 1) for scenario in scenario_names()),
        *(release_only_tests() if preset == "release" else ())]


def targets_of(test: Test, folder: pathlib.Path, known: set[str]) -> set[str]:
    """What must be built in `folder` before the test can run. `known`: the names of that build's targets."""
    paths = [pathlib.Path(word) for word in (*test.command, *test.listed("REQUIRED_FILES"))]
    return ({path.name for path in paths if path.parent == folder} | set(PROGRAMS if folder in paths else ())) & known
