"""Requests that hand over jobs to threads and processes, in all ways of the standard library.

The first request of each kind starts the worker for all three; request N submits job N.
"""

import asyncio
import concurrent.futures as futures
import multiprocessing
import multiprocessing.pool
import queue
import threading
import time
from contextlib import contextmanager

from opentelemetry import trace

tracer = trace.get_tracer("depot")
FORK, SPAWN = multiprocessing.get_context("fork"), multiprocessing.get_context("spawn")


def job(kind, number):
    with tracer.start_as_current_span(f"job {kind} {number}"):
        return number


@contextmanager
def request(kind, number):
    with tracer.start_as_current_span(f"request {kind} {number}"):
        yield


def requests(kind, work):
    for number in range(1, 4):
        with request(kind, number):
            work(number)


def serve(kind, jobs, answers):
    while number := jobs.get():
        answers.put(job(kind, number))


def use_pools():
    with futures.ProcessPoolExecutor(1, mp_context=FORK) as executor:
        requests("process executor", lambda number: executor.submit(job, "process executor", number).result())
        executor.submit(job, "alone", 0).result()
    processes = []

    def with_pool(number):
        processes[:] = processes or [FORK.Pool(1)]
        arguments = [("pool, apply", number)], [("pool, starmap", number)]
        processes[0].apply(job, arguments[0][0])
        processes[0].starmap(job, arguments[1])

    requests("pool", with_pool)
    processes[0].terminate()
    threads = []

    def with_threads(number):
        threads[:] = threads or [multiprocessing.pool.ThreadPool(1)]
        threads[0].apply(job, ("thread pool", number))

    requests("thread pool", with_threads)


def use_queue(kind, jobs, answers, worker_class):
    worker = worker_class(target=serve, args=(kind, jobs, answers), daemon=True)

    def submit(number):
        if number == 1:
            worker.start()
        jobs.put(number)
        answers.get()

    requests(kind, submit)
    jobs.put(0)
    worker.join()


def start_process(number):
    process = SPAWN.Process(target=job, args=("own process", number))
    process.start()
    process.join()


def use_asyncio():
    async def main():
        jobs = asyncio.Queue()
        workers = []

        async def serve():
            while True:
                job("asyncio queue", await jobs.get())
                jobs.task_done()

        loop, executor = asyncio.get_running_loop(), futures.ThreadPoolExecutor(1)
        for number in range(1, 4):
            with request("asyncio executor", number):
                await loop.run_in_executor(executor, job, "asyncio executor", number)
            with request("asyncio queue", number):
                workers = workers or [asyncio.create_task(serve())]
                jobs.put_nowait(number)
            await jobs.join()

    asyncio.run(main())


def repeat_work():
    """Repeat work after a request has ended, and do other work once."""
    stopped = threading.Event()
    completed_jobs = queue.SimpleQueue()

    def refresh(wait, kind):
        while not stopped.is_set():
            wait(0.02)
            job(f"repeated by {kind}", 0)
            completed_jobs.put(kind)

    def repeat_by_timer(kind="timer"):
        job(f"repeated by {kind}", 0)
        completed_jobs.put(kind)
        if not stopped.is_set():
            threading.Timer(0.02, repeat_by_timer).start()

    def work_once():
        time.sleep(0.05)
        job("once", 1)

    with request("once", 1):
        for wait, kind in ((time.sleep, "sleep"), (stopped.wait, "event")):
            threading.Thread(target=refresh, args=(wait, kind), daemon=True).start()
        threading.Timer(0.02, repeat_by_timer).start()
        single_worker = threading.Thread(target=work_once)
        single_worker.start()
    single_worker.join()
    while not completed_jobs.empty():
        completed_jobs.get()
    finished_kinds = []
    while min(map(finished_kinds.count, ("sleep", "event", "timer"))) < 3:
        finished_kinds.append(completed_jobs.get())
    stopped.set()


if __name__ == "__main__":
    use_pools()
    use_queue("thread", queue.Queue(), queue.Queue(), threading.Thread)
    use_queue("process", FORK.Queue(), FORK.Queue(), FORK.Process)
    use_queue("joinable queue", FORK.JoinableQueue(), FORK.Queue(), FORK.Process)
    requests("own process", start_process)
    use_asyncio()
    repeat_work()
