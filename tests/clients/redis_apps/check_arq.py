"""arq: a job and a deferred one, with their results."""
import asyncio

from arq import Worker, create_pool
from arq.connections import RedisSettings

from common import NAME, OTHER_URL, URL


async def double(context, number):
    return 2 * number


async def main():
    pool = await create_pool(RedisSettings.from_dsn(URL), default_queue_name=NAME)
    jobs = [await pool.enqueue_job("double", 1), await pool.enqueue_job("double", 2, _defer_by=0.5)]
    await Worker([double], redis_settings=RedisSettings.from_dsn(OTHER_URL), queue_name=NAME, burst=True).main()
    assert [await job.result(timeout=5) for job in jobs] == [2, 4]


asyncio.run(main())
