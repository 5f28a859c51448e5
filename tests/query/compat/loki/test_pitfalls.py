"""A query that found records in 0.3.0, and finds none under Loki's rules, has a warning."""

import pytest
from spanhouse_query.compat.loki import pitfalls
from spanhouse_query.compat.loki.translation import parse_logql

from tests.query.compat.loki.client import START, Loki
from tests.support.logs import record
from tests.support.spans import MILLISECOND, SECOND, span

PAY = '{service_name="pay"}'
JSON = '{service_name="json"}'


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    loki = Loki(service, shared_tenant)
    level = {"level": "ERROR"}
    streams = {
        "pay": [
            record("declined", at=START + n * MILLISECOND, span=span(), severity=17, attributes=level)
            for n in range(600)
        ],
        "json": [
            record('{"level":"ERROR","msg":"no","user":"ann","path":"/a"}', at=START, attributes={"user": "gate"})
        ],
        "plain": ["ERROR in cart\n  retry after timeout", "second line"],
    }
    loki.store(streams)
    return loki


@pytest.fixture(autouse=True)
def _wait_for_slow_machines(monkeypatch):
    monkeypatch.setattr(pitfalls, "_MAX_SECONDS", 600)


def ask(loki, query):
    return loki.get("query_range" if query.startswith("{") else "query", query=query, time=START + 59 * SECOND)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "warning"),
    [
        (f"count_over_time({PAY}[5m]) > 10", "metadata (span_id, trace_id); to join them, put sum by"),
        (f"max by (service_name) (rate({PAY}[1m])) > 1", "trace_id"),
        (f"sum without (span_id) (count_over_time({PAY}[5m])) > 10", "metadata (trace_id)"),
        ('sum(count_over_time({service_name="pay", level="error"}[5m]))', "detected_level"),
        (f'sum(count_over_time({PAY} | level=~"error|fatal" [5m])) or vector(0)', "detected_level"),
        (f'{JSON} | json | level="error"', "detected_level"),
        (f'{JSON} | json | user="ann"', "user_extracted"),
        (f'{JSON} | path="/a" | json', "no parser before its filter"),
        (f'{JSON} |= `"user": "ann"`', "other spaces"),
        ('{service_name="plain"} |~ "ERROR.*timeout"', "(?s)"),
        (f"sum(count_over_time({PAY}[5m])) / 0 > 1", "division by zero"),
    ],
)
def test_query_that_finds_nothing_has_the_reason(loki, query, warning):
    (text,) = ask(loki, query).json()["warnings"]

    assert warning in text


@pytest.mark.slow
@pytest.mark.parametrize(
    "query",
    [
        f"sum(count_over_time({PAY}[5m])) > 600",
        f"count_over_time({PAY} | drop trace_id, span_id [5m]) > 600",
        'count_over_time({service_name="plain"}[5m]) > 10',
        f'{PAY} | level="warn"',
        f'{JSON} | json | path="/b"',
        '{service_name="plain"} |~ "ERROR.*other"',
        f"sum(count_over_time({PAY}[5m])) * 0 / 0 > 1",
    ],
)
def test_query_that_rightly_finds_nothing_has_no_warning(loki, query):
    answer = ask(loki, query).json()

    assert (answer["data"]["result"], answer["warnings"]) == ([], [])


@pytest.mark.slow
def test_error_for_too_many_series_names_the_metadata(loki):
    assert "trace_id" in ask(loki, f"count_over_time({PAY}[5m])").text


@pytest.mark.parametrize(
    ("query", "count"),
    [
        (f"rate({PAY}[5m]) / sum(rate({PAY}[5m]))", 1),
        (f"avg_over_time({PAY} | unwrap n [5m]) > 1", 1),
        ('count_over_time({level="error"}[5m])', 2),
        (f"avg_over_time({PAY} | unwrap n [5m]) by (pod) > max(max_over_time({PAY} | unwrap n [5m]))", 0),
        (f'absent_over_time({PAY}[5m]) or rate({PAY} | detected_level="error" | keep pod [5m])', 0),
    ],
)
def test_query_alone_shows_what_it_may_miss(query, count):
    assert len(pitfalls.guess_pitfalls(parse_logql(query))) == count
