"""The schedule of a job is learned from its runs. Times are hours after the start of a Monday in UTC."""

import numpy as np
import pytest
from spanhouse_detection.compare.rare.activity import NO_ACTIVITY
from spanhouse_detection.compare.rare.schedule import Schedule

MONDAY = (4 + 7 * 2900) * 24
WEEK = 7 * 24


def learn(hours):
    """Learn from rows by hour, like those of rollups."""
    seconds = (MONDAY + np.array(hours, float)) * 3600
    _, firsts, counts = np.unique(seconds // 3600, return_index=True, return_counts=True)
    runs = np.zeros(len(firsts), NO_ACTIVITY.dtype)
    runs["first"], runs["last"], runs["requests"] = seconds[firsts], seconds[firsts + counts - 1], counts
    return Schedule.learn(runs, 4)


def find_deadline(hours):
    return learn(hours).find_deadline() / 3600 - MONDAY


def on_working_days(times, days):
    return [24 * day + time for day in range(days) if day % 7 < 5 for time in times]


OFFICE = [9 + number / 4 for number in range(32)]
HEALTHY = {
    "office hours": on_working_days(OFFICE, 16)[len(OFFICE) + 1 :],
    "office hours in California": [hour + 8 for hour in on_working_days(OFFICE, 16)],
    "office hours in Sydney": [hour - 11 for hour in on_working_days(OFFICE, 16)],
    "clocks go forward": [hour - (hour > 2 * WEEK - 24) for hour in on_working_days(OFFICE, 18)],
    "clocks go back": [hour + (hour > 2 * WEEK - 24) for hour in on_working_days(OFFICE, 18)],
    "twice on working days": on_working_days([9, 17], 30),
    "three times a day": [24 * day + time - (day > 12) for day in range(24) for time in (8, 12, 18)],
    "three days a week": [WEEK * week + 24 * day for week in range(6) for day in (0, 2, 4)],
    "working nights": on_working_days([2], 30),
    "working nights and a holiday": [hour for hour in on_working_days([2], 30) if hour != 3 * WEEK + 2],
}


@pytest.mark.parametrize("name", HEALTHY)
def test_usual_pauses_miss_no_run(name):
    hours = HEALTHY[name]
    # Nothing tells the first evening from an outage.
    pauses = [index for index in range(1, len(hours)) if hours[index] - hours[index - 1] > 1][1:]

    for index in pauses:
        assert learn(hours[:index]) is None or find_deadline(hours[:index]) > hours[index]
    assert learn(hours)


@pytest.mark.parametrize(
    ("hours", "deadline"),
    [
        (range(10), 12.1),
        (range(2, 10 * 24, 24), 11 * 24 + 4.4),
        (range(0, 5 * WEEK, WEEK), 6.1 * WEEK),
        ([24 * day + 2 + item / 60 for day in range(10) for item in range(90)], 11 * 24 + 5.9),
        (on_working_days(OFFICE, 10)[:-19], WEEK + 48 + 12.8),
        (on_working_days(OFFICE, 12), 2 * WEEK + 10.8),
        (on_working_days([2], 19), 3 * WEEK + 24 + 6.4),
        ([24 * day + time for day in range(10) for time in (9, 17)], 11 * 24 + 2.2),
        ([WEEK * week + 24 * day for week in range(4) for day in (0, 3)], 4 * WEEK + 4 * 24 + 8.4),
    ],
    ids=["hourly", "nightly", "weekly", "batch", "at noon", "on Monday", "on Tuesday", "twice a day", "twice a week"],
)
def test_job_is_missing_after_a_few_runs(hours, deadline):
    assert find_deadline(hours) == pytest.approx(deadline, abs=0.1)


def test_random_work_and_the_traffic_of_office_hours_have_no_schedule():
    random = np.random.default_rng(1)
    histories = [np.cumsum(random.exponential(mean, 300)) for mean in (0.01, 0.1, 0.5, 3, 24) for _ in range(10)]
    histories.append(on_working_days(np.sort(random.uniform(9, 17, 200)), 20))

    assert not any(map(learn, histories))
