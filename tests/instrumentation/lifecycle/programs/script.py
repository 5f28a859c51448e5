"""A script that calls the function in its first argument."""

import multiprocessing
import os
import signal
import sqlite3
import sys
import threading
import time

from tests.instrumentation.lifecycle.programs.telemetry import work


def reach_end():
    pass


def wait():
    work()
    while True:
        time.sleep(60)


def wait_in_thread():
    """Receive SIGTERM in a thread with `signal.sigwait`."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    work()
    thread = threading.Thread(target=signal.sigwait, args=([signal.SIGTERM],))
    thread.start()
    thread.join()
    work("handled")
    sys.exit(4)


def compute():
    """Run a database query for many minutes, during which Python handles no signals."""
    work()
    rows = "WITH RECURSIVE row(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM row WHERE x < 1e12) SELECT max(x) FROM row"
    sqlite3.connect(":memory:").execute(rows).fetchall()


def wait_in_greenlets():
    import gevent
    from gevent import monkey

    monkey.patch_all()
    work()
    gevent.sleep(3600)


def terminate_new_children():
    for _ in range(20):
        child = multiprocessing.get_context("fork").Process(target=wait)
        child.start()
        child.terminate()
        child.join()


def fail():
    raise LookupError("nobody handles this")


def exit_in_thread():
    def run():
        work()
        sys.exit(5)

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    work()


def exit_immediately():
    os._exit(3)


def handle_sigterm(_number, _frame):
    work("handled")
    sys.exit(4)


def handle_later():
    signal.signal(signal.SIGTERM, handle_sigterm)
    wait()


def stop_gracefully():
    """Install a handler that calls the previous one, as libraries do, and exit a bit later."""
    previous_handler = signal.getsignal(signal.SIGTERM)
    signals = []

    def stop(number, frame):
        signals.append(number)
        if callable(previous_handler):
            previous_handler(number, frame)

    signal.signal(signal.SIGTERM, stop)
    work()
    while not signals:
        time.sleep(0.1)
    work("handled")
    sys.exit(4)


FUNCTIONS = (
    reach_end,
    wait,
    wait_in_thread,
    compute,
    wait_in_greenlets,
    terminate_new_children,
    fail,
    exit_in_thread,
    exit_immediately,
    handle_later,
    stop_gracefully,
)

if __name__ == "__main__":
    for _ in range(3):
        work()
    next(function for function in FUNCTIONS if function.__name__ == sys.argv[1])()
