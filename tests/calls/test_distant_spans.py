"""The search for distant spans costs little for ordinary spans, and is limited for imports."""

import time

import anyio
import numpy as np
import pytest
from spanhouse_calls import Matching
from spanhouse_calls.distant_spans import MAX_DISPLACED_SPANS, smallest_minutes
from spanhouse_calls.regions import Region
from spanhouse_calls.statements import MINUTE as MINUTE_SQL

from tests.support.distant_calls import DAY, HOST, HOUR, MINUTE
from tests.support.spans import CLIENT, SECOND, SERVER, request, segment, span


@pytest.fixture(scope="module")
def embedded(open_shared_store):
    with open_shared_store() as store:
        yield store


def unmatched_spans(start, duration=SECOND):
    return [
        span(kind=CLIENT, start=start, duration=duration, attributes=HOST),
        span(kind=SERVER, parent=b"\1" * 8, start=start, duration=duration),
    ]


def statements_for(store, path, spans, time_ns):
    """Store spans for a new tenant, and return the statements that match one minute."""
    tenant, statements = path.name, []
    path.write_bytes(segment([request({"web": spans}).SerializeToString()], tenant=tenant))
    store.insert_segment(path, tenant)

    async def read(sql, parameters):
        statements.append(sql)
        return await store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    anyio.run(Matching(read=read, lookback=15, memory=1 << 20).edges, [time_ns // MINUTE * 60])
    return statements


def searches_regions(statements):
    # The usual search for parents, whose `side` is a constant, names their traces once.
    return any(
        "toStartOfMinute(s.arrived) IN" in sql or sql.count("s.trace_id IN") > ("AS side" in sql) for sql in statements
    )


@pytest.mark.slow
def test_ordinary_spans_without_counterparts_cost_one_statement(embedded, tmp_path):
    now = time.time_ns()
    statements = statements_for(embedded, tmp_path / "ordinary", unmatched_spans(now), now)
    assert sum("long_spans" in sql or "trace_index" in sql for sql in statements) == 1
    assert not searches_regions(statements)


@pytest.mark.slow
def test_long_span_that_is_alone_in_its_trace_searches_no_spans(embedded, tmp_path):
    end = time.time_ns() - SECOND
    statements = statements_for(embedded, tmp_path / "alone", unmatched_spans(end - DAY, DAY), end)
    assert not searches_regions(statements)


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "is_searched"), [(6, True), (5, False)])
def test_only_small_imports_are_searched(embedded, tmp_path, monkeypatch, limit, is_searched):
    monkeypatch.setattr("spanhouse_calls.distant_spans.MAX_IMPORTED_SPANS", limit)
    now = time.time_ns()
    spans = [item for hours in (1, 2, 3, 4) for item in unmatched_spans(now - hours * HOUR)]
    assert searches_regions(statements_for(embedded, tmp_path / f"import-{limit}", spans, now - HOUR)) == is_searched


def test_minutes_of_an_import_do_not_displace_those_of_wrong_clocks():
    half = MAX_DISPLACED_SPANS // 2
    assert smallest_minutes(np.array([60, 60, 120, 180]), np.array([half, half, 3, 1])).tolist() == [120, 180]


@pytest.mark.slow
def test_region_with_many_gaps_has_all_its_minutes(embedded):
    first = int(time.time()) // 60 * 60 - 86_400
    minutes = first + 60 * np.cumsum(np.arange(200) % 5 + 1)
    embedded.command(
        f"INSERT INTO spans_v2 (tenant, ts) SELECT 'gaps', toDateTime(arrayJoin({(minutes + 59).tolist()}), 'UTC')"
    )
    rows = embedded.rows(
        f"SELECT {MINUTE_SQL} AS minute FROM spans_v2 AS s WHERE {Region(minutes).spans}", {"tenant": "gaps"}
    )
    assert sorted(row["minute"] for row in rows) == minutes.tolist()


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_region_does_not_read_the_minutes_between_its_own(embedded):
    first = int(time.time()) // 86_400 * 86_400 - 86_400
    embedded.command(
        f"INSERT INTO spans_v2 (tenant, ts) SELECT 'dense', toDateTime({first} + intDiv(number, 10), 'UTC')"
        " FROM numbers(200000)"
    )
    region = Region(np.array([first, first + 19_800]))
    sql = f"EXPLAIN ESTIMATE SELECT span_id FROM spans_v2 AS s WHERE {region.spans}"
    (row,) = embedded.rows(sql, {"tenant": "dense"})
    assert 0 < row["rows"] < 40_000
