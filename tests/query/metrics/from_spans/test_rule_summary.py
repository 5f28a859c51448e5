"""The counts that rules take from memory equal those that ClickHouse adds up."""

import random

import pytest
from spanhouse_query import QueryConfig
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_query.metrics.from_spans.counts import CountReader
from spanhouse_query.metrics.from_spans.definitions import SPAN_METRICS
from spanhouse_query.metrics.from_spans.rule_summary import read_from_summary
from spanhouse_query.metrics.from_spans.span_rows import select_span_rows
from spanhouse_query.metrics.from_spans.timeline import TimelineBuilder
from spanhouse_query.metrics.series import Matcher, Steps
from spanhouse_query.services import summary
from spanhouse_query.store_access.reader import Reader
from spanhouse_storage import Retention

from tests.support.clock import NOW
from tests.support.spans import CLIENT, SECOND, SERVER, group_by_service, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

MINUTE, DAY = 60 * SECOND, 86_400 * SECOND
METRICS = [f"traces_spanmetrics_{name}" for name in ("calls_total", "client_errors_total", "latency_sum")]
WINDOWS = [5 * MINUTE, 2 * DAY]


def feed_spans(service, tenant, seed):
    rng, spans = random.Random(seed), []
    for _ in range(40):
        item = span(
            name=rng.choice(["GET", "web"]),
            kind=rng.choice([SERVER, CLIENT]),
            start=NOW - rng.randrange(rng.choice(WINDOWS)),
            duration=rng.randrange(SECOND),
            error=rng.random() < 0.3,
            attributes={"http.response.status_code": rng.choice([200, 404, 429])},
        )
        item.trace_state = rng.choice(["", "ot=th:c"])
        spans.append((rng.choice(["web", "cart", "é'"]), item))
    service.feed([request(group_by_service(spans))], tenant=tenant)


async def read_round(queries, now=NOW):
    """Return the values of all metrics and windows, by series and interval."""
    values, now_ms = {}, now // 10**6
    with queries.context(now_ms) as context:
        for window in WINDOWS:
            timeline = TimelineBuilder.at(now, queries.config.retention).for_windows(
                Steps.at(now_ms), [window // 10**6]
            )
            for name in METRICS:
                matchers = (Matcher("service", "!=", "cart"),)
                counts = await CountReader(context).read(SPAN_METRICS[name], (matchers,), timeline)
                for series, cell, value in zip(counts.series, counts.cell, counts.value, strict=True):
                    values[name, window, cell, *counts.labels[series].items()] = value
    return values


async def test_counts_equal_the_stored_ones_after_late_spans_and_a_deletion(service, tenant, monkeypatch):
    queries, earlier = TenantQueries(service.store, tenant), {}
    changes = [
        lambda: feed_spans(service, tenant, 1),
        lambda: feed_spans(service, tenant, 2),
        lambda: service.store.command(
            f"ALTER TABLE red_1m DELETE WHERE tenant = '{tenant}' AND service = 'web' SETTINGS mutations_sync = 1"
        ),
    ]
    for change in changes if service.store.is_embedded else changes[:-1]:
        change()
        values = await read_round(queries)
        assert values != earlier
        assert {key[0] for key in values} == set(METRICS)
        with monkeypatch.context() as patch:
            patch.setattr(summary, "_MAX_PERIODS", 0)
            assert values == pytest.approx(await read_round(queries))
        earlier = values


async def test_round_runs_one_statement_after_new_spans_and_otherwise_none(service, tenant, monkeypatch):
    if not service.store.is_embedded:
        pytest.skip("only the embedded engine knows which minutes have changed")
    queries, now = TenantQueries(service.store, tenant), NOW // (60 * MINUTE) * 60 * MINUTE - 30 * MINUTE
    feed_spans(service, tenant, 1)
    await read_round(queries, now)
    raw, statements = Reader.raw, []
    monkeypatch.setattr(Reader, "raw", lambda self, sql, **rest: statements.append(rest) or raw(self, sql, **rest))

    await read_round(queries, now + MINUTE)
    service.feed([request({"web": [span(start=now)]})], tenant=tenant)
    await read_round(queries, now + 2 * MINUTE)

    assert [statement["starts"] for statement in statements] == [[now // SECOND]]


async def test_days_that_may_expire_are_not_kept_in_memory(service, tenant):
    config, now_ms = QueryConfig(retention=Retention(days=500 * 86_400)), NOW // 10**6
    timelines = TimelineBuilder.at(NOW, config.retention)
    timeline = timelines.for_windows(Steps.at(now_ms - 500 * DAY // 10**6), [DAY // 10**6])

    with TenantQueries(service.store, tenant, config).context(now_ms) as context:
        metric = SPAN_METRICS[METRICS[0]]
        selected = await select_span_rows(context, metric, ((),), timeline.range)
        assert await read_from_summary(context, metric, selected, ((),), timeline) is None
