"""Queries read `spans_v2`, whose lag ClickHouse knows, unless `spans` has rows too."""

import pytest
from spanhouse_storage import span_source

from tests.support.spans import request, segment, span

pytestmark = pytest.mark.anyio


def insert(store, directory, name, *, use_views):
    (directory / name).write_bytes(segment([request({name: [span()]}).SerializeToString()]))
    store.insert_segment(directory / name, name, use_views=use_views)


async def services(store, tenant="default"):
    result = await store.queries.rows("SELECT service FROM all_spans ORDER BY service", tenant=tenant)
    return [row["service"] for row in result.rows]


@pytest.mark.slow
async def test_merge_table_is_only_read_if_it_is_needed(store, tmp_path):
    async def table():
        plan = (await store.queries.rows("EXPLAIN SYNTAX SELECT service FROM all_spans")).rows
        return plan[-1]["explain"].split()[-1]

    insert(store, tmp_path, "native", use_views=False)
    assert (await table(), await services(store), await services(store, "other")) == ("spans_v2", ["native"], [])

    insert(store, tmp_path, "views", use_views=True)
    assert (await table(), await services(store)) == ("all_spans", ["native", "views"])


@pytest.mark.slow
async def test_spans_of_the_views_of_another_process_are_found(store, shards, tmp_path, monkeypatch):
    monkeypatch.setattr(span_source, "_CHECK_SECONDS", 0)
    assert await services(store) == []
    with shards.open() as other:
        insert(other, tmp_path, "views", use_views=True)
    assert await services(store) == ["views"]
