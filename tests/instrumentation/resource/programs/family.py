"""Processes that are started in different ways. Each sends a span, a log record and a metric."""

import logging
import multiprocessing
import os

from opentelemetry import trace
from spanhouse_instrumentation.measuring import count


def work(name):
    trace.get_tracer("family").start_span(name).end()
    logging.getLogger("family").warning(name)
    count("jobs")


if __name__ == "__main__":
    work("parent")
    if not os.fork():
        name = "child" if os.fork() else "grandchild"
        work(name)
        if name == "child":
            os.wait()
        raise SystemExit
    os.wait()
    for method in ("fork", "forkserver"):
        process = multiprocessing.get_context(method).Process(target=work, args=[method])
        process.start()
        process.join()
