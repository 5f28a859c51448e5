"""The fault that `--fault` injects into one service of the demo shop, to show alerts and incidents."""

import os

FAULT_VARIABLE = "SHOP_FAULT"
FAULT_MESSAGE = "this service fails because of --fault"


class InjectedFault(RuntimeError):
    """Raised for each request to the faulty service."""


def is_faulty() -> bool:
    """Return whether this process runs the faulty service."""
    return FAULT_VARIABLE in os.environ


def fail_if_faulty() -> None:
    if is_faulty():
        raise InjectedFault(FAULT_MESSAGE)
