"""The simulated visitors of the demo shop, who send requests at a constant rate."""

import os
import threading
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import requests

from spanhouse_demo import lifeline
from spanhouse_demo.balancer import peer
from spanhouse_demo.plan import JOURNEYS_VARIABLE, RATE_VARIABLE, SEED_VARIABLE, Visit, visits
from spanhouse_demo.rundir import Tally, this_run
from spanhouse_demo.services.payment import DECLINED_CARD, GOOD_CARD, UNAVAILABLE_BANK_CARD
from spanhouse_demo.stopping import StopFlag

TIMEOUT_SECONDS = 10
MAX_VISITORS = 8
REPORT_EVERY_SECONDS = 0.25


def step(status: int, method: str, path: str, json: dict[str, Any] | None = None) -> None:
    """Send a request to the demo shop's web pages. Raises RuntimeError for an unexpected HTTP status."""
    response = requests.request(method, f"http://{peer('storefront')}{path}", json=json, timeout=TIMEOUT_SECONDS)
    if response.status_code != status:
        raise RuntimeError(f"{method} {path}: status {response.status_code} instead of {status}")


def browse(visit: Visit) -> None:
    """Simulate a visitor who opens the home page and a product."""
    step(200, "GET", f"/?visitor=visitor-{visit.number}")
    step(200, "GET", f"/products/{visit.product}")


def search(visit: Visit) -> None:
    """Simulate a visitor who searches for a product and opens one."""
    step(200, "GET", "/search?q=lamp")
    step(200, "GET", f"/products/{visit.product}")


def deep_search(_visit: Visit) -> None:
    """Simulate a visitor who searches with a wildcard, which is slow."""
    step(200, "GET", "/search?q=co*lamp")


def dead_link(visit: Visit) -> None:
    """Simulate a visitor who opens a product that does not exist."""
    step(404, "GET", f"/products/{1000 + visit.product}")


def shopping(visit: Visit, card: str, status: int) -> None:
    """Simulate a visitor who buys two pieces of a product; the payment with this card has the given HTTP status."""
    visitor = f"visitor-{visit.number}"
    browse(visit)
    for _ in range(2):
        step(201, "POST", f"/carts/{visitor}/items", {"product": visit.product})
    step(status, "POST", "/orders", {"visitor": visitor, "card": card})


KINDS: Mapping[str, Callable[[Visit], None]] = {
    "browse": browse,
    "search": search,
    "deep_search": deep_search,
    "dead_link": dead_link,
    "order": lambda visit: shopping(visit, GOOD_CARD, 201),
    "declined_card": lambda visit: shopping(visit, DECLINED_CARD, 402),
    "bank_outage": lambda visit: shopping(visit, UNAVAILABLE_BANK_CARD, 502),
}


class JourneyReporter:
    """Counts completed shop visits, and regularly writes the counts to a file for the main process."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._tally = Tally()
        self._next_report = 0.0

    def add(self, kind: str, error: Exception | None) -> None:
        with self._lock:
            self._tally.journeys[kind] += 1
            if error is not None:
                self._tally.failures += 1
                self._tally.last_failure = f"{kind}: {error}"
            if time.monotonic() >= self._next_report:
                self._next_report = time.monotonic() + REPORT_EVERY_SECONDS
                this_run().report(self._tally)

    def close(self) -> None:
        """Write the final counts of completed shop visits."""
        this_run().report(self._tally)


def make_journey(visit: Visit, reporter: JourneyReporter) -> None:
    """Simulate a visit to the demo shop, and count it as successful or failed."""
    error = None
    try:
        KINDS[visit.kind](visit)
    except Exception as exception:
        error = exception
    reporter.add(visit.kind, error)


def main() -> None:
    """Simulate shop visitors and send their requests. After SIGTERM, complete the current visits and exit."""
    stop_flag = StopFlag()
    lifeline.handle_shutdown(on_stop=stop_flag.set)
    interval = 1 / float(os.environ[RATE_VARIABLE])
    journeys = int(os.environ[JOURNEYS_VARIABLE]) if JOURNEYS_VARIABLE in os.environ else None
    reporter = JourneyReporter()
    free_visitors = threading.Semaphore(MAX_VISITORS)
    this_run().announce("shopper")
    next_start = time.monotonic()
    with ThreadPoolExecutor(MAX_VISITORS) as visitors:
        for visit in visits(int(os.environ[SEED_VARIABLE]), journeys):
            free_visitors.acquire()
            if stop_flag.wait(max(0, next_start - time.monotonic())):
                break
            next_start = max(next_start + interval, time.monotonic())  # do not catch up after a slow phase
            visitors.submit(make_journey, visit, reporter).add_done_callback(lambda _future: free_visitors.release())
    reporter.close()


if __name__ == "__main__":
    main()
