import base64
import json
import random
import re
from pathlib import Path

import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)
from spanhouse_query.sql.tables import TABLES
from spanhouse_storage import METRICS

from tests.support.clock import NOW
from tests.support.logs import ERROR, logs_request, record, store_logs
from tests.support.metrics import (
    exponential_histogram,
    gauge,
    histogram,
    metrics_request,
    metrics_segment,
    number,
    summary,
)
from tests.support.spans import CLIENT, SECOND, SERVER, key_values, link_to, request, span

pytestmark = pytest.mark.slow

START = (NOW // SECOND - 100) * SECOND


def as_dicts(response):
    assert response.status_code == 200, response.text
    answer = response.json()
    return [dict(zip((column["name"] for column in answer["columns"]), row, strict=True)) for row in answer["rows"]]


def test_spans_have_readable_columns(service, tenant):
    root = span("GET /cart", kind=SERVER, start=START, duration=30 * SECOND)
    call = span("GET", parent=root, kind=CLIENT, start=START + 5, attributes={"http.response.status_code": 503})
    call.events.add(name="retry", time_unix_nano=START + 7, attributes=key_values({"attempt": 2}))
    service.feed([request({"cart": [root, link_to(call, root)]}, environment="prod", scope="web")], tenant=tenant)

    first, second = as_dicts(service.sql("SELECT * FROM spans ORDER BY start", tenant))

    second_of_start = first["start"].removesuffix(".000000000Z")
    assert (first["parent_span_id"], first["duration"], first["status"]) == ("", 30 * SECOND, "unset")
    assert second == {
        "start": f"{second_of_start}.000000005Z",
        "duration": 1_000_000,
        "trace_id": root.trace_id.hex(),
        "span_id": call.span_id.hex(),
        "parent_span_id": root.span_id.hex(),
        "service": "cart",
        "name": "GET",
        "kind": "client",
        "status": "error",
        "status_message": "",
        "attributes": {"http.response.status_code": "503"},
        "events": [{"time": f"{second_of_start}.000000007Z", "name": "retry", "attributes": {"attempt": "2"}}],
        "links": [{"trace_id": root.trace_id.hex(), "span_id": root.span_id.hex(), "attributes": {}}],
        "scope": "web",
        "adjusted_count": 1,
        "environment": "prod",
        "resource": {"service.name": "cart", "deployment.environment.name": "prod"},
    }


def test_logs_join_their_spans(service, tenant, select):
    root = span("pay", start=START)
    service.feed([request({"cart": [root]})], tenant=tenant)
    records = [record("declined", at=START, severity=ERROR, span=root), record("idle", at=START)]
    store_logs(service.store, logs_request({"cart": records}), tenant=tenant)

    assert select("SELECT s.name, severity, body FROM logs l JOIN spans s USING (trace_id, span_id)") == [
        ["pay", "error", "declined"]
    ]
    assert select("SELECT body, name FROM logs LEFT JOIN spans USING span_id ORDER BY 1") == [
        ["declined", "pay"],
        ["idle", None],
    ]
    assert select("select body from logs where trace_id = '' -- no trace\n;") == [["idle"]]


def test_metrics_have_the_points_of_all_types(service, tenant, select, tmp_path):
    at = {"time_unix_nano": START}
    metrics = [
        gauge("a", number(3, {"queue": "mail"}, at=START), number(None, at=START)),
        histogram("b", HistogramDataPoint(count=3, sum=4.5, explicit_bounds=[1], bucket_counts=[1, 2], **at)),
        exponential_histogram("c", ExponentialHistogramDataPoint(count=2, sum=0, zero_count=2, max=0, **at)),
        summary("d", SummaryDataPoint(count=7, sum=8, **at)),
    ]
    segment = tmp_path / tenant
    segment.write_bytes(metrics_segment([metrics_request({"cart": metrics})], tenant=tenant))
    service.store.insert_segment(segment, tenant, METRICS)

    assert select("SELECT name, type, value, count, sum, max, counts, attributes FROM metrics ORDER BY name") == [
        ["a", "gauge", 3, None, None, None, [], {"queue": "mail"}],
        ["b", "histogram", None, 3, 4.5, None, [1, 2], {}],
        ["c", "exponential_histogram", None, 2, 0, 0, [], {}],
        ["d", "summary", None, 7, 8, None, [], {}],
    ]
    assert select("SELECT DISTINCT service, resource['service.name'] FROM metrics") == [["cart", "cart"]]


def random_value(rng, depth):
    if depth and rng.random() < 0.5:
        values = [random_value(rng, depth - 1) for _ in range(rng.randrange(4))]
        return values if rng.random() < 0.5 else {"k\n" * number: value for number, value in enumerate(values)}
    texts = ["", 'a "b",\n/\\', "größe" * 40, "x" * 20_000]
    return rng.choice([None, True, False, 0, -1, 10, 2**63 - 1, -(2**63), 0.1, -2.5e300, b"\n\xff", *texts])


def test_lists_and_maps_are_json(service, tenant, select):
    rng = random.Random(1)
    values = [[], {}, [[[]]], [{"a": {}}], *([random_value(rng, 3)] for _ in range(60))]
    records = [record(at=START + place, attributes={"n": 1, "v": value}) for place, value in enumerate(values)]
    store_logs(service.store, logs_request({"cart": records}), tenant=tenant)

    rows = select("SELECT attributes['v'] FROM logs ORDER BY time")

    expected = json.loads(json.dumps(values, default=lambda data: base64.b64encode(data).decode()))
    assert [json.loads(text) for (text,) in rows] == expected


def test_range_limits_the_tables_and_is_unlimited_by_default(service, tenant, select):
    spans = [span(name, start=NOW - hours * 3600 * SECOND) for name, hours in (("old", 50), ("new", 1))]
    service.feed([request({"cart": spans})], tenant=tenant)

    assert select("SELECT name FROM spans ORDER BY start") == [["old"], ["new"]]
    assert select("SELECT name FROM spans", **{"from": "now-2h"}) == [["new"]]
    assert select("SELECT name FROM spans", to="now-2h") == [["old"]]
    assert (
        "have expired"
        in service.sql("SELECT 1 FROM spans", tenant, **{"from": "now-30d"}).json()["meta"]["warnings"][0]
    )


@pytest.mark.parametrize(
    ("statement", "rows"),
    [
        ("SELECT name, quantile(0.5)(duration) FROM spans GROUP BY name ORDER BY name", [["a", 1], ["b", 2.5]]),
        ("SELECT count(*), COUNT(DISTINCT name), sumIf(duration, name = 'b') FROM spans", [[3, 2, 5]]),
        ("SELECT 1 FROM spans LIMIT 1", [[1]]),
        ("WITH slow AS (SELECT * FROM spans WHERE duration > 2) SELECT name FROM slow", [["b"]]),
        ("WITH spans AS (SELECT name FROM spans WHERE duration = 1) SELECT * FROM spans", [["a"]]),
        ("SELECT sum(duration) OVER (ORDER BY duration) FROM spans ORDER BY 1", [[1], [3], [6]]),
        ("SELECT count() FROM spans WHERE trace_id NOT IN (SELECT trace_id FROM logs)", [[3]]),
        ("SELECT count() FROM spans WHERE start > now() - INTERVAL 10 YEAR AND name IN ('a', 'c')", [[1]]),
        (
            "SELECT name AS `p95 (ms)`, '{tenant:String} %s ?' FROM spans WHERE duration = 1",
            [["a", "{tenant:String} %s ?"]],
        ),
        ("SELECT name, count() FROM spans GROUP BY name WITH ROLLUP ORDER BY 2", [["a", 1], ["b", 2], ["", 3]]),
        ("SELECT arrayMap(x -> x * 2, [1]), CASE WHEN 1 THEN 'a' END, 1 / 0, '7'::UInt64", [[[2], "a", "inf", 7]]),
        ("SELECT CAST(0 AS Nullable(DateTime64(3, 'Etc/GMT+1'))) IS NULL, [1]::Array(UInt8)", [[0, [1]]]),
        ("SELECT 1 INTERSECT SELECT 1", [[1]]),
    ],
)
def test_common_statements_work(service, tenant, select, statement, rows):
    spans = [span(name, start=START, duration=duration) for name, duration in (("a", 1), ("b", 2), ("b", 3))]
    service.feed([request({"cart": spans})], tenant=tenant)

    assert select(statement) == rows


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("SELECT nme FROM spans", "`nme`.*Maybe you meant: \\['name'\\].* spans has start, duration, "),
        ("DESCRIBE logs", "logs has time, service, "),
        ("SELECT 1 FROM spans WHERE duration > INTERVAL 1 SECOND", "nanoseconds"),
        ("SELECT 1 FROM spans WHERE attributes['n'] > 500", "toFloat64OrNull"),
        ("SELECT * FORM spans", "^Syntax error.*position"),
        ("SELECT name, count() FROM spans", "name.* is not under aggregate function and not in GROUP BY"),
        ("SELECT toInt32('seven')", "^Cannot parse string 'seven' as Int32"),
        ("SELECT throwIf(1, 'Code: 33 in part 20260101_1_1_0')", "^Code: 33 in part 20260101_1_1_0"),
        ("SELECT * FROM traces", "^there is no table 'traces'; the tables are spans, logs and metrics$"),
        ("SELECT count() FROM spans GROUP BY name WITH TOTALS", "WITH ROLLUP"),
    ],
)
def test_error_names_its_cause_without_the_definitions_of_the_tables(service, statement, message):
    response = service.sql(statement)

    assert response.status_code == 400
    assert re.search(message, response.json()["detail"])
    assert "spans_v2" not in response.text


@pytest.mark.parametrize("text", ["toString(rand())", "'constant'"])
def test_result_beyond_the_limit_is_refused_instead_of_cut(service, text):
    response = service.sql(f"SELECT leftPad({text}, 100000) FROM (SELECT arrayJoin(range(600)))")

    assert response.status_code == 422
    assert "add a LIMIT" in response.json()["detail"]


def test_reference_has_the_columns_of_each_table():
    sections = (Path(__file__).parents[3] / "docs/reference/sql.md").read_text().split("\n### ")

    for name, table in TABLES.items():
        (section,) = (text.partition("\n## ")[0] for text in sections if text.startswith(f"`{name}`"))
        first_cells = " ".join(re.findall(r"^\| (`.*?) \|", section, re.MULTILINE))
        assert re.findall(r"`(\w+)`", first_cells) == list(table.columns)
