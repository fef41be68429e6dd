"""ci/build-time [TARGET...]: what a cold build costs, in CPU seconds: an empty folder, no compiler cache.

Default targets: the two programs that ci/demo builds. --record writes build/results/build-time/COMMIT.json. The build folder is
build/cold, and goes away.
"""

import argparse
import json
import re
import resource
import shlex
import shutil
import subprocess
import sys
import time

from common import BUILD, CPUS, must, run_main, say, section, show, start, stop, table, write_result

PROGRAMS = ["orrery", "orrery-sim"]
SHOWN = 15

# An average compilation takes so many times as long as parsing the standard library does, with all CPUs at work: the last
# column of `ci/build-time`.
PARSES_PER_COMPILATION = 5.0
FEW = 5  # Compilations that are not worth a word.


# --- Before a build ---------------------------------------------------------------------------------------------------

def announce(preset, *targets):
    """Says how much is to be compiled and about how long that takes here. `preset` is configured. Nothing if it is little."""
    ahead = compilations(BUILD / preset, targets)
    if ahead <= FEW:
        return
    seconds = ahead * PARSES_PER_COMPILATION * parse_seconds(BUILD / preset) / CPUS
    say(f"{ahead} compilations on {CPUS} CPUs: about {max(1, round(seconds / 60))} min on this machine, "
        "less where the compiler cache knows them")


def compilations(folder, targets):
    """How many objects are not there yet."""
    commands = must(["ninja", "-C", folder, "-t", "commands", *targets], "ninja -t commands")
    return sum(1 for name in re.findall(r" -o (\S+\.o) -c ", commands) if not (folder / name).exists())


def parse_seconds(folder):
    """How long the compiler of a build takes to parse the standard library while all CPUs do the same."""
    words = shlex.split(json.loads((folder / "compile_commands.json").read_text())[0]["command"])
    compiler = next(word for word in words if re.search(r"(g\+\+|clang\+\+|c\+\+)$", word))
    command = [compiler, "-std=c++20", "-fsyntax-only", "-x", "c++", folder / "precompiled.h"]
    began = time.monotonic()
    running = [start(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for _ in range(CPUS)]
    for process in running:
        process.wait()
        stop(process)
    return time.monotonic() - began


# --- Measured ---------------------------------------------------------------------------------------------------------

def children_cpu_seconds():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def measure(folder, targets, options):
    """Builds the targets in an empty folder. Figures of the whole, and (seconds, object) of each compilation."""
    shutil.rmtree(folder, ignore_errors=True)
    must(["cmake", "--preset", "release", "-B", folder, "--log-level=WARNING", *options], "cmake")
    parse = parse_seconds(folder)
    count = compilations(folder, targets)
    cpu, wall = children_cpu_seconds(), time.monotonic()
    show(["env", "CCACHE_DISABLE=1", "ninja", "-C", folder, "-j", CPUS, *targets], "building")
    cpu, wall = children_cpu_seconds() - cpu, time.monotonic() - wall
    log = [line.split("\t") for line in (folder / ".ninja_log").read_text().splitlines()[1:]]
    objects = sorted(((int(row[1]) - int(row[0])) / 1000, row[3]) for row in log if row[3].endswith(".o"))
    return {"cpu_seconds": round(cpu, 1), "wall_seconds": round(wall, 1), "compilations": count,
            "parses_per_compilation": round(wall * CPUS / count / parse, 2)}, objects[::-1]


def main():
    parser = argparse.ArgumentParser(prog="ci/build-time", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("targets", nargs="*", default=PROGRAMS, help="what is built")
    parser.add_argument("--option", action="append", default=[], metavar="NAME=VALUE",
                        help="of the build, such as ORRERY_UNITY=OFF: every source by itself")
    parser.add_argument("--record", action="store_true", help="write build/results/build-time/COMMIT.json")
    arguments = parser.parse_args()
    section(f"a cold build of {', '.join(arguments.targets)}")
    folder = BUILD / "cold"
    try:
        figures, objects = measure(folder, arguments.targets, [f"-D{option}" for option in arguments.option])
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    say("\n" + table(["wall s", "compiled"], [[f"{seconds:.1f}", name] for seconds, name in objects[:SHOWN]]))
    say("\n" + table(list(figures), [list(figures.values())]))
    if arguments.record:
        write_result("build-time", {"command": "ci/build-time " + " ".join(sys.argv[1:]), "targets": arguments.targets,
                                    "options": arguments.option, **figures})
    return 0


if __name__ == "__main__":
    sys.exit(run_main("ci/build-time", main))
