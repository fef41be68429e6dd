"""Celery with Redis as broker and for results: a task, a delayed one and a chord, by a worker process that stays up."""
import multiprocessing

from celery import Celery, chord

from common import NAME, URL, until

app = Celery(NAME, broker=URL, backend=URL)
app.conf.task_default_queue = NAME


@app.task(name="total")
def total(numbers):
    return sum(numbers)


worker = multiprocessing.get_context("fork").Process(target=app.worker_main, args=(["-q", "worker", "-c", "1"],))
worker.start()
try:
    results = [total.delay([1, 2]), total.apply_async([[3, 4]], countdown=1), chord(total.s([n]) for n in range(4))(total.s())]
    until("three results", lambda: not worker.is_alive() or all(r.ready() for r in results), 25)
    assert worker.is_alive(), f"the worker ended by itself, with {worker.exitcode}"
    assert [r.get(timeout=5) for r in results] == [3, 7, 6]
finally:
    worker.terminate()
    worker.join(10)
