"""A program that exports spans until SIGTERM: `python -m tests.instrumentation.export.instrumented_program FIRST LAST`.

Span ids start with FIRST. After LAST or SIGTERM, it closes its exporter like a program that exits, and prints the next
unused id.
"""

import os
import signal
import sys
import time

from spanhouse_instrumentation.export.exporter import SpanhouseExporter
from spanhouse_instrumentation.settings import Settings

from tests.instrumentation.export.otlp import create_batch

BATCH_SIZE = 7


def run(first, last):
    signals = []  # `Event.set` in a handler would block forever if it interrupted `Event.wait`
    signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))
    exporter = SpanhouseExporter(Settings.read(os.environ), os.environ)
    next_id = first
    while next_id <= last and not signals:
        time.sleep(0.01)
        exporter.export(create_batch(*range(next_id, next_id + BATCH_SIZE)))
        next_id += BATCH_SIZE
    exporter.close(2)
    exporter.export(create_batch(*range(next_id, next_id + BATCH_SIZE)))  # like spans that are still in the queue
    return next_id + BATCH_SIZE


if __name__ == "__main__":
    print(run(int(sys.argv[1]), int(sys.argv[2])))
