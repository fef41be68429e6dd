"""Tries mutants of the checkers against their tests, with the generator, the build and the trial of ci/mutate.

The lists and patches in workloads/check/mutants say which survivors fail the run. See docs/internals/checkers.md.
"""

import collections
import dataclasses
import math
import pathlib
import re
import shutil
import tempfile
from collections.abc import Collection, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from common import BUILD, CPUS, ROOT, Failure, build, fresh_folder, must, say
from mutation import mutant_build, mutant_trial
from mutation.mutant_trial import CAUGHT, REJECTED, SAME_FINGERPRINT, UNDECIDED, Run, Runner, Verdict
from mutation.mutation import FALSE, TRUE, Mutant

SOURCES = ROOT / "workloads" / "check"
LEFT_OUT = re.compile(r"_test\.cc$|_main\.cc$|^check_cli\.")
EQUIVALENT = SOURCES / "mutants" / "equivalent_conditions.txt"
REQUIRED = SOURCES / "mutants" / "must_be_caught.txt"
WORK = BUILD / "checkers"
TESTS = "orrery_check_test"
BUILT = WORK / "build"  # The same for every run, so that the compiler cache has the batches without a mutant.
SLOW_TEST_SECONDS = 0.05
# A run with a mutant may take ten times as long as without, and at least so many CPU seconds.
QUICK_TESTS_SECONDS, SLOW_TESTS_SECONDS, ALL_TESTS_SECONDS = 2, 30, 120
PASSES = "every test passes"


@dataclasses.dataclass
class Outcome:
    """By the name of each mutant: the test that caught it, or why none did."""
    caught: dict[str, str] = dataclasses.field(default_factory=dict)
    survivors: dict[str, str] = dataclasses.field(default_factory=dict)

    def add(self, name: str, is_caught: bool, words: str) -> None:
        (self.caught if is_caught else self.survivors)[name] = words
        if not is_caught:
            say(f"{name}: {words}")

    def write(self, folder: pathlib.Path) -> None:
        fresh_folder(folder)
        for file, lines in (("killed.txt", self.caught), ("survivors.txt", self.survivors)):
            (folder / file).write_text("".join(f"{name}: {words}\n" for name, words in sorted(lines.items())))
        say(f"{len(self.caught)} caught, {len(self.survivors)} survive; the lists are in {folder.relative_to(ROOT)}")


def read_list(path: pathlib.Path) -> dict[str, str]:
    """The lines `MUTANT | WORDS` of a file."""
    listed: dict[str, str] = {}
    for line in path.read_text().splitlines():
        if line and not line.startswith("#"):
            name, _, words = line.rpartition(" | ")
            if not name or not words.strip() or name in listed:
                raise Failure(f"{path.name}: each line must name another mutant, followed by ' | ' and an explanation: {line}")
            listed[name] = words
    return listed


def part_of[Item](items: Sequence[Item], part: str) -> Sequence[Item]:
    """`part` is I/N. The parts 0/N to N-1/N together hold every item once."""
    match = re.fullmatch(r"(\d+)/(\d+)", part)
    if not match or int(match[1]) >= int(match[2]):
        raise Failure(f"--mutants {part}: expected I/N with I below N, such as 0/12")
    return items[int(match[1])::int(match[2])]


def by_name(mutants: Sequence[Mutant]) -> dict[str, Mutant]:
    """Names have no line numbers, so that the lists outlast edits. A repetition of the same code in a file is numbered."""
    places: dict[tuple[str, str, str], list[int]] = collections.defaultdict(list)
    named = {}
    for one in sorted(mutants):
        seen = places[one.path, one.code, FALSE if one.kind == TRUE else one.kind]
        if one.start not in seen:
            seen.append(one.start)
        number = f" #{len(seen)}" if len(seen) > 1 else ""
        named[f"{pathlib.PurePath(one.path).name}: {one.code}{number} -> {one.kind}"] = one
    return named


def generate() -> tuple[mutant_build.Build, dict[str, Mutant]]:
    """How the tests are built, and all mutants of the checkers."""
    from mutation import mutant_sites  # Needs libclang, which the other work of ci/checkers does not.

    files = [path for folder in ("", "isolation", "linear") for path in (SOURCES / folder).iterdir()]
    paths = sorted(str(path.relative_to(ROOT)) for path in files
                   if path.suffix in (".cc", ".h") and not LEFT_OUT.search(path.name))
    made = mutant_build.read_build(ROOT, build("release", TESTS), TESTS)
    found = mutant_sites.find(ROOT, paths, made.parser_flags(paths), CPUS, every_condition=True)
    # Many mutants index beyond a container, which only the assertions of the standard library turn into a certain failure.
    # The precompiled header was made without them.
    batches = [dataclasses.replace(one, command=(*mutant_build.without(list(one.command), "-include"), "-D_GLIBCXX_ASSERTIONS"))
               for one in made.batches]
    return dataclasses.replace(made, batches=batches, always_compiled=frozenset(paths)), by_name(found)


def runner_of(program: pathlib.Path, mutants: int) -> Runner:
    """Its scenarios are filters of doctest, and it ignores the seed."""
    def report_of(output: str) -> dict[str, object]:
        failed = re.search(r"^TEST CASE: +(.*)$", output, re.MULTILINE)
        return {"signature": failed[1].strip() if failed else "a crash"}

    return mutant_trial.runner_of(program, max(1, mutants), lambda tests, _: ["--no-colors=true", "--abort-after=1", tests],
                                  report_of)


def groups_of_tests(program: pathlib.Path) -> dict[str, float]:
    """A filter for all quick tests, then one for each slow test, each with the least CPU time that it is given."""
    output = must([program, "--no-colors=true", "--duration"], "the checkers' tests, without any mutant", timeout=3600)
    slow = [name.replace(",", "?") for seconds, name in re.findall(r"^([\d.]+) s: (.*)$", output, re.MULTILINE)
            if float(seconds) > SLOW_TEST_SECONDS]  # A comma would separate two filters.
    return {"-tce=" + ",".join(slow): QUICK_TESTS_SECONDS} | {f"-tc={name}": SLOW_TESTS_SECONDS for name in slow}


def try_generated(made: mutant_build.Build, mutants: Mapping[str, Mutant]) -> Outcome:
    """Each mutant runs the quick tests and then the slow ones, the cheapest first, but only those in which it would differ."""
    say(f"building {len(mutants)} generated mutants")
    rejected = mutant_build.build_program(made, dict(enumerate(mutants.values())), BUILT, CPUS)
    run, groups = runner_of(BUILT / made.program, len(mutants)), groups_of_tests(BUILT / made.program)
    clean = {tests: run(tests, 0, None, mutant_trial.CLEAN_CPU_SECONDS_MAX) for tests in groups}
    if failed := [one.failure for one in clean.values() if one.failure]:
        raise Failure(f"the checkers' tests fail without any mutant: {', '.join(failed)}")
    weights = dict.fromkeys(groups, 1.0) | {next(iter(groups)): math.inf}

    def run_limited(tests: str, seed: int, mutant: int | None, _: float) -> Run:
        return run(tests, seed, mutant, max(groups[tests], 10 * clean[tests].cpu_seconds))

    def judge(number: int) -> Verdict:
        if number in rejected:
            return Verdict(REJECTED)
        return mutant_trial.judge(run_limited, number, list(clean.values()), weights, math.inf)

    outcome = Outcome()
    with ThreadPoolExecutor(CPUS) as pool:
        for name, verdict in zip(mutants, pool.map(judge, range(len(mutants))), strict=True):
            words = PASSES if verdict.status == SAME_FINGERPRINT else verdict.status
            outcome.add(name, verdict.status == CAUGHT, verdict.witness.failure if verdict.witness else words)
    return outcome


def patched_sources(root: pathlib.Path, patch: pathlib.Path) -> dict[str, bytes]:
    """The files that the patch changes, as it leaves them."""
    with tempfile.TemporaryDirectory() as name:
        paths = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.MULTILINE)
        for path in paths:
            pathlib.Path(name, path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(root / path, pathlib.Path(name, path))
        must(["git", "init", "-q"], "git init", cwd=name)  # Within another repository, git would skip the patch.
        must(["git", "apply", patch], "it does not apply", cwd=name)
        return {path: pathlib.Path(name, path).read_bytes() for path in paths}


def try_patch(made: mutant_build.Build, patch: pathlib.Path) -> tuple[bool, str]:
    """Whether a test catches the patch, and either that test or why none does."""
    try:
        mutant_build.build_program(made, {}, BUILT, CPUS, patched_sources(made.root, patch))
    except (Failure, FileNotFoundError) as error:
        return False, str(error)
    run = runner_of(BUILT / made.program, 0)("-tc=*", 0, None, ALL_TESTS_SECONDS)
    return (bool(run.failure), run.failure or PASSES) if run.decided else (False, UNDECIDED)


def demand_caught(outcome: Outcome, required: Collection[str]) -> None:
    if missed := [f"{name}: {why}" for name, why in outcome.survivors.items() if name in required]:
        raise Failure("no test catches these mutants:\n" + "\n".join(missed))


def demand_reasons(outcome: Outcome, explained: Collection[str]) -> None:
    """Every survivor must be explained, and every explanation must be that of a survivor that was tried."""
    if missed := [f"{name}: {why}" for name, why in outcome.survivors.items()
                  if name not in explained or why in (REJECTED, UNDECIDED)]:
        raise Failure(f"no test holds these conditions, and {EQUIVALENT.name} does not excuse them:\n" + "\n".join(missed))
    if stale := [name for name in explained if name not in outcome.survivors]:
        raise Failure(f"{EQUIVALENT.name} explains these mutants, but they are caught or gone:\n" + "\n".join(stale))


def conditions(pattern: str = "") -> dict[str, object]:
    """Forces each condition whose name has the pattern."""
    explained = {name: reason for name, reason in read_list(EQUIVALENT).items() if re.search(pattern, name)}
    made, found = generate()
    chosen = {name: one for name, one in found.items() if one.kind in (FALSE, TRUE) and re.search(pattern, name)}
    outcome = try_generated(made, chosen)
    outcome.write(WORK / "conditions")
    demand_reasons(outcome, explained)
    return {"mutants": len(chosen), "killed": len(outcome.caught), "equivalent": explained}


def mutants(part: str) -> dict[str, str]:
    """Tries a part of the patches and of the generated mutants, and returns the test that caught each.

    Forced conditions are left to conditions(), unless they are listed as required."""
    patches, required = part_of(sorted(REQUIRED.parent.glob("*.patch")), part), read_list(REQUIRED)
    made, found = generate()
    if gone := [name for name in required if name not in found]:
        raise Failure(f"{REQUIRED.name} lists mutants that the sources no longer have:\n" + "\n".join(gone))
    names = [name for name, one in found.items() if name in required or one.kind not in (FALSE, TRUE)]
    outcome = try_generated(made, {name: found[name] for name in part_of(names, part)})
    for patch in patches:
        outcome.add(patch.name, *try_patch(made, patch))
    outcome.write(WORK / "mutants")
    demand_caught(outcome, {*required, *(patch.name for patch in patches)})
    return outcome.caught
