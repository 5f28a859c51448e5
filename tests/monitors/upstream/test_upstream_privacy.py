"""Noise and the withholding of small groups."""

import sys
from types import SimpleNamespace

import pytest
from spanhouse_monitors.fleet.snapshot import build_snapshot
from spanhouse_monitors.upstream.noise import NoisyTotals
from spanhouse_monitors.upstream.options import Noise
from spanhouse_monitors.upstream.rollups import Origin
from spanhouse_server.configuration.loading import load
from spanhouse_server.errors import ConfigurationError

from tests.monitors.upstream.tiers import MINUTE, START, Tier, cpu, point, report, storing_in
from tests.support.distributions import discrete_laplace, follows
from tests.support.metrics import DELTA, counter, number
from tests.support.spans import SERVER, segment, span
from tests.support.spans import request as trace_request

pytestmark = pytest.mark.anyio


def after(minutes):
    return START + minutes * MINUTE + 10_000


@pytest.mark.slow
async def test_named_metrics_leave_once_as_bounded_totals(region, top, to_top, caplog):
    at = START * 1_000_000
    sales = counter("sales", number(2, at=at), number(2, at=at), number(3, at=at - 10**9), temporality=DELTA)
    levels = [point("users", value, START - n, {"state": "secret"}) for n, value in enumerate([2.0, 6.0])]
    region.insert(
        report("a", "eu", "a", sales, *levels, counter("total", number(9, at=at))),
        report("b", "eu", "a", point("users", 1e308, START), point("users", 1e308, START - 1)),
        report("c", "eu", "a", point("users", -50.0, START), point("users", float("nan"), START - 1)),
    )
    options = {"metrics": ["*"], "noise": dict.fromkeys(["sales", "users", "total", "absent"], Noise(1e6, 10))}
    to_top.status = 503
    await region.start(to_top.url, **options).step(after(1))
    region.insert(report("late", "eu", "a", point("users", 5.0, START)))
    to_top.status = 200

    await region.start(to_top.url, **options).step(after(1))

    for metric, total in {"sales": 5, "users": 4 + 10, "total": 0, "absent": 0}.items():
        assert top.totals(f"noisy.{metric}") == {"": (1, pytest.approx(total, abs=0.01))}
        assert top.totals(metric) == {}
    first, repetition = to_top.bodies
    assert first == repetition
    assert b"secret" not in first
    assert "upstream_noise counts 'total' as 0" in caplog.text


@pytest.mark.slow
async def test_totals_have_laplace_noise():
    async def rows(*_, **__):
        return []

    totals = NoisyTotals({"users": Noise(epsilon=0.5, bound=20)})
    releases = [await totals.release(SimpleNamespace(rows=rows), Origin("", "", START)) for _ in range(5000)]

    steps = [histogram.sum / 20 * 2**20 for rollups in releases for histogram in rollups.values()]
    points = range(-(2**24), 2**24, 2**17)
    assert follows(steps, discrete_laplace(2**21), points)
    assert not follows(steps, discrete_laplace(2**19), points)


@pytest.mark.slow
async def test_exact_histograms_from_below_are_not_forwarded(store, region, top, to_top):
    middle = Tier(store)
    region.insert(report("a", "eu", "a", point("users", 1.0, START), point("rooms", 2.0, START)))
    with storing_in(middle) as to_middle:
        await region.start(to_middle.url, metrics=["*"]).step(after(0))

    await middle.start(to_top.url, noise={"users": Noise(1, 1)}).step(after(0))

    assert (top.totals("users"), top.totals("rooms")) == ({}, {"a eu": (1, 2)})


@pytest.mark.slow
async def test_group_is_sent_once_when_it_has_enough_hosts(region, top, to_top):
    upstream = region.start(to_top.url, min_nodes=3, withholds=True)
    rare = report("a0", "eu", "a", *(point("system.rare", 1.0, START - n) for n in range(5)))
    region.insert(*(cpu(f"a{n}", START, 1.0) for n in range(3)), cpu("b0", START, 2.0, zone="b"), rare)
    await upstream.step(after(0))
    assert (top.totals(), top.totals("system.rare")) == ({"a eu": (3, 3)}, {})

    region.insert(cpu("a3", START, 9.0), cpu("c0", START, 2.0, zone="c"), cpu("c1", START, 2.0, zone="c"))
    await upstream.step(after(1))

    assert top.totals() == {"a eu": (3, 3), "eu": (3, 6)}


@pytest.mark.slow
async def test_service_with_few_requests_is_withheld(region, top, to_top, tmp_path):
    spans = [span(kind=SERVER, start=(START - 1000) * 1_000_000, duration=10) for _ in range(5)]
    body = trace_request({"shop": spans[:3], "clinic": spans[3:]}).SerializeToString()
    (tmp_path / "segment").write_bytes(segment([body], tenant=region.tenant))
    region.store.insert_segment(tmp_path / "segment", region.tenant)

    await region.start(to_top.url, min_nodes=3, withholds=True).step(after(0))

    assert top.totals("service.duration") == {"shop": (3, 30)}


def test_fleet_lacks_small_groups():
    def create_node(name, region, cpu=None):
        agent = SimpleNamespace(id=name, region=region, zone="", location=region)
        return SimpleNamespace(agent=agent, status="healthy", cpu=cpu, memory=0.5, disk=None, watchers=[])

    nodes = [create_node("a", "eu", cpu=0.9), create_node("b", "eu"), create_node("c", "us")]

    rollups = build_snapshot(nodes, {}, {}, 2, withholds=True)

    counts = [(key.metric, histogram.count) for key, histogram in rollups.items()]
    assert counts == [("fleet.report", 1), ("fleet.nodes", 2), ("fleet.memory", 2)]


@pytest.mark.parametrize(
    "rules", ["a", "a=1", "a=0:1", "a=1:0", "a=1:inf", "a.*=1:1", "a=1:1,a=2:1", "system.cpu.utilization=1:1"]
)
def test_invalid_noise_is_refused(rules):
    with pytest.raises(ConfigurationError, match="METRIC=EPSILON:MAX"):
        load({"upstream_noise": rules}, environment={})


def test_noise_requires_opendp(monkeypatch):
    flags = {"upstream": "http://top:4318", "upstream_noise": "a=0.5:20, b=1:1"}
    assert load(flags, environment={}).settings.upstream_noise == (("a", 0.5, 20), ("b", 1, 1))

    monkeypatch.setitem(sys.modules, "opendp", None)
    with pytest.raises(ConfigurationError, match="requires OpenDP: pip install"):
        load(flags, environment={})
