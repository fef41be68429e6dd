"""Part of ci/bench: jobs a second of BullMQ and Celery, on three replicas and on one Redis that syncs each write, in turns."""

import argparse
import statistics
import time

from bench_redis import FOLDER, Orrery, Redis
from common import BUILD, CPUS, build, choose, say, section, table, write_result
from redis_apps import JOB_PROGRAMS, JobProgram, Libraries, Unavailable

WARMUP_JOBS = 50
JOBS_PER_SECOND = 1000  # Of --seconds, if --jobs is not given.


def measure(libraries: Libraries, queue: str, port: int, jobs: int) -> float:
    """Jobs a second, from the first submission to the last completion."""
    with JobProgram(libraries, queue, [port], "", FOLDER / "jobs.log") as program:
        program.submit_up_to(WARMUP_JOBS)
        program.await_finished(WARMUP_JOBS)
        began = time.monotonic()
        program.submit_up_to(WARMUP_JOBS + jobs)
        program.await_finished(WARMUP_JOBS + jobs)
        seconds = time.monotonic() - began
        program.verify()
    return jobs / seconds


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
    figures: dict[str, list[float]] = {}
    for number in range(arguments.rounds):
        section(f"round {number + 1} of {arguments.rounds}")
        for queue in queues:
            systems: list[Orrery | Redis] = [Redis(), Orrery()]
            for system in reversed(systems) if number % 2 else systems:
                with system:
                    rate = measure(libraries, queue, system.port, jobs)
                figures.setdefault(f"{system.name}/{queue}", []).append(rate)
                say(f"  {system.name + '/' + queue:16} {rate:7.0f} jobs/s")
    medians = {point: statistics.median(rates) for point, rates in figures.items()}
    section(f"three replicas against one Redis with appendfsync always, {CPUS} CPUs for clients and servers")
    pairs = {queue: (medians[f"orrery/{queue}"], medians[f"redis/{queue}"]) for queue in queues}
    say(table(["jobs a second (medians)", "orrery", "redis", "ratio"],
              [[queue, f"{ours:.0f}", f"{theirs:.0f}", f"{ours / theirs:.2f}x"] for queue, (ours, theirs) in pairs.items()]))
    write_result("jobs", {"command": f"ci/bench jobs --jobs {jobs} --rounds {arguments.rounds}", "medians": medians,
                          "rounds": figures})
