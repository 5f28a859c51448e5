import numpy as np
from hypothesis import given, settings
from hypothesis import strategies as st
from spanhouse_monitors.upstream.histogram import KEY_OFFSET, Histogram
from spanhouse_monitors.upstream.rollups import Origin, build_buckets, build_key, decode_rollups, encode_rollups


def histogram_of(values):
    histogram = Histogram()
    for value in values:
        histogram.record(value)
    return histogram


@settings(max_examples=50)
@given(*[st.lists(st.integers(-1000, 1000), min_size=1)] * 2)
def test_revisions_add_up_to_all_values(early, late):
    key, first, total = build_key("m", "s", {"state": "used"}), histogram_of(early), histogram_of(early + late)
    bodies = [encode_rollups({key: part}, Origin("own", "", 60_000)) for part in (first, total.since(first))]

    assert decode_rollups(bodies, are_forwarded=False) == {key: total}


@settings(max_examples=50)
@given(st.lists(st.just(0.0) | st.floats(1e-9, 1e12), min_size=1), st.floats(0, 1))
def test_quantiles_are_within_the_error_of_the_buckets(values, q):
    exact = np.quantile(values, q)

    assert abs(histogram_of(values).quantile(q) - exact) <= 0.011 * exact + 1e-15 * max(values)


def test_value_that_was_replaced_counts_once():
    assert histogram_of([2.0]).since(histogram_of([1.0])) is None
    delta = histogram_of([2.0, 4.0]).since(histogram_of([1.0]))
    assert (delta.count, delta.sum) == (1, 5)


def test_received_buckets_beyond_all_floats_keep_their_side_and_count():
    assert build_buckets(0, (-(2**31), [1, 2]), (2**31 - 1, [4])) == {1: 3, -2 * KEY_OFFSET: 4}
