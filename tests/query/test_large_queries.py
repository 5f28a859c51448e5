"""Any query of the allowed size ends within its limits of time and memory, with an answer or a refusal."""

import re
import time
from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from spanhouse_storage.engine.interface import METRICS

from tests.query import large_queries
from tests.support.clock import NOW
from tests.support.effort import examples
from tests.support.logs import logs_request, record, store_logs
from tests.support.metrics import gauge, metrics_request, metrics_segment, number
from tests.support.spans import SECOND, request, span

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not Path("/proc/self/clear_refs").exists(), reason="needs Linux")]

# Twice the default of `query_timeout` on both threads of a query. The store of the tests has a longer limit.
MAX_CPU_SECONDS = 40
MAX_MIB = 1024
PROMQL, LOGQL, TRACEQL = "/prometheus/api/v1/query", "/loki/api/v1/query_range", "/tempo/api/search"
WEB = '{service_name="web"}'


@pytest.fixture(scope="module")
def ask(service, shared_tenant, tmp_path_factory):
    """Return a function that sends a query, and checks its cost."""
    start = NOW - 9 * SECOND
    root = span(start=start, attributes={"a": 1, "b": "x"})
    children = [span(parent=root, start=start, attributes={"a": a}) for a in (2, 3)]
    service.feed([request({"web": [root, *children]})], tenant=shared_tenant)
    lines = [line for a in range(10) for line in (f"a={a} b=x{a} word0", f'{{"a": {a}, "b": "x"}}')]
    store_logs(service.store, logs_request({"web": [record(line, at=start) for line in lines]}), tenant=shared_tenant)
    stock = gauge("stock", *(number(host, {"host": f"h{host}"}, at=start) for host in range(2000)), unit="")
    few = gauge("few", *stock.gauge.data_points[:20], unit="")
    segment = tmp_path_factory.mktemp("metrics") / shared_tenant
    segment.write_bytes(metrics_segment([metrics_request({"web": [stock, few]})], tenant=shared_tenant))
    service.store.insert_segment(segment, segment.name, METRICS)

    def send(path, query):
        Path("/proc/self/clear_refs").write_text("5")  # resets the peak
        memory, seconds = peak_mib(), time.process_time()
        if path.startswith("/prometheus"):
            form = {"query": query, "start": start // SECOND, "end": NOW // SECOND, "step": 1}
            response = service.client.post(path, data=form, headers={"X-Scope-OrgID": shared_tenant})
        else:
            response = service.response(path, {"query" if path == LOGQL else "q": query}, tenant=shared_tenant)
        assert response.status_code < 500, response.text
        assert time.process_time() - seconds < MAX_CPU_SECONDS
        assert peak_mib() - memory < MAX_MIB
        return response

    return send


def peak_mib():
    return int(re.search(r"VmHWM:\s*(\d+)", Path("/proc/self/status").read_text())[1]) >> 10


@pytest.mark.parametrize(
    ("paths", "queries"),
    [
        pytest.param(
            [PROMQL, f"{PROMQL}_range", "/prometheus/api/v1/format_query"],
            large_queries.PROMQL.map(lambda query: query.replace("stock", "few")),
            id="PromQL",
        ),
        pytest.param([LOGQL], large_queries.LOGQL, id="LogQL"),
        pytest.param([TRACEQL], large_queries.TRACEQL, id="TraceQL"),
        pytest.param(["/tempo/api/metrics/query_range"], large_queries.TRACEQL_METRICS, id="TraceQL metrics"),
        pytest.param(["/api/v1/traces"], large_queries.TRACE_FILTERS, id="filters of traces"),
        pytest.param(["/api/v1/logs"], large_queries.FILTERS, id="filters of logs"),
    ],
)
def test_query_is_answered_or_refused_within_its_limits(ask, paths, queries):
    # Each attempt to shrink a costly query would be as costly.
    @settings(max_examples=examples(40), phases=[Phase.generate], suppress_health_check=list(HealthCheck))
    @given(st.sampled_from(paths), queries)
    def check(path, query):
        ask(path, query)

    check()


def doubled(query, times):
    for _ in range(times):
        query = f'label_join({query}, "a", "", "a", "a")'
    return query


ONE_LABEL = 'label_replace(vector(1), "a", "xxxxxxxxxx", "", "")'
LONG_LABEL = doubled(ONE_LABEL, 13)


@pytest.mark.parametrize(
    ("path", "query", "limit"),
    [
        (PROMQL, doubled(ONE_LABEL, 30), "131,072 for the size of a label"),
        (PROMQL, f'label_replace({LONG_LABEL}, "a", "$1$1", "a", "(.*)")', "131,072 for the size of a label"),
        (PROMQL, doubled('label_replace(stock, "a", "${1}xxxx", "host", "(.*)")', 13), "128 MiB for the text"),
        (PROMQL, f"stock * on () group_left (a) {LONG_LABEL}", "128 MiB for the text"),
        (PROMQL, f'count_values without () ("{"v" * 100_000}", stock)', "128 MiB for the text"),
        (PROMQL, f'label_replace(stock, "a", "{"$9" * 30_000}", "host", "(.*)")', "parts of labels"),
        (PROMQL, f'label_replace({LONG_LABEL}, "a", "$1", "a", "(x*.?){{1000}}")', "for this regular expression"),
        (LOGQL, WEB + " |= " + " or ".join(f'"{{{n}"' for n in range(600)), "limit of 250,000 characters"),
        (LOGQL, WEB + " | label_format " + ",".join(f"l{n}=`{{{{repeat 5000 __line__}}}}`" for n in range(40)), "text"),
        (
            LOGQL,
            WEB + " | label_format " + ",".join(f"l{n}=`{{{{repeat 40000 __line__ | len}}}}`" for n in range(40)),
            "step of a template",
        ),
    ],
    ids=range(10),
)
def test_query_that_multiplies_text_is_refused_with_its_limit(ask, path, query, limit):
    response = ask(path, query)

    assert response.status_code == 422
    assert limit in response.text


@pytest.mark.parametrize(
    ("path", "query", "limit"),
    [
        (PROMQL, "(" * 401 + "1" + ")" * 401, "at most 400"),
        (LOGQL, WEB + " " * 8192, "at most 8,192 characters"),
        (LOGQL, WEB + '|="a"' * 101, "at position 520: a query can have at most 100 stages"),
        (LOGQL, WEB + " | " + "(" * 41 + "a > 1" + ")" * 41, "at most 40 nested levels"),
        (LOGQL, " + ".join([f"rate({WEB}[1m])"] * 51), "at most 50 range functions"),
        (LOGQL, "(" * 401 + f"rate({WEB}[1m])" + ")" * 401, "at most 400"),
        (TRACEQL, "{}" + " | count() > 0" * 21, "at most 20 stages"),
        (
            "/api/v1/traces",
            "(" * 40 + "a > 0" + ")" * 40,
            'negations and conditions"',
        ),
        ("/api/v1/logs", " or ".join(["a = 1"] * 301), "at most 300 conditions"),
    ],
    ids=range(9),
)
def test_query_beyond_a_limit_of_its_syntax_is_refused_with_this_limit(ask, path, query, limit):
    response = ask(path, query)

    assert response.status_code == 422
    assert limit in response.text


def test_conditions_on_other_spans_nest_eight_levels_on_a_cluster(ask, service):
    response = ask("/api/v1/traces", "not " * 10 + "{a > 0}")

    is_cluster = service.store.layout.is_cluster
    assert (response.status_code, "can nest 8 levels" in response.text) == (422 if is_cluster else 200, is_cluster)


@pytest.mark.parametrize(
    ("path", "query"),
    [
        (TRACEQL, "{}" + " | count() > 0" * 20),
        (TRACEQL, "{}" + " | by(.a) | {.a != 9} | max(.a) > 0 | coalesce() | sum(.a) = 6" * 4),
        ("/api/v1/traces", "not " * 38 + "{a > 0}"),
        ("/api/v1/traces", "{a > 0} and (" * 38 + "{a > 0}" + ")" * 38),
    ],
    ids=range(4),
)
@pytest.mark.not_on_cluster
def test_longest_pipeline_and_deepest_filter_find_their_trace(ask, path, query):
    assert len(ask(path, query).json()["traces"]) == 1


def test_many_regular_expressions_below_many_functions_are_refused(ask):
    response = ask(PROMQL, "abs(" * 130 + "few{" + ",".join(['host=~"h.*"'] * 999) + "}" + ")" * 130)

    assert (response.status_code, "compiled size" in response.text) == (422, True)


@pytest.mark.parametrize("regex", [r"`\w{200}`", r'"\x5cw\x7b200}"', "# a comment\n'\\\\pL{ 14 }{14}'"])
def test_regular_expressions_that_are_slow_to_compile_are_refused(ask, regex):
    response = ask(PROMQL, "few{" + ",".join([f"host!~{regex}"] * 500) + "}")

    assert (response.status_code, "compiled size" in response.text) == (422, True)
