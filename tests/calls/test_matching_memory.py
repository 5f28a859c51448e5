from contextlib import asynccontextmanager

import anyio
import pytest
from spanhouse_calls.matching import BYTES_PER_SPAN, Matching

from tests.support.clock import NOW
from tests.support.spans import CLIENT, SERVER, request, segment, span

pytestmark = pytest.mark.slow

MINUTE = NOW // 10**9 // 60 * 60 - 600


@pytest.fixture(scope="module")
def embedded(open_shared_store):
    with open_shared_store() as store:
        yield store


class RecordingReader:
    """Reads as a tenant, and records the size of the longest answer."""

    def __init__(self, store, tenant):
        self.store = store
        self.tenant = tenant
        self.longest = 0

    async def __call__(self, sql, parameters):
        answer = await self.store.queries.raw(sql, {"tenant": self.tenant, **parameters}, output="Native")
        self.longest = max(self.longest, len(answer))
        return answer


def test_only_parents_of_calls_are_read_from_long_traces(embedded, tmp_path):
    start = MINUTE * 10**9
    root = span(start=start)
    others = [span(parent=root, start=start) for _ in range(2000)]
    server_spans = span(parent=others[1000], kind=SERVER, start=start)
    path = tmp_path / "long.frames"
    path.write_bytes(
        segment([request({"web": [root, *others], "cart": [server_spans]}).SerializeToString()], tenant="long")
    )
    embedded.insert_segment(path, path.stem)
    read = RecordingReader(embedded, "long")
    result = anyio.run(Matching(read=read, lookback=15, memory=1 << 20).edges, [MINUTE])
    (edges,) = result.edges
    assert [(edges.names[edges.client[0]], edges.names[edges.server[0]])] == [("web", "cart")]
    assert read.longest < 2000


def test_only_selected_traces_are_read(embedded, tmp_path):
    start = MINUTE * 10**9
    calls = [span(kind=CLIENT, start=start) for _ in range(2000)]
    server_spans = [span(parent=call, kind=SERVER, start=start + 60 * 10**9) for call in calls]
    path = tmp_path / "some.frames"
    path.write_bytes(segment([request({"web": calls, "cart": server_spans}).SerializeToString()], tenant="some"))
    embedded.insert_segment(path, path.stem)
    read = RecordingReader(embedded, "some")
    traces = f"SELECT toFixedString(unhex('{calls[7].trace_id.hex()}'), 16)"
    minutes = [MINUTE, MINUTE + 60]
    result = anyio.run(Matching(read=read, lookback=15, memory=1 << 20, traces=traces).edges, minutes)
    assert [edges.counts["stored"].sum() for edges in result.edges] == [1]
    assert read.longest < 2000


def test_many_calls_nearby_are_searched_by_key(embedded, tmp_path):
    start = MINUTE * 10**9
    calls = [span(kind=CLIENT, start=start, attributes={"server.address": "cart"}) for _ in range(30)]
    server_spans = [span(parent=call, kind=SERVER, start=start + 60 * 10**9) for call in calls]
    path = tmp_path / "around.frames"
    path.write_bytes(segment([request({"web": calls, "cart": server_spans}).SerializeToString()], tenant="around"))
    embedded.insert_segment(path, path.stem)

    async def count_calls(max_spans):
        matching = Matching(read=RecordingReader(embedded, "around"), lookback=15, memory=max_spans * BYTES_PER_SPAN)
        return sum(int(edges.counts["stored"].sum()) for edges in (await matching.edges([MINUTE])).edges)

    assert (anyio.run(count_calls, 1000), anyio.run(count_calls, 10)) == (0, 0)


def test_only_large_ranges_wait_for_others(embedded):
    embedded.command(
        "INSERT INTO spans_v2 (tenant, ts, trace_id, service, kind, sides)"
        " SELECT 'busy', toDateTime({minute:Int64}, 'UTC'), sipHash128(number), 'web', 'server', 2 FROM numbers(1000)",
        {"minute": MINUTE},
    )
    turns = []

    @asynccontextmanager
    async def turn():
        turns.append("taken")
        yield
        turns.append("left")

    async def calls(max_spans):
        matching = Matching(
            read=RecordingReader(embedded, "busy"), lookback=15, memory=max_spans * BYTES_PER_SPAN, many=turn
        )
        return sum(int(edges.counts["stored"].sum()) for edges in (await matching.edges([MINUTE])).edges)

    assert anyio.run(calls, 1000) == 1000
    assert turns == []
    assert anyio.run(calls, 300) == 1000
    assert turns == ["taken", "left"]
