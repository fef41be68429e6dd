"""Runs the program that holds the mutants, and classes each of them."""

import array
import collections
import concurrent.futures
import dataclasses
import json
import math
import os
import pathlib
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Mapping, Sequence

from common import EXIT_CODES, Failure, simulation_arguments, start, stop

CLASSES = CAUGHT, UNNOTICED, SAME_FINGERPRINT, NEVER_DIFFERS, NEVER_REACHED, UNDECIDED, REJECTED = (
    "caught", "differs unnoticed", "same fingerprint", "never differs", "never reached", "undecided", "does not compile")
# Watched, since RLIMIT_AS and RLIMIT_DATA count the untouched pages of Lua's heaps, and make clean seeds fail.
RESIDENT_BYTES_MAX = 4 << 30
CLEAN_CPU_SECONDS_MAX = 300
USAGE_EXIT, UNDECIDED_EXIT = 1, 15


@dataclasses.dataclass(frozen=True)
class Run:
    scenario: str
    seed: int
    cpu_seconds: float
    failure: str = ""  # Empty if the run passed.
    decided: bool = True  # False if a checker gave up or the run was killed from outside; then `failure` says so.
    fingerprint: str = ""
    reached: frozenset[int] = frozenset()
    differed: frozenset[int] = frozenset()


# Runs a scenario and a seed with one mutant or none, within so many CPU seconds.
Runner = Callable[[str, int, int | None, float], Run]


@dataclasses.dataclass(frozen=True)
class Verdict:
    status: str
    runs: int = 0
    cpu_seconds: float = 0
    differing_seeds: int = 0
    witness: Run | None = None  # The run that caught it, or else the first with another fingerprint.


def read_report(output: str) -> dict[str, object]:
    try:
        return json.loads(next(line for line in reversed(output.splitlines()) if line.startswith("{")))
    except (StopIteration, json.JSONDecodeError):
        return {}


def failure_of(code: int, report: Mapping[str, object], output: str, peak_bytes: int) -> tuple[str, bool]:
    """Run.failure and Run.decided. `code` is negative for a signal."""
    if code == 0 and report:
        return "", True
    if code == -signal.SIGXCPU:
        return "runaway/cpu", True
    if "bad_alloc" in output or peak_bytes > 0.95 * RESIDENT_BYTES_MAX:  # The kernel's two counts differ a little.
        return "runaway/memory", True
    if code < 0:
        return f"signal/{signal.Signals(-code).name}", -code not in (signal.SIGKILL, signal.SIGTERM, signal.SIGINT)
    return str(report.get("signature") or f"no-report/{EXIT_CODES.get(code, code)}"), code != UNDECIDED_EXIT


def watch(pid: int, seconds: float, ended: threading.Event) -> None:
    """Kills a child that holds too much memory, or blocks. The child must not be reaped before this returns."""
    deadline = time.monotonic() + seconds
    while not ended.wait(0.1):
        pages = int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1])
        if pages * os.sysconf("SC_PAGE_SIZE") > RESIDENT_BYTES_MAX or time.monotonic() > deadline:
            os.kill(pid, signal.SIGKILL)


def runner_of(program: pathlib.Path, mutants: int, arguments_of: Callable[[str, int], list[object]] = simulation_arguments,
              report_of: Callable[[str], dict[str, object]] = read_report) -> Runner:
    """For a program other than the simulator, the two functions say how it is started and what its output means."""
    def run(scenario: str, seed: int, mutant: int | None, cpu_seconds: float) -> Run:
        limit = math.ceil(cpu_seconds)
        with tempfile.NamedTemporaryFile() as file:
            file.truncate(16 * mutants)
            active = mutants if mutant is None else mutant
            environment = {**os.environ, "ORRERY_MUTANT_COUNTS": file.name, "ORRERY_MUTANT": str(active)}
            process = start(["prlimit", f"--cpu={limit}:{limit + 5}", "--core=0", program, *arguments_of(scenario, seed)],
                            env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                            text=True, errors="replace")
            ended = threading.Event()
            watchdog = threading.Thread(target=watch, args=(process.pid, 20 * limit + 60, ended), daemon=True)
            watchdog.start()
            with process.stdout:
                output = process.stdout.read()
            ended.set()
            watchdog.join()
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            stop(process)
            counts = array.array("Q", file.read())
        report = report_of(output)
        # The same command ran in the clean pass, so only there can this exit code mean a wrong use.
        if mutant is None and process.returncode == USAGE_EXIT and not report:
            raise Failure(f"the simulator cannot be run: {output.strip()[-500:]}")
        spent = max(usage.ru_utime + usage.ru_stime, float(str(report.get("cpu_seconds", 0))))
        reached, differed = (frozenset(number for number in range(mutants) if counts[2 * number + which]) for which in (0, 1))
        failure, decided = failure_of(process.returncode, report, output, 1024 * usage.ru_maxrss)
        return Run(scenario, seed, spent, failure, decided, str(report.get("fingerprint", "")), reached, differed)

    return run


def clean_pass(run: Runner, weights: Mapping[str, float], first_seed: int, cpu_seconds: float, jobs: int) -> list[Run]:
    """Runs seeds with no mutant active until the CPU time is spent. The scenario that is furthest below its share goes next."""
    runs: list[Run] = []
    begun: collections.Counter[str] = collections.Counter()
    lock, ended = threading.Lock(), threading.Event()

    def share_used(scenario: str) -> float:
        """With the runs in progress and half of the next one, at the mean cost so far."""
        costs = [one.cpu_seconds for one in runs if one.scenario == scenario] or [1]
        return (begun[scenario] + 0.5) * sum(costs) / len(costs) / weights[scenario]

    def work(_: int) -> None:
        while not ended.is_set():
            with lock:
                if sum(one.cpu_seconds for one in runs) >= cpu_seconds:
                    return
                scenario = min(weights, key=share_used)
                seed = first_seed + begun[scenario]
                begun[scenario] += 1
            runs.append(run(scenario, seed, None, CLEAN_CPU_SECONDS_MAX))

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        try:
            list(pool.map(work, range(jobs)))
        finally:
            ended.set()
    return runs


def in_trial_order(runs: Sequence[Run], weights: Mapping[str, float]) -> list[Run]:
    """Every prefix gives the scenarios about their shares of CPU time."""
    spent: dict[str, float] = collections.defaultdict(float)
    due = {}
    for one in sorted(runs, key=lambda one: one.seed):
        spent[one.scenario] += one.cpu_seconds
        due[one] = spent[one.scenario] / weights[one.scenario]
    return sorted(runs, key=due.__getitem__)


def judge(run: Runner, mutant: int, clean: Sequence[Run], weights: Mapping[str, float], cpu_seconds: float,
          ends: float = math.inf) -> Verdict:
    """Runs the mutant on the passing seeds where it differs, until one fails or its CPU time is spent.

    No mutant is begun after `ends` (time.monotonic). One that is begun gets its whole budget, or the score would favor quick
    catches."""
    passed = [one for one in clean if not one.failure]
    differing = [one for one in passed if mutant in one.differed]
    if not differing:
        if any(mutant in one.differed for one in clean):
            return Verdict(UNDECIDED)
        return Verdict(NEVER_DIFFERS if any(mutant in one.reached for one in clean) else NEVER_REACHED)
    if time.monotonic() >= ends:
        return Verdict(UNDECIDED, differing_seeds=len(differing))
    status, count, spent, witness = UNDECIDED, 0, 0.0, None
    for before in in_trial_order(differing, weights):
        if count and spent + before.cpu_seconds > cpu_seconds:
            continue
        after = run(before.scenario, before.seed, mutant, 10 + 5 * before.cpu_seconds)
        count, spent = count + 1, spent + after.cpu_seconds
        if after.failure and after.decided:
            return Verdict(CAUGHT, count, spent, len(differing), after)
        if status != UNNOTICED and after.fingerprint and after.fingerprint != before.fingerprint:
            status, witness = UNNOTICED, after
        elif status == UNDECIDED and after.decided:
            status = SAME_FINGERPRINT
    return Verdict(status, count, spent, len(differing), witness)
