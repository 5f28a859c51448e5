"""Quantiles from the sketches of tiers are within the stated error."""

import random

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.metrics.series.quantile import quantile_of_sorted, quantile_of_weighted

from tests.query.metrics.ingest import feed
from tests.query.metrics.rollup import BEGIN, DAY, HOUR, roll_up
from tests.support.metrics import gauge, number
from tests.support.spans import SECOND

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("real_clock")]

TENANT = "tier-quantiles"
ERROR = 0.011
RANGES = [
    (HOUR, (HOUR, DAY, HOUR)),
    (3 * HOUR, (3 * HOUR, 1.5 * DAY, 2 * HOUR)),
    (DAY, (1.3 * DAY + 1, 1.3 * DAY + 1, 1)),
]
"""Window; first step, last step and distance of steps. All in seconds, steps after BEGIN."""


def random_values(name):
    """Return a value every two minutes, by seconds after BEGIN."""
    rng = random.Random(name)
    if name == "constant":
        return dict.fromkeys(range(120, int(1.5 * DAY), 120), 42.5)
    signs = {"both": (1, -1), "above": (1,), "below": (-1,)}[name]
    return {
        ts: rng.choice([0, *[rng.choice(signs)] * 20]) * rng.lognormvariate(1, 3)
        for ts in range(120, int(1.5 * DAY), 120)
    }


VALUES = {name: random_values(name) for name in ("both", "above", "below", "constant")}


@pytest.fixture(scope="module")
def rollup(service):
    points = [
        number(value, {"of": name}, at=(BEGIN + ts) * SECOND)
        for name, values in VALUES.items()
        for ts, value in values.items()
    ]
    feed(service, TENANT, {"web": [gauge("level", *points)]})
    roll_up(service, TENANT)


@pytest.mark.usefixtures("rollup")
@pytest.mark.parametrize("q", [0, 0.05, 0.5, 0.99, 1])
@pytest.mark.parametrize(("window", "steps"), RANGES)
def test_quantiles_are_within_stated_error(service, q, window, steps):
    first, last, step = steps
    parameters = {"query": f"quantile_over_time({q}, level[{window}s])", "step": step}
    parameters |= {"start": BEGIN + first, "end": BEGIN + last}

    answer = service.get("/prometheus/api/v1/query_range", parameters, tenant=TENANT)

    assert "within 1.1%" in answer["infos"][1]
    assert len(answer["data"]["result"]) == len(VALUES)
    for series in answer["data"]["result"]:
        name = series["metric"]["of"]
        assert len(series["values"]) == (last - first) // step + 1
        for ts, text in series["values"]:
            in_window = np.sort([value for own, value in VALUES[name].items() if ts - window < BEGIN + own <= ts])
            rank = q * (len(in_window) - 1)
            neighbour = np.abs(in_window[[int(np.floor(rank)), int(np.ceil(rank))]]).max()
            error = abs(float(text) - np.quantile(in_window, q))
            assert error <= (1e-12 if name == "constant" else ERROR * neighbour)


@pytest.mark.usefixtures("rollup")
def test_native_query_states_error(service):
    parameters = {"metric": "level", "from": BEGIN * SECOND, "to": (BEGIN + DAY) * SECOND, "group_by": "of"}
    parameters |= {"aggregation": "max", "over_time": "p90"}

    answer = service.get("/api/v1/metrics/query", parameters, tenant=TENANT)

    assert answer["meta"]["error"] == ERROR
    for group in answer["groups"]:
        exact = np.quantile([value for ts, value in VALUES[group["group"]["of"]].items() if ts <= DAY], 0.9)
        assert group["value"] == pytest.approx(exact, rel=ERROR)


@given(
    st.lists(st.dictionaries(st.floats(-1e9, 1e9), st.integers(1, 9), max_size=9), min_size=1, max_size=4),
    st.floats(-0.5, 1.5) | st.sampled_from([0, 0.5, 1]),
)
def test_weighted_quantile_equals_quantile_of_repeated_values(weights_by_cell, q):
    rows = [(cell, value, weight) for cell, own in enumerate(weights_by_cell) for value, weight in own.items()]
    cells, values, weights = (np.array(column) for column in zip(*rows, strict=True)) if rows else [np.zeros(0)] * 3
    lengths = np.array([sum(own.values()) for own in weights_by_cell])
    repeated = [value for own in weights_by_cell for value, weight in sorted(own.items()) for _ in range(weight)]

    weighted = quantile_of_weighted(values, weights.astype(np.float64), cells.astype(np.int64), len(lengths), q)

    expected = quantile_of_sorted(np.array(repeated), np.cumsum(lengths) - lengths, lengths, q)
    np.testing.assert_allclose(weighted, expected, rtol=1e-12, atol=1e-9)
