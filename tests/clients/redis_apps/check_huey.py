"""Huey: a task and a scheduled one with a long argument, with their results."""
from huey import RedisHuey

from common import NAME, URL, until

huey = RedisHuey(NAME, url=URL)


@huey.task()
def length(text):
    return len(text)


results = [length("abc"), length.schedule(("x" * 20000,), delay=1)]
consumer = huey.create_consumer(workers=1, periodic=False)
consumer.start()
until("both results", lambda: [result() for result in results] == [3, 20000])
consumer.stop()
