import random

import pytest
from spanhouse_alerting.records.matchers import Matcher, matches
from spanhouse_alerting.records.silence import EXPIRED_RETENTION, Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.routing.dispatch import dispatch
from spanhouse_alerting.routing.silence_index import MatchingSilences, SilenceIndex

from tests.alerting.routing.timeline import Timeline


@pytest.mark.parametrize(
    ("matchers", "duration", "expected"),
    [("rack=new", "1h", ["new"] * 8), ("rack=3", "2h", ["3"] * 8), ("rack=3", "0s", [])],
    ids=["new", "extended", "expired"],
)
def test_change_of_a_silence_matches_no_other_silence(monkeypatch, matchers, duration, expected):
    timeline = Timeline()
    alerts = [timeline.fire("FanStopped", rack=str(rack)) for rack in range(8)]
    for rack in range(40):
        timeline.silence(f"rack={rack}", "1h")
    timeline.run("1m")
    tested, accepts = [], Matcher.accepts
    monkeypatch.setattr(Matcher, "accepts", lambda self, value: tested.append(self.value) or accepts(self, value))

    timeline.silence(matchers, duration)
    dispatch(timeline.router, timeline.state.updated(alerts), timeline.now)
    timeline.run("3h")

    assert tested == expected


@pytest.mark.slow
def test_index_agrees_with_a_scan_while_silences_change_and_time_jumps():
    draw, state = random.Random(1).randrange, TenantState()
    alerts = [MatchingSilences({"rack": str(rack)}) for rack in range(3)]
    for _ in range(2000):
        start, now, alert = draw(20), draw(30), alerts[draw(3)]
        matchers = (Matcher("rack", "=", str(draw(3))),)
        state.apply([Silence(id=str(draw(15)), matchers=matchers, starts_at=start, ends_at=start + draw(15))])
        state.remove_expired(EXPIRED_RETENTION + draw(8))
        index, silences = SilenceIndex.at(state, now), state[Silence].values()

        ids = [item.id for item in silences if item.status(now) == "active" and matches(item.matchers, alert.labels)]
        times = [at for item in silences for at in (item.starts_at, item.ends_at) if at > now]
        assert (alert.exist(index), sorted(alert.ids(index))) == (bool(ids), sorted(ids))
        assert index.unexpired == sum(now < item.ends_at for item in silences)
        assert min(index.deadlines, default=None) == min(times, default=None)
