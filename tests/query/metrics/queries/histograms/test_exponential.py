"""Merged histograms equal counting all observations at the lowest scale."""

import math
from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.metrics.queries.histograms import Bucket, ExponentialCounts, merge_exponential

from tests.query.metrics.queries.histograms.buckets import index_of

magnitudes = st.integers(1, 10**6).map(lambda number: number / 997)
observation_lists = st.lists(st.tuples(st.sampled_from([1, -1]), magnitudes), max_size=25)
histogram_lists = st.lists(st.tuples(st.integers(-3, 5), observation_lists, st.integers(0, 4)), max_size=5)


def counts_of(scale, observations, zeros):
    sides = {
        sign: Counter(index_of(magnitude, scale) for own, magnitude in observations if own == sign) for sign in (1, -1)
    }
    return ExponentialCounts(scale, 0.0, zeros, sides[1], sides[-1])


@pytest.mark.slow
@given(inputs=histogram_lists)
def test_merge_equals_counting_all_observations_at_lowest_scale(inputs):
    buckets = merge_exponential(counts_of(*histogram) for histogram in inputs)
    scales = [scale for scale, observations, zeros in inputs if observations or zeros]
    if not scales:
        assert buckets == []
        return
    scale = min(scales)
    all_observations = [value for _, observations, _ in inputs for value in observations]
    expected = Counter((sign, index_of(magnitude, scale)) for sign, magnitude in all_observations)
    counts = Counter()
    for bucket in buckets:
        if bucket.high == bucket.low == 0:
            assert bucket.count == sum(zeros for *_, zeros in inputs)
            continue
        sign = 1 if bucket.high > 0 else -1
        top = max(abs(bucket.low), abs(bucket.high))
        counts[sign, round(math.log2(top) * 2.0**scale) - 1] += bucket.count
    assert counts == expected
    assert [bucket.low for bucket in buckets] == sorted(bucket.low for bucket in buckets)


def test_example_of_data_model():
    """Bucket 4 at scale 3 begins at 1.41421. At scales 2, 1 and 0 it is in the buckets 2, 1 and 0."""
    four = ExponentialCounts(3, 0.0, 0, {4: 1}, {})
    for scale, low in ((2, 2 ** (2 / 4)), (1, 2 ** (1 / 2)), (0, 1.0)):
        lower = ExponentialCounts(scale, 0.0, 0, {40: 1}, {})
        first, _ = merge_exponential([four, lower])
        assert first.low == pytest.approx(low)
        assert first.count == 1


@pytest.mark.slow
@given(earlier=observation_lists, later=observation_lists, scales=st.tuples(st.integers(-2, 4), st.integers(-2, 4)))
def test_earlier_observations_can_be_subtracted(earlier, later, scales):
    """The scale of a cumulative histogram changes between two points."""
    after = counts_of(scales[0], earlier + later, 3)
    earlier_counts = counts_of(scales[1], earlier, 1)
    before = ExponentialCounts(
        earlier_counts.scale,
        0.0,
        -1,
        {index: -count for index, count in earlier_counts.positive.items()},
        {index: -count for index, count in earlier_counts.negative.items()},
    )
    buckets = merge_exponential([after, before])
    assert sum(bucket.count for bucket in buckets) == len(later) + 2
    for bucket in buckets:
        inside = sum(
            bucket.low * (1 - 1e-12) < sign * magnitude <= bucket.high * (1 + 1e-12) for sign, magnitude in later
        )
        if bucket.low > 0 and bucket.count:
            assert bucket.count == inside


def test_wider_zero_bucket_includes_covered_buckets():
    """With threshold 3, the zero bucket covers (0.5, 1] and (1, 2], and cuts (2, 4], which belongs to it too."""
    fine = ExponentialCounts(0, 0.0, 1, {-1: 2, 0: 3, 1: 4, 2: 5}, {1: 6, 3: 7})
    coarse = ExponentialCounts(0, 3.0, 10, {}, {})
    assert merge_exponential([fine, coarse]) == [
        Bucket(-16.0, -8.0, 7),
        Bucket(-4.0, 4.0, 1 + 10 + 2 + 3 + 4 + 6),
        Bucket(4.0, 8.0, 5),
    ]


def test_bounds_are_limited_to_largest_float():
    (bucket,) = merge_exponential([ExponentialCounts(0, 0.0, 0, {1023: 1}, {})])
    assert (bucket.low, bucket.high) == (2.0**1023, 1.7976931348623157e308)
