"""Percentiles of buckets, and their bounds."""

import math
from math import inf

import pytest
from hypothesis import given
from hypothesis import strategies as st
from spanhouse_query.metrics.queries.histograms import Bucket, Distribution, Estimate, merge_explicit

from tests.query.metrics.queries.histograms.buckets import count_by_bucket

BUCKETS = [Bucket(-inf, 1.0, 2), Bucket(1.0, 3.0, 4), Bucket(3.0, inf, 4)]


@pytest.mark.parametrize(
    ("quantile", "estimate"),
    [
        (0.0, Estimate(0.0, None, 1.0)),
        (0.1, Estimate(0.5, None, 1.0)),
        (0.2, Estimate(1.0, None, 1.0)),
        (0.4, Estimate(2.0, 1.0, 3.0)),
        (0.6, Estimate(3.0, 1.0, 3.0)),
        (0.9, Estimate(3.0, 3.0, None)),
    ],
)
def test_observations_are_evenly_distributed_in_bucket(quantile, estimate):
    """Rank 4 of 10 is the second of four observations between 1 and 3, so it is in the middle."""
    result = Distribution(BUCKETS).quantile(quantile)
    assert result is not None
    assert (result.low, result.high) == (estimate.low, estimate.high)
    assert result.value == pytest.approx(estimate.value)


def test_smallest_and_largest_limit_outer_buckets():
    distribution = Distribution(BUCKETS, smallest=-1.0, largest=7.0)
    assert distribution.quantile(0.1) == Estimate(0.0, -1.0, 1.0)
    assert distribution.quantile(0.8) == Estimate(3.0, 3.0, 7.0)
    assert distribution.quantile(1) == Estimate(7.0, 7.0, 7.0)
    assert (distribution.minimum, distribution.maximum) == (Estimate(-1.0, -1.0, -1.0), Estimate(7.0, 7.0, 7.0))


def test_first_bucket_below_zero_has_no_start():
    assert Distribution([Bucket(-inf, -2.0, 1)]).quantile(0.5) == Estimate(-2.0, None, -2.0)


def test_geometric_buckets_are_interpolated_by_logarithm():
    positive = Distribution([Bucket(1.0, 4.0, 2)], geometric=True).quantile(0.5)
    negative = Distribution([Bucket(-4.0, -1.0, 2)], geometric=True).quantile(0.5)
    zero = Distribution([Bucket(-0.5, 0.5, 2)], geometric=True).quantile(0.75)
    values = [estimate.value if estimate else None for estimate in (positive, negative, zero)]
    assert values == pytest.approx([2, -2, 0.25])


def test_bucket_without_bounds_has_no_estimate():
    distribution = Distribution([Bucket(-inf, inf, 5)], smallest=1.0, largest=9.0)
    assert distribution.quantile(0.5) is None
    assert distribution.maximum == Estimate(9.0, 9.0, 9.0)
    assert Distribution([]).quantile(0.5) is None


def test_overlapping_buckets_are_cut_into_pieces():
    assert Distribution([Bucket(0.0, 100.0, 10), Bucket(50.0, 150.0, 10)]).quantile(0.75) == Estimate(100, 50, 150)


bounds_lists = st.lists(st.integers(-5, 20).map(float), unique=True, min_size=1, max_size=6).map(sorted)


@pytest.mark.slow
@given(
    histograms=st.lists(st.tuples(bounds_lists, st.lists(st.floats(-8, 25), min_size=1)), min_size=1, max_size=3),
    quantile=st.floats(0, 1),
    extremes=st.booleans(),
)
def test_exact_percentile_is_between_bounds(histograms, quantile, extremes):
    buckets = merge_explicit([(bounds, count_by_bucket(bounds, values)) for bounds, values in histograms])
    observations = [value for _, values in histograms for value in values]
    smallest, largest = (min(observations), max(observations)) if extremes else (-inf, inf)
    estimate = Distribution(buckets, smallest=smallest, largest=largest).quantile(quantile)
    assert estimate is not None
    rank = max(1, math.ceil(quantile * len(observations)))
    exact = sorted(observations)[rank - 1]
    assert (
        (-inf if estimate.low is None else estimate.low) <= exact <= (inf if estimate.high is None else estimate.high)
    )
    assert any(bucket.low - 1e-9 <= estimate.value <= bucket.high + 1e-9 for bucket in buckets)
    if estimate.low is not None and estimate.high is not None:
        assert estimate.low - 1e-9 <= estimate.value <= estimate.high + 1e-9
