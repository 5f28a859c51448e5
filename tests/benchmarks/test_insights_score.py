import numpy as np
import pytest

from benchmarks.bench_insights import Score, replay, score


@pytest.mark.parametrize(
    ("alarms", "points", "detected", "false_alarms"),
    [([149], -1, 0, 0), ([500, 550], 1, 1, 0), ([550], 0.84828 / 0.98661, 1, 0), ([150, 999], -1.22, 0, 2)],
)
def test_score_follows_the_standard_profile(alarms, points, detected, false_alarms):
    assert score(alarms, [range(500, 600)], 1000) == Score(pytest.approx(points, abs=1e-4), detected, false_alarms)


def test_period_counts_once_and_only_after_its_first_hour():
    values = np.ones(60 * 12)
    values[54 * 12 : 58 * 12] = 10

    assert replay(np.arange(values.size) * 300_000, values) == [55 * 12]
