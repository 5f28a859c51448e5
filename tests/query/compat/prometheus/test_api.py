"""Prometheus' HTTP API: forms, errors, limits, and the endpoints that Grafana uses."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from jsonschema import Draft202012Validator
from opentelemetry.proto.metrics.v1.metrics_pb2 import Exemplar
from spanhouse_query.metrics.promql.formatting import format_number, format_numbers

from tests.query.metrics.identity.resources import level, request_of
from tests.query.metrics.ingest import feed, feed_requests
from tests.query.metrics.promql_queries import API, at
from tests.support.metrics import counter, gauge, number
from tests.support.spans import SECOND, key_values


def get_error(service, path, parameters):
    """Return status, type and text of an error."""
    response = service.response(API + path, parameters)
    body = response.json()
    assert body["status"] == "error"
    assert set(body) == {"status", "errorType", "error"}
    return response.status_code, body["errorType"], body["error"]


@pytest.mark.slow
def test_query_accepts_form(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1.5, at=at(0)), unit="")]})
    form = {"query": "g + 1", "time": str(at(60) / SECOND)}

    response = service.client.post(f"{API}/query", data=form, headers={"X-Scope-OrgID": tenant})

    assert response.json() == {
        "status": "success",
        "data": {"resultType": "vector", "result": [{"metric": {"job": "web"}, "value": [at(60) // SECOND, "2.5"]}]},
    }


@pytest.mark.parametrize(
    ("query", "type_", "result"),
    [
        ("1 / 3", "scalar", [0, "0.3333333333333333"]),
        ('"text"', "string", [0, "text"]),
        ("vector(1e21)", "vector", [{"metric": {}, "value": [0, "1e+21"]}]),
        ("vector(0.00001)", "vector", [{"metric": {}, "value": [0, "0.00001"]}]),
        ("vector(-Inf)", "vector", [{"metric": {}, "value": [0, "-Inf"]}]),
        ("vector(1e16)", "vector", [{"metric": {}, "value": [0, "10000000000000000"]}]),
        ("vector(1)[2m:1m]", "matrix", [{"metric": {}, "values": [[-60, "1"], [0, "1"]]}]),
    ],
)
def test_result_has_type_and_numbers_as_text(service, query, type_, result):
    data = service.get(f"{API}/query", {"query": query, "time": "1970-01-01T00:00:00Z"})["data"]

    assert data == {"resultType": type_, "result": result}


def test_timestamps_have_milliseconds(service):
    data = service.get(f"{API}/query_range", {"query": "1", "start": "10.25", "end": "11", "step": "500ms"})["data"]

    assert data == {"resultType": "matrix", "result": [{"metric": {}, "values": [[10.25, "1"], [10.75, "1"]]}]}


@pytest.mark.parametrize(
    ("path", "parameters", "status", "kind", "text"),
    [
        ("/query", {}, 400, "bad_data", "query is required"),
        ("/query", {"query": "sum("}, 400, "bad_data", 'invalid parameter "query"'),
        ("/query", {"query": "1", "time": "soon"}, 400, "bad_data", 'cannot parse "soon" to a valid timestamp'),
        ("/query", {"query": "1", "timeout": "soon"}, 400, "bad_data", 'cannot parse "soon" to a valid duration'),
        ("/query", {"query": 'info({"x"})'}, 422, "execution", "the function info is not supported"),
        ("/query", {"query": 'limitk(1, {"x"})'}, 422, "execution", "the aggregation limitk is not supported"),
        ("/query", {"query": "x </ 2"}, 400, "bad_data", "not supported: the operator </"),
        ("/query", {"query": "rate(x[2 * 5m])"}, 400, "bad_data", "not supported: expressions as durations"),
        ("/query", {"query": "x and fill(0) y"}, 400, "bad_data", "fill"),
        ("/query", {"query": "x + fill(0) 1"}, 400, "bad_data", "fill"),
        ("/query_range", {"query": "x[5m]", "start": "0", "end": "9", "step": "1"}, 400, "bad_data", "range vector"),
        ("/query_range", {"query": "1", "start": "9", "end": "0", "step": "1"}, 400, "bad_data", "before start"),
        ("/query_range", {"query": "1", "start": "0", "end": "9", "step": "0"}, 400, "bad_data", "zero or negative"),
        ("/query_range", {"query": "1", "start": "0", "end": "11001", "step": "1"}, 400, "bad_data", "11,000 points"),
        ("/series", {}, 400, "bad_data", "match[] is required"),
        ("/series", {"match[]": "1 + 1"}, 400, "bad_data", "is not a selector"),
        ("/labels", {"start": "9", "end": "0"}, 400, "bad_data", "before start"),
    ],
)
def test_invalid_request_has_error(service, path, parameters, status, kind, text):
    error = get_error(service, path, parameters)

    assert error[:2] == (status, kind)
    assert text in error[2]


@pytest.mark.slow
def test_range_query_allows_11000_steps(service):
    data = service.get(f"{API}/query_range", {"query": "1", "start": "0", "end": "11000", "step": "1"})["data"]

    assert len(data["result"][0]["values"]) == 11_001


@pytest.mark.slow
def test_many_to_many_matching_is_error(service, tenant):
    points = [number(1, {"n": n}, at=at(0)) for n in "ab"]
    feed(service, tenant, {"web": [gauge("g", *points, unit="")]})
    parameters = {"query": "g * on (job) g", "time": at(60) / SECOND}

    response = service.response(f"{API}/query", parameters, tenant=tenant)

    assert response.status_code == 422
    assert "many-to-many matching not allowed" in response.json()["error"]


@pytest.mark.slow
def test_timeout_parameter_limits_query(service, tenant):
    feed(service, tenant, {"web": [gauge("g", number(1, at=at(0)), unit="")]})
    parameters = {"query": "sum_over_time(g[1h:1s])", "timeout": "1ms", "start": at(0) / SECOND}
    parameters |= {"end": at(3600) / SECOND, "step": "1"}

    response = service.response(f"{API}/query_range", parameters, tenant=tenant)

    assert (response.status_code, response.json()["errorType"]) == (503, "timeout")


def test_unknown_parameters_are_ignored(service):
    assert service.get(f"{API}/query", {"query": "1", "stats": "all", "nocache": "1"})["status"] == "success"


@pytest.mark.slow
def test_limit_parameter_limits_series(service, tenant):
    feed(service, tenant, {"web": [gauge("g", *[number(1, {"n": n}, at=at(0)) for n in "abc"], unit="")]})
    parameters = {"query": "g", "time": at(60) / SECOND, "limit": 2}

    assert len(service.get(f"{API}/query", parameters, tenant=tenant)["data"]["result"]) == 2


def test_lists_leave_out_series_that_begin_after_the_end(service, tenant):
    def send(*pods):
        metrics = [({"service.name": "web", "k8s.pod.name": pod}, [level(1, seconds=[time])]) for pod, time in pods]
        feed_requests(service, tenant, [request_of(metrics)])

    def list_pods(end):
        def get(path, metric):
            parameters = {"match[]": f'{metric}{{k8s_pod_name=~".*"}}', "start": at(-3600) / SECOND, "end": end}
            return service.get(f"{API}{path}", parameters, tenant=tenant)["data"]

        pods = get("/label/k8s_pod_name/values", "level")
        for metric in ("level", "target_info"):
            assert sorted(labels["k8s_pod_name"] for labels in get("/series", metric)) == pods
        assert ("k8s_pod_name" in get("/labels", "level")) == bool(pods)
        return pods

    send(("new", 0), ("old", 0), ("old", -1200))
    assert [list_pods(at(end) / SECOND) for end in (-1800, -1200, 0)] == [[], ["old"], ["new", "old"]]
    send(("new", -1500))
    assert list_pods(at(-1200) / SECOND) == ["new", "old"]


def test_invalid_tenant_is_error(service):
    response = service.response(f"{API}/query", {"query": "1"}, tenant="/")

    assert (response.status_code, response.json()["errorType"]) == (400, "bad_data")


def test_exemplars_have_trace_ids(service, tenant):
    exemplar = Exemplar(
        time_unix_nano=at(5),
        as_double=0.25,
        trace_id=b"\x01" * 16,
        span_id=b"\x02" * 8,
        filtered_attributes=key_values({"user.id": "u"}),
    )
    feed(service, tenant, {"web": [counter("hits", number(1, at=at(10), exemplars=[exemplar]))]})
    parameters = {"query": "rate(hits_total[1m]) > 0", "start": at(0) / SECOND, "end": at(60) / SECOND}

    (series,) = service.get(f"{API}/query_exemplars", parameters, tenant=tenant)["data"]

    assert series["seriesLabels"] == {"__name__": "hits_total", "job": "web"}
    labels = {"trace_id": "01" * 16, "span_id": "02" * 8, "user_id": "u"}
    assert series["exemplars"] == [{"labels": labels, "value": "0.25", "timestamp": at(5) // SECOND}]


@pytest.mark.slow
def test_exemplars_omit_the_hashes_of_a_check(service, tenant):
    exemplars = [
        Exemplar(time_unix_nano=at(second), as_double=1, filtered_attributes=key_values({key: 7}))
        for second, key in [(1, "check.fingerprint"), (2, "attempt"), (3, "check.digest")]
    ]
    feed(service, tenant, {"agent": [gauge("probe.success", number(1, at=at(10), exemplars=exemplars), unit="")]})
    parameters = {"query": "probe_success", "start": at(0) / SECOND, "end": at(60) / SECOND}

    (series,) = service.get(f"{API}/query_exemplars", parameters, tenant=tenant)["data"]

    assert [exemplar["labels"] for exemplar in series["exemplars"]] == [{"attempt": "7"}]


def test_grafana_endpoints_respond(service):
    assert service.get(f"{API}/status/buildinfo")["data"]["application"] == "Spanhouse"
    assert service.get(f"{API}/rules")["data"] == {"groups": []}
    assert service.get(f"{API}/format_query", {"query": "sum( x )by(y)"})["data"] == "sum by (y) (x)"


@pytest.mark.slow
def test_openapi_describes_form_and_errors(service):
    document = service.get("/openapi.json")
    operations = document["paths"][f"{API}/query_range"]
    form = operations["post"]["requestBody"]["content"]["application/x-www-form-urlencoded"]["schema"]
    schema = {**document["components"]["schemas"]["PrometheusError"], "components": document["components"]}

    assert [one["name"] for one in operations["get"]["parameters"] if one["in"] == "query"] == list(form["properties"])
    assert form["required"] == ["query", "start", "end", "step"]
    Draft202012Validator(schema).validate(service.response(f"{API}/query").json())


@pytest.mark.slow
@given(st.lists(st.floats() | st.integers(-(10**22), 10**22).map(float), max_size=20))
def test_format_numbers_equals_format_number(values):
    assert format_numbers(np.array(values, np.float64)) == [format_number(value) for value in values]
