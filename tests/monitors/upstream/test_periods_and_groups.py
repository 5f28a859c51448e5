"""The options `upstream_interval` and `upstream_group_by`, also when they change."""

import random

import pytest
from spanhouse_monitors.upstream.grouping import expand_attributes
from spanhouse_monitors.upstream.options import Noise
from spanhouse_monitors.upstream.rollups import decode_rollups

from tests.monitors.upstream.tiers import CPU, MINUTE, START, Tier, point, storing_in
from tests.support.metrics import counter, metrics_request, number
from tests.support.spans import SERVER, segment, span
from tests.support.spans import request as trace_request

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

BY_TEAM = expand_attributes(["default", "team"])


def at(minutes):
    return START + minutes * MINUTE


def after(minutes):
    return at(minutes) + 10_000


def usage(host, minute, team="", state=""):
    """Return a gauge with the value 1, and a counter that grows by 1 a minute."""
    labels = {"state": state} if state else {}
    orders = counter("system.orders", number(minute, labels, at=at(minute) * 10**6, started=at(0) * 10**6))
    resource = {"host.name": host, "cloud.region": "eu", "team": team}
    return metrics_request({"shop": [point(CPU, 1.0, at(minute), labels), orders]}, resource=resource)


def teams(minute, **sizes):
    return [usage(f"{team}{n}", minute, team) for team, size in sizes.items() for n in range(size)]


def list_periods(recipient, metric=CPU):
    """Return the first minute, the last minute and the count of each histogram. Repeated requests count once."""
    rollups = decode_rollups(set(recipient.bodies), are_forwarded=True)
    ends = {key: -((START - key.origin.at) // MINUTE) for key in rollups if key.metric == metric}
    return sorted((end - key.origin.length // MINUTE + 1, end, rollups[key].count) for key, end in ends.items())


async def test_period_is_sent_when_it_has_ended_and_keeps_its_length_in_each_tier(store, region, top, to_top, tmp_path):
    middle = Tier(store)
    region.insert(*(usage("a", minute) for minute in range(1, 7)))
    spans = [span(kind=SERVER, start=(at(minute) - 1000) * 10**6, duration=10) for minute in (1, 5)]
    body = trace_request({"shop": spans}).SerializeToString()
    (tmp_path / "segment").write_bytes(segment([body], tenant=region.tenant))
    store.insert_segment(tmp_path / "segment", region.tenant)
    with storing_in(middle) as to_middle:
        upstream = region.start(to_middle.url, interval=5 * MINUTE)
        await upstream.step(after(4))
        assert list_periods(to_middle) == []
        await upstream.step(after(5))
        region.insert(usage("late", 2))
        await upstream.step(after(6))

    await middle.start(to_top.url, interval=15 * MINUTE).step(after(6))

    for recipient in (to_middle, to_top):
        assert list_periods(recipient) == [(1, 5, 1), (1, 5, 5)]
        assert list_periods(recipient, "service.duration") == [(1, 5, 2)]
    assert list_periods(to_middle, "fleet.report") == [(4, 4, 1), (5, 5, 1), (6, 6, 1)]
    assert top.totals("system.orders") == {"eu shop": (6, 7)}


async def test_changed_interval_continues_after_the_last_period(region, top, to_top):
    region.insert(*(usage("a", minute) for minute in range(1, 16)))
    for interval, minute in ((1, 1), (1, 2), (5, 3), (5, 8), (3, 9), (3, 12)):
        await region.start(to_top.url, interval=interval * MINUTE).step(after(minute))
    region.insert(usage("late", 2), usage("late", 3))

    await region.start(to_top.url).step(after(13))

    periods = [(1, 1, 1), (2, 2, 1), (3, 5, 3), (6, 6, 1), (7, 9, 3), (10, 12, 3), (13, 13, 1)]
    assert list_periods(to_top) == sorted([*periods, (2, 2, 1), (3, 5, 1)])


@pytest.mark.parametrize("seed", range(3))
async def test_each_point_counts_once_whatever_changes(region, top, to_top, seed):
    generator = random.Random(seed)
    await region.start(to_top.url).step(after(0))
    waiting = [(m + generator.choice([0, 0, 0, 3, 9]), m, host) for m in range(1, 16) for host in range(6)]
    for minute in (2, 4, 7, 10, 13, 16, 20, 30):
        region.insert(*(usage(f"h{n}", m, "aaabbc"[n], "xy"[n % 2]) for due, m, n in waiting if due <= minute))
        waiting = [entry for entry in waiting if entry[0] > minute]
        if minute == 2 or generator.random() < 0.7:
            attributes = generator.choice([BY_TEAM, BY_TEAM, frozenset(["team"]), expand_attributes(["default"])])
            interval = generator.choice([1, 2, 5, 15]) * MINUTE
            upstream = region.start(to_top.url, min_nodes=2, interval=interval, attributes=attributes)
        await upstream.step(after(minute))
    await upstream.step(after(45))

    assert sum(count for count, _ in top.totals().values()) == 6 * 15
    assert sum(amount for _, amount in top.totals("system.orders").values()) == 6 * 15


async def test_period_of_a_new_primary_begins_with_its_term(region, to_top):
    region.insert(*(usage("a", minute) for minute in range(1, 11)))
    upstream = region.start(to_top.url, epoch=lambda: 2, interval=5 * MINUTE)

    for minute in (2, 5, 10):
        await upstream.step(after(minute))

    assert list_periods(to_top) == [(3, 5, 3), (6, 10, 5)]


async def test_minimum_counts_different_hosts_of_a_period(region, top, to_top):
    region.insert(*(usage("alone", minute, state="x") for minute in range(1, 6)))
    region.insert(*(usage(f"h{minute}", minute, state="y") for minute in range(1, 4)))

    await region.start(to_top.url, interval=5 * MINUTE, min_nodes=3, withholds=True).step(after(5))

    assert top.totals() == {"eu y": (3, 3)}


async def test_noise_is_drawn_once_for_each_minute_whatever_the_options(region, to_top):
    for interval, minute in ((1, 1), (5, 1), (5, 2), (2, 2), (2, 3)):
        options = {"noise": {"users": Noise(1, 1)}, "interval": interval * MINUTE, "attributes": BY_TEAM}
        await region.start(to_top.url, **options).step(after(minute))

    assert list_periods(to_top, "noisy.users") == [(0, 0, 1), (1, 1, 1), (2, 2, 1)]


@pytest.mark.parametrize("withholds", [False, True])
@pytest.mark.parametrize(
    ("sizes", "expected"),
    [
        ({"a": 3, "b": 3}, {"eu a": 3, "eu b": 3}),
        ({"a": 3, "b": 2, "c": 1}, {"eu a": 3, "eu": 3}),
        ({"a": 3, "b": 3, "c": 1}, {"eu a": 3, "eu": 4}),
        ({"a": 1, "b": 1, "c": 1}, {"eu": 3}),
    ],
)
async def test_no_part_and_no_rest_has_too_few_hosts(region, top, to_top, withholds, sizes, expected):
    region.insert(*teams(1, **sizes))

    await region.start(to_top.url, min_nodes=3, withholds=withholds, attributes=BY_TEAM).step(after(1))

    for metric in (CPU, "system.orders"):
        assert {group.replace(" shop", ""): count for group, (count, _) in top.totals(metric).items()} == expected


@pytest.mark.parametrize(("min_nodes", "groups"), [(2, {"eu"}), (1, {"eu a0", "eu a1"})])
async def test_names_of_hosts_need_a_minimum_of_one(region, top, to_top, min_nodes, groups):
    region.insert(*teams(1, a=2))

    await region.start(to_top.url, min_nodes=min_nodes, attributes=frozenset(["host.name"])).step(after(1))

    assert top.totals().keys() == groups


async def test_late_hosts_do_not_move_others_out_of_the_rest(region, top, to_top):
    upstream = region.start(to_top.url, min_nodes=2, attributes=BY_TEAM)
    region.insert(*teams(1, a=2, b=1, c=1))
    await upstream.step(after(1))
    region.insert(usage("a2", 1, "a"), usage("b1", 1, "b"), usage("b2", 1, "b"))

    await upstream.step(after(2))

    assert top.totals() == {"eu a": (3, 3), "eu": (4, 4)}


@pytest.mark.parametrize(("withholds", "correction"), [(False, {"eu": (1, 1)}), (True, {})])
async def test_sent_period_is_not_sent_again_in_another_grouping(region, top, to_top, withholds, correction):
    region.insert(*(usage(f"h{n}", 1, "ab"[n // 2], "xy"[n % 2]) for n in range(4)))
    await region.start(to_top.url, min_nodes=2, withholds=withholds).step(after(1))
    region.insert(usage("late", 1, "a", "x"))

    await region.start(to_top.url, min_nodes=2, withholds=withholds, attributes=frozenset(["team"])).step(after(2))

    assert top.totals() == {"eu x": (2, 2), "eu y": (2, 2), **correction}
