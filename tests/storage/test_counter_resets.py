from itertools import product

import numpy as np
import pytest
from spanhouse_storage.semantics.counter_resets import (
    CounterPoint,
    has_new_start,
    has_new_start_sql,
    is_reset,
    is_reset_sql,
)

EARLIER, LATER = 10, 20
START_TIMES = (0, 5, EARLIER, 15, LATER)
CASES = list(product(START_TIMES, START_TIMES, (1.0, 2.0), (1.0, 2.0)))


@pytest.mark.slow
def test_sql_and_numpy_agree_on_every_combination(empty_store):
    start, previous_start, value, previous_value = (np.array(column) for column in zip(*CASES, strict=True))
    points = CounterPoint(np.full(len(CASES), LATER), start, value)
    previous = CounterPoint(np.full(len(CASES), EARLIER), previous_start, previous_value)
    point = CounterPoint("p.1", "p.2", "p.3")
    before = CounterPoint("q.1", "q.2", "q.3")
    cases = ", ".join(
        f"(({LATER}, {start}, {value}), ({EARLIER}, {previous_start}, {previous_value}))"
        for start, previous_start, value, previous_value in CASES
    )

    rows = empty_store.rows(f"""
        SELECT
            {has_new_start_sql(point, before)} AS has_new_start,
            {is_reset_sql(point, before)} AS is_reset,
            {is_reset_sql(point, before, is_monotonic="false")} AS is_reset_of_non_monotonic_sum
        FROM (SELECT arrayJoin([{cases}]) AS pair, pair.1 AS p, pair.2 AS q)
    """)

    assert [bool(row["has_new_start"]) for row in rows] == has_new_start(points, previous).tolist()
    assert [bool(row["is_reset"]) for row in rows] == is_reset(points, previous).tolist()
    assert [row["is_reset_of_non_monotonic_sum"] for row in rows] == [row["has_new_start"] for row in rows]


def test_unknown_start_time_is_no_reset():
    point = CounterPoint(np.array([LATER]), np.array([LATER]), np.array([5.0]))
    previous = CounterPoint(np.array([EARLIER]), np.array([0]), np.array([4.0]))

    assert not is_reset(point, previous).any()
