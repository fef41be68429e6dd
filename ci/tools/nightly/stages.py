"""What each stage of ci/nightly builds and runs. A stage has no time limit of its own: nightly.night stops it."""

import itertools
import json
import pathlib
import re
import sys
import time
from collections.abc import Collection, Iterable, Sequence

import bench
import mix
from common import BUILD, CPUS, ROOT, Failure, build, capture, machine, program, scenario_names, simulate
from mutation import mutants
from nightly import campaign, fuzz, upgrade
from nightly.logs import begin, full_lines, read, run_logged, verdict
from nightly.night import Stage, Turn
from nightly.runner import NotReady
from replay import regressions
from rotation import rotated, within

IDLE_CLIENT = "go-idle"
CLIENTS = (IDLE_CLIENT, "rust", "java")  # ci/test has the others.
REDIS_CLIENTS = ("redis_apps", "redis_jobs", "redis_caches")
BENCH_TARGETS = ("orrery_load", "embedded_ycsb", "orrery_value_bench")
THREAD_TESTS = ("orrery_real_test", "orrery_database_test")  # Most other tests run on one thread.
# With so many seconds a stage takes its full form.
FULL_SANITIZERS = 900
FULL_BENCHMARKS = 900
FULL_CHECKERS = 600
FULL_MUTATION = 900
# The lists ci/packages-NAME.txt that a stage needs besides ci/packages.txt.
PACKAGE_LISTS = {
    "checkers": ("nightly",),
    "tests": ("test", "lint", "outside"),
    "mutation": ("nightly",),
    "clients": ("test", "redis"),
    "kubernetes": ("deb", "kubernetes"),
    "benchmarks": ("test", "bench", "outside"),
    "fuzzing": ("nightly",),
    "sanitizers": ("test", "lint", "outside"),
    "coverage": ("nightly",),
    "analyzer": ("lint",),
}


def part_words(done: list[str], everything: Collection[str], kind: str) -> str:
    """Names what a stage had no time for."""
    rest = [name for name in everything if name not in done]
    return f"{len(done)} of {len(everything)} {kind}" + (f"; not run today: {', '.join(rest)}" if rest else "")


def build_tests(_: float) -> None:
    build("quick", "orrery", "orrery-sim")
    build("release", "all", "benchmarks")


def tests() -> str:
    """The campaign runs the seeds; here each scenario runs two."""
    return run_logged(["./ci/test", "--full", "--seeds", 2], "test.log")


def tests_passed_on(commit: str) -> str | None:
    """Says so if `ci/test --full` has passed on this commit. Uncommitted changes may differ from those that it tested."""
    if commit.endswith("+changes") or commit == "unknown":
        return None
    try:
        result = json.loads((BUILD / "results" / "tests" / f"{commit}.json").read_text())
    except (OSError, ValueError):
        return None
    return f"ci/test --full has already passed on {commit}" if isinstance(result, dict) and result.get("passed") is True else None


def analyzer(seconds: float, day: int) -> str:
    """Clean results are cached, so each night goes on with the sources that are new, changed or left over."""
    run_logged(["./ci/lint", "--analyze-all", "--minutes", f"{seconds / 60:.2f}", "--day", day, "clang-tidy"], "analyzer.log")
    return next(line for line in full_lines("analyzer.log") if line.startswith("analyzed"))


def fuzzing(seconds: float) -> str:
    rounds = -(-len(fuzz.target_list("")) // CPUS)
    return run_logged(["./ci/fuzz", min(1200, max(2, int(seconds / rounds) - 1))], "fuzz.log")


def replay_regressions(seconds: float, day: int) -> str:
    return run_logged(["./ci/regressions", "--minutes", f"{seconds / 60:.2f}", "--day", day], "regressions.log")


def build_regressions(_: float) -> None:
    regressions.prepare_tree()
    regressions.TREE.build_simulator()


def hunt_mutants(seconds: float, day: int) -> str:
    return run_logged(["./ci/mutants", "--survivor-cpu-seconds", 60, "--detections", 2 if seconds >= 1800 else 1,
                       "--minutes", f"{seconds / 60:.2f}", "--day", day], "mutants.log")


def mutation_command(turn: Turn, seed: int) -> list[object]:
    """A third of the CPU time goes to the clean pass. On average a mutant uses half of its budget.

    The size of the sample follows the planned time, because the run must find the sample that was built."""
    cpu_seconds = turn.planned * CPUS
    each = 30 if turn.planned >= FULL_MUTATION else 10
    sample = min(200, max(10, int((cpu_seconds - min(400, cpu_seconds / 3)) / (each / 2))))
    return ["./ci/mutate", "--seed", seed, "--sample", sample, "--clean-seconds", f"{min(400, turn.seconds * CPUS / 3):.1f}",
            "--cpu-seconds", each, "--minutes", f"{turn.seconds / 60:.2f}"]


def mutation(turn: Turn, seed: int) -> str:
    """The first-try score of a new sample of generated mutants. It is reported, and has no threshold."""
    return run_logged(mutation_command(turn, seed), "mutation.log")


def mutation_note() -> str:
    return "## Generated mutants\n\n```\n" + read("mutation.log").rpartition("\nwritten: ")[2].strip() + "\n```\n"


def build_mutation(planned: float, seed: int) -> None:
    run_logged([*mutation_command(Turn(planned, planned), seed), "--build-only"], "mutation-build.log")


def has_caught_mutants() -> bool:
    """Whether ci/mutants has left a failure of this commit, and the build that shows it."""
    tree = mutants.prepare_tree()
    return any(result.get("found") and mutants.simulator_of(tree, name).exists()
               for name, result in mutants.load_results(tree, []).items())


def shrinking(seconds: float) -> str:
    """What the stage `mutants` has caught, in this run or an earlier one. The last shrink begins in time to end in the stage."""
    if not has_caught_mutants():
        raise NotReady("the stage mutants has not caught a mutant on this commit yet")
    each = min(5, seconds / 120)
    return run_logged(["./ci/shrink-mutants", "--minutes", f"{seconds / 60 - each:.2f}", "--cpu-minutes", f"{each:.2f}"],
                      "shrinking.log")


def checkers(seconds: float, day: int, seed: int) -> str:
    """Other histories every night; of the checkers' mutants a twelfth."""
    command = ["./ci/checkers", "--count", min(1000000, max(1000, int(seconds * 2000))), "--seed", seed]
    if seconds < 300:
        command.append("--quick")
    if seconds >= FULL_CHECKERS:
        command += ["--mutants", f"{day % 12}/12"]
    return run_logged(command, "checkers.log")


def explorer(seconds: float) -> str:
    """All orders of messages, losses and crashes within bounds that grow until 20 minutes or 8 GiB are spent."""
    minutes = min(20.0, seconds / 60)
    memory = min(8.0, machine()["memory_gib"] / 2)
    return run_logged([program("raft_explore"), "--minutes", f"{minutes:.2f}", "--memory-gib", f"{memory:.1f}"],
                      "explorer.log")


def decisions(seconds: float, seed: int) -> str:
    """Planners, rules and command handlers on generated states. The seeds are new, and go on until the time is spent."""
    first = mix.first_seed(seed)
    return run_logged([program("orrery-sim"), "decisions", "--seeds", f"{first}..{first + mix.SEEDS_PER_START - 1}",
                       "--minutes", f"{max(1, seconds) / 60:.2f}"], "decisions.log")


def build_clients(_: float) -> None:
    """A client that cannot be built fails, with its reason, when it is run."""
    (BUILD / "clients").mkdir(exist_ok=True)
    script = "import clients_test, pathlib, sys; clients_test.PROGRAMS[sys.argv[1]](pathlib.Path(sys.argv[2]))"
    for language in CLIENTS:
        capture([sys.executable, "-c", script, language, BUILD / "clients"], cwd=ROOT / "tests" / "clients")


def clients(seconds: float, seed: int) -> str:
    """Languages whose packages take long to build, Redis applications, and clients of `serve`.

    The client that idles for two minutes does so beside them, on a cluster of its own."""
    folder, orrery, made = ROOT / "tests" / "clients", program("orrery"), BUILD / "clients"
    commands: dict[str, list[object]] = {
        **{language: [folder / "clients_test.py", orrery, made, language] for language in CLIENTS},
        "rust-example": [folder / "examples_test.py", orrery, made, "rust"],
        **{name: [folder / f"{name}_test.py", orrery, made] for name in REDIS_CLIENTS},
        "redis_differential": [folder / "redis_differential" / "differential_test.py", orrery, "--seed", seed,
                               "--rounds", min(1000, int(seconds))],
        "served": [folder / "served_test.py", program("orrery-sim"), made, "--seed", seed]}
    idle_log = f"clients-{IDLE_CLIENT}.log"
    idle = begin([sys.executable, *commands[IDLE_CLIENT]], idle_log)
    for name, command in commands.items():
        if idle.poll():  # It has failed, and that must be told before the deadline can cut the stage short.
            break
        if name != IDLE_CLIENT:
            run_logged([sys.executable, *command], f"clients-{name}.log")
    verdict(idle, idle_log)
    return ", ".join(commands)


def rolling_upgrade(seconds: float) -> str:
    """Each release is rolled at most twice, in six steps. Stores are away for 30% of the time, and checks take the rest."""
    away = 0.3 * seconds / (2 * 6 * len(upgrade.RELEASES))
    return run_logged(["./ci/upgrade", "--seconds", f"{min(30, max(2, away)):.1f}"], "upgrade.log")


def soak(seconds: float, seed: int) -> str:
    return run_logged(["./ci/soak", "--minutes", f"{min(20, seconds / 60):.2f}", "--seed", seed], "soak.log")


def model_names() -> list[str]:
    return sorted(path.stem for path in (ROOT / "raft" / "models").glob("*.cc"))


def build_programs() -> None:
    """What the stages without a build of their own run. Tests are left to the stage that runs them."""
    build("release", "orrery", "orrery-sim", "raft_explore", *(f"orrery_model_{name}" for name in model_names()))


def models(seconds: float, day: int) -> str:
    """A model that is begun is searched to its end."""
    names = model_names()
    done = []
    for name in within(rotated(names, day), seconds):
        run_logged([program(f"orrery_model_{name}"), "all"], f"model-{name}.log")
        done.append(name)
    return part_words(done, names, "models")


def scale(seed: int) -> str:
    """A large simulated cluster loses a store, a zone and the leader of its placement driver."""
    return run_logged([program("orrery_large_cluster"), 50, 10000, seed], "scale.log")


def coverage(seconds: float, seed: int) -> str:
    """A quarter of the time is kept for gcovr."""
    return run_logged(["./ci/coverage", "--seeds", 1000, "--first-seed", mix.first_seed(seed),
                       "--minutes", f"{seconds / 80:.2f}"], "coverage.log")


def asan_preset(seconds: float) -> str:
    """The fuzz preset has the same sanitizers. It runs slower, but the fuzzing stage needs most of its simulator anyway."""
    return "asan" if seconds >= FULL_SANITIZERS else "fuzz"


def build_sanitizers(seconds: float) -> None:
    full = seconds >= FULL_SANITIZERS
    build(asan_preset(seconds), *(() if full else ("orrery-sim",)))
    build("tsan", *(() if full else THREAD_TESTS))


def sanitized_tests(preset: str, names: Sequence[str]) -> str:
    """All tests if `names` is empty."""
    log = f"{preset}-tests.log"
    chosen = ["-R", f"^({'|'.join(names)})$"] if names else []
    run_logged(["ctest", "--test-dir", BUILD / preset, "--output-on-failure", "--no-tests=error", "-j", CPUS, *chosen], log)
    return f"{preset}: " + "; ".join(re.findall(r"^\d+% tests passed.*$", read(log), re.MULTILINE))


def sanitizers(turn: Turn, day: int, seed: int) -> str:
    """In the short form: the tests with threads under TSan, and seeds under ASan, always with one of `everything`."""
    began = time.monotonic()
    runs: Iterable[tuple[str, int]]
    if turn.planned >= FULL_SANITIZERS:
        verdicts = [sanitized_tests(preset, ()) for preset in ("asan", "tsan")]
        runs = [("everything", mix.first_seed(seed) + number) for number in range(10)]
    else:
        verdicts = ["short form, no unit tests under asan", sanitized_tests("tsan", THREAD_TESTS)]
        others = [(name, seed) for name in rotated(scenario_names(), day) if name != "everything"]
        runs = itertools.chain(within(others, turn.seconds - (time.monotonic() - began)), [("everything", seed)])
    preset = asan_preset(turn.planned)
    compared = compare_builds(program("orrery-sim", preset), runs)
    return "; ".join([*verdicts, f"{preset} and release: {compared} fingerprints equal"])


def compare_builds(other: pathlib.Path, runs: Iterable[tuple[str, int]]) -> int:
    """One seed, one fingerprint, whatever the build. Returns how many were compared."""
    count = 0
    for scenario, seed in runs:
        mine = simulate(program("orrery-sim"), scenario, seed, 600)[1]
        theirs = simulate(other, scenario, seed, 1800)[1]
        if mine.get("fingerprint") is None or mine["fingerprint"] != theirs.get("fingerprint"):
            raise Failure(f"{scenario} seed {seed}: release says {mine.get('fingerprint')}, {other.parent.name} "
                          f"{theirs.get('fingerprint')}\n{theirs.get('words', '')}")
        count += 1
    return count


def build_benchmarks(_: float) -> None:
    build("release", *BENCH_TARGETS)
    upgrade.build_release(upgrade.LAST_RELEASE)


def benchmarks(seconds: float, day: int) -> str:
    """The short form shows that a benchmark works; its figures are too noisy to quote."""
    short: list[object] = [] if seconds >= FULL_BENCHMARKS else ["--seconds", 1, "--rounds", 1]
    done = []
    for part in within(rotated(list(bench.PARTS), day), seconds):
        if " is left out" not in run_logged(["./ci/bench", part, *short], f"bench-{part}.log"):
            done.append(part)
    return ("short form, " if short else "") + part_words(done, bench.PARTS, "benchmarks")


def stages(commit: str, day: int, seed: int, seeds: int) -> list[Stage]:
    """In the order of a first run: short stages that need only the release build come first, so that some of them finish."""
    return [
        Stage("explorer", 20, 5, lambda turn: explorer(turn.seconds)),
        Stage("checkers", 60, 7, lambda turn: checkers(turn.seconds, day, seed)),
        Stage("soak", 60, 5, lambda turn: soak(turn.seconds, seed)),
        Stage("models", 90, 5, lambda turn: models(turn.seconds, day)),
        Stage("decisions", 20, 5, lambda turn: decisions(turn.seconds, seed)),
        Stage("campaign", 300, 35, lambda turn: campaign.campaign(turn.seconds, seed, seeds), endless=True, note=campaign.note),
        Stage("tests", 2100, 0, lambda _: tests(), build_tests, done_elsewhere=lambda: tests_passed_on(commit)),
        Stage("regressions", 90, 5, lambda turn: replay_regressions(turn.seconds, day), build_regressions),
        Stage("mutants", 60, 10, lambda turn: hunt_mutants(turn.seconds, day),
              lambda _: mutants.build_simulator(mutants.prepare_tree(), "clean")),
        Stage("shrinking", 60, 5, lambda turn: shrinking(turn.seconds), after="mutants"),
        Stage("mutation", 140, 25, lambda turn: mutation(turn, seed), lambda planned: build_mutation(planned, seed),
              note=mutation_note),
        Stage("clients", 600, 8, lambda turn: clients(turn.seconds, seed), build_clients),
        Stage("upgrade", 480, 1, lambda turn: rolling_upgrade(turn.seconds), lambda _: upgrade.build_releases()),
        Stage("kubernetes", 900, 0, lambda _: run_logged(["./ci/kubernetes"], "kubernetes.log")),
        Stage("benchmarks", 60, 10, lambda turn: benchmarks(turn.seconds, day), build_benchmarks),
        Stage("scale", 300, 0, lambda _: scale(seed), lambda _: build("release", "orrery_large_cluster")),
        Stage("size", 3000, 0, lambda _: run_logged(["./ci/size", "--seed", seed], "size.log")),
        Stage("fuzzing", 50, 10, lambda turn: fuzzing(turn.seconds), lambda _: fuzz.build_targets("")),
        Stage("sanitizers", 90, 15, lambda turn: sanitizers(turn, day, seed), build_sanitizers),
        Stage("coverage", 300, 5, lambda turn: coverage(turn.seconds, seed), lambda _: build("coverage", "orrery-sim")),
        Stage("analyzer", 60, 20, lambda turn: analyzer(turn.seconds, day)),
    ]
