"""The rows that a segment of traces adds to each table, in a form that can be compared."""

import secrets
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields

import anyio
import pytest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from spanhouse_calls.parts import Part
from spanhouse_calls.qualified_names import BROKER_MARK
from spanhouse_calls.reading import SpanReader
from spanhouse_storage.columns import Names
from spanhouse_storage.frame import encode_frame

# Only the native module knows classes of requests and environments, so the rows of all of them are added up.
_RED = """service, operation, kind, entry, {}, sum(spans), sum(truncated), sum(requests), sum(errors),
    min(duration_min), max(duration_max), sumMap(buckets), min(first_seen), max(last_seen), sumMap(client_errors)"""
_RED_PERIODS = {"red_1m": "minute", "red_1h": "hour", "red_1d": "day"}
_COLUMNS = {
    # The views do not set the last two bits.
    "all_spans": "* EXCEPT (tenant, arrived, {native_columns}) REPLACE (bitAnd(marks, 63) AS marks)",
    "trace_index FINAL": "* EXCEPT (tenant, uses) REPLACE (arraySort(services::Array(String)) AS services)",
    **{table: _RED.format(period) for table, period in _RED_PERIODS.items()},
    "attribute_keys FINAL": "* EXCEPT tenant",
    "long_spans FINAL": "* EXCEPT (tenant, stored)",
    "rejects": "* EXCEPT tenant",
    "resources FINAL": "* EXCEPT tenant",
}


def without_copies(body):
    """Return a request without the equal copies of spans, which only the views store."""
    message, seen = ExportTraceServiceRequest.FromString(body), set()
    for scope in (scope for resource in message.resource_spans for scope in resource.scope_spans):
        for index in reversed(range(len(scope.spans))):
            content = scope.spans[index].SerializeToString(), scope.scope.name
            if content in seen:
                del scope.spans[index]
            seen.add(content)
    return message.SerializeToString()


def assert_both_ways_store_the_same(store, directory, bodies, received_at=None):
    """Store requests as native blocks and through the views, for a tenant each. Return the rows of each table."""
    received_at = received_at or time.time_ns()
    tenants = {use_views: secrets.token_hex(8) for use_views in (False, True)}
    for use_views, tenant in tenants.items():
        path = directory / tenant
        # The views only look for invalid ids in frames that announce some.
        frames = [encode_frame(tenant, received_at + n * 10**6, body, rejected=1) for n, body in enumerate(bodies)]
        path.write_bytes(b"".join(frames))
        store.insert_segment(path, tenant, use_views=use_views)
    assert not store.rows("SELECT 1 FROM spans WHERE tenant = {tenant:String}", {"tenant": tenants[False]})
    assert not store.rows("SELECT 1 FROM spans_v2 WHERE tenant = {tenant:String}", {"tenant": tenants[True]})
    return assert_same_rows(store, *tenants.values())


def assert_same_rows(store, tenant, other_tenant):
    """Compare the rows of two tenants in all tables, and return their number in each table."""
    counts = {}
    for table in (*_COLUMNS, "call_spans"):
        rows, other_rows = read_rows(store, table, tenant), read_rows(store, table, other_tenant)
        if rows != other_rows:
            first, second = (str(list(difference)[:2])[:3000] for difference in (rows - other_rows, other_rows - rows))
            pytest.fail(f"{table} differs:\nonly in the first: {first}\nonly in the second: {second}")
        counts[table.split()[0]] = rows.total()
    for table in _RED_PERIODS:
        sums, other_sums = read_duration_sums(store, table, tenant), read_duration_sums(store, table, other_tenant)
        assert sums == pytest.approx(other_sums, rel=1e-12), table
    return counts


def read_duration_sums(store, table, tenant):
    """Return the sums of durations, whose last digits depend on the order of the additions."""
    keys = f"{_RED_PERIODS[table]}, service, operation, kind, entry"
    sql = f"""
        SELECT sum(duration_sum) AS total FROM {table} WHERE tenant = {{tenant:String}}
        GROUP BY {keys} ORDER BY {keys}"""
    return [row["total"] for row in store.rows(sql, {"tenant": tenant})]


def read_rows(store, table, tenant):
    """Return how often each row of a tenant is in a table. Rows are texts, with escapes for all bytes."""
    if table == "call_spans":
        return read_call_spans(store, tenant)
    grouping = "GROUP BY ALL" if table in _RED_PERIODS else ""
    columns = _COLUMNS[table]
    if table == "all_spans":
        columns = columns.format(native_columns=list_native_columns(store))
    sql = f"""
        SELECT hex(formatRow('TSKV', *)) AS row
        FROM (SELECT {columns} FROM {table} WHERE tenant = {{tenant:String}} {grouping})"""
    return Counter(bytes.fromhex(row["row"]) for row in store.rows(sql, {"tenant": tenant}))


def list_native_columns(store):
    """Return the columns of spans that only the native module fills, separated by commas."""
    native, views = ({row["name"] for row in store.rows(f"DESCRIBE {table}")} for table in ("spans_v2", "spans"))
    return ", ".join(sorted(native - views))


def read_call_spans(store, tenant):
    """Return how often matching reads each row of a span in a role."""

    async def read(sql, parameters):
        return await store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    names = Names("")
    reader = SpanReader(read, Part(range(0, 2**32 - 120, 60)), names, lookback=0)
    with ThreadPoolExecutor() as executor:  # asynchronous tests have an event loop in this thread
        spans = executor.submit(anyio.run, reader.spans).result()
    # The views take the arrival from the clock of the database, and know no traits.
    columns = {field.name: getattr(spans, field.name).tolist() for field in fields(spans)}
    del columns["arrival"], columns["traits"]
    texts = list(names)
    columns |= {name: [texts[index] for index in columns[name]] for name in ("service", "peer")}
    # The views store neither the broker of a queue, nor that a database is local.
    columns["peer"] = [peer.partition(BROKER_MARK)[0].removesuffix("@") for peer in columns["peer"]]
    return Counter(zip(*columns.values(), strict=True))
