"""Print as JSON what uses of the standard library return within a span. Tracing must not change any of it."""

import _thread
import asyncio
import copy
import functools
import gc
import inspect
import json
import logging
import multiprocessing
import pickle
import queue
import random
import sys
import threading
import time
import warnings
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from unittest import mock

from opentelemetry import metrics, trace

results = {}


def case(function):
    with trace.get_tracer("unchanged").start_as_current_span(function.__name__):
        try:
            result = function()
            if inspect.iscoroutine(result):
                result = asyncio.run(result)
        except Exception as error:
            result = f"raised {error!r}"
    results[function.__name__] = result


@case
def each_stack_belongs_to_a_listed_thread():
    with ThreadPoolExecutor(1, "worker") as executor:
        executor.submit(int).result()
        names = {thread.ident: thread.name for thread in threading.enumerate()}
        frames = sys._current_frames()
    return [sorted(names[ident] for ident in frames), frames[threading.get_ident()].f_code.co_name]


@case
def sleep_binds_no_self():
    class Retry:
        sleep = time.sleep

    return Retry().sleep(0)


@case
def sleep_is_copied_and_pickled_by_name():
    return [copy.deepcopy(time.sleep) is time.sleep, pickle.loads(pickle.dumps(time.sleep)) is time.sleep]


@case
def sleep_looks_built_in():
    mock.create_autospec(time.sleep)(1)
    return [repr(time.sleep), inspect.isbuiltin(time.sleep), time.sleep.__name__, time.sleep.__self__ is time]


@case
def sleep_registers_no_foreign_thread():
    answers = queue.SimpleQueue()

    def work():
        time.sleep(0)
        answers.put(any(thread.ident == _thread.get_ident() for thread in threading.enumerate()))

    _thread.start_new_thread(work, ())
    return answers.get()


@case
def executor_can_pickle_its_jobs():
    class PicklingQueue(queue.SimpleQueue):
        def put(self, item):
            for name in {"fn", "task"} & set(dir(item)):  # `task` since Python 3.14
                setattr(item, name, pickle.loads(pickle.dumps(getattr(item, name))))
            super().put(item)

    with ThreadPoolExecutor(1) as executor:
        executor._work_queue = PicklingQueue()
        return executor.submit(pow, 2, 3).result()


@case
def executor_passes_any_keyword():
    with ThreadPoolExecutor(1) as executor:
        return executor.submit(dict, self=1, fn=2, context=3, function=4).result()


@case
def process_executor_passes_any_keyword():
    with warnings.catch_warnings(), ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as executor:
        warnings.simplefilter("ignore", DeprecationWarning)  # of a fork with threads
        return executor.submit(dict, self=1, fn=2, func=3).result()


@case
def only_threads_of_the_program_are_listed():
    return [threading.active_count(), [thread.name for thread in threading.enumerate()]]


@case
def executor_reports_missing_function():
    try:
        ThreadPoolExecutor(1).submit(fn=print)
    except TypeError as error:
        return str(error)


@case
def seed_gives_the_same_numbers():
    random.seed(1)
    trace.get_tracer("unchanged").start_span("never ended")
    counter = metrics.get_meter("unchanged").create_counter("sales")
    for _ in range(3):
        counter.add(1)  # chooses an exemplar
    return random.random()


@case
def warning_is_shown_once():
    with warnings.catch_warnings(record=True) as records:
        warnings.simplefilter("default")
        for _ in range(2):
            warnings.warn("old", stacklevel=1)
            trace.get_tracer("unchanged")  # as for each database connection
    return len(records)


@case
def queue_can_be_copied():
    original = asyncio.Queue()
    original.put_nowait(1)
    duplicate = copy.deepcopy(original)
    duplicate.put_nowait(2)
    return [duplicate.get_nowait(), duplicate.get_nowait(), b"spanhouse" in pickle.dumps(original)]


@case
async def forgotten_future_reports_its_exception():
    messages = []
    loop = asyncio.get_running_loop()
    loop.set_exception_handler(lambda _, details: messages.append(details["message"]))
    asyncio.ensure_future(loop.create_future()).set_exception(OSError())
    await asyncio.sleep(0)
    gc.collect()
    return messages


@case
async def to_thread_accepts_nameless_callable():
    class Model:
        def __call__(self, text):
            return len(text)

    return await asyncio.to_thread(functools.partial(Model(), "abc"))


@case
def task_cancelled_before_its_start_does_not_warn():
    async def cancel():
        asyncio.create_task(asyncio.sleep(1)).cancel()

    with warnings.catch_warnings(record=True) as records:
        asyncio.run(cancel())
        gc.collect()
    return [str(record.message) for record in records]


@case
def log_call_sets_trace_fields():
    extra = {"otelTraceID": "a", "otelSpanID": "b", "otelTraceSampled": "c", "otelServiceName": "d", "item": "e"}
    logger = logging.getLogger("shop")
    records = [logger.makeRecord("shop", logging.INFO, "", 0, "paid", (), None, extra=extra)]
    logger.addFilter(records.append)
    logger.warning("paid", extra=extra)
    return [getattr(record, name) for record in records for name in extra]


@case
def record_factory_is_the_class():
    return logging.getLogRecordFactory() is logging.LogRecord


print(json.dumps(results))
