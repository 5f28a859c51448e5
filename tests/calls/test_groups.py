"""Grouping of rows by integer columns."""

import numpy as np
import pytest
from spanhouse_calls.groups import group_rows


@pytest.mark.parametrize("count", [0, 1, 2000])
@pytest.mark.parametrize("step", [1, 60, 2**29])
def test_groups_are_numbered_in_the_order_of_their_values(count, step):
    columns = np.random.default_rng(1).integers(1, 5, (6, count)).astype(np.uint32) * step
    rows = list(zip(*columns.tolist(), strict=True))

    group, row = group_rows(*columns)

    distinct = [rows[index] for index in row]
    assert distinct == sorted(set(rows))
    assert [distinct[number] for number in group] == rows
