"""ci/upgrade: rolls a loaded cluster from each release to this build and back, one store at a time.

Clients of both programs run workloads throughout, and each run checks its invariant. While a store is away, more data is
written than the logs keep, so that it returns to snapshots, which the last line counts. After every step all
acknowledged data is read back, and Redis messages must pass between all stores. In the end the replicas must be equal.
Then the stores are upgraded again and the version is finalized, after which a release with a lower cluster version must be
refused. A release with this build's cluster version must take part in the finalization and still run after it.
From 0.2.0 on, a cluster that the release has finalized itself is rolled up and back too.
From 0.4.0 on, the stores' flags differ: that must keep working, be reported, and end with `ctl config set`.
Stores are stopped by SIGTERM and SIGKILL in turn. Logs and data stay in build/upgrade.
"""

import argparse
import concurrent.futures
import itertools
import json
import pathlib
import subprocess
import threading
import time
from typing import Any

from clusters import PATIENCE_SECONDS, StoreProcesses
from common import BUILD, Failure, Worktree, build, capture, free_ports, fresh_folder, run_main, say, section, wait_for
from resp import Redis

RELEASES = {"0.1.0": "00001bd", "0.2.0": "8c1809c", "0.3.0": "085b90f", "0.4.0": "7d0e68f"}
LAST_RELEASE = max(RELEASES)
CLUSTER_VERSION = 5  # The newest that this build supports.
# Warnings are off because they differ by optimization level, and a release cannot be fixed.
QUICK_BUILD = ("-DCMAKE_BUILD_TYPE=Quick", "-DCMAKE_CXX_FLAGS_QUICK=-Og -w")
FOLDER = BUILD / "upgrade"
SETTINGS = "[placement]\nsplit_bytes = 262144\n[raft]\nlog_entries_max = 50\nlog_entries_min = 10\n"
WORKLOADS = ("bank", "set", "append", "counter", "timestamps", "redis")
KEYS_PER_STEP = 150
EXIT_UNAVAILABLE = 3
EXIT_REFUSED = 6


def build_release(version: str) -> pathlib.Path:
    """The last release as it was shipped, since benchmarks measure it too; earlier ones as they compile fastest."""
    tree = Worktree(FOLDER / version / "tree")
    tree.check_out(RELEASES[version])
    options = () if version == LAST_RELEASE else QUICK_BUILD
    return pathlib.Path(build("release", "orrery", source=tree.path, quiet=True, options=options)) / "orrery"


def build_releases() -> dict[str, pathlib.Path]:
    return {version: build_release(version) for version in RELEASES}


class DifferingStores(StoreProcesses):
    """If `differs`, each store has a retention of its own."""

    differs = False

    def start(self, store: int, *words: object, **options: Any) -> subprocess.Popen[bytes]:
        own = ("--set", f"placement.versions_kept_ms={10 + store}m") if self.differs else ()
        return super().start(store, *own, *words, **options)


def settle_differences(cluster: DifferingStores) -> None:
    """Finalizing has recorded what the stores agree on. Health must name the rest, until the operator decides it."""
    def severities() -> list[str]:
        done = capture([cluster.orrery, "ctl", "health", "--config", cluster.config, "-o", "json"], PATIENCE_SECONDS)
        return [problem["severity"] for problem in json.loads(done.output)["problems"] if problem["kind"] == "setting_differs"]

    settings = cluster.ctl("config", "show")
    if settings.get("split_bytes") != "262144" or ("versions_kept_ms" in settings) == cluster.differs:
        raise Failure(f"the finalization has not recorded exactly what the stores agree on: {settings}")
    if not cluster.differs:
        return
    wait_for("a warning about the differing retention", PATIENCE_SECONDS, lambda: severities() == ["warning"])
    cluster.run("ctl", "config", "set", "versions_kept_ms=20m")
    wait_for("the stores to follow the cluster's retention", PATIENCE_SECONDS, lambda: severities() == ["notice"])


class Ledger:
    """Raw and Redis keys whose writes were acknowledged."""

    def __init__(self, cluster: StoreProcesses) -> None:
        self._cluster = cluster
        self._records = cluster.folder / "records.tsv"
        self._records.write_text("")
        self._redis: dict[str, str] = {}
        self._numbers = itertools.count()

    def write(self, program: pathlib.Path, store: int) -> None:
        numbers = list(itertools.islice(self._numbers, KEYS_PER_STEP))
        lines = "".join(f"ledger/{number % 10}/{number}\t{f'{number:08}' * 100}\n" for number in numbers)
        batch = self._cluster.folder / "batch.tsv"
        batch.write_text(lines)
        self._cluster.run("kv", "load", "--format", "tsv", batch, orrery=program)
        with self._records.open("a") as records:
            records.write(lines)
        replies = self._cluster.redis(store, [f"SET ledger:{number} {number}" for number in numbers])
        acknowledged = [number for number, reply in zip(numbers, replies, strict=True) if reply == "OK"]
        if not acknowledged:
            raise Failure(f"store {store} acknowledged no Redis write: {replies[-1]}")
        self._redis.update({f"ledger:{number}": str(number) for number in acknowledged})

    def verify(self, program: pathlib.Path, store: int) -> int:
        """Returns the number of keys."""
        self._cluster.run("kv", "verify", "--format", "tsv", self._records, orrery=program)
        replies = self._cluster.redis(store, [f"GET {key}" for key in self._redis])
        for (key, value), reply in zip(self._redis.items(), replies, strict=True):
            if reply != value:
                raise Failure(f"store {store} has '{reply}' for the Redis key {key}, written was '{value}'")
        return len(self._redis) + len(self._records.read_text().splitlines())


def check_messages(cluster: StoreProcesses, channel: str) -> None:
    """A subscriber at each store gets messages from every store. Delivery is at most once, so they are repeated."""
    for receiver in cluster.stores:
        with Redis(cluster.redis_port(receiver)) as subscriber:
            name = f"{channel}/{receiver}"
            subscriber("SUBSCRIBE", name)
            for sender in cluster.stores:
                text = f"from-{sender}"

                def is_counted(sender: int = sender, command: str = f"PUBLISH {name} {text}") -> bool:
                    return cluster.redis(sender, [command]) == [1]

                wait_for(f"a message from store {sender} to store {receiver}", PATIENCE_SECONDS, is_counted)
                try:
                    while subscriber.read() != ["message", name, text]:
                        pass
                except OSError as error:
                    raise Failure(f"store {receiver} counted a message of store {sender}, but did not deliver it") from error


def run_workloads(cluster: StoreProcesses, program: pathlib.Path, first: int, seconds: float, done: threading.Event) -> int:
    """One after the other, until `done`. Returns how many ran."""
    runs = 0
    while runs == 0 or not done.is_set():
        cluster.run("workload", "run", WORKLOADS[(first + runs) % len(WORKLOADS)], "--seconds", seconds, "--clients", 2,
                    orrery=program)
        runs += 1
    return runs


def await_equal_replicas(cluster: StoreProcesses, program: pathlib.Path) -> None:
    """Replicas that are still catching up cannot be compared yet."""
    def compared() -> bool:
        done = capture([program, "ctl", "checksum", "--config", cluster.config, "--timeout", 30], PATIENCE_SECONDS)
        if done.exit_code not in (0, EXIT_UNAVAILABLE):
            raise Failure(f"orrery ctl checksum: exit {done.exit_code}: {done.errors.strip()}")
        return bool(done.exit_code == 0)

    wait_for("comparing the replicas", PATIENCE_SECONDS, compared)


def replace_store(cluster: StoreProcesses, ledger: Ledger, store: int, before: pathlib.Path, after: pathlib.Path, kill: bool,
                  seconds: float) -> None:
    cluster.stop(store, kill)
    ledger.write(before, store % len(cluster.stores) + 1)
    time.sleep(seconds)
    cluster.start(store, orrery=after)
    cluster.await_serving(store)
    ledger.write(after, store)
    keys = ledger.verify(after, store)
    check_messages(cluster, f"after-{keys}")
    say(f"store {store}, after {'SIGKILL' if kill else 'SIGTERM'}: {keys} keys read back, messages pass between all stores")


def snapshots_installed(cluster: StoreProcesses) -> int:
    return sum(cluster.log(store).read_bytes().count(b"installed as of") for store in cluster.stores)


def must_refuse(cluster: StoreProcesses, words: str, *command: object) -> None:
    done = capture([*command, "--config", cluster.config], PATIENCE_SECONDS)
    if done.exit_code != EXIT_REFUSED or words not in done.errors:
        raise Failure(f"{' '.join(map(str, command))}: expected a refusal with '{words}', "
                      f"got exit {done.exit_code}: {done.errors.strip()}")


def has_cluster_versions(program: pathlib.Path) -> bool:
    """True from 0.2.0 on."""
    return "--no-finalize" in capture([program, "ctl", "init", "--help"], PATIENCE_SECONDS).output


def supports_newest_version(cluster: StoreProcesses) -> bool:
    """Of the program that the stores run."""
    return all(store["supports"] >= CLUSTER_VERSION for store in cluster.ctl("upgrade", "status")["stores"])


def restart(cluster: StoreProcesses, store: int) -> None:
    """With the new program."""
    cluster.stop(store, kill=False)
    cluster.start(store)
    cluster.await_serving(store)


def finalize(cluster: StoreProcesses, old: pathlib.Path, new: pathlib.Path) -> None:
    """Requires that all stores run `old`; they end up running `new`."""
    is_refused = not supports_newest_version(cluster)
    first, last = cluster.stores[0], cluster.stores[-1]
    # If both programs support the version, the first store takes part in the finalization with the old one.
    for store in cluster.stores if is_refused else cluster.stores[1:]:
        if is_refused:
            must_refuse(cluster, f"store {store} runs 0.", new, "ctl", "upgrade", "finalize", "--timeout", PATIENCE_SECONDS)
        if not cluster.ctl("upgrade", "status")["can_roll_back"]:
            raise Failure("a refused finalization has made the rollback impossible")
        restart(cluster, store)
    cluster.run("ctl", "upgrade", "finalize")
    if not is_refused:
        restart(cluster, first)
    cluster.stop(last, kill=True)
    if is_refused:
        must_refuse(cluster, f"format {CLUSTER_VERSION} is not known", old, "store", "--id", last)
        must_refuse(cluster, f"the cluster has version {CLUSTER_VERSION}", old, "store", "--id", last + 1, "--new",
                    "--address", f"127.0.0.1:{free_ports(1)}", "--data-dir", cluster.folder / "old-joiner")
    else:
        cluster.start(last, orrery=old)
        cluster.await_serving(last)
        cluster.stop(last, kill=False)
    cluster.start(last)
    cluster.await_serving(last)


def check_finalized(cluster: StoreProcesses, wanted: bool) -> None:
    status = cluster.ctl("upgrade", "status")
    if status["finalized"] != wanted:
        raise Failure(f"the cluster should {'' if wanted else 'not '}be finalized: {status}")


def roll(cluster: DifferingStores, old: pathlib.Path, is_finalized: bool, seconds: float) -> str:
    """`old` founds the cluster, and finalizes it if `is_finalized`."""
    new = cluster.orrery
    cluster.differs = "--set" in capture([old, "store", "--help"], PATIENCE_SECONDS).output
    for store in cluster.stores:
        cluster.start(store, "--new", orrery=old)
    cluster.run("ctl", "init", *(["--no-finalize"] if has_cluster_versions(old) and not is_finalized else []), orrery=old)
    for store in cluster.stores:
        cluster.await_serving(store)
    is_newest = is_finalized and supports_newest_version(cluster)
    ledger = Ledger(cluster)
    ledger.write(old, 1)
    done = threading.Event()
    across: dict[str, int] = {}
    kills = itertools.cycle((False, True))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loads = [pool.submit(run_workloads, cluster, program, first, 2 * seconds, done)
                 for program, first in ((old, 0), (new, len(WORKLOADS) // 2))]
        try:
            for title, before, after in (("upgrade", old, new), ("rollback", new, old)):
                section(title)
                for store in cluster.stores:
                    snapshots = snapshots_installed(cluster)
                    replace_store(cluster, ledger, store, before, after, next(kills), seconds)
                    if store == cluster.stores[0]:  # Both other stores still run the other program.
                        across[title] = snapshots_installed(cluster) - snapshots
                check_finalized(cluster, is_newest)
        finally:
            done.set()
        runs = sum(load.result() for load in loads)
    for program in (old, new):
        await_equal_replicas(cluster, program)
    ledger.verify(old, 1)
    if not is_newest:
        section("finalize")
        finalize(cluster, old, new)
        check_finalized(cluster, True)
        settle_differences(cluster)
    ledger.write(old, 1)
    keys = ledger.verify(old, cluster.stores[-1])
    for store in cluster.stores:
        cluster.stop(store, kill=False)
    steps = f"{'finalized, ' if is_finalized else ''}upgraded{' and rolled back' if is_newest else ', rolled back and finalized'}"
    return (f"{steps}: {keys} keys read back, {runs} workload runs held, replicas equal; "
            f"snapshots between the versions: {across['upgrade']} up, {across['rollback']} down")


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/upgrade", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--release", action="append", choices=RELEASES,
                       help="a release to roll from, built from the git history; may be repeated (default: all)")
    which.add_argument("--old", type=pathlib.Path, help="an older program to roll from instead")
    parser.add_argument("--seconds", type=float, default=5, help="how long each store stays away, at least (default 5)")
    arguments = parser.parse_args()
    if not arguments.seconds >= 0.1:
        raise Failure("--seconds must be at least 0.1")
    new = pathlib.Path(build("release", "orrery")) / "orrery"
    if arguments.old:
        olds = {"old": arguments.old.resolve()}
    else:
        olds = {version: build_release(version) for version in arguments.release or RELEASES}
    verdicts = []
    for name, old in olds.items():
        for is_finalized in (False, True) if has_cluster_versions(old) else (False,):
            section(f"from {name}{', finalized' if is_finalized else ''}")
            folder = fresh_folder(FOLDER / name / ("finalized" if is_finalized else "cluster"))
            with DifferingStores(folder, new, 3, SETTINGS) as cluster:
                verdicts.append(f"{name}: {roll(cluster, old, is_finalized, arguments.seconds)}")
    say("\n".join(verdicts))


if __name__ == "__main__":
    run_main("ci/upgrade", main)
