import pytest
from spanhouse_query.dashboards.model import Dashboard
from spanhouse_query.dashboards.shipped.catalogue import shipped_dashboards
from spanhouse_query.dashboards.syntax import find_syntax_errors


def errors_of(panel):
    variables = [{"name": "choice", "free_text": True}]
    return find_syntax_errors(Dashboard.model_validate({"name": "Shop", "variables": variables, "panels": [panel]}))


def promql(expression, panel_type="promql"):
    return {"type": panel_type, "queries": [{"expr": expression}]}


@pytest.mark.parametrize(
    "panel",
    [
        promql("rate(foo[5m"),
        promql('rate(foo{job="$choice"}[$__range]', "table"),
        promql("rate(foo[$undefined])", "gauge"),
        {"type": "logs", "q": "severity >= and ("},
        {"type": "latency", "q": 'service = "$choice" and duration >'},
        {"type": "analyze", "signal": "logs", "traces": "{status = error"},
        {"type": "metric", "metric": "up", "q": "host ="},
    ],
)
def test_syntax_error_is_reported_with_its_panel(panel):
    (error,) = errors_of(panel | {"title": "Load"})
    assert error.startswith('panel 1 "Load", ')


@pytest.mark.parametrize(
    "panel",
    [
        promql('rate(foo{job=~"${choice:raw}"}[$__rate_interval]) / ${__range_s}'),
        promql("rate(foo[$choice])"),
        promql('label_replace(up, "a", "$1", "b", "(.*)")'),
        {"type": "logs", "q": 'severity >= "$choice"'},
        {"type": "logs", "q": "timeout"},
        {"type": "latency", "q": 'status = "$choice"'},
        {"type": "latency", "q": 'kind in ("${choice}")'},
        {"type": "latency", "q": 'duration > "$choice"'},
        {"type": "heatmap", "q": "duration > $choice"},
        {"type": "metric", "metric": "up", "q": 'host = "$choice"'},
    ],
)
def test_query_that_a_value_can_make_valid_is_accepted(panel):
    assert errors_of(panel) == []


def test_shipped_dashboards_have_no_errors():
    assert [error for dashboard in shipped_dashboards().values() for error in find_syntax_errors(dashboard)] == []
