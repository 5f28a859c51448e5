"""The requests that enter the system count once, however many services they pass."""

import pytest

from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 5) * MINUTE
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
WEB = [("web", SERVER), ("web", CLIENT), ("cart", SERVER)]


def traces(count, steps, *, failing=(), parent=b"", start=START):
    """Return exports of traces in which each step is the parent of the next. failing: names of services."""
    exports = []
    for _ in range(count):
        last = parent
        for name, kind in steps:
            attributes = QUEUE if kind in (PRODUCER, CONSUMER) else {}
            last = span(kind=kind, parent=last, start=start, error=name in failing, attributes=attributes)
            exports.append(request({name: [last]}))
    return exports


CASES = {
    "chain": (traces(3, WEB) + traces(1, WEB, failing=["web", "cart"]), 4, 1),
    "traced client": (traces(4, [("app", CLIENT), *WEB]), 4, 0),
    "proxy without spans": (traces(4, WEB, parent=b"upstream"), 4, 0),
    "handled failure": (traces(3, WEB, failing=["cart"]) + traces(2, WEB[2:]), 5, 0),
    "direct failure": (traces(3, WEB) + traces(2, WEB[2:], failing=["cart"]), 5, 2),
    "own queue": (traces(4, [("web", SERVER), ("web", PRODUCER), ("web", CONSUMER)]), 4, 0),
    "foreign queue": (traces(4, [("mail", CONSUMER)]), 4, 0),
    "job": (traces(4, [("cron", INTERNAL), ("cron", CLIENT), *WEB]), 4, 0),
    "late caller": (traces(12, WEB) + traces(1, WEB[2:], parent=b"not sent"), 12, 0),
}


@pytest.mark.parametrize("case", CASES)
def test_request_counts_where_it_enters(service, tenant, case):
    exports, requests, errors = CASES[case]
    service.feed(exports + traces(2, WEB, start=START - MINUTE), tenant=tenant)

    total = service.get("/api/v1/service-map/incoming", {"from": START, "to": START + MINUTE}, tenant=tenant)["total"]

    assert (total["requests"], total["errors"], total["previous"]["requests"]) == (requests, errors, 2)
    assert total["sparkline"]["requests"] == [requests]


def test_empty_range_has_no_total(service, tenant):
    assert service.get("/api/v1/service-map/incoming", {}, tenant=tenant)["total"] is None
