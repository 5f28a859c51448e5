"""A deletion reaches the addresses that the rule `RequestFlood` has stored."""

import anyio
import pytest
from spanhouse_alerting.evaluation.recording import store_series

from tests.server.deletion.personal_data import read_rows, rows_with
from tests.support.clock import NOW

pytestmark = pytest.mark.slow

FLOODS = {("shop", "203.0.113.7"), ("shop", "2001:db8::/64"), ("blog", "203.0.113.7")}


@pytest.mark.parametrize(
    ("selection", "remaining"),
    [
        ({"where": "203.0.113.7"}, {("shop", "2001:db8::/64")}),
        ({"where": 'client.address = "203.0.113.7"'}, {("shop", "2001:db8::/64")}),
        ({"where": 'span."net.peer.ip" =~ "2001:db8:.*"'}, FLOODS - {("shop", "2001:db8::/64")}),
        ({"where": 'service = "blog" and client.address in ("203.0.113.7")'}, FLOODS - {("blog", "203.0.113.7")}),
        ({"where": 'server.address = "203.0.113.7"'}, FLOODS),
        ({"service": "shop"}, {("blog", "203.0.113.7")}),
    ],
)
def test_selected_addresses_are_deleted_with_their_points(tenant, selection, remaining):
    series = [{"__name__": "traces_flood_share", "service": service, "address": ip} for service, ip in FLOODS]
    other_metric = {"__name__": "open_connections", "service": "shop", "address": "203.0.113.8"}
    samples = [(labels, NOW // 10**6, 0.9) for labels in (*series, other_metric)]
    anyio.run(store_series, tenant.store, tenant.name, samples)

    answer = tenant.send("/deletions", selection)

    assert answer["metric_series"] == len(FLOODS - remaining)
    assert set(answer["services"]) == {service for service, _ in FLOODS - remaining}
    rows = rows_with(read_rows(tenant.store, ["metric_series", "metric_numbers"]), tenant.name)
    floods = rows_with(rows, "traces_flood_share")
    assert {
        flood for flood in FLOODS for row in floods["metric_series"] if all(text in row for text in flood)
    } == remaining
    assert len(floods["metric_numbers"]) == len(remaining)
    assert len(rows_with(rows, "open_connections")) == 2
