"""Part of ci/bench: jobs a second of BullMQ and Celery, on three replicas and on one Redis that syncs each write, in turns."""

import argparse
import time

from bench_redis import SYSTEMS
from common import BUILD, CPUS, build, choose, say, section, table, write_result
from cpu_meter import cpu_seconds
from measuring import FOLDER, in_turns
from redis_apps import JOB_PROGRAMS, JobProgram, Libraries, Unavailable
from redis_load import Server, serving

WARMUP_JOBS = 50
JOBS_PER_SECOND = 1000  # Of --seconds, if --jobs is not given.


def measure(libraries: Libraries, queue: str, server: Server, jobs: int) -> dict[str, float]:
    """Jobs a second, from the first submission to the last completion, and the server's CPU time for one."""
    before = cpu_seconds(server.pids)
    with JobProgram(libraries, queue, [server.port], "", FOLDER / "jobs.log") as program:
        program.submit_up_to(WARMUP_JOBS)
        program.await_finished(WARMUP_JOBS)
        began = time.monotonic()
        program.submit_up_to(WARMUP_JOBS + jobs)
        program.await_finished(WARMUP_JOBS + jobs)
        seconds = time.monotonic() - began
        program.verify()
    return {"per_second": jobs / seconds, "cpu_us": (cpu_seconds(server.pids) - before) / jobs * 1e6}


def job_queues(arguments: argparse.Namespace) -> None:
    section("building")
    build("release", "orrery")
    libraries = Libraries(BUILD / "clients")
    queues = choose(list(JOB_PROGRAMS), str.lower, arguments.queues, "queue")
    try:
        for queue in queues:
            libraries.command(JOB_PROGRAMS[queue])
    except Unavailable as reason:
        say(f"jobs is left out: {reason}")
        return
    jobs = arguments.jobs or int(arguments.seconds * JOBS_PER_SECOND)

    def rate(point: str) -> float:
        system, queue = point.split("/")
        with serving(SYSTEMS[system]) as server:
            return measure(libraries, queue, server, jobs)["per_second"]

    figures, medians = in_turns(arguments.rounds, [f"{system}/{queue}" for queue in queues for system in SYSTEMS], rate)
    section(f"three replicas against one Redis with appendfsync always, {CPUS} CPUs for clients and servers")
    pairs = {queue: (medians[f"orrery/{queue}"], medians[f"redis/{queue}"]) for queue in queues}
    say(table(["jobs a second (medians)", "orrery", "redis", "ratio"],
              [[queue, f"{ours:.0f}", f"{theirs:.0f}", f"{ours / theirs:.2f}x"] for queue, (ours, theirs) in pairs.items()]))
    write_result("jobs", {"command": f"ci/bench jobs --jobs {jobs} --rounds {arguments.rounds}", "medians": medians,
                          "rounds": figures})
