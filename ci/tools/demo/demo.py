"""ci/demo: a real cluster that grows, real data, killed stores; then the same in the simulator.

Builds Orrery without optimization, which is quickest; --release builds the optimized programs, and gives them more to do.

Loads this machine's Debian package index, or a sample of it, into four store processes while it splits into regions. Adds a
store and drains another while the load goes on and stores are killed with SIGKILL, then reads every record back. Runs bank
transfers and keeps an index of the packages in transactions, while a store and the placement driver's leader are killed.
Backs the cluster up under load and restores it into a smaller one.
Runs the same kinds of workload twice in the simulator.
The last line is the path of a page that shows that run.

ci/demo --clients shows programs written for TiKV instead: go-ycsb and one of ours in Go.
"""

import argparse
import collections
import concurrent.futures
import json
import subprocess
import sys
import time

from clusters import DevCluster
from common import (BUILD, CPUS, ROOT, Failure, build, capture, fresh_folder, heading, must, program, progress, run_main, say,
                    simulate, start, stop, wait_for)
from demo.demo_backup import back_up_and_restore
from demo.demo_clients import show_clients
from demo.demo_data import CONCURRENCY, Load, count_packages, debian_index, generated_index, sample
from demo.demo_transactions import busiest, kill, run_transactions

STORES = 4
SEED = 7
SPLIT_BYTES_MIN = 64 << 10
EXIT_UNAVAILABLE = 3

Size = collections.namedtuple("Size", "folder regions clients seconds")
# Some clients die or stand still on purpose, so that many are needed to keep the cluster busy.
FULL = Size("demo", regions=20, clients=128, seconds=8)
QUICK = Size("demo", regions=10, clients=32, seconds=8)
QUICK_PACKAGES = 4000
SHORT = Size("demo-short", regions=4, clients=8, seconds=4)


def package_index(folder, short, preset):
    """The paragraphs of the packages, in a file."""
    text = generated_index(600) if short else debian_index(folder)
    if preset == "quick":
        text = sample(text, QUICK_PACKAGES)
    path = folder / "packages.txt"
    path.write_text(text, encoding="utf-8")
    return path


class SimulatorBuild:
    """`orrery-sim` is compiled while the cluster runs, which begins minutes earlier that way."""

    def __init__(self, folder, preset):
        self.log = folder / "simulator-build.log"
        with self.log.open("w") as log:
            self.process = start(["nice", "cmake", "--build", "--preset", preset, "-j", CPUS, "--target", "orrery-sim"],
                                 stdout=log, stderr=subprocess.STDOUT)

    def finish(self):
        self.process.wait()
        if stop(self.process) != 0:
            raise Failure(f"orrery-sim was not built: see {self.log.relative_to(ROOT)}")


def kill_during(cluster, load, store):
    """Kills a store in the middle of the load and sees it come back."""
    load.await_under_way()
    kill(cluster, store, f"{time.monotonic() - load.began:.1f} s into the load")


def grow(cluster, index, regions):
    """Loads everything into what begins as one region."""
    heading(f"loading {count_packages(index.read_text(encoding='utf-8'))} package descriptions while the regions split")
    leader = cluster.ctl("region", "list")[0]["leader"] or busiest(cluster)
    load = Load(cluster, index)
    kill_during(cluster, load, leader)
    say(load.finish())
    wait_for(f"{regions} regions", 180, lambda: len(cluster.ctl("region", "list")) >= regions)
    say(f"the cluster has {len(cluster.ctl('region', 'list'))} regions")


def join(cluster):
    """Starts a store that no file lists; the placement driver gives it its share."""
    store = len(cluster.stores) + 1
    port = cluster.port + 2 * len(cluster.stores)
    process = start([cluster.orrery, "store", "--config", cluster.config, "--id", store, "--new", "--address",
                     f"127.0.0.1:{port}", "--data-dir", cluster.folder / f"store-{store}", "--log-file",
                     cluster.folder / f"store-{store}.log"])

    def has_joined():
        if process.poll() is not None:
            raise Failure(f"store {store} ended with exit code {process.returncode} instead of joining")
        return any(row["store"] == store for row in cluster.ctl("store", "list"))

    wait_for(f"store {store} registers", 90, has_joined)
    return process


def await_drained(cluster, store):
    """Until the store is empty."""
    deadline = time.monotonic() + 600
    while True:
        now = cluster.ctl("store", "show", "--store", store)
        if now["replicas"] == 0:
            return
        if time.monotonic() > deadline:
            raise Failure(f"store {store} was not empty in time: {' '.join(now['blocked'])}")
        time.sleep(0.5)


def move(cluster, index):
    drained = len(cluster.stores)
    heading(f"store {drained + 1} joins and store {drained} is drained, while the load goes on")
    load = Load(cluster, index, repeat=True)
    newcomer = join(cluster)
    wait_for(f"store {drained} gets a replica", 120, lambda: cluster.ctl("store", "show", "--store", drained)["replicas"])
    cluster.ctl("store", "drain", "--store", drained)
    kill_during(cluster, load, busiest(cluster, but=(drained,)))
    await_drained(cluster, drained)
    say(load.finish())
    return newcomer


def compare_replicas(cluster):
    """Replicas that are still moving or catching up cannot be compared yet; replicas that differ end the demo."""
    deadline = time.monotonic() + 180
    while True:
        done = capture([cluster.orrery, "ctl", "checksum", "--config", cluster.config, "--timeout", 120, "-o", "json"], 150)
        if done.exit_code == 0:
            return json.loads(done.output)
        if done.exit_code != EXIT_UNAVAILABLE or time.monotonic() > deadline:
            raise Failure(f"orrery ctl checksum: exit {done.exit_code}: {done.errors.strip()}")
        time.sleep(0.5)


def real_cluster(cluster, index, regions):
    grow(cluster, index, regions)
    newcomer = move(cluster, index)
    say(must([cluster.orrery, "kv", "verify", index, "--config", cluster.config, "--concurrency", CONCURRENCY,
              "--timeout", 60], "orrery kv verify", timeout=600).strip())
    say(f"{len(compare_replicas(cluster))} regions, the replicas of each are equal")
    say(cluster.ctl_text("store", "list").rstrip())
    return newcomer


def simulated(simulator):
    heading(f"the same in the simulator, twice: scenario demo, seed {SEED}")
    fingerprints = []
    with concurrent.futures.ThreadPoolExecutor(CPUS) as pool:
        results = list(pool.map(lambda _: simulate(simulator, "demo", SEED), (1, 2)))
    for run, (code, report) in enumerate(results, 1):
        if code != 0:
            raise Failure(f"the simulation failed ({report['outcome']}): {report.get('words', '')}")
        fingerprints.append(report["fingerprint"])
        faults = ", ".join(f"{count} {name}" for name, count in sorted(report["faults"].items()))
        say(f"run {run}: fingerprint {report['fingerprint']}, {report.get('acknowledged', 0)} operations in "
            f"{report['virtual_seconds']:.0f} simulated s, {report['cpu_seconds']:.1f} CPU s")
    say(f"the invariants of {', '.join(workload['name'] for workload in report['workloads'])} held under these faults: {faults}")
    if fingerprints[0] != fingerprints[1]:
        raise Failure("two runs of one seed differ")


def write_page(simulator, folder):
    page = folder / "simulated-run.html"
    must([simulator, "view", "--scenario", "demo", "--scenarios-dir", ROOT / "workloads" / "scenarios",
          "--seed", SEED, "-o", page], "orrery-sim view", timeout=300)
    return page


def next_steps(preset):
    heading("what to try next")
    steps = {"./ci/demo --stay" + " --release" * (preset == "release"): "leaves the cluster up, with a shell",
             f"build/{preset}/orrery-sim run --scenario everything --seed 1": "every kind of fault in one simulated minute",
             f"build/{preset}/orrery-sim view --scenario canary --seed 19": "a run that loses data, as a page"}
    if preset == "quick":
        steps["./ci/demo --release"] = "builds the optimized programs: these are not, and are slow"
    say("\n".join(f"{command:<{max(map(len, steps))}}   {effect}" for command, effect in steps.items()))


def shell(cluster):
    progress.stop()
    heading("the cluster stays up; type help, end with ^D")
    say(f"  from elsewhere: {cluster.orrery.relative_to(ROOT)} kv get bash --config {cluster.config.relative_to(ROOT)}")
    # In our own process group, because it owns the terminal.
    subprocess.run([str(cluster.orrery), "kv", "shell", "--config", str(cluster.config)], check=False)


def main():
    parser = argparse.ArgumentParser(prog="ci/demo", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--stay", action="store_true", help="leave the cluster up and open a shell on it")
    parser.add_argument("--clients", action="store_true", help="show programs written for TiKV on the cluster; needs Go")
    parser.add_argument("--short", action="store_true", help="every stage on a little generated data; needs no network")
    parser.add_argument("--release", action="store_true", help="use the optimized build, which takes three times as long")
    parser.add_argument("--no-build", action="store_true",
                        help="use the programs in build/quick as they are; with --release or if there are none, in build/release")
    arguments = parser.parse_args()
    only_release_is_built = not (BUILD / "quick" / "orrery").exists() and (BUILD / "release" / "orrery").exists()
    preset = "release" if arguments.release or (arguments.no_build and only_release_is_built) else "quick"
    size = SHORT if arguments.short else QUICK if preset == "quick" else FULL
    progress.start(lambda: (BUILD / size.folder).glob("*-build.log"))
    if arguments.clients:
        return show_clients(shell if arguments.stay else None, arguments.no_build, preset)

    if not arguments.no_build:
        heading("building the database: some minutes the first time")
        build(preset, "orrery")
    folder = fresh_folder(BUILD / size.folder)
    simulator_build = None if arguments.no_build else SimulatorBuild(folder, preset)
    index = package_index(folder, arguments.short, preset)
    # Regions are small enough for this machine's index to fill more of them than are waited for.
    share = index.stat().st_size * 4 // 5
    split_bytes = max(SPLIT_BYTES_MIN, share // size.regions)
    with DevCluster(folder / "cluster", STORES, more=["--pds", 3, "--split-bytes", split_bytes],
                    orrery=program("orrery", preset)) as cluster:
        heading(f"a cluster of {STORES} processes is serving, with real sockets and disks")
        say("\n".join(line for line in cluster.lines if line.startswith("cluster page")))
        newcomer = real_cluster(cluster, index, share // split_bytes)
        run_transactions(cluster, index, size.clients, size.seconds)
        back_up_and_restore(cluster, index, folder)
        if simulator_build:
            heading("building the simulator")
            simulator_build.finish()
        simulated(program("orrery-sim", preset))
        page = write_page(program("orrery-sim", preset), folder)
        next_steps(preset)
        if arguments.stay:
            shell(cluster)
        stop(newcomer)
    heading("done: every record was read back, and both simulated runs were identical")
    say(f"open this page in a browser to see the simulated run:\n{page}")
    return 0


if __name__ == "__main__":
    sys.exit(run_main("ci/demo", main))
