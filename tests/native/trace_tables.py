"""The rows that a segment of traces adds to each table, in a form that can be compared."""

import secrets
import time
from collections import Counter
from dataclasses import fields

import pytest
from spanhouse_calls.span_sources import call_spans_sql
from spanhouse_calls.spans import CallSpans
from spanhouse_collector.frame import encode_frame

_RED = "* EXCEPT tenant REPLACE (round(duration_sum / 1e3, 2) AS duration_sum)"
_SUBQUERIES = {"call_spans": call_spans_sql(["tenant", *(field.name for field in fields(CallSpans))])}
_COLUMNS = {
    "all_spans": "* EXCEPT (tenant, arrived, sides, operation, peer_type, peer)",
    "call_spans": "* EXCEPT tenant REPLACE (if(peer_type = 0, '', peer) AS peer)",
    "trace_index FINAL": "* EXCEPT tenant REPLACE (arraySort(services::Array(String)) AS services)",
    "red_1m FINAL": _RED,
    "red_1h FINAL": _RED,
    "red_1d FINAL": _RED,
    "attribute_keys FINAL": "* EXCEPT tenant",
    "rejects": "* EXCEPT tenant",
    "resources FINAL": "* EXCEPT tenant",
}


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
    for table in _COLUMNS:
        rows, other_rows = read_rows(store, table, tenant), read_rows(store, table, other_tenant)
        if rows != other_rows:
            first, second = (str(list(difference)[:2])[:3000] for difference in (rows - other_rows, other_rows - rows))
            pytest.fail(f"{table} differs:\nonly in the first: {first}\nonly in the second: {second}")
        counts[table.split()[0]] = rows.total()
    return counts


def read_rows(store, table, tenant):
    """Return how often each row of a tenant is in a table. Rows are texts, with escapes for all bytes."""
    sql = f"""
        SELECT hex(formatRow('TSKV', *)) AS row
        FROM (SELECT {_COLUMNS[table]} FROM {_SUBQUERIES.get(table, table)} WHERE tenant = {{tenant:String}})"""
    return Counter(
        bytes.fromhex(row["row"]) for row in store.rows(sql, {"tenant": tenant, "since": 0, "until": 2**32 - 1})
    )
