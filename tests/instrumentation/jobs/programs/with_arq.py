import asyncio
import sys

import arq
import bakery
from bakery import order

SETTINGS = arq.connections.RedisSettings("127.0.0.1", bakery.PORT, conn_timeout=900)


async def bake(context, *args, **kwargs):
    await asyncio.gather(context["redis"].dbsize())  # in a task without a frame of the program
    return bakery.bake(*args, **kwargs)


async def burn(_context):
    bakery.burn()


async def succeed_later(context):
    if context["job_try"] == 1:
        raise arq.Retry


async def hang(_context):
    await asyncio.Event().wait()


class Worker:
    functions = (bake, arq.func(burn, keep_result=0), succeed_later, arq.func(hang, timeout=0.1))
    redis_settings = SETTINGS
    queue_name = "oven"


async def main():
    pool = await arq.create_pool(SETTINGS, default_queue_name="oven")
    if sys.argv[1] == "send":
        with order("plain"):
            await pool.enqueue_job("bake", 1, size="large", _job_id="plain")
        for name, function in {"failure": "burn", "retry": "succeed_later", "timeout": "hang", "typo": "bke"}.items():
            with order(name):
                await pool.enqueue_job(function)
        with order("delay"):
            await pool.enqueue_job("bake", _defer_by=0.5)
        with order("batch"):
            await asyncio.gather(pool.enqueue_job("bake"), pool.enqueue_job("bake"))
    else:
        print(await arq.jobs.Job("plain", pool, "oven").result())
    await pool.aclose()


if __name__ == "__main__":
    asyncio.run(main())
