"""Measure the CPU time of the agent's HTTP checks, with a server on loopback in another process."""

from __future__ import annotations

import argparse
import asyncio
import multiprocessing
import socket
import ssl
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import trustme
from spanhouse_agent.checks.scheduler import Scheduler
from spanhouse_agent.telemetry import Point, Span

RATES = {"http": 300, "https": 100}
RESPONSE = b"HTTP/1.1 200 OK\r\nContent-Length: 2000\r\n\r\n" + b"x" * 2000


def serve(listener: socket.socket, context: ssl.SSLContext | None) -> None:
    while True:
        sock, _ = listener.accept()
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with suppress(OSError), context.wrap_socket(sock, server_side=True) if context else sock as connection:
            connection.recv(65536)
            connection.sendall(RESPONSE)


async def run_checks(url: str, ca_file: str, rate: int, seconds: float) -> Counter[float | None]:
    """Run `rate` checks with an interval of a second, and count the values of `probe.success`."""
    results: Counter[float | None] = Counter()

    def emit(points: Sequence[Point], spans: Sequence[Span]) -> None:
        results[points[0].value] += 1

    scheduler = Scheduler(location="", targets=[], emit=emit, clock=time.time_ns, seconds_since_collector=lambda: 0)
    check = {"type": "http", "target": url, "ca_file": ca_file, "interval_ms": 1000, "expect": {"body": "x"}}
    scheduler.update([check | {"name": str(number), "offset_ms": number * 1000 // rate} for number in range(rate)])
    with suppress(TimeoutError):
        await asyncio.wait_for(scheduler.run(), seconds)
    return results


def measure(scheme: str, seconds: float, share: float) -> bool:
    """Print the cost of a check, and return whether all runs succeeded with less than one core."""
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("localhost").configure_cert(context)
    with tempfile.TemporaryDirectory() as directory, socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
        authority.cert_pem.write_to_path(ca_file := str(Path(directory, "ca.pem")))
        arguments = (listener, context if scheme == "https" else None)
        server = multiprocessing.get_context("fork").Process(target=serve, args=arguments)
        server.start()
        try:
            url, start = f"{scheme}://localhost:{listener.getsockname()[1]}/", time.process_time()
            results = asyncio.run(run_checks(url, ca_file, round(RATES[scheme] * share), seconds))
            cost = (time.process_time() - start) / results.total()
        finally:
            server.kill()
            server.join()
    cores = cost * RATES[scheme]
    print(
        f"{scheme}: {results[1]} of {results.total()} runs up, {cost * 1000:.2f} ms of CPU each, "
        f"{cores:.2f} cores for {RATES[scheme]} a second"
    )
    return cores < 1 and results[1] == results.total()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=30, help="duration for each scheme")
    parser.add_argument("--share", type=float, default=1, help="part of the target rates to run, on a busy machine")
    arguments = parser.parse_args()
    outcomes = [measure(scheme, arguments.seconds, arguments.share) for scheme in RATES]
    sys.exit(not all(outcomes))


if __name__ == "__main__":
    main()
