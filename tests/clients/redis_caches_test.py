"""Libraries that need keyspace notifications or CLIENT TRACKING, unchanged, while each of three stores is killed in turn.

A program gets the addresses of a store to read at and of one to write at. For each line of its input it makes a change,
waits until its library has learned of it, and prints the line. Exits with 77 if a toolchain or a package is missing.
"""
import argparse
import pathlib
import select
import shutil
import subprocess
import sys
import tempfile

from clients_test import skip

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "ci" / "tools"))
from clusters import StoreProcesses  # noqa: E402
from common import Failure, choose, must, run_main, say, start, stop  # noqa: E402
from redis_apps import Libraries  # noqa: E402

HERE = pathlib.Path(__file__).resolve().with_name("redis_caches")
PATIENCE_SECONDS = 120


def built(name, folder, command):
    if shutil.which(command[0]) is None:
        raise Failure(f"{command[0]} is not installed")
    shutil.copytree(HERE / name, folder / name, dirs_exist_ok=True)
    must(command, f"building {name}", 900, cwd=folder / name)
    return folder / name


PROGRAMS = {
    "node-redis": lambda folder: [Libraries(folder).command("check_node_redis.js")[0], HERE / "node_redis.js"],
    "rueidis": lambda folder: [built("rueidis", folder, ["go", "build", "-o", "program", "."]) / "program"],
    "spring-session": lambda folder: ["java", "-jar",
                                      built("spring", folder, ["mvn", "-q", "-B", "package"]) / "target" / "sessions-1.jar"],
}


def confirm(programs, step):
    for program in programs.values():
        print(step, file=program.stdin, flush=True)
    for name, program in programs.items():
        if not select.select([program.stdout], [], [], PATIENCE_SECONDS)[0] or program.stdout.readline().strip() != step:
            raise Failure(f"{name} has not noticed its change: {step}")
    say(f"ok   {step}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("orrery", type=pathlib.Path)
    parser.add_argument("folder", type=pathlib.Path, help="keeps the installed libraries")
    parser.add_argument("--only", default="", help="libraries whose names contain one of these words, comma-separated")
    arguments = parser.parse_args()
    folder = arguments.folder.resolve()
    try:
        commands = {name: PROGRAMS[name](folder) for name in choose(PROGRAMS, str, arguments.only, "library")}
    except Failure as reason:
        skip(str(reason))
    with tempfile.TemporaryDirectory() as data, StoreProcesses(data, arguments.orrery.resolve(), 3,
                                                               "[redis]\nstandalone = true\n") as cluster:
        cluster.found()
        addresses = cluster.redis_addresses().split(",")[:2]
        programs = {name: start([*command, *addresses], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                env=Libraries(folder).environment) for name, command in commands.items()}
        try:
            confirm(programs, "start")
            for store in reversed(cluster.stores):
                cluster.stop(store, kill=True)
                if store == 3:
                    confirm(programs, "store-3-killed")
                cluster.start(store)
                cluster.await_serving(store)
                confirm(programs, f"store-{store}-restarted")
        finally:
            for program in programs.values():
                stop(program, patience=3)
    say(f"{len(programs)} passed, 0 failed")
    return 0


if __name__ == "__main__":
    run_main("redis_caches_test.py", main)
