"""client-go and redis-py through `orrery-sim serve`, and the replay of each run.

Their acceptance checks run on the cluster without faults. Under faults each library moves money between accounts, whose total
must not change. Exits with 77 where a toolchain or package is missing.
"""
import argparse
import json
import pathlib
import subprocess
import sys

from clients_test import HERE, compile_program, go_program
from redis_test import python_with_redis

RUN_SECONDS = 600


def report_of(command):
    """The exit code, and the JSON object that ends the output."""
    done = subprocess.run(list(map(str, command)), stdout=subprocess.PIPE, text=True, timeout=RUN_SECONDS)
    *output, last = done.stdout.splitlines() or ["{}"]
    print("".join(f"  {line}\n" for line in output if line), end="")
    return done.returncode, json.loads(last)


def passes(arguments, name, scenario, variable, command):
    """Runs `command` with the addresses in `variable` as its last argument."""
    print(f"{name} on {scenario}, seed {arguments.seed}", flush=True)
    recording = arguments.folder / f"{name}.recording"
    code, served = report_of([arguments.simulator, "serve", "--scenario", scenario, "--seed", arguments.seed, "--json",
                              "--record", recording, "--", "sh", "-c", f'exec "$@" "${variable}"', "sh", *command])
    replay_code, replayed = report_of([arguments.simulator, "replay", recording, "--json"])
    good = code == 0 and replay_code == 0 and served["fingerprint"] == replayed["fingerprint"]
    faults = sum(served.get("plans", {}).values())
    print(f"{'ok' if good else 'FAIL'} {name}: exit {code} after {faults} faults, cluster {served.get('outcome')}; "
          f"exit {replay_code} from orrery-sim replay {recording}", flush=True)
    return good


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("simulator", type=pathlib.Path)
    parser.add_argument("folder", type=lambda path: pathlib.Path(path).resolve(), help="keeps builds, packages and recordings")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    arguments.folder.mkdir(parents=True, exist_ok=True)
    go, checks = go_program(arguments.folder)
    checks = dict(checks)
    money = arguments.folder / "money"
    compile_program(["go", "build", "-o", money, "./money"], "Go", cwd=HERE / "go")
    python = python_with_redis(arguments.folder)
    runs = [("go-raw", "serve/calm", "ORRERY_PD_RAW", [*go, *checks["raw"]]),
            ("go-txn", "serve/calm", "ORRERY_PD", [*go, *checks["transactional"]]),
            ("go-v2", "serve/calm", "ORRERY_PD_V2", [*go, *checks["API V2"]]),
            ("go-money", "serve/faults", "ORRERY_PD", [money, "-accounts", 100, "-workers", 4, "-seconds", 30]),
            ("redis-py", "serve/calm", "ORRERY_REDIS", [python, HERE / "redis" / "accept.py"]),
            ("redis-py-money", "serve/faults", "ORRERY_REDIS", [python, HERE / "redis" / "transfers.py", 30])]
    results = [passes(arguments, *run) for run in runs]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
