"""ci/nightly [MINUTES]: everything that takes long, within a budget of minutes (default 360; building comes on top).

The stages are listed in docs/internals/contributing.md. 45 minutes admit all of them. A stage with more work than time does another part
of it each day, and says how much. Every start uses new seeds, and prints the options that repeat them. A stage that fails does
not stop the next ones. One that does not fit into the budget is reported as left out, and is not counted as passed.
Writes build/nightly/summary.md and the logs beside it; what was there goes to build/nightly.previous.
build/ledger/ledger.json remembers all nights. Exit code 1 if a stage failed or none ran.
"""

import argparse
import collections
import contextlib
import itertools
import json
import re
import shutil
import subprocess
import sys
import time

import bench
from nightly import fuzz
import mix
from mutation import mutants
from replay import regressions
from nightly import upgrade
from common import (BUILD, CPUS, ROOT, Failure, build, capture, choose, commit, machine, program, run_main, say, scenario_names,
                    section, simulate, start, stop, table)
from nightly.night import Night, Stage
from rotation import rotated, today, within

FOLDER = BUILD / "nightly"
LEDGER = BUILD / "ledger"
# Seeds without a result: as SeedResult::finished() has it.
NO_RESULT = ("cpu-limit", "wall-limit", "out-of-memory", "killed", "no-report", "harness-crashed", "not-reproduced")
CLIENTS = ("go-idle", "rust", "java")  # ci/test has the others.
REDIS_CLIENTS = ("redis_apps", "redis_jobs", "redis_caches")
BENCH_TARGETS = ("orrery_load", "embedded_ycsb", "orrery_value_bench")
THREAD_TESTS = ("orrery_real_test", "orrery_database_test")  # Most other tests run on one thread.
# With so many seconds a stage takes its full form.
FULL_SANITIZERS = 900
FULL_BENCHMARKS = 900
FULL_CHECKERS = 600
FULL_MUTATION = 900


def read(name):
    """A file of the report, nothing if it is not there."""
    path = FOLDER / name
    return path.read_text(errors="replace") if path.exists() else ""


def full_lines(name):
    return [line for line in read(name).splitlines() if line.strip()]


def run(command, log, timeout, errors=None):
    """Runs with the output in a file of the report, standard error too or in one of its own. Returns the exit code."""
    path = FOLDER / log
    apart = open(FOLDER / errors, "w") if errors else contextlib.nullcontext(subprocess.STDOUT)
    with open(path, "w") as out, apart as err:
        process = start(command, stdout=out, stderr=err)
        try:
            return process.wait(timeout)
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{command[0]} did not end within {timeout:.0f} s; see {path.relative_to(ROOT)}") from error
        finally:
            stop(process)


def run_logged(command, log, timeout, quoted=25):
    """Runs with the output in a file of the report; the last line is the verdict, a failure quotes the end of it."""
    code = run(command, log, timeout)
    lines = full_lines(log)
    last = lines[-1] if lines else "no output"
    if code != 0:
        raise Failure(f"{last} (exit {code})\n" + "\n".join(lines[max(0, len(lines) - quoted):]))
    return last


def campaign(night, seconds, seed, seeds=0):
    """Every seed runs in two processes with different memory."""
    first = mix.first_seed(seed)
    out = FOLDER / "campaign"
    shares = ",".join(f"{name}:{weight}" for name, weight in mix.weights(scenario_names()).items())
    command = [program("orrery-sim"), "campaign", "--scenarios", shares, "--first-seed", first, "--minutes",
               f"{seconds / 60:.2f}", "--shrink-minutes", f"{seconds / 240:.2f}", "--double-run", "--jobs", CPUS, "--out", out,
               "--known-failures", ROOT / "faults" / "known_failures.toml", "--ledger", LEDGER, "--label", commit(),
               "--scenarios-dir", ROOT / "workloads" / "scenarios", "--seeds", seeds]
    log, errors = "campaign.log", "campaign.errors"
    try:
        code = run(command, log, seconds * 1.3 + 900, errors)
    finally:
        text = "\n" + read(log)
        report = text[text.rfind("\nscenario "):] if "\nscenario " in text else text[-4000:]
        night.notes.append(f"## Campaign\n\n```\n{(read(errors) + report).strip()}\n```\n")
    if code != 0:
        raise Failure(f"{why_red(code, full_lines(log), full_lines(errors))} (exit {code})")
    with open(out / "results.jsonl", encoding="utf-8", errors="replace") as results:
        words = green_words(map(json.loads, results), first)
    return "; ".join([words, *(line for line in full_lines(log) if line.startswith("matrix: "))])


def why_red(code, lines, errors):
    """In a line: a campaign's verdict if that is how it ended; else what it complained of; else its last words."""
    if lines and lines[-1].startswith("verdict: ") and lines[-1].endswith(f"({code})"):
        return lines[-1]
    complaints = [line for line in lines + errors if line.startswith("orrery-sim: ")]
    return (complaints or errors or lines or ["no output"])[-1]


def green_words(results, first):
    """What became of the seeds of a campaign without a failure that is not excused."""
    def fate(result):
        if result["outcome"] in NO_RESULT:
            return "without a result"
        if result["exit_code"] != 0:
            return "excused as known failures"
        return "green" if result["double_run"] == "equal" else "run once"

    counts = collections.Counter(map(fate, results))
    others = "".join(f", {counts[kind]} {kind}" for kind in ("excused as known failures", "without a result", "run once") if counts[kind])
    return f"{counts['green']} seeds green, each run twice, from seed {first}{others}"


def part_words(done, everything, kind):
    """Names what a stage had no time for."""
    rest = [name for name in everything if name not in done]
    return f"{len(done)} of {len(everything)} {kind}" + (f"; not run today: {', '.join(rest)}" if rest else "")


def tests(seconds):
    """The campaign runs the seeds; here each scenario runs two."""
    return run_logged(["./ci/test", "--full", "--seeds", 2], "test.log", seconds + 3600)


def analyzer(seconds, day):
    """Clean results are cached, so each night goes on with the sources that are new, changed or left over."""
    run_logged(["./ci/lint", "--analyze-all", "--minutes", f"{seconds / 60:.2f}", "--day", day, "clang-tidy"], "analyzer.log",
               seconds + 3600)
    return next(line for line in full_lines("analyzer.log") if line.startswith("analyzed"))


def fuzzing(seconds):
    rounds = -(-len(fuzz.target_list("")) // CPUS)
    return run_logged(["./ci/fuzz", min(1200, max(2, int(seconds / rounds) - 1))], "fuzz.log", seconds * 2 + 3600)


def replay_regressions(seconds, day):
    return run_logged(["./ci/regressions", "--minutes", f"{seconds / 60:.2f}", "--day", day], "regressions.log", seconds + 3600)


def build_regressions(_):
    regressions.prepare_tree()
    regressions.TREE.build_simulator()


def hunt_mutants(seconds, day):
    return run_logged(["./ci/mutants", "--survivor-cpu-seconds", 60, "--detections", 2 if seconds >= 1800 else 1,
                       "--minutes", f"{seconds / 60:.2f}", "--day", day], "mutants.log", seconds + 5400)


def mutation_command(seconds, seed):
    """A third of the CPU time goes to the clean pass. On average a mutant uses half of its budget."""
    cpu_seconds = seconds * CPUS
    clean = min(400, cpu_seconds / 3)
    each = 30 if seconds >= FULL_MUTATION else 10
    return ["./ci/mutate", "--seed", seed, "--sample", min(200, max(10, int((cpu_seconds - clean) / (each / 2)))),
            "--clean-seconds", f"{clean:.1f}", "--cpu-seconds", each, "--minutes", f"{seconds / 60:.2f}"]


def mutation(night, seconds, seed):
    """The first-try score of a new sample of generated mutants. It is reported, and has no threshold."""
    try:
        return run_logged(mutation_command(seconds, seed), "mutation.log", seconds + 3600)
    finally:
        night.notes.append("## Generated mutants\n\n```\n" + read("mutation.log").rpartition("\nwritten: ")[2].strip() + "\n```\n")


def build_mutation(seconds, seed):
    run_logged([*mutation_command(seconds, seed), "--build-only"], "mutation-build.log", 7200)


def shrinking(seconds):
    """What the stage before has caught. The last shrink begins in time to end within the stage."""
    each = min(5, seconds / 120)
    return run_logged(["./ci/shrink-mutants", "--minutes", f"{seconds / 60 - each:.2f}", "--cpu-minutes", f"{each:.2f}"],
                      "shrinking.log", seconds + 1800)


def checkers(seconds, day, seed):
    """Other histories every night; of the checkers' mutants a twelfth."""
    command = ["./ci/checkers", "--count", min(1000000, max(1000, int(seconds * 2000))), "--seed", seed]
    if seconds < 300:
        command.append("--quick")
    if seconds >= FULL_CHECKERS:
        command += ["--mutants", f"{day % 12}/12"]
    return run_logged(command, "checkers.log", seconds + 7200)


def explorer(seconds):
    """All orders of messages, losses and crashes within bounds that grow until 20 minutes or 8 GiB are spent."""
    minutes = min(20.0, seconds / 60)
    memory = min(8.0, machine()["memory_gib"] / 2)
    return run_logged([program("raft_explore"), "--minutes", f"{minutes:.2f}", "--memory-gib", f"{memory:.1f}"],
                      "explorer.log", minutes * 60 + 1800)


def build_clients(_):
    """A client that cannot be built fails, with its reason, when it is run."""
    (BUILD / "clients").mkdir(exist_ok=True)
    script = "import clients_test, pathlib, sys; clients_test.PROGRAMS[sys.argv[1]](pathlib.Path(sys.argv[2]))"
    for language in CLIENTS:
        capture([sys.executable, "-c", script, language, BUILD / "clients"], timeout=3600, cwd=ROOT / "tests" / "clients")


def clients(seconds, seed):
    """A client that idles for minutes, languages whose packages take long to build, Redis applications, and clients of `serve`."""
    for language in CLIENTS:
        command = [sys.executable, ROOT / "tests" / "clients" / "clients_test.py", program("orrery"), BUILD / "clients", language]
        run_logged(command, f"clients-{language}.log", seconds + 2400)
    for name in REDIS_CLIENTS:
        command = [sys.executable, ROOT / "tests" / "clients" / f"{name}_test.py", program("orrery"), BUILD / "clients"]
        run_logged(command, f"clients-{name}.log", seconds + 2400)
    differential = ROOT / "tests" / "clients" / "redis_differential" / "differential_test.py"
    run_logged([sys.executable, differential, program("orrery"), "--seed", seed, "--rounds", min(1000, int(seconds))],
               "clients-redis_differential.log", seconds + 2400)
    served = ROOT / "tests" / "clients" / "served_test.py"
    run_logged([sys.executable, served, program("orrery-sim"), BUILD / "clients", "--seed", seed], "clients-served.log",
               seconds + 2400)
    return ", ".join(CLIENTS + REDIS_CLIENTS + ("redis_differential", "served"))


def rolling_upgrade(seconds):
    """Each of the three rolls has six steps, which keep a store away for a sixtieth of the time each; the checks take the rest."""
    return run_logged(["./ci/upgrade", "--seconds", f"{min(30, max(2, seconds / 60)):.1f}"], "upgrade.log", seconds + 1800)


def soak(seconds, seed):
    return run_logged(["./ci/soak", "--minutes", f"{min(20, seconds / 60):.2f}", "--seed", seed], "soak.log", seconds + 1800)


def models(seconds, day):
    """A model that is begun is searched to its end."""
    names = sorted(path.stem for path in (ROOT / "raft" / "models").glob("*.cc"))
    done = []
    for name in within(rotated(names, day), seconds):
        run_logged([program(f"orrery_model_{name}"), "all"], f"model-{name}.log", seconds + 1800)
        done.append(name)
    return part_words(done, names, "models")


def coverage(seconds, seed):
    """A quarter of the time is kept for gcovr."""
    return run_logged(["./ci/coverage", "--seeds", 1000, "--first-seed", mix.first_seed(seed), "--minutes", f"{seconds / 80:.2f}"],
                      "coverage.log", seconds + 3600)


def asan_preset(seconds):
    """The fuzz preset has the same sanitizers. It runs slower, but the fuzzing stage needs most of its simulator anyway."""
    return "asan" if seconds >= FULL_SANITIZERS else "fuzz"


def build_sanitizers(seconds):
    full = seconds >= FULL_SANITIZERS
    build(asan_preset(seconds), *(() if full else ("orrery-sim",)))
    build("tsan", *(() if full else THREAD_TESTS))


def sanitized_tests(preset, names, timeout):
    """All tests if `names` is empty."""
    log = f"{preset}-tests.log"
    chosen = ["-R", f"^({'|'.join(names)})$"] if names else []
    run_logged(["ctest", "--test-dir", BUILD / preset, "--output-on-failure", "--no-tests=error", "-j", CPUS, *chosen], log, timeout)
    return f"{preset}: " + "; ".join(re.findall(r"^\d+% tests passed.*$", read(log), re.MULTILINE))


def sanitizers(seconds, day, seed):
    """In the short form: the tests with threads under TSan, and seeds under ASan, always with one of `everything`."""
    began = time.monotonic()
    if seconds >= FULL_SANITIZERS:
        verdicts = [sanitized_tests(preset, (), seconds + 1800) for preset in ("asan", "tsan")]
        runs = [("everything", mix.first_seed(seed) + number) for number in range(10)]
    else:
        verdicts = ["short form, no unit tests under asan", sanitized_tests("tsan", THREAD_TESTS, seconds + 1800)]
        others = [(name, seed) for name in rotated(scenario_names(), day) if name != "everything"]
        runs = itertools.chain(within(others, seconds - (time.monotonic() - began)), [("everything", seed)])
    preset = asan_preset(seconds)
    return "; ".join([*verdicts, f"{preset} and release: {compare_builds(program('orrery-sim', preset), runs)} fingerprints equal"])


def compare_builds(other, runs):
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


def build_benchmarks(_):
    build("release", *BENCH_TARGETS)
    upgrade.build_release(upgrade.LAST_RELEASE)


def benchmarks(seconds, day):
    """The short form shows that a benchmark works; its figures are too noisy to quote."""
    short = [] if seconds >= FULL_BENCHMARKS else ["--seconds", 1, "--rounds", 1]
    done = []
    for part in within(rotated(list(bench.PARTS), day), seconds):
        if " is left out" not in run_logged(["./ci/bench", part, *short], f"bench-{part}.log", 3000):
            done.append(part)
    return ("short form, " if short else "") + part_words(done, bench.PARTS, "benchmarks")


def stages(night, day, seed, seeds):
    """Those that cannot stop early come first, so that the later ones make up for an overrun."""
    return [
        Stage("tests", 540, 0, tests, lambda _: build("release", "all", "benchmarks")),
        Stage("clients", 180, 8, lambda seconds: clients(seconds, seed), build_clients),
        Stage("upgrade", 40, 1, rolling_upgrade, lambda _: upgrade.build_releases()),
        Stage("soak", 60, 5, lambda seconds: soak(seconds, seed)),
        Stage("models", 90, 5, lambda seconds: models(seconds, day)),
        Stage("checkers", 60, 7, lambda seconds: checkers(seconds, day, seed)),
        Stage("benchmarks", 60, 10, lambda seconds: benchmarks(seconds, day), build_benchmarks),
        Stage("sanitizers", 90, 15, lambda seconds: sanitizers(seconds, day, seed), build_sanitizers),
        Stage("regressions", 90, 5, lambda seconds: replay_regressions(seconds, day), build_regressions),
        Stage("mutants", 60, 10, lambda seconds: hunt_mutants(seconds, day),
              lambda _: mutants.build_simulator(mutants.prepare_tree(), "clean")),
        Stage("shrinking", 60, 5, shrinking),
        Stage("mutation", 140, 25, lambda seconds: mutation(night, seconds, seed), lambda seconds: build_mutation(seconds, seed)),
        Stage("coverage", 300, 5, lambda seconds: coverage(seconds, seed), lambda _: build("coverage", "orrery-sim")),
        Stage("fuzzing", 50, 10, fuzzing, lambda _: fuzz.build_targets("")),
        Stage("analyzer", 60, 20, lambda seconds: analyzer(seconds, day)),
        Stage("explorer", 20, 5, explorer),
        # It ends early by a twentieth: seeds that have begun, and the reports, take some time more.
        Stage("campaign", 300, 35, lambda seconds: campaign(night, 0.95 * seconds, seed, seeds)),
    ]


def keep_last_night():
    """Makes the report's folder. What is there is kept for one more start, with --only too."""
    if FOLDER.exists():
        previous = FOLDER.with_name(FOLDER.name + ".previous")
        if previous.exists():
            shutil.rmtree(previous)
        FOLDER.rename(previous)
        say(f"the last report is kept: {previous.relative_to(ROOT)}")
    FOLDER.mkdir(parents=True)


def write_summary(night, options):
    header = ["stage", "result", "minutes", "building", "detail"]
    rows = [[one.name, one.status, f"{one.run_seconds / 60:.1f}", f"{one.build_seconds / 60:.1f}", one.detail.replace("|", "/")]
            for one in night.outcomes]
    section("summary")
    say(table(header, rows))  # First: the disk may be full.
    say(night.time_line())
    lines = [f"# Nightly run: {night.last_line()}", "",
             f"Commit {commit()}, `{options}`, {night.time_line()}, {json.dumps(machine())}", "",
             *(f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows]), "", *night.notes]
    path = FOLDER / "summary.md"
    path.write_text("\n".join(lines))
    say(f"written: {path.relative_to(ROOT)}")
    say(night.last_line())


def day_and_seed(day, seed):
    """With the defaults of the options. --day alone repeats a night."""
    if seed is None:
        seed = mix.fresh_seed() if day is None else day
    return today() if day is None else day, seed


def main():
    parser = argparse.ArgumentParser(prog="ci/nightly", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("minutes", type=float, nargs="?", default=360)
    parser.add_argument("--only", default="", help="stages whose names contain one of these words, comma-separated")
    parser.add_argument("--day", type=int, help="chooses where stages start in their lists (default: days since 1970)")
    parser.add_argument("--seed", type=int, help="chooses all seeds (default: the value of --day if it is given, else a new one)")
    parser.add_argument("--seeds", type=int, default=0, help="of each scenario in the campaign, at most (default: no limit)")
    arguments = parser.parse_args()
    day, seed = day_and_seed(arguments.day, arguments.seed)
    if not arguments.minutes > 0 or min(day, seed, arguments.seeds) < 0:
        raise Failure("MINUTES must be above 0, --day, --seed and --seeds at least 0")
    night = Night(arguments.minutes)
    chosen = choose(stages(night, day, seed, arguments.seeds), lambda stage: stage.name, arguments.only, "stage")
    options = f"--day {day} --seed {seed}"
    say(f"to repeat this night: {options}")
    build("release")
    keep_last_night()
    night.run(chosen)
    write_summary(night, options)
    return 0 if night.is_green() else 1


if __name__ == "__main__":
    sys.exit(run_main("ci/nightly", main))
