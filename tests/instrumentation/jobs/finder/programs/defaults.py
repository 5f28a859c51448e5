"""Workers and other programs that use an unknown library. The argument names a function of this file."""

import asyncio
import atexit
import gc
import multiprocessing
import sqlite3
import sys
import unittest
import weakref
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from typing import Annotated

import oven
import pydantic
import shop
import tenacity

JOBS = [*[(shop.add, 1, 2)] * 3, (shop.fail, 7), (shop.report, 0)]


def thread_worker():
    oven.in_thread(oven.work, *JOBS)


def polling_worker():
    oven.serve({job[0].__name__: job[0] for job in JOBS}, [(job[0].__name__, *job[1:]) for job in JOBS])


def offloading_worker():
    asyncio.run(oven.offload(*JOBS))


def worker_with_hooks():
    async def disconnect():
        await shop.fetch(0)

    asyncio.run(oven.Worker(shop.fetch, disconnect).start(*JOBS))


def pooled_worker():
    oven.in_pool(oven.work, *JOBS)


def submitted_worker():
    with ThreadPoolExecutor() as executor:
        executor.submit(oven.Worker().run, *JOBS)


def submitted_polling_worker():
    with ThreadPoolExecutor() as executor:
        executor.submit(oven.serve, {job[0]: job[0] for job in JOBS}, JOBS)


def worker_in_process_pool():
    with ProcessPoolExecutor(1) as executor:
        executor.submit(oven.Worker().run, *JOBS)


def reinitialized_worker():
    from opentelemetry.instrumentation.auto_instrumentation import initialize

    initialize()
    thread_worker()


def methods():
    class Stock:
        def count(self):
            pass

        def __call__(self, *orders):
            if orders:
                raise KeyError(orders)

    class Plugin:
        def refresh(self):
            pass

        def __call__(self, _message):
            shop.report(0)

    stock = Stock()
    oven.in_thread(oven.repeat, Plugin(), stock.count, stock.count, stock)
    oven.in_thread(oven.work, (stock, 7))
    asyncio.run(oven.offload((stock,)))


def script():
    sqlite3.connect(":memory:").execute("SELECT 1")
    oven.work(*JOBS)
    oven.deliver(shop.report, [0.02])
    with ThreadPoolExecutor() as executor:
        executor.submit(shop.report, 0)
        executor.submit(oven.call, shop.add, 1, 2).result()
    with ProcessPoolExecutor(1) as executor:
        executor.submit(oven.call, shop.add, 1, 2).result()

    async def main():
        await asyncio.to_thread(oven.call_and_wrap, shop.add, 1, 2)
        await asyncio.gather(asyncio.to_thread(oven.work, *JOBS))
        await asyncio.gather(oven.cached(shop.fetch)(0), asyncio.to_thread(shop.report, 0))
        await oven.cached(shop.fetch)(0)
        await asyncio.gather(oven.cached(oven.cached(shop.fetch))(0))

    asyncio.run(main())


def register_exit_handler():
    atexit.register(lambda: print("closed", flush=True))


def exit_handlers():
    for method in "fork", "forkserver", "spawn":
        child = multiprocessing.get_context(method).Process(target=register_exit_handler)
        oven.in_thread(oven.work, (child.start,), (child.join,))


class Tests(unittest.TestCase):
    def test_workers(self):
        thread_worker()
        polling_worker()


def hidden_failures():
    class SoldOutError(oven.RefusedError):
        pass

    class Retry(Exception):
        pass

    def throw(error):
        raise error

    async def time_out():
        await asyncio.sleep(0)
        raise TimeoutError

    async def gather(coroutine):
        await asyncio.gather(coroutine, return_exceptions=True)

    def read_future():
        with ThreadPoolExecutor() as executor:
            executor.submit(shop.fail, 7).exception()

    def reuse_id():
        oven.work((shop.fail, 7))
        for _ in range(100):
            with suppress(KeyError):
                shop.fail(7)

    class Cake:
        @property
        def weight(self):
            raise AttributeError

    attempts, orders = iter([KeyError(7)]), [{}, {"id": 7}]
    retry = tenacity.retry(lambda: (error := next(attempts, None)) and throw(error))
    cases = {
        "caught": lambda: oven.work((shop.fail, 7), (shop.add, 1, 2), (shop.fail, 7)),
        "caught as a cause": lambda: oven.work((oven.call_and_wrap, shop.fail, 7)),
        "caught beyond a validator": lambda: oven.work((pydantic.validate_call(shop.fail), 7)),
        "caught in a task": lambda: asyncio.run(oven.work_in_turn(time_out)),
        "caught from a thread": lambda: asyncio.run(oven.offload((shop.fail, 7))),
        "caught beyond a context manager": lambda: oven.work_in_context(shop.fail, 7),
        "caught from a task": lambda: asyncio.run(oven.work_in_task(time_out)),
        "caught before others": reuse_id,
        "caught from a method": lambda: oven.work((lambda cake: cake.weight, Cake())),
        "gathered": lambda: asyncio.run(gather(oven.cached(time_out)())),
        "read from a future": read_future,
        "probed": lambda: oven.read(Cake(), "weight"),
        "raised": lambda: oven.call(shop.fail, 7),
        "raised as a cause": lambda: oven.call_and_wrap(shop.fail, 7),
        "expected": lambda: oven.work((throw, SoldOutError()), (throw, Retry()), (throw, NotImplementedError())),
        "retried": retry,
        "retried beyond a decorator": tenacity.retry(partial(oven.call, lambda: orders.pop(0)["id"])),
    }
    for name, case in cases.items():
        with suppress(Exception), shop.tracer.start_as_current_span(name):
            case()
    with shop.tracer.start_as_current_span("caught by the program"), suppress(KeyError):
        oven.call(shop.fail, 7)
    with shop.tracer.start_as_current_span("caught by the program as a cause"), suppress(oven.RefusedError):
        oven.call_and_wrap(shop.fail, 7)


def released_frames():
    """Print the cases in which a failed function still has its variables after the exception is handled."""
    database, cursors = sqlite3.connect(":memory:", check_same_thread=False), weakref.WeakSet()

    def fail(*_):
        cursor = database.cursor()
        cursors.add(cursor)
        raise ValueError

    async def fail_later():
        await asyncio.sleep(0)
        fail()

    async def call(function, *arguments):
        function(*arguments)

    validator = pydantic.TypeAdapter(Annotated[int, pydantic.AfterValidator(lambda value: fail(value))])
    cases = {
        "passed back": lambda: call(oven.call, fail),
        "passed back as a cause": lambda: call(oven.call_and_wrap, fail),
        "hidden": lambda: call(oven.work, (fail,)),
        "validator": lambda: call(validator.validate_python, 1),
        "wait_for": lambda: asyncio.wait_for(fail_later(), 60),
        "gather": lambda: asyncio.gather(fail_later(), return_exceptions=True),
        "to_thread": lambda: asyncio.to_thread(fail),
    }

    async def main():
        for name, case in cases.items():
            with shop.tracer.start_as_current_span(name):
                with suppress(ValueError, oven.RefusedError):
                    await case()
                await asyncio.to_thread(int)  # the event loop and the pool's only thread drop their last result
                if cursors:
                    print(name)
                    cursors.clear()

    gc.disable()
    with asyncio.Runner() as runner:
        runner.get_loop().set_default_executor(ThreadPoolExecutor(1))
        runner.run(main())


if __name__ == "__main__":
    globals()[sys.argv[1]]()
