import random
import time

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from tests.query.edge_rollup import create_rollup, roll_up, run_step
from tests.query.service import fresh_tenant
from tests.query.service_map.reference_map import check_map, whole_range
from tests.query.service_map.rollup_inputs import MAP, choose_late_spans, feed, move_close_to_now
from tests.support.call_graphs import call_graph
from tests.support.effort import examples
from tests.support.spans import CLIENT, SECOND, SERVER, request, span

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]


@settings(max_examples=examples(4), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32))
def test_rolled_up_map_equals_the_reference_before_and_after_late_spans(service, seed):
    tenant = fresh_tenant()
    rnd = random.Random(seed)
    spans = move_close_to_now(call_graph(rnd))
    late = choose_late_spans(rnd, spans)
    early = [span for span in spans if not any(span is other for other in late)]

    feed(service, tenant, rnd, early)
    roll_up(service)
    before = service.get(MAP, whole_range(), tenant=tenant)
    feed(service, tenant, rnd, late)
    roll_up(service)
    after = service.get(MAP, whole_range(), tenant=tenant)

    if early:
        check_map(early, before)
    check_map(spans, after)
    assert after["meta"]["live"]["from"] > after["meta"]["effective"]["from"]


def test_map_is_incomplete_until_late_spans_are_rolled_up(service, tenant):
    start, rollup = time.time_ns() - 1200 * SECOND, create_rollup(service)

    def store_call(at):
        client = span(kind=CLIENT, start=at)
        spans = {"web": [client], "cart": [span(kind=SERVER, parent=client, start=at)]}
        service.feed([request(spans)], tenant=tenant)

    def read(path=MAP, seconds=1500):
        return service.get(path, {"from": start, "to": start + seconds * SECOND}, tenant=tenant)

    store_call(start)
    run_step(service, rollup)
    assert read()["meta"]["completeness"] == 1
    store_call(start + 300 * SECOND)
    late = [read(path) for path in (MAP, "/api/v1/edges/web/cart", "/api/v1/queues")]
    other_minutes = read(seconds=60)
    run_step(service, rollup)
    rolled_up = read()

    assert [answer["meta"]["completeness"] for answer in late] == pytest.approx([1 / 3, 1 / 3, 0])
    assert (late[0]["edges"][0]["calls"], rolled_up["edges"][0]["calls"]) == (1, 2)
    assert other_minutes["meta"]["completeness"] == rolled_up["meta"]["completeness"] == 1


def test_sum_of_versions_can_exceed_64_bits(service, tenant):
    minutes = 8 * 24 * 60
    now = int(time.time()) // 60 * 60
    versions = {"tenant": tenant, "first": now - minutes * 60, "version": time.time_ns() // 1000}
    service.store.command(
        "INSERT INTO service_edges_1m (tenant, minute, version, stamp, server_type)"
        " SELECT {tenant:String}, toDateTime({first:Int64} + 60 * number, 'UTC'), {version:UInt64} + number AS new,"
        f" new, 'none' FROM numbers({minutes})",
        versions,
    )
    assert minutes * versions["version"] > 2**64

    for since in ("now-8d", "now-1h"):
        assert service.get(MAP, {"from": since}, tenant=tenant)["edges"] == []
