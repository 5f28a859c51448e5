"""Each item of a request is stored, or its sender is told. Nothing that was acknowledged goes to quarantine."""

import json
import random
import re
import time
from base64 import b64decode

import pytest
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, ArrayValue, KeyValue, KeyValueList
from spanhouse_collector.admission import series_limits
from spanhouse_collector.signals import LOGS, METRICS, TRACES
from spanhouse_runtime.units import DAY_NS, HOUR_NS

from tests.support.logs import logs_request, record
from tests.support.metrics import gauge, metrics_request, number
from tests.support.shortening import LIMIT
from tests.support.spans import key_values, request, span

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

MAX_ITEMS = 1024
NOTE = re.compile(r"\[… \d+ bytes left out …\]")
AGES = [0, -HOUR_NS // 2, -2 * HOUR_NS, *(days * DAY_NS for days in (6, 8, 29, 31, 400, 5000, 9000))]
SIZES = [10, 65_537, 1 << 20, LIMIT - 64, LIMIT, LIMIT + 1, 2 * LIMIT]
STORED_VALUES = {
    TRACES: """
        SELECT name, attributes['value'] AS value, length(attributes) AS keys, length(events) AS events FROM
        (SELECT * FROM spans_v2 UNION ALL SELECT * EXCEPT is_pinned FROM important_spans) WHERE tenant = {tenant:String}
    """,
    LOGS: """
        SELECT body AS name, attributes['value'] AS value, length(attributes) AS keys, 0 AS events FROM logs
        WHERE tenant = {tenant:String}
    """,
    METRICS: """
        SELECT metric AS name, attributes['value'] AS value, length(attributes) AS keys, 0 AS events FROM metric_series
        WHERE tenant = {tenant:String} AND series IN (SELECT series FROM metric_numbers)
    """,
}


def random_value(generator):
    """Return a text, bytes, a list or a nested list that begins with `first` and ends with `last`."""
    text = "first".ljust(generator.choice(SIZES) - 4, "x") + "last"
    parts = [{"string_value": text[start : start + 5000]} for start in range(0, len(text) - 4, 5000)]
    message = {"kvlist_value": {"values": [{"key": "content", "value": {"string_value": text}}]}}
    return generator.choice(
        [
            AnyValue(string_value=text),
            AnyValue(bytes_value=text.encode()),
            AnyValue(array_value={"values": [*parts, {"string_value": "last"}]}),
            AnyValue(array_value={"values": [message] * generator.choice([1, 3])}),
        ]
    )


def content_of(value):
    content = getattr(value, value.WhichOneof("value"))
    if isinstance(content, ArrayValue):
        return content.SerializeToString()
    return content.encode() if isinstance(content, str) else content


def create_request(signal, name, at, attributes, events):
    """Return a request with one item."""
    if signal is TRACES:
        item = span(name, start=at)
        for _ in range(events):
            item.events.add(name="event")
    else:
        item = record(name, at=at) if signal is LOGS else number(1, at=at)
    item.attributes.extend(attributes)
    if signal is METRICS:
        return metrics_request({"web": [gauge(name, item)]})
    return (request if signal is TRACES else logs_request)({"web": [item]})


async def send(running, signal, export, tenant):
    """Return the partial success of an accepted request."""
    response = await running.post(export.SerializeToString(), path=signal.http_path, x_scope_orgid=tenant)
    assert response.status_code == 200, response.content
    return signal.response_type.FromString(response.content).partial_success


async def wait_until_stored(running):
    await running.wait_for_empty_log()
    assert not [path for path in running.data.quarantine.rglob("*") if path.is_file()]


def count_rows(store, table, tenant):
    return store.rows(f"SELECT count() AS n FROM {table} WHERE tenant = {{tenant:String}}", {"tenant": tenant})[0]["n"]


@pytest.mark.parametrize("signal", [TRACES, LOGS, METRICS], ids=lambda signal: signal.name)
async def test_item_around_the_limits_is_stored_or_reported(start, store, signal):
    generator, tenant, sent = random.Random(signal.name), f"random-{signal.name}", {}
    counts = [1, 1, 1, MAX_ITEMS, MAX_ITEMS + 1]
    async with start(metrics_segment_age=0.2) as running:
        for index in range(40):
            value, keys = random_value(generator), generator.choice(counts)
            events = generator.choice(counts) if signal is TRACES else 0
            attributes = [KeyValue(key="value", value=value), *key_values({f"k{key}": key for key in range(keys - 1)})]
            at = time.time_ns() - generator.choice([0, generator.choice(AGES)])
            export = create_request(signal, f"item{index}", at, attributes, events)
            sent[f"item{index}"] = value, keys, events, await send(running, signal, export, tenant)
        await wait_until_stored(running)

    rows = {row["name"]: row for row in store.rows(STORED_VALUES[signal], {"tenant": tenant})}
    outcomes = set()
    for name, (value, keys, events, answer) in sent.items():
        if getattr(answer, signal.rejected_field):
            outcomes.add("rejected")
            continue
        row, content = rows[name], content_of(value)
        stored = row["value"].encode() if value.HasField("string_value") else b64decode(row["value"])
        is_whole = (stored, row["keys"], row["events"]) == (content, keys, events)
        outcomes.add("whole" if is_whole else "shortened")
        assert is_whole == (len(content) <= LIMIT and max(keys, events) <= MAX_ITEMS), name
        assert is_whole != answer.error_message.startswith("stored in part"), name
        if stored != content:
            assert LIMIT // 2 < len(stored) <= LIMIT, name
            assert re.search(rb"(?s)^.{,40}first.*bytes left out.*last$", stored), name
            assert not value.HasField("array_value") or ArrayValue.FromString(stored).values, name
    assert outcomes == {"whole", "shortened", *(["rejected"] if signal is not TRACES else [])}  # old spans are archived


async def test_large_map_keeps_its_first_and_last_entries(start, store):
    item = span()
    item.attributes.add(key="value").value.kvlist_value.values.extend(
        key_values({f"key{index}": "x" * 1000 for index in range(5000)})
    )
    async with start() as running:
        await send(running, TRACES, request({"web": [item]}), "map")
        await wait_until_stored(running)

    (row,) = store.rows(STORED_VALUES[TRACES], {"tenant": "map"})
    entries = {entry.key: entry.value.string_value for entry in KeyValueList.FromString(b64decode(row["value"])).values}
    assert entries["key0"] == entries["key4999"] == "x" * 1000
    assert NOTE.fullmatch(entries["…"])


@pytest.mark.parametrize("signal", [TRACES, LOGS, METRICS], ids=lambda signal: signal.name)
@pytest.mark.parametrize(("items", "status"), [(40, 200), (127, 200), (129, 413)])
async def test_text_that_is_stored_for_each_item_is_limited_before_the_response(start, store, signal, items, status):
    tenant, scope, now = f"repeated-{signal.name}-{items}", "x" * (1 << 20), time.time_ns()
    async with start(metrics_segment_age=0.2) as running:
        for at in (now, now + 10**6):  # together, they are too large for one segment
            points = [number(1, {"i": index}, at=at) for index in range(items)]
            export, table = {
                TRACES: (request({"web": [span(start=at) for _ in range(items)]}, scope=scope), "spans_v2"),
                LOGS: (logs_request({"web": [record(at=at)] * items}, scope=scope), "logs"),
                METRICS: (metrics_request({"web": [gauge("g", *points)]}, scope=scope), "metric_numbers"),
            }[signal]
            response = await running.post(export.SerializeToString(), path=signal.http_path, x_scope_orgid=tenant)
            assert response.status_code == status
        await wait_until_stored(running)

    assert count_rows(store, table, tenant) == (2 * items if status == 200 else 0)


async def test_lines_with_many_members_below_long_keys_are_stored(start, store):
    lags = {"order-fulfilment-service-production-eu": {"lag": {str(partition): 1 for partition in range(128)}}}
    line = json.dumps({"msg": "statistics", "com.example.shop.checkout.order-events.v2.dead-letter-queue": lags})
    async with start() as running:
        response = await running.post(
            f"{line}\n" * 6000, path="/v1/logs", content_type="text/plain", x_scope_orgid="lag"
        )
        await wait_until_stored(running)

    assert (response.status_code, response.json()) == (200, {})
    sql = "SELECT length(attributes) AS keys, count() AS lines FROM logs WHERE tenant = 'lag' GROUP BY keys"
    assert store.rows(sql) == [{"keys": 128, "lines": 6000}]


async def test_response_counts_the_points_beyond_max_series(start, store, monkeypatch):
    monkeypatch.setattr(series_limits, "_INTERVAL", 0.05)
    accepted = rejected = first = 0
    async with start(max_series=10, metrics_segment_age=0.05) as running:
        while not rejected:
            points = [number(1, {"i": index}, at=time.time_ns()) for index in (0, *range(first + 1, first + 10))]
            answer = await send(running, METRICS, metrics_request({"web": [gauge("queue", *points)]}), "full")
            await wait_until_stored(running)
            rejected = answer.rejected_data_points
            accepted, first = accepted + 10 - rejected, first + 10

    assert answer.error_message == "points rejected: 9 of new series beyond max_series (metric 'queue')"
    assert count_rows(store, "metric_numbers", "full") == accepted


@pytest.mark.parametrize(
    ("fields", "reason"),
    [({"traceId": "0" * 32}, "invalid id"), ({"tags": {"value": "x" * (LIMIT + 1)}}, "stored in part")],
    ids=["invalid id", "large"],
)
async def test_sender_of_zipkin_gets_the_reason(start, fields, reason):
    def zipkin_span(span_id):
        return {"traceId": "1" * 32, "id": span_id * 16, "timestamp": time.time_ns() // 1000, "duration": 5}

    body = json.dumps([zipkin_span("a"), zipkin_span("b") | fields])
    async with start() as running:
        response = await running.post(body, path="/api/v2/spans", content_type="application/json")

    assert response.status_code == 400
    assert reason in response.json()["message"]
