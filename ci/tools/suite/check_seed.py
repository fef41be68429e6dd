"""check_seed.py SCENARIO SEED [--twice]: one simulated run must pass; two of them must have one fingerprint."""

import sys

from common import EXIT_CODES, Failure, program, repro, run_main, simulate

HANG_SECONDS = 900


def main() -> None:
    scenario, seed = sys.argv[1:3]
    code, report = simulate(program("orrery-sim"), scenario, seed, HANG_SECONDS)
    if code != 0:
        raise Failure(f"{EXIT_CODES.get(code, code)}: {report['outcome']}\n{report.get('words', '')}\n"
                      f"repro: {repro(scenario, seed)}")
    if "--twice" in sys.argv[3:]:
        again = simulate(program("orrery-sim"), scenario, seed, HANG_SECONDS)[1]
        if again.get("fingerprint") != report["fingerprint"]:
            raise Failure(f"two runs differ: {report['fingerprint']} and {again.get('fingerprint')}\n"
                          f"repro: build/release/orrery-sim check-determinism --scenario {scenario} "
                          f"--seeds {seed}..{seed} --tries 50")


if __name__ == "__main__":
    run_main(" ".join(sys.argv[1:3]), main)
