import time
from unittest.mock import AsyncMock

import anyio
import pytest
from spanhouse_alerting.http_api import rule_warnings
from spanhouse_query.metrics.clickhouse import StoredMetrics

from tests.alerting.http_api.api import MINUTE
from tests.alerting.http_api.test_rules import RULES, put
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import counter, gauge, metrics_request, number
from tests.support.spans import MILLISECOND, span

pytestmark = pytest.mark.slow

EXPRESSIONS = {
    "Divided": 'count_over_time({service_name="pay"}[5m]) > 10',
    "Level": 'sum(count_over_time({service_name="pay", level="error"}[5m])) > 10',
    "Correct": 'sum(count_over_time({service_name="pay", detected_level="error"}[5m])) > 99',
    "PromQL": "vector(1)",
}


def read_warnings(api):
    (group,) = api.get(RULES)["groups"]
    return {rule["name"]: " ".join(rule["warnings"]) for rule in group["rules"] if rule["warnings"]}


def test_rule_that_misses_records_has_a_warning_until_a_search_shows_otherwise(api, monkeypatch):
    at = time.time_ns() - 20 * MINUTE * MILLISECOND
    records = [record("declined", at=at, span=span(), severity=17, attributes={"level": "ERROR"}) for _ in range(3)]
    store_logs(
        api.alerting.queries(api.tenant).store, logs_request({"pay": records}), tenant=api.tenant, received_at=at
    )
    put(api, "logs", *({"alert": name, "expr": expr} for name, expr in EXPRESSIONS.items()))
    monkeypatch.setattr(rule_warnings, "_MAX_SECONDS", 600)
    monkeypatch.setattr(rule_warnings, "_MAX_AGE", 0)

    warnings = read_warnings(api)

    assert warnings.keys() == {"Divided", "Level"}
    assert "trace_id" in warnings["Divided"]
    assert "detected_level" in warnings["Level"]
    monkeypatch.setattr(rule_warnings, "_MAX_SECONDS", 0.01)
    monkeypatch.setattr(rule_warnings, "_search", lambda *_: anyio.sleep_forever())
    assert read_warnings(api) == warnings


def test_rule_that_looks_further_back_than_the_retention_has_a_warning(api, monkeypatch):
    export = metrics_request({"pay": [gauge("stock", number(1, at=time.time_ns()), unit="")]})
    api.alerting.queries(api.tenant).store.insert_metrics(api.tenant, export.SerializeToString())
    expressions = {
        "Recent": "avg_over_time(stock[20d]) > 1",
        "Estimate": "stock > stock offset 60d",
        "Counts": "increase(logs_records_total[60d]) > 1",
        "Records": 'sum(count_over_time({service_name="pay"} |= "a" [8d])) > 1',
    }
    put(api, "old", *({"alert": name, "expr": expr} for name, expr in expressions.items()))
    monkeypatch.setattr(rule_warnings, "_MAX_SECONDS", 600)

    warnings = read_warnings(api)

    assert warnings.keys() == {"Estimate", "Counts", "Records"}
    assert "an estimate from rollups by hour" in warnings["Estimate"]
    assert "have expired (retention_minutes)" in warnings["Counts"]
    assert "further back than log records are stored" in warnings["Records"]


def test_received_series_of_the_connector_need_no_warning_and_are_not_listed(api, monkeypatch):
    calls = counter("traces.span.metrics.calls", number(1, {"http.route": "/"}, at=time.time_ns()), unit="")
    export = metrics_request({"collector": [calls]})
    api.alerting.queries(api.tenant).store.insert_metrics(api.tenant, export.SerializeToString())
    expressions = {
        "Received": 'traces_span_metrics_calls_total{http_route="/"} > 1',
        "Computed": 'traces_span_metrics_duration_milliseconds_count{http_route="/"} > 1',
    }
    select = AsyncMock(wraps=StoredMetrics.select)
    monkeypatch.setattr(StoredMetrics, "select", lambda *arguments: select(*arguments))
    queries = api.alerting.queries(api.tenant)
    monkeypatch.setattr(rule_warnings, "_MAX_SECONDS", 600)

    with queries.context(api.now) as context:
        warnings = anyio.run(rule_warnings.find_rule_warnings, context, expressions.values(), [])

    assert warnings[expressions["Received"]] == ()
    assert 'no label "http_route"' in warnings[expressions["Computed"]][0]
    assert "traces_span_metrics_calls_total" not in {call.args[1].metric_name for call in select.call_args_list}
