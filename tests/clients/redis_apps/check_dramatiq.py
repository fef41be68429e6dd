"""Dramatiq: a message and a delayed one."""
import dramatiq
from dramatiq.brokers.redis import RedisBroker

from common import NAME, URL, until

broker = RedisBroker(url=URL, namespace=NAME)
done = []


@dramatiq.actor(broker=broker)
def note(text):
    done.append(text)


note.send("plain")
note.send_with_options(args=("delayed",), delay=300)
worker = dramatiq.Worker(broker, worker_threads=1)
worker.start()
until("both messages", lambda: sorted(done) == ["delayed", "plain"])
worker.stop()
