"""The faults that `--fault` injects into the demo shop, to show incidents and explanations.

The main process turns a fault on and off with a file, which the services check for each request.
"""

import logging
import time
from collections.abc import Mapping
from dataclasses import dataclass

from spanhouse_demo.rundir import this_instance, this_run
from spanhouse_demo.topology import CANARY, SECOND_CATALOG, SERVICES, SHOPPER, Instance

FAULT_MESSAGE = "this service fails because of --fault"
DELAY_SECONDS = 0.2
QUEUE_LAG_SECONDS = 2.0

logger = logging.getLogger("shop")


@dataclass(frozen=True)
class Fault:
    """A fault of the demo shop."""

    name: str
    service: str  # where it is injected
    about: str
    causes_errors: bool = False
    extra_instance: Instance | None = None  # runs only in a shop with this fault

    @property
    def is_active(self) -> bool:
        """Whether the fault is turned on now. Works only in the processes of services."""
        return this_run().has_fault(self.name)


NETWORK_DELAY = Fault("network-delay", "cart", "requests to cart arrive 200 ms late")
SLOW_INSTANCE = Fault(
    "slow-instance", "catalog", "one of two instances of catalog takes 200 ms longer", extra_instance=SECOND_CATALOG
)
BAD_RELEASE = Fault(
    "bad-release",
    "checkout",
    "a new version of checkout gets half of the orders, and fails",
    causes_errors=True,
    extra_instance=CANARY,
)
SLOW_STATEMENT = Fault("slow-statement", "catalog", "one SQL statement of catalog takes 200 ms longer")
SLOW_CODE = Fault("slow-code", "checkout", "one function of checkout takes 600 ms longer")
LAGGING_QUEUE = Fault("lagging-queue", "shipping", "shipping receives its messages 2 s late")
_OUTAGES = [
    Fault(service.name, service.name, f"{service.name} fails all its requests", causes_errors=True)
    for service in SERVICES
    if service.name != SHOPPER
]
FAULTS: Mapping[str, Fault] = {
    fault.name: fault
    for fault in (*_OUTAGES, NETWORK_DELAY, SLOW_INSTANCE, BAD_RELEASE, SLOW_CODE, SLOW_STATEMENT, LAGGING_QUEUE)
}


class InjectedFault(RuntimeError):
    """Raised for each request to the faulty service."""


def fail_if_faulty(service: str) -> None:
    """Raise InjectedFault if this process of the service has to fail all its requests."""
    if FAULTS[service].is_active:
        log_outage()
    elif this_instance() == CANARY.name:
        logger.error("the setting tax_rates is missing in this release")
    else:
        return
    raise InjectedFault(FAULT_MESSAGE)


def log_outage() -> None:
    logger.error("cannot take a worker from the pool: all 8 are blocked")


def wait_if_slow_instance() -> None:
    if this_instance() == SECOND_CATALOG.name and SLOW_INSTANCE.is_active:
        time.sleep(DELAY_SECONDS)
