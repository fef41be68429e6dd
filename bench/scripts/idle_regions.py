"""ci/idle-regions: what regions cost in which nothing happens.

Real stores hold the same so many regions, are started anew and left alone (bench/idle_regions.cc). Each says how long its start
took, which share of a CPU it uses once all regions sleep, and how many bytes of memory a region takes. Results go to
build/results/idle_regions/COMMIT.json.
"""

import argparse
import json
import sys

from common import BUILD, build, free_ports, must, program, run_main, section, table, write_result


def main():
    parser = argparse.ArgumentParser(prog="ci/idle-regions", description=__doc__.splitlines()[0])
    parser.add_argument("--regions", type=int, default=10_000)
    parser.add_argument("--stores", type=int, default=1)
    parser.add_argument("--seconds", type=int, default=20)
    arguments = parser.parse_args()
    build("release", "idle_regions")
    wanted = [f"--regions={arguments.regions}", f"--stores={arguments.stores}", f"--seconds={arguments.seconds}"]
    section(f"{arguments.regions} idle regions on {arguments.stores} store(s)")
    output = must([str(program("idle_regions")), *wanted, f"--directory={BUILD / 'idle-regions'}",
                   f"--port={free_ports(arguments.stores + 1)}"], "idle_regions")
    stores = [json.loads(line) for line in output.splitlines()]
    columns = [name for name in stores[0] if name not in ("stores", "regions")]
    print(table(columns, [[store[name] for name in columns] for store in stores]))
    write_result("idle_regions", {"command": "ci/idle-regions " + " ".join(wanted), "stores": stores})
    return 0


if __name__ == "__main__":
    sys.exit(run_main("ci/idle-regions", main))
