from datetime import datetime

import pytest
from pydantic import ValidationError
from spanhouse_monitors.assignment.shares import CheckShares
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.definition import Defaults, Definition
from spanhouse_monitors.checks.schedule import Schedule


def instant(text):
    return int(datetime.fromisoformat(text).timestamp()) * 1000


@pytest.mark.parametrize(
    ("text", "ended", "due"),
    [
        ("30 2 * * *", "2026-01-10T02:35+01", "2026-01-11T02:30+01"),
        ("30 2 * * *", "2026-01-10T02:29:55+01", "2026-01-11T02:30+01"),  # the clock of the job is ahead
        ("@monthly", "2026-01-01T00:05+01", "2026-02-01T00:00+01"),
        # Clocks skip from 02:00 to 03:00.
        ("30 2 * * *", "2026-03-28T02:35+01", "2026-03-29T03:00+02"),
        ("30 2 * * *", "2026-03-29T03:05+02", "2026-03-30T02:30+02"),
        ("0 9 * * *", "2026-03-28T09:05+01", "2026-03-29T09:00+02"),
        ("30 * * * *", "2026-03-29T01:35+01", "2026-03-29T03:30+02"),
        ("1d", "2026-03-28T09:00+01", "2026-03-29T10:00+02"),
        # Clocks go back from 03:00 to 02:00.
        ("30 2 * * *", "2026-10-24T02:35+02", "2026-10-25T02:30+02"),
        ("30 2 * * *", "2026-10-25T02:35+02", "2026-10-26T02:30+01"),
        ("30 2 * * *", "2026-10-25T02:10+01", "2026-10-26T02:30+01"),
        ("0 9 * * *", "2026-10-24T09:05+02", "2026-10-25T09:00+01"),
        ("30 * * * *", "2026-10-25T02:35+02", "2026-10-25T02:30+01"),
    ],
)
def test_next_run_is_due_as_in_cron(text, ended, due):
    assert Schedule.define(text, "Europe/Berlin").next_due(instant(ended)) == instant(due)


@pytest.mark.parametrize(
    ("text", "ended", "due"),
    [
        ("daily", "2026-01-10T02:35+01", "2026-01-11T00:00+01"),
        ("Mon..Fri *-*-* 02:30:15 Asia/Tokyo", "2026-01-10T02:35+01", "2026-01-12T02:30:15+09"),
        ("*:0/15", "2026-01-10T02:35+01", "2026-01-10T02:45+01"),
        ("*-02~01", "2026-01-10T02:35+01", "2026-02-28T00:00+01"),
        ("02:30", "2026-03-28T02:35+01", "2026-03-30T02:30+02"),  # the hour is skipped
        ("02:30", "2026-10-25T02:35+02", "2026-10-26T02:30+01"),  # the hour is repeated
    ],
)
def test_next_run_is_due_as_in_systemd(text, ended, due):
    assert Schedule.define(text, "Europe/Berlin").next_due(instant(ended)) == instant(due)


@pytest.mark.parametrize(("text", "minutes"), [("5m", 5), ("7d", 60), ("*/10 * * * *", 10), ("0,5 3 * * *", 5)])
def test_grace_time_is_an_hour_and_at_most_the_period(text, minutes):
    assert Schedule.define(text).grace == minutes * 60_000


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"heartbeat": "nightly"}, "expected a period"),
        ({"heartbeat": "Mon 25:00"}, "bad hour"),
        ({"heartbeat": "2030-*-* 02:00"}, "certain years"),
        ({"heartbeat": "daily Europe"}, "calendar expression"),
        ({"heartbeat": "Sat 10:00 Europe/Berln"}, "unknown time zone 'Europe/Berln'"),
        ({"heartbeat": "30 2 * *"}, "five fields(?!.*day-of-week)"),
        ({"heartbeat": "daily UTC", "time_zone": "Asia/Tokyo"}, "another time zone"),
        ({"heartbeat": "1h", "alert_after_failures": 0}, "greater than or equal to 1"),
        ({"heartbeat": "0s"}, "expected a period"),
        ({"heartbeat": "@reboot"}, "five fields"),
        ({"heartbeat": "0 0 2 * * *"}, "five fields"),
        ({"heartbeat": "61 * * * *"}, "bad minute"),
        ({"heartbeat": "0 0 30 2 *"}, "bad day-of-month"),
        ({"heartbeat": "0 0 */30 2 MON#2"}, "matches no date"),
        ({"heartbeat": "@daily", "time_zone": "Europe"}, "such as Europe/Berlin"),
        ({"heartbeat": "1h", "time_zone": "UTC"}, "no effect with a period"),
        ({"heartbeat": "1h", "interval": "1m"}, "not heartbeat"),
        ({"ping": "gw.example", "grace": "1m"}, "of the type heartbeat"),
    ],
)
def test_invalid_heartbeat_is_rejected(keys, message):
    with pytest.raises(ValidationError, match=message):
        Definition.model_validate(keys)


def test_heartbeat_has_no_locations_and_no_agent():
    defaults = Defaults.model_validate({"locations": "eu", "interval": "5s", "labels": {"team": "db"}})
    check = Check.define("backup", Definition(heartbeat="1d"), defaults=defaults)
    assert (check.locations, check.interval, check.labels) == ((), 86_400_000, {"team": "db"})
    assert CheckShares({"backup": check}, [], []).documents == []
