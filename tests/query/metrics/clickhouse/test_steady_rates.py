"""A steady counter has a steady rate in rollups too."""

import pytest

from tests.query.metrics.ingest import feed, values
from tests.query.metrics.queries.test_rates import KINDS, steady_counter
from tests.query.metrics.rollup import BEGIN, HOUR, roll_up
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]


def test_rate_is_steady_in_rollups(service, tenant):
    metrics = [steady_counter(kind, (BEGIN + 1) * SECOND, (BEGIN + 15 * HOUR) * SECOND, 47) for kind in KINDS]
    feed(service, tenant, {"web": metrics})
    roll_up(service, tenant)
    time_range = {"from": BEGIN + HOUR, "to": BEGIN + 14 * HOUR}
    for kind in KINDS:
        for step, tier, count in (("5m", "five_minutes", 156), ("1h", "hour", 13)):
            parameters = {**time_range, "metric": kind, "aggregation": "rate", "step": step}
            answer = service.get("/api/v1/metrics/query_range", parameters, tenant=tenant)
            assert tier in answer["meta"]["tiers"]
            assert values(answer)[()] == pytest.approx([10] * count), (kind, step)
