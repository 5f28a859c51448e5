"""ClickHouse's time series functions give the same results as the range functions in numpy."""

import math
import random

import numpy as np
import pytest
from spanhouse_query.metrics.series import Steps
from spanhouse_query.metrics.series.range_functions import apply_range_function
from spanhouse_query.metrics.series.samples import STALE_NAN, Samples

from tests.query.metrics.ingest import feed
from tests.query.metrics.promql_queries import at, query_instant, query_range
from tests.support.metrics import gauge, number
from tests.support.spans import MILLISECOND

pytestmark = pytest.mark.slow

FUNCTIONS = [
    "rate",
    "increase",
    "irate",
    "delta",
    "idelta",
    "changes",
    "resets",
    "sum_over_time",
    "count_over_time",
    "min_over_time",
    "max_over_time",
    "last_over_time",
]
SERIES = 8
TENANT = "engine-functions"


def points(row):
    """Return pseudo-random values by milliseconds after START, None if no value was recorded."""
    rng = random.Random(row)
    values = {}
    value = 0.0
    for place in range(60):
        value = rng.choice([value + rng.randrange(9), value + rng.random(), value, rng.random() * 3])
        ts = place * 10_000 + rng.choice([0, 0, 0, 1, -1, 4_000, 5_500])
        values[ts] = rng.choice([None, math.nan, math.inf] + [value] * (20 + 200 * (row % 2)))
    return values


@pytest.fixture(scope="module")
def samples(service):
    """Store the points, and return them as samples."""
    for row in range(SERIES):
        data_points = [
            number(value, {"row": row}, at=at(0) + ts * MILLISECOND)
            for ts, value in points(row).items()
            for _ in range(1 + ts % 2)  # some are duplicates
        ]
        feed(service, TENANT, {"web": [gauge("x", *data_points, unit="")]})
    stale = float(np.array([STALE_NAN]).view(np.float64)[0])
    cells = [(row, ts, value) for row in range(SERIES) for ts, value in sorted(points(row).items())]
    return Samples(
        SERIES,
        np.array([row for row, _, _ in cells]),
        np.array([at(0) // MILLISECOND + ts for _, ts, _ in cells]),
        np.array([stale if value is None else value for _, _, value in cells]),
    )


@pytest.mark.parametrize("function", [*FUNCTIONS, "instant"])
@pytest.mark.parametrize(("window", "step"), [(60.0, 10.0), (30.0, 30.0), (95.5, 7.25), (5.0, 60.0)])
def test_range_query_equals_numpy(service, samples, function, window, step):
    steps = Steps(at(0) // MILLISECOND, at(650) // MILLISECOND, round(step * 1000))
    expression = "x" if function == "instant" else f"{function}(x[{round(window * 1000)}ms])"
    milliseconds = 300_000 if function == "instant" else round(window * 1000)

    result = query_range(service, TENANT, expression, 0, 650, step)

    values_by_row = {int(series["metric"]["row"]): series["values"] for series in result}
    expected, present = apply_range_function(function, samples, steps, milliseconds)
    for row in range(SERIES):
        columns = np.flatnonzero(present[row])
        pairs = values_by_row.get(row, [])
        assert [round(ts * 1000) for ts, _ in pairs] == steps.instants[columns].tolist()
        values = np.array([float(text) for _, text in pairs])
        np.testing.assert_allclose(values, expected[row][columns], rtol=1e-12, atol=1e-12)


@pytest.mark.parametrize("function", FUNCTIONS)
def test_instant_query_equals_numpy(service, samples, function):
    result = query_instant(service, TENANT, f"{function}(x[1m])", 300)

    values = {int(series["metric"]["row"]): float(series["value"][1]) for series in result}
    expected, present = apply_range_function(function, samples, Steps.at(at(300) // MILLISECOND), 60_000)
    assert set(values) == set(np.flatnonzero(present[:, 0]).tolist())
    for row, value in values.items():
        np.testing.assert_allclose(value, expected[row, 0], rtol=1e-12)
