"""BullMQ and Celery finish all their jobs, through Sentinel clients, while each of three stores is killed and restarted in turn.

No job may be lost, and none is sent again once it was accepted. Celery needs redelivery for that (docs/use/redis/failover.md).
"""
import argparse
import pathlib
import sys
import tempfile

from clients_test import skip

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "ci" / "tools"))
from clusters import StoreProcesses  # noqa: E402
from common import Failure, choose, run_main, say  # noqa: E402
from redis_apps import JOB_PROGRAMS, JobProgram, Libraries, Unavailable  # noqa: E402

SERVICE = "mymaster"
SETTINGS = '[redis]\nredeliver_prefixes = ["celery"]\n'


def choose_victim(cluster, candidates):
    """The store that Sentinel clients are sent to, if it is a candidate."""
    master = cluster.redis(cluster.stores[0], [f"SENTINEL GET-MASTER-ADDR-BY-NAME {SERVICE}"])[0]
    return next((store for store in candidates if master[-1] == str(cluster.redis_port(store))), candidates[0])


def run_queue(cluster, libraries, queue, jobs):
    """A third of the jobs is submitted for each store, which is down from a quarter to three quarters of them."""
    ports = [cluster.redis_port(store) for store in cluster.stores]
    candidates = list(cluster.stores)
    share = jobs // len(ports)
    with JobProgram(libraries, queue, ports, SERVICE, cluster.folder / f"{queue}.log") as program:
        for first in range(0, len(ports) * share, share):
            victim = choose_victim(cluster, candidates)
            candidates.remove(victim)
            program.submit_up_to(first + share)
            program.await_finished(first + share // 4)
            cluster.stop(victim, kill=True)
            say(f"{queue}: killed store {victim} after {program.finished} jobs")
            program.await_finished(first + 3 * share // 4)
            cluster.start(victim)
            cluster.await_serving(victim)
        program.submit_up_to(jobs)
        summary = program.verify()
    cluster.check_running()
    verdict = f"{queue}: {summary['verified']} jobs finished, {summary['repeated']} repeated runs"
    if summary["verified"] != jobs:
        raise Failure(verdict)
    return verdict


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("orrery", type=pathlib.Path)
    parser.add_argument("folder", type=pathlib.Path, help="keeps the installed libraries")
    parser.add_argument("--jobs", type=int, default=10000, help="of each queue")
    parser.add_argument("--queues", default="", help="bullmq or celery (default: both)")
    arguments = parser.parse_args()
    if arguments.jobs < 100:
        raise Failure("at least 100 jobs")
    orrery, libraries = arguments.orrery.resolve(), Libraries(arguments.folder.resolve())
    queues = choose(list(JOB_PROGRAMS), str.lower, arguments.queues, "queue")
    with tempfile.TemporaryDirectory() as folder, StoreProcesses(folder, orrery, 3, SETTINGS) as cluster:
        try:
            cluster.found()
            for store in cluster.stores:
                cluster.await_serving(store)
            say("; ".join([run_queue(cluster, libraries, queue, arguments.jobs) for queue in queues]))
        except Unavailable as reason:
            skip(reason)


if __name__ == "__main__":
    run_main("redis_jobs_test.py", main)
