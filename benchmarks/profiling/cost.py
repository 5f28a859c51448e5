"""Measure the CPU time that `spanhouse-run --profile` adds to a fast Flask request, and to an idle process.

Two processes, with and without the option, take turns, so that the machine's load affects both alike. They call the
application directly and export nothing, which makes the share of the sampler larger than it is behind a server.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from pathlib import Path
from statistics import median

_MAX_REQUEST_OVERHEAD = 0.1
_MAX_IDLE_SHARE = 0.005
_VARIABLES = {"OTEL_SERVICE_NAME": "shop", "OTEL_TRACES_EXPORTER": "none", "OTEL_METRICS_EXPORTER": "none"}
# For each line of input, it prints the CPU seconds per request or per idle second.
_PROGRAM = """
import sys, time
from flask import Flask
from opentelemetry import trace

app, tracer = Flask("shop"), trace.get_tracer("shop")

@app.get("/order")
def order():
    for name in ("load", "render"):
        with tracer.start_as_current_span(name):
            pass
    return {"id": 1}

client = app.test_client()
actions = {"request": lambda: client.get("/order").close(), "idle": lambda: time.sleep(1)}
for line in sys.stdin:
    action, count = line.split()
    start = time.process_time()
    for _ in range(int(count)):
        actions[action]()
    print((time.process_time() - start) / int(count), flush=True)
"""


def _start(*options: str) -> subprocess.Popen[str]:
    command = [str(Path(sys.executable).with_name("spanhouse-run")), *options, sys.executable, "-c", _PROGRAM]
    return subprocess.Popen(
        command, env=os.environ | _VARIABLES, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    )


def _measure(process: subprocess.Popen[str], action: str, count: int) -> float:
    assert process.stdout is not None
    print(action, count, file=process.stdin, flush=True)
    return float(process.stdout.readline())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--turns", type=int, default=40)
    options = parser.parse_args()
    with _start() as plain, _start("--profile") as profiled:
        turns = [(_measure(plain, "request", 200), _measure(profiled, "request", 200)) for _ in range(options.turns)]
        idle_share = _measure(profiled, "idle", 10)
    request_seconds = median(before for before, _ in turns)
    overhead = median(after / before for before, after in turns) - 1
    print(f"a request of {request_seconds * 1000:.2f} ms: {overhead:+.1%} (at most {_MAX_REQUEST_OVERHEAD:.0%})")
    print(f"idle: {idle_share:.2%} of a core (under {_MAX_IDLE_SHARE:.1%})")
    return 0 if overhead <= _MAX_REQUEST_OVERHEAD and idle_share < _MAX_IDLE_SHARE else 1


if __name__ == "__main__":
    sys.exit(main())
