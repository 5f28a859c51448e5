from datetime import datetime

import pytest
from spanhouse_alerting.records.report import ReportSchedule
from spanhouse_monitors.weekly_report.week import Week
from spanhouse_runtime.units import HOUR_MS


def at(text):
    return int(datetime.fromisoformat(f"2026-{text}Z").timestamp()) * 1000


@pytest.mark.parametrize(
    ("zone", "weekday", "hour", "due", "hours"),
    [
        ("UTC", "monday", 0, "01-05T00:00", 168),
        ("Europe/Berlin", "monday", 9, "03-30T07:00", 167),
        ("Europe/Berlin", "monday", 9, "10-26T08:00", 169),
        ("Europe/Berlin", "sunday", 2, "03-29T01:00", 168),  # the hour is skipped
        ("Europe/Berlin", "sunday", 2, "10-25T00:00", 168),  # it is repeated
        ("America/Santiago", "sunday", 0, "09-06T04:00", 168),  # midnight is skipped
        ("Asia/Kathmandu", "friday", 1, "01-08T19:15", 168),
    ],
)
def test_week_becomes_due_once_at_its_local_hour(zone, weekday, hour, due, hours):
    schedule = ReportSchedule(time_zone=zone, weekday=weekday, hour=hour, updated_at=0)
    week = Week.last_due(schedule, at(due))
    assert (week.due_at, week.end - week.start) == (at(due), hours * HOUR_MS)
    assert Week.last_due(schedule, at(due) - 1).end == week.start
    assert {Week.last_due(schedule, at(due) + later * HOUR_MS) for later in range(167)} == {week}
