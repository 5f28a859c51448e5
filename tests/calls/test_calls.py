import random
import secrets
import time
from collections import Counter
from dataclasses import fields

import anyio
import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st
from spanhouse_calls import Matching
from spanhouse_calls.calls import CONNECTIONS, DATABASE_VIEW
from spanhouse_calls.qualified_names import BROKER_MARK
from spanhouse_calls.spans import NODE_TYPES

from tests.support.call_graphs import call_graph, segments
from tests.support.effort import examples
from tests.support.reference_calls import Ends, reference
from tests.support.spans import segment


@pytest.fixture(scope="module")
def embedded(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.mark.slow
@settings(max_examples=examples(30), deadline=None, phases=[Phase.explicit, Phase.generate])  # to shrink takes minutes
@given(st.integers(0, 2**32), st.sampled_from([15, 2]))
def test_calls_equal_the_reference(embedded, tmp_path_factory, seed, lookback):
    tenant = secrets.token_hex(6)
    folder = tmp_path_factory.mktemp("segments")
    rnd = random.Random(seed)
    spans = call_graph(rnd)
    for index, bodies in enumerate(segments(rnd, spans)):
        insert(embedded, folder / f"{tenant}-{index}.frames", segment(bodies, tenant=tenant))
    now = int(time.time()) // 60 * 60
    rows = anyio.run(match_calls, embedded, tenant, lookback, range(now - 3 * 3600, now + 3600, 60))
    expected = reference(spans, lookback)
    calls = Counter()
    errors = Counter()
    samples = {name: Counter() for name in ("client_ns", "server_ns", "gap_ns")}
    named = found = 0
    for row in rows:
        named, found = named + row["names_parent"], found + row["has_parent"]
        if not row["client"]:
            continue
        ends = Ends(row["client"], row["client_type"], row["server"], row["server_type"], row["connection"])
        calls[ends] += row["is_call"]
        errors[ends] += row["is_call"] * row["error"]
        for name, counter in samples.items():
            counter[ends, row[name]] += row[name] >= 0
    assert +calls == +expected.calls
    assert +errors == +expected.errors
    assert (named, found) == (expected.named, expected.found)
    for name, counter in samples.items():
        expected_samples = Counter(
            (ends, value) for ends, values in getattr(expected, name).items() for value in values
        )
        assert +counter == expected_samples, name


async def match_calls(store, tenant, lookback, minutes):
    """Return calls as rows, with names instead of indexes."""

    async def read(sql, parameters):
        return await store.queries.raw(sql, {"tenant": tenant, **parameters}, output="Native")

    rows = []
    async for part in Matching(read=read, lookback=lookback, memory=1 << 20).calls(minutes):
        calls = part.calls[part.calls.view != DATABASE_VIEW]
        columns = {field.name: getattr(calls, field.name).tolist() for field in fields(calls)}
        for end in ("client", "server"):
            columns[end] = [part.names[number].partition(BROKER_MARK)[0] for number in columns[end]]
            columns[f"{end}_type"] = [NODE_TYPES[number] for number in columns[f"{end}_type"]]
        columns["connection"] = [CONNECTIONS[number] for number in columns["connection"]]
        rows += [dict(zip(columns, row, strict=True)) for row in zip(*columns.values(), strict=True)]
    return rows


def insert(store, path, data):
    path.write_bytes(data)
    store.insert_segment(path, path.stem)
