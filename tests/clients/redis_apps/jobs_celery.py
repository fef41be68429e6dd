"""A Celery producer and worker. JobProgram in ci/tools/redis_apps.py describes the arguments, input and output.

Celery takes a task with BRPOP and only then records it as unacknowledged. If its server dies in between, be it Redis or a store,
the task is gone, unless the stores redeliver from lists whose keys begin with "celery".
"""
import json
import multiprocessing
import sys
import threading
import time

from celery import Celery
from kombu.exceptions import OperationalError

import redis
from common import ADDRESSES, NAME, URL

SERVICE = sys.argv[2]
RESULTS, UNACKED = f"{NAME}:results", f"{NAME}:unacked"
QUEUE = f"celery:{NAME}"
QUIET_SECONDS = 30  # Longer than a redelivery takes.

if SERVICE:
    sentinels = [(host, int(port)) for host, port in (address.split(":") for address in ADDRESSES)]
    client = redis.Sentinel(sentinels, socket_timeout=30).master_for(SERVICE)
else:
    client = redis.from_url(URL)
app = Celery(NAME, broker=";".join(f"sentinel://{address}" for address in ADDRESSES) if SERVICE else URL)
app.conf.update(task_default_queue=QUEUE, task_acks_late=True, task_ignore_result=True, broker_transport_options={
    "master_name": SERVICE, "visibility_timeout": 10, "unacked_key": UNACKED, "unacked_index_key": UNACKED + ":index",
    "unacked_restore_interval": 2, "unacked_restore_throttle": 1, "unacked_mutex_expire": 5})
runs = multiprocessing.Value("i")


def retried(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except (redis.RedisError, OperationalError) as error:
            print(repr(error), file=sys.stderr, flush=True)
            time.sleep(0.1)


@app.task(name="double")
def double(number):
    with runs.get_lock():
        runs.value += 1
    retried(client.hset, RESULTS, number, 2 * number)


def report_progress(stopped):
    while worker.is_alive() and not stopped.wait(0.05):
        print(retried(client.hlen, RESULTS), flush=True)
    if not stopped.is_set():
        print(json.dumps({"error": f"the worker ended by itself, with {worker.exitcode}"}), flush=True)


def await_missing(count):
    """The tasks that have no result once all have one, or the broker has been empty for a while."""
    busy = time.monotonic()
    while retried(client.hlen, RESULTS) < count and time.monotonic() - busy < QUIET_SECONDS:
        if retried(client.exists, QUEUE, UNACKED):
            busy = time.monotonic()
        time.sleep(0.1)
    return set(range(count)) - set(map(int, retried(client.hkeys, RESULTS)))


worker = multiprocessing.get_context("fork").Process(
    target=app.worker_main, args=(["-q", "worker", "-c", "4", "--without-mingle", "--without-gossip"],))
worker.start()
stopped = threading.Event()
reporter = threading.Thread(target=report_progress, args=(stopped,), daemon=True)
reporter.start()
try:
    added = 0
    for line in sys.stdin:
        for number in range(added, int(line)):
            retried(double.delay, number)
        added = int(line)
    missing = await_missing(added)
    assert not missing, f"these tasks are lost: {sorted(missing)}"
    results = {int(number): int(result) for number, result in retried(client.hgetall, RESULTS).items()}
    assert results == {number: 2 * number for number in range(added)}, "some results are wrong"
    stopped.set()
    reporter.join()
    print(json.dumps({"verified": added, "repeated": runs.value - added}), flush=True)
finally:
    worker.terminate()
    worker.join(10)
