import asyncio
from contextlib import suppress

import redis.asyncio
from bakery import PORT, order, store


async def poll():
    async with redis.asyncio.Redis(host="127.0.0.1", port=PORT) as client:
        await client.brpop("jobs", 0.01)


asyncio.run(poll())
store.blpop("jobs", 0.01)
store.lpop("jobs")
store.xread({"events": "$"}, block=10)

with order("request"):
    store.rpop("jobs")
store.rpush("jobs", "job")
with suppress(redis.ResponseError):
    store.bzpopmin("jobs", 1)
store.blpop("jobs", 1)
