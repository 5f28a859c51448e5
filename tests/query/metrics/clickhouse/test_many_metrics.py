import pytest

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import at, query_instant, query_range
from tests.query.metrics.rollup import roll_up
from tests.query.service import fresh_tenant
from tests.support.clock import NOW, using_clock
from tests.support.metrics import counter, gauge, number
from tests.support.statements import record_statements

pytestmark = pytest.mark.slow


def count_statements(service, metric_count):
    """Store so many metrics, and return the number of statements with which some queries read all of them."""
    tenant, metrics = fresh_tenant(), []
    for index in range(metric_count):
        points = [number(seconds, {"index": index}, at=at(seconds)) for seconds in range(0, 600, 60)]
        create_metric = gauge if index % 2 else counter
        metrics.append(create_metric(f"metric{index}", *points))
    feed(service, tenant, {"node": metrics})
    roll_up(service, tenant)
    with pytest.MonkeyPatch.context() as patch, using_clock(lambda: NOW):
        statements = record_statements(service.store.queries, patch)
        for expression in ('{job="node"}', 'rate({job="node"}[5m])', 'count by (__name__) ({job="node"})'):
            assert len(query_instant(service, tenant, expression, 600)) >= metric_count
            assert len(query_range(service, tenant, expression, 0, 3600, 60)) >= metric_count
    return len(statements)


def test_statements_of_a_selector_without_a_name_do_not_grow_with_the_metrics(service):
    assert 0 < count_statements(service, 282) <= count_statements(service, 2)
