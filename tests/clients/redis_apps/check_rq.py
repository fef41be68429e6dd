"""RQ: a job, one that depends on it, and one that fails."""
import rq

import redis
from common import NAME, OTHER_URL, URL

queue = rq.Queue(NAME, connection=redis.from_url(URL))
first = queue.enqueue("math.sqrt", 9)
second = queue.enqueue("math.sqrt", 16, depends_on=first)
bad = queue.enqueue("math.sqrt", -1)
rq.Worker([NAME], connection=redis.from_url(OTHER_URL)).work(burst=True, logging_level="ERROR")
assert (first.return_value(), second.return_value()) == (3, 4), "the jobs have no results"
assert bad.id in queue.failed_job_registry.get_job_ids()
