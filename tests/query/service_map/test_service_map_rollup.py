import random
import time

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from tests.query.edge_rollup import roll_up
from tests.query.service import fresh_tenant
from tests.query.service_map.reference_map import check_map, whole_range
from tests.query.service_map.rollup_inputs import MAP, choose_late_spans, feed, move_close_to_now
from tests.support.call_graphs import call_graph
from tests.support.effort import examples


@pytest.mark.slow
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


def test_sum_of_versions_can_exceed_64_bits(service, tenant):
    minutes = 8 * 24 * 60
    now = int(time.time()) // 60 * 60
    versions = {"tenant": tenant, "first": now - minutes * 60, "version": time.time_ns() // 1000}
    service.store.command(
        "INSERT INTO edge_minutes (tenant, minute, version)"
        " SELECT {tenant:String}, toDateTime({first:Int64} + 60 * number, 'UTC'), {version:UInt64} + number"
        f" FROM numbers({minutes})",
        versions,
    )
    assert minutes * versions["version"] > 2**64

    for since in ("now-8d", "now-1h"):
        assert service.get(MAP, {"from": since}, tenant=tenant)["edges"] == []
