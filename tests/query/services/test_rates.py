from __future__ import annotations

import pytest

from tests.support.clock import NOW
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 40) * MINUTE
LATER = START + 12 * MINUTE
RANGE = {"from": START, "to": START + 20 * MINUTE}


def requests(every, start):
    """Return the spans of requests to `web`, each of which calls `cart`, until the end of the range."""
    spans = {"web": [], "cart": []}
    for at in range(start, RANGE["to"], every):
        root = span("GET /", kind=SERVER, start=at)
        call = span("GET", kind=CLIENT, parent=root, start=at)
        spans["web"] += [root, call]
        spans["cart"].append(span("GET /cart", kind=SERVER, parent=call, start=at))
    return spans


def test_rate_of_new_service_begins_with_its_first_request(service, tenant):
    service.feed([request(requests(5 * SECOND, LATER))], tenant=tenant)

    rates = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]
    rates += service.get("/api/v1/services/web/operations", RANGE, tenant=tenant)["operations"]
    for more in ({}, {"q": 'service = "web"'}, {"group_by": "service.name"}):
        rates += service.get("/api/v1/service-map", {**RANGE, **more}, tenant=tenant)["edges"]

    assert len(rates) == 2 + 2 + 3 * 2
    assert [row["rate"] for row in rates] == pytest.approx([0.2] * len(rates))
    assert {row["rate_since"] for row in rates} == {str(LATER)}


def test_rate_of_rare_requests_covers_whole_range(service, tenant):
    service.feed([request(requests(4 * MINUTE, LATER))], tenant=tenant)

    (web, _) = service.get("/api/v1/services", RANGE, tenant=tenant)["services"]

    assert (web["requests"], web["rate"], web["rate_since"]) == (2, pytest.approx(2 / 1200), None)


def test_late_first_request_is_no_change_of_rate(service, tenant):
    service.feed([request(requests(5 * SECOND, START + 7 * MINUTE))], tenant=tenant)
    windows = {"from": START + 10 * MINUTE, "to": RANGE["to"], "base_from": START}

    diff = service.get("/api/v1/service-map/diff", windows, tenant=tenant)

    assert (diff["changed"], diff["unchanged"]) == ([], 2)


def test_calls_that_stopped_keep_their_rate_and_are_a_change(service, tenant):
    spans = requests(5 * SECOND, START - 20 * MINUTE)
    early = {name: [item for item in items if item.start_time_unix_nano < LATER] for name, items in spans.items()}
    service.feed([request(early)], tenant=tenant)

    edges = service.get("/api/v1/service-map", RANGE, tenant=tenant)["edges"]
    changed = service.get("/api/v1/service-map/diff", RANGE, tenant=tenant)["changed"]

    assert [(edge["rate"], edge["rate_until"]) for edge in edges] == [(pytest.approx(0.2), str(LATER))] * 2
    assert [edge["changes"] for edge in changed] == [[{"measure": "rate", "before": 0.2, "after": 0}]] * 2
