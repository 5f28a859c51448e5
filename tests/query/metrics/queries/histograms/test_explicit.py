"""Merged histograms count each observation in the bucket in which it was sent."""

from collections import Counter
from itertools import pairwise
from math import inf

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.metrics.queries.histograms import Bucket, merge_explicit

from tests.query.metrics.queries.histograms.buckets import count_by_bucket

bounds_lists = st.lists(st.integers(-5, 20).map(float), unique=True, max_size=6).map(sorted)
observation_lists = st.lists(st.integers(-8, 25).map(lambda number: number / 2), max_size=30)
histograms = st.lists(st.tuples(bounds_lists, observation_lists), max_size=5)


@pytest.mark.slow
@given(inputs=histograms)
def test_merge_equals_counting_all_observations(inputs):
    parts = [(bounds, count_by_bucket(bounds, observations)) for bounds, observations in inputs]
    counts = Counter(
        (low, high)
        for bounds, observations in inputs
        for value in observations
        for low, high in pairwise([-inf, *bounds, inf])
        if low < value <= high
    )
    assert merge_explicit(parts) == sorted(Bucket(low, high, count) for (low, high), count in counts.items())


@pytest.mark.slow
@given(bounds=bounds_lists, earlier=observation_lists, later=observation_lists, others=bounds_lists)
def test_earlier_observations_can_be_subtracted(bounds, earlier, later, others):
    """The bounds of a cumulative histogram change between two points. Both count from the same start."""
    after = (others, count_by_bucket(others, earlier + later))
    before = (bounds, [-count for count in count_by_bucket(bounds, earlier)])
    counts = {(bucket.low, bucket.high): bucket.count for bucket in merge_explicit([after, before])}
    assert sum(counts.values()) == len(later)
    for (low, high), count in counts.items():
        assert count == sum(low < value <= high for value in later)


def test_empty_histogram_does_not_remove_bounds():
    assert merge_explicit([([1.0], [1, 0]), ([2.0], [0, 0])]) == [Bucket(-inf, 1.0, 1)]
