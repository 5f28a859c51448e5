"""Forks a child for each way to call `os._exit`, and prints the children's exit codes."""

import _thread
import json
import logging
import os
import pickle
import signal
import sys
import threading
from contextlib import suppress

from opentelemetry import trace
from spanhouse_instrumentation.export.exporter import SpanhouseExporter


def work(name):
    trace.get_tracer(__name__).start_span(name).end()


def before_export(action):
    export = SpanhouseExporter.export
    SpanhouseExporter.export = lambda *args: (action(), export(*args))


def as_attribute():
    class Child:
        leave = os._exit

    work("as_attribute")
    Child().leave(status=3)


def pickled():
    work("pickled")
    pickle.loads(pickle.dumps(os._exit))(3)


def after_invalid_calls():
    work("after_invalid_calls")
    with suppress(TypeError):
        os._exit("3")
    with suppress(OverflowError):
        os._exit(2**40)
    os._exit(3)


def in_signal_handler():
    work("in_signal_handler")
    signal.signal(signal.SIGUSR1, lambda *_: os._exit(3))
    signal.raise_signal(signal.SIGUSR1)


def before_signal():
    work("before_signal")
    before_export(lambda: os.kill(os.getpid(), signal.SIGTERM))
    os._exit(3)


def before_main_thread_ends():
    work("before_main_thread_ends")
    is_exporting = threading.Event()
    before_export(is_exporting.set)
    threading.Thread(target=os._exit, args=(3,), daemon=True).start()
    is_exporting.wait()


def with_log_record():
    logging.getLogger("child").warning("last words")
    os._exit(3)


def without_telemetry():
    _thread.start_new_thread = lambda *_: os.kill(os.getpid(), signal.SIGKILL)
    os._exit(3)


work("parent")
exit_codes = {}
for name in sys.argv[1:]:
    if not (child := os.fork()):
        globals()[name]()
        sys.exit(0)
    exit_codes[name] = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
print(json.dumps(exit_codes))
