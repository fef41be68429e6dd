"""check_seed.py SCENARIO SEED SIMULATOR...: the seed must pass in each simulator, and give one fingerprint in all of them.

Name a simulator twice to compare two of its runs.
"""

import pathlib
import sys

from common import EXIT_CODES, Failure, repro, run_main, simulate

HANG_SECONDS = 900


def main() -> None:
    scenario, seed, *simulators = sys.argv[1:]
    presets = [pathlib.Path(simulator).parent.name for simulator in simulators]
    fingerprints = []
    for simulator, preset in zip(simulators, presets, strict=True):
        code, report = simulate(simulator, scenario, seed, HANG_SECONDS)
        if code != 0:
            raise Failure(f"{EXIT_CODES.get(code, code)}: {report['outcome']}\n{report.get('words', '')}\n"
                          f"repro: {repro(scenario, seed, preset)}")
        fingerprints.append(report["fingerprint"])
    if len(set(fingerprints)) != 1:
        runs = " and ".join(f"{fingerprint} ({preset})" for fingerprint, preset in zip(fingerprints, presets, strict=True))
        command = (f"build/{presets[0]}/orrery-sim check-determinism --scenario {scenario} --seeds {seed}..{seed} --tries 50"
                   if len(set(presets)) == 1 else "; ".join(repro(scenario, seed, preset) for preset in presets))
        raise Failure(f"two runs differ: {runs}\nrepro: {command}")


if __name__ == "__main__":
    run_main(" ".join(sys.argv[1:3]), main)
