"""Calls of an unknown library. The argument names a function of this file."""

import asyncio
import functools
import logging
import signal
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import anyio
import click
import oven
import pydantic
import shop
from opentelemetry import trace


def logged(function):
    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        return function(*args, **kwargs)

    return wrapper


def jobs():
    oven.work(*[(shop.add, 1, 2)] * 3, (logged(shop.fail), 7), (logged(shop.report), 0.2))


def coroutines():
    async def poll():
        shop.tracer.start_span("poll").end()

    async def refuse():
        raise TimeoutError

    async def main():
        await asyncio.gather(poll(), oven.work_at_once((shop.fetch, 0.2), (refuse,)))

    asyncio.run(main())


def pool():
    with ThreadPoolExecutor(2) as executor:
        executor.submit(shop.add, 1, 2)
        with shop.tracer.start_as_current_span("request"):
            executor.submit(shop.report, 0)
    threading.Thread(target=shop.report, args=[0]).start()


def other_loop():
    async def main():
        await anyio.to_thread.run_sync(shop.add, 1, 2)
        oven.start(functools.partial(shop.add, 1, 2))

    anyio.run(main)


def handlers():
    def store(message):
        if message:
            shop.tracer.start_span("step").end()

    oven.deliver(store, [1, 0, 0])
    oven.deliver(shop.fail, [7])


def script():
    oven.deliver(lambda _: None, [1])
    shop.tracer.start_span("before").end()
    oven.deliver(shop.fail, [7])
    shop.tracer.start_span("after").end()


def callbacks():
    class Item(pydantic.BaseModel):
        size: int

        @pydantic.field_validator("size")
        @classmethod
        def check(cls, size):
            if size < 0:
                raise ValueError(size)
            return size

        @property
        def weight(self):
            return shop.report(0)

    def refuse(_item):
        raise oven.RefusedError

    def interrupt(*_):
        shop.report(0)

    def add_trace_id(record):
        record.trace_id = trace.get_current_span().get_span_context().trace_id
        return False

    oven.sort([Item(size=2), Item(size=1)], lambda item: item.size)
    oven.deliver(refuse, [1])
    oven.work((functools.partial(Item, size=-1),))
    signal.signal(signal.SIGUSR1, interrupt)
    oven.work((signal.raise_signal, signal.SIGUSR1))
    logging.root.addFilter(add_trace_id)
    oven.work((logging.warning, "hot"))


def command():
    @click.command()
    def main():
        jobs()

    main([], standalone_mode=False)


def unknown_command():
    import dask

    def main():
        dask.delayed(shop.report)(0).compute(scheduler="synchronous")
        shop.tracer.start_span("poll").end()
        raise KeyboardInterrupt

    with suppress(KeyboardInterrupt):
        oven.start(main)


def flood():
    def tick(number):
        if 200 <= number < 210:  # sampling has begun, and the slow jobs have not used up the rate of failures
            raise KeyError(number)

    oven.work(*[(tick, number) for number in range(5000)])


def recursion():
    def count(depth):
        return count(depth - 1) + count(depth - 1) if depth else 1

    oven.work((count, 22), (shop.report, 0))


def endless_recursion():
    def descend():
        descend()

    sys.setrecursionlimit(200)
    try:
        descend()
    except RecursionError as error:
        print(error.__context__, traceback.extract_tb(error.__traceback__)[-1].name)


globals()[sys.argv[1]]()
