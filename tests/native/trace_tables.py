"""The rows that a segment of traces adds to each table, in a form that can be compared."""

import secrets
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields

import anyio
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_calls.parts import Part
from spanhouse_calls.qualified_names import BROKER_MARK
from spanhouse_calls.reading import SpanReader
from spanhouse_storage.columns import Names
from spanhouse_storage.ingest.frame import encode_frame

from tests.native.records import NOW, assert_recorded, read_rows

# The records have no classes, names of requests, environments or implied failures, which are the last two bits of
# `marks`. tests/query/services covers these.
_SPANS = """span_id, trace_id, parent_span_id, ts, service, name, kind, duration, status, status_message, resource_id,
    scope_name, scope_version, scope_attributes, scope_attribute_types, scope_schema_url, attributes, attribute_types,
    events, links, trace_state, adjusted_count, flags, dropped_attributes, dropped_events, dropped_links, clock_offset,
    bitAnd(marks, 63) AS first_marks, http_status"""
_RED = """service, operation, kind, entry, {}, sum(spans), sum(truncated), sum(requests), sum(errors),
    sum(duration_sum), min(duration_min), max(duration_max), sumMap(buckets), min(first_seen), max(last_seen),
    sumMap(client_errors)"""
_OF_TENANT = "WHERE tenant = {tenant:String}"
_RED_PERIODS = {"red_1m": "minute", "red_1h": "hour", "red_1d": "day"}
_QUERIES = {
    "spans_v2": f"SELECT {_SPANS} FROM spans_v2 {_OF_TENANT}",
    "trace_index": f"""
        SELECT * EXCEPT (tenant, uses) REPLACE (arraySort(services::Array(String)) AS services)
        FROM trace_index FINAL {_OF_TENANT}""",
    **{
        table: f"SELECT {_RED.format(period)} FROM {table} {_OF_TENANT} GROUP BY ALL"
        for table, period in _RED_PERIODS.items()
    },
    "attribute_keys": f"SELECT * EXCEPT tenant FROM attribute_keys FINAL {_OF_TENANT}",
    "long_spans": f"SELECT * EXCEPT (tenant, stored) FROM long_spans FINAL {_OF_TENANT}",
    "rejects": f"SELECT * EXCEPT tenant FROM rejects {_OF_TENANT}",
    "resources": f"SELECT * EXCEPT tenant FROM resources FINAL {_OF_TENANT}",
}


def without_copies(body):
    """Return a request without equal copies of spans. The module stores them once, but the records would have all."""
    message, seen = ExportTraceServiceRequest.FromString(body), set()
    for scope in (scope for resource in message.resource_spans for scope in resource.scope_spans):
        for index in reversed(range(len(scope.spans))):
            content = scope.spans[index].SerializeToString(), scope.scope.name
            if content in seen:
                del scope.spans[index]
            seen.add(content)
    return message.SerializeToString()


def assert_stored_as_recorded(store, directory, name, bodies, item_tables=("spans_v2",)):
    """Store requests as one segment, and compare its rows with a record. Return their number in each table."""
    tenant = secrets.token_hex(8)
    frames = (encode_frame(tenant, NOW + number * 10**6, body) for number, body in enumerate(bodies))
    (directory / tenant).write_bytes(b"".join(frames))
    store.insert_segment(directory / tenant, tenant)
    tables = read_tables(store, tenant)
    assert_recorded(name, tables, item_tables)
    return {table: len(rows) for table, rows in tables.items()}


def read_tables(store, tenant):
    tables = {table: read_rows(store, query, tenant) for table, query in _QUERIES.items()}
    for row in (row for table in _RED_PERIODS for row in tables[table]):
        # The last digits depend on the order of the additions.
        row["sum(duration_sum)"] = f"{float(row['sum(duration_sum)']):.12g}"
    return tables | {"call_spans": _read_call_spans(store, tenant)}


def _read_call_spans(store, tenant):
    """Return the rows that matching reads, one for each role of a span."""

    async def read(sql, parameters):
        return await store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    names = Names("")
    reader = SpanReader(read, Part(range(0, 2**32 - 120, 60)), names, lookback=0)
    with ThreadPoolExecutor() as executor:  # asynchronous tests have an event loop in this thread
        spans = executor.submit(anyio.run, reader.spans).result()
    columns = {field.name: getattr(spans, field.name).tolist() for field in fields(spans)}
    # The records have no arrival and no traits, and say neither the broker of a queue, nor that a database is local.
    del columns["arrival"], columns["traits"]
    texts = list(names)
    columns |= {name: [texts[index] for index in columns[name]] for name in ("service", "peer")}
    columns["peer"] = [peer.partition(BROKER_MARK)[0].removesuffix("@") for peer in columns["peer"]]
    return [dict(zip(columns, map(repr, row), strict=True)) for row in zip(*columns.values(), strict=True)]
