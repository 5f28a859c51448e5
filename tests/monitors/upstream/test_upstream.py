import socket
from functools import partial

import anyio
import pytest
from opentelemetry.proto.metrics.v1.metrics_pb2 import SummaryDataPoint
from spanhouse_monitors.upstream.ledger import Ledger, Overtaken, Revision
from spanhouse_monitors.upstream.points import PointSource
from spanhouse_query.http_api.tenant_queries import TenantQueries
from spanhouse_runtime.units import unix_milliseconds

from tests.monitors.upstream.tiers import CPU, HOUR, MINUTE, START, Tier, cpu, point, report, storing_in
from tests.support.metrics import DELTA, counter, number, summary
from tests.support.spans import SERVER, segment, span
from tests.support.spans import request as trace_request

pytestmark = pytest.mark.anyio


def after(minutes):
    """Return the time at which the minute is sent that ends so many minutes after START."""
    return START + minutes * MINUTE + 10_000


async def test_sends_values_without_what_identifies_nodes(region, top, to_top, caplog):
    at = START * 1_000_000
    disks = [point("system.disk.use", 2.0, START, {"mountpoint": f"/secret{n}", "state": "used"}) for n in range(2)]
    odd = [point(CPU, value, START - n) for n, value in enumerate([None, float("inf"), -4.0, 0.0, 1.0])]
    deltas = counter("system.io", number(7, at=at), number(7, at=at), temporality=DELTA)
    level = counter("system.level", number(3, at=at), monotonic=False)
    others = summary("system.pauses", SummaryDataPoint(time_unix_nano=at, count=1)), point("shop.orders", 1.0, START)
    region.insert(report("secret-host", "eu", "a", *disks, *odd, deltas, level, *others))

    await region.start(to_top.url).step(after(0))

    assert top.totals("system.disk.use") == {"a eu used": (2, 4)}
    assert top.totals() == {"a eu": (3, -3)}
    assert (top.totals("system.io"), top.totals("system.level")) == ({"a eu": (1, 7)}, {"a eu": (1, 3)})
    for text in (b"secret", b"shop.orders", b"system.pauses"):
        assert text not in b"".join(to_top.bodies)
    assert "not sent: 'system.pauses'" in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
async def test_sending_continues_after_the_clock_is_set_back(region, top, to_top, caplog, restarts):
    upstream = region.start(to_top.url)
    await upstream.step(after(3 * 24 * 60))
    region.insert(cpu("a1", START, 2.0))

    await (region.start(to_top.url) if restarts else upstream).step(after(0))

    assert top.totals() == {"a eu": (1, 2)}
    assert "the clock was set back" in caplog.text


@pytest.mark.slow
async def test_zone_stays_in_its_region_when_late_nodes_make_it_large_enough(region, top, to_top):
    upstream = region.start(to_top.url, min_nodes=2)
    region.insert(
        cpu("a1", START), cpu("b1", START, zone="b"), cpu("b2", START, zone="b"), cpu("u", START, region="us")
    )
    await upstream.step(after(0))
    region.insert(cpu("a2", START), cpu("a1", START), cpu("a1", START + 1), cpu("a2", START + 1))
    await upstream.step(after(1))

    assert top.totals() == {"eu": (2, 1), "b eu": (2, 1), "": (1, 0.5), "a eu": (2, 1)}


@pytest.mark.slow
async def test_late_node_is_read_without_the_points_of_the_others(region, top, to_top, monkeypatch):
    async def read(*arguments, original=PointSource.read, **options):
        readings = await original(*arguments, **options)
        inputs.extend(reading.inputs for reading in readings.values())
        return readings

    inputs, upstream = [], region.start(to_top.url, min_nodes=2)
    monkeypatch.setattr(PointSource, "read", read)
    region.insert(cpu("a1", START, 1.0), cpu("a2", START, 2.0))
    await upstream.step(after(0))
    region.insert(cpu("b1", START, 4.0, zone="b"))
    await upstream.step(after(1))
    assert (inputs, top.totals()) == ([2, 1], {"a eu": (2, 3), "eu": (1, 4)})

    region.insert(cpu("b1", START, 4.0, zone="b"), cpu("a1", START - 1, 8.0), cpu("a3", START, 16.0))
    await upstream.step(after(2))
    assert (inputs, top.totals()) == ([2, 1, 1, 6], {"a eu": (4, 27), "eu": (1, 4)})


@pytest.mark.slow
async def test_refused_request_is_split_or_dropped_unless_all_are_refused(region, top, to_top, caplog):
    region.insert(cpu("a1", START), cpu("b1", START, zone="b"), cpu("c1", START, zone="c"))
    upstream = region.start(to_top.url)
    to_top.refuse = lambda body: 400
    await upstream.step(after(0))
    assert "dropping" not in caplog.text

    to_top.refuse = lambda body: 400 if b"fleet.report" in body else 413 if body.count(b"cloud.region") > 1 else None
    await upstream.step(after(0))
    assert caplog.text.count("dropping") == 1
    assert top.totals() == {f"{zone} eu": (1, 0.5) for zone in "abc"}


@pytest.mark.slow
async def test_correction_under_a_new_id_has_only_the_late_points(region, top, to_top):
    region.insert(cpu("a1", START, 1.0))
    await region.start(to_top.url, sender="three members").step(after(0))
    region.insert(cpu("a2", START, 2.0))
    await region.start(to_top.url, sender="four members").step(after(1))

    assert top.totals() == {"a eu": (2, 3)}


@pytest.mark.slow
async def test_new_leader_sends_the_same_bytes_to_the_first_collector_that_accepts(region, top, to_top, caplog):
    region.insert(cpu("a1", START))
    with socket.socket() as not_listening, storing_in(top) as failing:
        not_listening.bind(("127.0.0.1", 0))
        collectors = f"http://127.0.0.1:{not_listening.getsockname()[1]}", failing.url
        failing.status = 503
        await region.start(*collectors).step(after(0))
        assert "they wait in the store" in caplog.text

        await region.start(*collectors, to_top.url).step(after(0))
        await region.start(to_top.url).step(after(0))

    assert failing.bodies == [to_top.bodies[0]] * 2
    assert len(to_top.bodies) == 2
    assert top.totals() == {"a eu": (1, 0.5)}


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["store", pytest.param("server_store", marks=pytest.mark.slow)])
async def test_only_one_of_two_leaders_stores_the_next_batch(engine, region, request):
    ledger = Ledger(request.getfixturevalue(engine).queries, region.tenant)
    first, second = await ledger.read_head(), await ledger.read_head()
    await ledger.append(first, [Revision("points", START, 0, 1, {}, b"\xfffirst")])

    with pytest.raises(Overtaken):
        await ledger.append(second, [Revision("points", START, 0, 2, {}, b"second")])

    assert await ledger.read_body(1) == b"\xfffirst"


@pytest.mark.slow
async def test_each_member_sends_and_corrects_only_the_minutes_of_its_term(store, top, to_top):
    primary, members = "one", {"one": Tier(store), "two": Tier(store)}

    def epoch(name):
        return len(name) if name == primary else None

    upstreams = [tier.start(to_top.url, sender="group", epoch=partial(epoch, name)) for name, tier in members.items()]

    async def step(now, *requests):
        for tier, upstream in zip(members.values(), upstreams, strict=True):
            if requests:
                tier.insert(*requests)
            await upstream.step(now)

    await step(after(-1))
    await step(after(0), cpu("a1", START, 1.0))
    primary = "two"
    await step(after(0) + 5000)
    await step(after(1), cpu("a2", START, 2.0), cpu("a1", START + MINUTE, 4.0))

    assert top.totals() == {"a eu": (3, 7)}
    assert top.totals("fleet.report") == {"": (2, 2)}


@pytest.mark.slow
async def test_histograms_count_once_in_a_loop_and_stop_circulating(region, top, to_top):
    region.insert(cpu("a1", START))
    with storing_in(region) as to_region:
        upstreams = region.start(to_top.url), top.start(to_region.url)
        for minute in range(2):
            for upstream in upstreams:
                await upstream.step(after(minute))

    assert top.totals() == {"a eu": (1, 0.5)}
    assert [sum(CPU.encode() in body for body in way.bodies) for way in (to_top, to_region)] == [1, 1]


@pytest.mark.slow
async def test_sends_requests_and_errors_of_services_with_late_and_sampled_spans(region, top, to_top, tmp_path):
    def insert(name, *spans):
        (tmp_path / name).write_bytes(
            segment([trace_request({"shop": spans}).SerializeToString()], tenant=region.tenant)
        )
        region.store.insert_segment(tmp_path / name, region.tenant + name)

    handled = partial(span, kind=SERVER, start=(START - 1000) * 1_000_000)
    sampled = handled(duration=1000, error=True)
    sampled.trace_state = "ot=th:c"
    upstream = region.start(to_top.url)
    insert("early", handled(duration=10), handled(duration=20, error=True))
    await upstream.step(after(0))
    insert("late", sampled)
    await upstream.step(after(1))

    assert top.totals("service.duration") == {"shop": (6, 4030)}
    assert top.totals("service.errors") == {"shop": (5, 5)}


@pytest.mark.slow
async def test_counts_only_hours_for_which_points_have_arrived(region):
    region.insert(cpu("a1", START - 4 * HOUR), cpu("a1", START - 1))
    (row,) = region.store.rows("SELECT toUnixTimestamp64Milli(max(arrived)) + 1 AS checked FROM metric_arrivals")
    while unix_milliseconds() < row["checked"]:
        await anyio.sleep(0.001)
    region.insert(cpu("a1", START - 2 * HOUR))

    with TenantQueries(region.store, region.tenant).context(START) as context:
        counts = await PointSource(["system.*"]).count(context.reader, START - 5 * HOUR, START, row["checked"])

    assert counts == {START - 2 * HOUR: 1}
