"""The published plugins of Perses read traces, metrics and logs from a server."""

import json
import subprocess
import time
from pathlib import Path

import pytest

from tests.demo.node_service import install
from tests.query.compat.traces import TRACE_ID, shop_trace
from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.polling import eventually
from tests.support.programs import require_program
from tests.support.spans import MILLISECOND, SECOND, request

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# In the spelling in which Perses writes a syntax tree.
EXPRESSIONS = [
    'sum by(job) (rate(calls{code=~"5..",path!="/"}[5m] offset 1h))',
    "topk without(pod) (3, -(a + 0.5))",
    "a / on(job) group_left(team) b > bool 1",
    "a unless ignoring(pod) b @ 100.000",
    "max_over_time(a[1h:1m] @ end() offset -5m)",
    'label_join(a, "b", "-", "c")',
]


@pytest.fixture(scope="module")
def results(pytestconfig, tmp_path_factory):
    node = require_program("node")
    plugins = install(Path(__file__).parent / "perses", pytestconfig.cache.mkdir("spanhouse-perses"))
    start = (int(time.time()) - 300) * SECOND
    with running_server("up", tmp_path_factory.mktemp("perses") / "data", "--no-self-tracing") as server:
        server.export(request(shop_trace(start=start)))
        server.export(metrics_request({"cart": [gauge("stock", number(7, at=start), unit="")]}))
        server.export(logs_request({"cart": [record("paying", at=start), record("paid", at=start + SECOND)]}))
        for name in ("traces", "metrics", "logs"):
            eventually(lambda name=name: server.get_json(f"/api/v1/{name}", from_="now-1h")[name])
        command = [node, "query.js", server.url, str(start // MILLISECOND), TRACE_ID.hex(), *EXPRESSIONS]
        return json.loads(subprocess.check_output(command, cwd=plugins))


def test_tempo_plugin_finds_and_opens_a_trace(results):
    tempo = results["tempo"]
    (summary,) = tempo["search"]
    scopes = [scope for resource in tempo["trace"]["resourceSpans"] for scope in resource["scopeSpans"]]
    spans = {span["name"]: span for scope in scopes for span in scope["spans"]}

    assert (summary["rootServiceName"], summary["rootTraceName"], summary["durationMs"]) == ("web", "GET /", 90)
    assert summary["serviceStats"]["cart"] == {"spanCount": 1, "errorCount": 1}
    assert tempo["noResult"] == []
    assert {span["traceId"].lower() for span in spans.values()} == {TRACE_ID.hex()}
    assert spans["GET /cart"]["parentSpanId"] == spans["GET"]["spanId"]
    assert spans["GET /cart"]["status"]["code"] == "STATUS_CODE_ERROR"
    assert "http.route" in tempo["scopes"][0]["tags"]
    assert {tag["value"] for tag in tempo["values"]} == {"web", "cart"}


def test_prometheus_plugin_reads_series(results):
    prometheus = results["prometheus"]

    assert prometheus["isHealthy"]
    assert prometheus["values"] == ["cart"]
    for mode in ("range", "instant"):
        assert [(series["formattedName"], series["values"][-1][1]) for series in prometheus[mode]] == [("cart", 7)]


def test_prometheus_plugin_restores_expressions_from_their_syntax_trees(results):
    assert results["prometheus"]["expressions"] == EXPRESSIONS


def test_loki_plugin_reads_lines_and_counts(results):
    loki = results["loki"]

    assert [entry["line"] for entry in loki["entries"]] == ["paying", "paid"]
    assert [series["values"][-1][1] for series in loki["series"]] == [2]
    assert loki["values"] == ["cart"]
    assert [series["value"][1] for series in loki["volumes"]] == ["10"]
