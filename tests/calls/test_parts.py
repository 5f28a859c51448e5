"""Matching divides its work by trace id. The calls stay the same, and a part reads only its own traces."""

import random
import secrets
from collections import Counter
from dataclasses import fields

import anyio
import pytest
from spanhouse_calls import Matching
from spanhouse_calls.matching import BYTES_PER_SPAN
from spanhouse_calls.parts import ALL_IDS, ALL_TRACES, Part, TraceShare, split

from tests.support.call_graphs import call_graph, segments
from tests.support.clock import NOW, current_time
from tests.support.effort import examples
from tests.support.spans import CLIENT, CONSUMER, PRODUCER, SECOND, SERVER, link_to, request, segment, span

MINUTE = NOW // SECOND // 60 * 60 - 600
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}


@pytest.fixture(scope="module")
def embedded(open_shared_store):
    with open_shared_store() as store:
        yield store


class Tenant:
    def __init__(self, store, directory):
        self.store, self.directory, self.name = store, directory, secrets.token_hex(6)
        self.statements = []

    def insert(self, bodies):
        path = self.directory / secrets.token_hex(6)
        path.write_bytes(segment(bodies, tenant=self.name))
        self.store.insert_segment(path, path.name)

    async def read(self, sql, parameters):
        self.statements.append(sql)
        return await self.store.queries.raw(sql, {"tenant": self.name, **parameters}, output="Native")

    def match(self, minutes, max_spans=100_000, share=ALL_TRACES):
        """Return how often each call is found, with all its columns."""

        async def count_calls():
            calls = Counter()
            matching = Matching(read=self.read, lookback=15, memory=max_spans * BYTES_PER_SPAN, share=share)
            async for part in matching.calls(minutes):
                columns = {field.name: getattr(part.calls, field.name).tolist() for field in fields(part.calls)}
                for name in ("client", "server", "environment"):
                    columns[name] = [part.names[number] for number in columns[name]]
                calls.update(zip(*columns.values(), strict=True))
            return calls

        self.statements.clear()
        return anyio.run(count_calls)


@pytest.fixture
def tenant(embedded, tmp_path):
    return Tenant(embedded, tmp_path)


def sizes_of(parts, sizes):
    return [
        sum(spans for (minute, id_), spans in sizes.items() if minute in part.minutes and id_ in part.share.ids)
        for part in parts
    ]


@pytest.mark.parametrize(
    "new_id",
    [
        lambda rnd: rnd.getrandbits(128),
        lambda rnd: rnd.getrandbits(64),
        lambda rnd: (MINUTE + rnd.randrange(60)) << 96 | rnd.getrandbits(96),
    ],
    ids=["random", "64 bits", "begins with the time"],
)
def test_parts_have_equal_sizes_whatever_the_ids_look_like(new_id):
    rnd = random.Random(1)
    sizes = {(MINUTE, new_id(rnd)): 10 for _ in range(1000)}

    parts = split(Part([MINUTE]), sizes, 2500)

    assert sizes_of(parts, sizes) == [2500] * 4
    bounds = [(part.share.ids.start, part.share.ids.stop) for part in parts]
    assert [start for start, _ in bounds] + [ALL_IDS.stop] == [0] + [stop for _, stop in bounds]


def test_small_minutes_stay_together_and_only_a_giant_trace_is_sliced():
    sizes = {(0, 1): 40, (60, 1): 40, (180, 5): 10, (180, 7): 250, (180, 9): 10, (240, 1): 1}

    parts = split(Part(range(0, 300, 60)), sizes, 100)

    assert [(list(part.minutes), part.share.ids, part.slices) for part in parts] == [
        ([0, 60, 120], ALL_IDS, 1),
        ([180], range(7), 1),
        *[([180], range(7, 8), 3)] * 3,
        ([180], range(8, ALL_IDS.stop), 1),
        ([240], ALL_IDS, 1),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(examples(4)))
def test_parts_and_shards_have_the_calls_of_the_whole(tenant, seed):
    rnd = random.Random(seed)
    for bodies in segments(rnd, call_graph(rnd, traces=20, minutes=1, skew=1, at_least=15)):
        tenant.insert(bodies)
    now = current_time() // SECOND // 60 * 60
    minutes = range(now - 3600, now + 3600, 60)

    whole = tenant.match(minutes)

    assert whole.total() > 10
    assert tenant.match(minutes, max_spans=16) == whole
    assert sum((tenant.match(minutes, share=TraceShare(shard=n, shards=3)) for n in range(3)), Counter()) == whole


def send_traffic(tenant, calls, messages):
    start = MINUTE * SECOND
    clients = [span(kind=CLIENT, start=start, attributes={"server.address": "cart"}) for _ in range(calls)]
    servers = [span(kind=SERVER, parent=client, start=start) for client in clients[::2]]
    producers = [span(kind=PRODUCER, start=start, attributes=QUEUE) for _ in range(messages)]
    consumers = [link_to(span(kind=CONSUMER, start=start, attributes=QUEUE), producer) for producer in producers]
    tenant.insert([request({"web": clients + producers, "cart": servers + consumers}).SerializeToString()])


@pytest.mark.slow
@pytest.mark.parametrize(("messages", "most"), [(0, 3), (10, 9)])
def test_few_statements_read_all_traces_however_many_parts_there_are(tenant, messages, most):
    send_traffic(tenant, calls=1000, messages=messages)
    whole = tenant.match([MINUTE])

    assert tenant.match([MINUTE], max_spans=100) == whole

    is_limited = Counter("s.trace_id BETWEEN" in sql for sql in tenant.statements if "spans_v2" in sql)
    assert is_limited[True] >= 30  # two for each part of 100 spans
    assert is_limited[False] <= most


@pytest.mark.slow
def test_sample_has_whole_traces_that_represent_the_others(tenant):
    send_traffic(tenant, calls=4000, messages=2000)
    matching = Matching(read=tenant.read, lookback=1, memory=1 << 30, share=TraceShare(one_in=4))

    result = anyio.run(matching.edges, [MINUTE])

    (edges,) = result.edges
    assert (result.one_in, len(edges), edges.counts["missing"].sum()) == (4, 4, 0)
    assert edges.counts["calls"].tolist() == (4 * edges.counts["stored"]).tolist()
    assert edges.counts["calls"] == pytest.approx(2000, rel=0.25)
    # The senders of the sampled messages are in other traces, and are found too.
    assert edges.latencies["gap_ns"].weights().sum() == pytest.approx(4000, rel=0.2)


@pytest.mark.slow
@pytest.mark.not_on_cluster
def test_range_of_ids_is_read_through_the_sorting_key(embedded):
    embedded.command(
        "INSERT INTO spans_v2 (tenant, ts, trace_id)"
        " SELECT 'sorted', toDateTime({minute:UInt32}), sipHash128(number) FROM numbers(200000)",
        {"minute": MINUTE},
    )
    region = Part([MINUTE]).with_ids(1 << 126, 3 << 125).region

    (row,) = embedded.rows(
        f"EXPLAIN ESTIMATE SELECT span_id FROM spans_v2 AS s WHERE {region.spans}", {"tenant": "sorted"}
    )

    assert 200_000 / 8 <= row["rows"] <= 200_000 / 4
