"""What the parts of ci/bench share: fresh clusters, the load generators, and rounds with their medians."""

import contextlib
import json
import os
import pathlib
import shutil
import statistics
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from clusters import Cluster, DevCluster
from common import BUILD, Failure, fresh_folder, must, program, section
from nightly.upgrade import LAST_RELEASE, build_release

FOLDER = BUILD / "bench"


@contextlib.contextmanager
def new_cluster(name: str, **options: Any) -> Iterator[DevCluster]:
    """A DevCluster in which every region has a leader. Its folder stays only after a failure."""
    with DevCluster(fresh_folder(FOLDER / name), **options) as cluster:
        cluster.await_regions()
        yield cluster
    shutil.rmtree(cluster.folder, ignore_errors=True)


def release_program() -> pathlib.Path:
    """The last release as it was shipped, unless ORRERY_RELEASE names one that is built already."""
    return pathlib.Path(os.environ.get("ORRERY_RELEASE") or build_release(LAST_RELEASE))


def orrery_bench(cluster: Cluster, mix: str, clients: int, keys: int, value_bytes: int, seconds: float, warmup: float,
                 *options: object) -> Any:
    """The report of `orrery bench`. The client is that of this build, whichever program the stores run."""
    return json.loads(must([program("orrery"), "bench", mix, "--config", cluster.config, "--clients", clients, "--keys", keys,
                            "--value-bytes", value_bytes, "--seconds", seconds, "--warmup", warmup, "-o", "json", *options],
                           f"orrery bench {mix}", timeout=warmup + seconds + 240))


def orrery_load(target: str, where: Sequence[object], operation: str, clients: int, keys: int, value_bytes: int, seconds: float,
                warmup: float, rate: float = 0) -> Any:
    """The report of the load generator that drives Orrery, etcd, Redis servers and RocksDB alike."""
    output = must([program("orrery_load"), target, *where, "--operation", operation, "--clients", clients, "--keys", keys,
                   "--value-bytes", value_bytes, "--seconds", seconds, "--warmup", warmup, "--rate", rate],
                  f"orrery_load {target} {operation}", timeout=warmup + seconds + 120)
    result = json.loads(output.strip().splitlines()[-1])
    if result["operations"] == 0:
        raise Failure(f"{target} {operation} with {clients} clients: nothing succeeded: {result['first_error']}")
    return result


def median_of(rounds: Sequence[Any]) -> Any:
    """The rounds are numbers, or nested mappings of them with the same keys. The result has the shape of one round."""
    if isinstance(rounds[0], Mapping):
        return {key: median_of([each[key] for each in rounds]) for key in rounds[0]}
    return statistics.median(rounds)


def in_turns(count: int, systems: Iterable[str], measure: Callable[[str], Any]) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Measures every system in each round, in the opposite order every other time. Returns the rounds and their medians."""
    order, rounds = list(systems), []
    for number in range(count):
        section(f"round {number + 1} of {count}")
        rounds.append({system: measure(system) for system in (order[::-1] if number % 2 else order)})
    return rounds, median_of(rounds)
