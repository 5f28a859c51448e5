import pytest
from spanhouse_alerting.evaluation.replay import replay

from tests.alerting.evaluation.scenario import at, group, minute_of, series

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

HOT = {"record": "room:hot", "expr": "celsius > 30"}
ALERT = {"alert": "Hot", "expr": "room:hot > 0"}
ENDS = {"cooled": (2, "recovered"), "unplugged": (7, "no data")}


@pytest.fixture
async def rooms(scenario):
    await scenario.store(
        series("celsius", "35 35 20 20 20 20 20 20", room="cooled"), series("celsius", "35 35 stale", room="unplugged")
    )
    return scenario


def ends(alerts):
    return {alert.labels["room"]: (minute_of(alert.resolved_at), alert.resolution) for alert in alerts}


async def replayed(scenario, *rules, **groups):
    result = await replay(scenario.queries, group(*rules), at(0), at(7), at(7), scenario.options, **groups)
    assert not any(rule.error for rule in result.rules)
    return ends(result.alerts)


@pytest.mark.parametrize(
    "rules",
    [
        [HOT, ALERT],
        [HOT | {"record": "raw"}, HOT | {"expr": "max by (room) (raw)"}, ALERT],
        [HOT | {"expr": "celsius unless celsius <= 30"}, ALERT],
        [HOT | {"expr": "celsius > 30 or room:hot > 99"}, ALERT],
        [HOT, HOT | {"expr": "vector(0) > 1", "labels": {"room": "attic"}}, ALERT],
        [
            HOT,
            *(
                {"alert": "Hot", "expr": f'sum(room:hot{{room="{room}"}}) > 0', "labels": {"room": room}}
                for room in ENDS
            ),
        ],
    ],
    ids=["comparison", "chain", "unless", "cycle", "namesake", "selector"],
)
async def test_recorded_series_is_missing_only_without_the_input_of_its_rule(rooms, rules):
    assert await replayed(rooms, *rules) == ENDS


async def test_rule_of_another_group_counts_live_and_in_replays(rooms):
    records = group(HOT, name="records", interval="2m")
    assert await replayed(rooms, ALERT, other_groups=[records]) == ENDS
    rooms.groups = {"shop": group(ALERT), "records": records}
    await rooms.evaluate(0, 2)
    rooms.restart()
    await rooms.evaluate(3, 7)
    assert ends(rooms.alerts("Hot")) == await replayed(rooms, ALERT, groups_in_use=rooms.groups.values()) == ENDS


async def test_alert_of_an_edited_rule_follows_the_recording_rule(rooms):
    rooms.groups = {"shop": group(HOT, ALERT)}
    await rooms.evaluate(1)
    rooms.groups = {"shop": group(HOT, ALERT | {"expr": '{__name__=~"room:.+"} > 1'})}
    await rooms.evaluate(2, 7)
    assert ends(rooms.alerts("Hot")) == ENDS


async def test_series_recorded_from_alerts_ends_with_them(rooms):
    record = HOT | {"expr": 'count by (room) (ALERTS{alertname="Warm"})'}
    warm = group({"alert": "Warm", "expr": "celsius > 30"}, name="sensors")
    assert await replayed(rooms, record, ALERT, groups_in_use=[warm]) == ENDS | {"unplugged": (7, "recovered")}


async def test_series_of_a_failing_rule_is_missing(rooms):
    await rooms.store(series("kelvin", "_ _ 300 300 300 300 300 300", room="cooled"))
    rooms.groups = {"shop": group(HOT | {"expr": '{__name__=~"celsius|kelvin"}'}, ALERT)}
    await rooms.evaluate(1, 7)
    assert ends(rooms.alerts("Hot"))["cooled"] == (None, None)
