"""What the simulated visits to the demo shop cause, for comparison with spans and the service map."""

from collections import Counter
from collections.abc import Iterable

from spanhouse_demo.plan import visits
from spanhouse_demo.topology import CHECKOUT_PAYMENT, JOURNEYS, SHOPPER_STOREFRONT, STOREFRONT_CHECKOUT, Edge

EDGES = frozenset(edge for journey in JOURNEYS.values() for edge in journey.calls)


def kinds_of(seed: int, journeys: int) -> list[str]:
    """Return the kinds of the visits of a run, such as "order"."""
    return [visit.kind for visit in visits(seed, journeys)]


def expected_failures(kinds: Iterable[str]) -> Counter[Edge]:
    """Return how many calls on each edge have a server span with the status ERROR: those for an unavailable bank."""
    outages = list(kinds).count("bank_outage")
    return +Counter(dict.fromkeys((SHOPPER_STOREFRONT, STOREFRONT_CHECKOUT, CHECKOUT_PAYMENT), outages))
