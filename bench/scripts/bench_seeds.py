"""Part of ci/bench: the simulator's CPU time for a fixed list of seeds, beside that of another build.

Seeds per minute also rise when runs merely get shorter. So two builds are compared only on runs with equal fingerprints.
"""

import argparse
import os
import pathlib

from common import ROOT, Failure, build, say, section, simulate, write_result

# As in the nightly mix, most runs are of `dense`.
OTHER_SCENARIOS = ("everything", "disks", "membership", "merges", "redis", "static", "transactions", "zones")
SIMULATOR = "build/release/orrery-sim"
SEEDS = [("dense", seed) for seed in range(1, 23)] + [(scenario, 1) for scenario in OTHER_SCENARIOS]


def timed_run(checkout: pathlib.Path, scenario: str, seed: int) -> tuple[float, str]:
    """Returns the CPU seconds of the whole process, in user and kernel mode, and the fingerprint."""
    before = os.times()
    _, report = simulate(checkout / SIMULATOR, scenario, seed, scenarios_dir=checkout / "workloads" / "scenarios")
    after = os.times()
    if not report.get("fingerprint"):
        raise Failure(f"{checkout}: seed {seed} of {scenario} {report['outcome']}\n{report['words']}")
    return after.children_user + after.children_system - before.children_user - before.children_system, report["fingerprint"]


def measure_seeds(checkouts: dict[str, pathlib.Path], rounds: int) -> dict[str, float]:
    """Returns each checkout's mean CPU seconds for the list. They run each seed in turns, in an order that alternates."""
    seconds = dict.fromkeys(checkouts, 0.0)
    for number in range(rounds):
        for index, (scenario, seed) in enumerate(SEEDS):
            fingerprints = set()
            for name in sorted(checkouts, reverse=(number + index) % 2 == 1):
                used, fingerprint = timed_run(checkouts[name], scenario, seed)
                seconds[name] += used / rounds
                fingerprints.add(fingerprint)
            if len(fingerprints) > 1:
                raise Failure(f"the builds cannot be compared: seed {seed} of {scenario} has different fingerprints")
    return seconds


def fixed_seeds(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery-sim")
    checkouts = {"this": ROOT}
    if other := os.environ.get("ORRERY_OTHER_CHECKOUT"):
        if not pathlib.Path(other, SIMULATOR).is_file():
            raise Failure(f"ORRERY_OTHER_CHECKOUT: {other} has no {SIMULATOR}; build the preset release there")
        checkouts["other"] = pathlib.Path(other).resolve()
    section(f"{len(SEEDS)} seeds")
    seconds = measure_seeds(checkouts, arguments.rounds)
    for name, used in seconds.items():
        say(f"{name} build: {used:.1f} CPU s")
    if other:
        say(f"this build runs {seconds['other'] / seconds['this']:.2f} times as many seeds for the same CPU time")
    write_result("seeds", {"command": f"ci/bench seeds --rounds {arguments.rounds}", "cpu_seconds": seconds})
