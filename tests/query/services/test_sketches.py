import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from spanhouse_calls.sketches import ZERO_BUCKET, Sketches
from spanhouse_query.services.percentiles import SKETCH_FUNCTIONS, STANDARD_QUANTILES, sketch_percentiles_sql

from tests.support.effort import examples

KEYS = st.sampled_from([ZERO_BUCKET, -1]) | st.integers(0, 2015)
WHOLE = st.integers(1, 1000).map(float)
WEIGHTS = WHOLE | st.floats(1, 1e6, allow_nan=False)
_SQL = sketch_percentiles_sql(
    STANDARD_QUANTILES, buckets="buckets", n="arraySum(mapValues(buckets))", smallest="1", largest="9e18"
)
PERCENTILES = f"""
WITH {SKETCH_FUNCTIONS}, mapSort(mapFromArrays({{keys:Array(Int16)}}, {{weights:Array(Float64)}})) AS buckets
SELECT {_SQL} AS percentiles
"""


def build(rows):
    """Build sketches from rows of n, smallest, largest and buckets."""
    n, smallest, largest, histograms = zip(*rows, strict=True) if rows else ((),) * 4
    return Sketches(
        np.array(n, np.int64),
        np.array(smallest, np.uint64),
        np.array(largest, np.uint64),
        np.repeat(np.arange(len(rows)), [len(histogram) for histogram in histograms]).astype(np.int64),
        np.array([bucket for histogram in histograms for bucket in histogram], np.int16),
        np.array([weight for histogram in histograms for weight in histogram.values()], np.float64),
    )


@pytest.mark.slow
@settings(max_examples=examples(40), deadline=None)
@given(st.lists(st.dictionaries(KEYS, WEIGHTS, min_size=1, max_size=300), min_size=1, max_size=4))
def test_percentiles_equal_those_of_clickhouse(service, histograms):
    sketches = build([(1, 1, 9 * 10**18, histogram) for histogram in histograms])

    assert sketches.weights().tolist() == pytest.approx([sum(histogram.values()) for histogram in histograms])
    for histogram, percentiles in zip(histograms, sketches.quantiles(STANDARD_QUANTILES).tolist(), strict=True):
        (row,) = service.store.rows(PERCENTILES, {"keys": list(histogram), "weights": list(histogram.values())})
        assert percentiles == pytest.approx(row["percentiles"], rel=1e-9, abs=1)


@pytest.mark.slow
@given(st.lists(st.dictionaries(KEYS, WHOLE, max_size=300), min_size=1, max_size=6), st.integers(0, 6))
def test_merged_sketches_equal_sketch_of_all_values(histograms, split):
    rows = [
        (len(histogram), min(histogram, default=0) + 40_000, max(histogram, default=0) + 40_000, histogram)
        for histogram in histograms
    ]
    parts = Sketches.concatenate([build(rows[:split]), build(rows[split:])])
    merged = parts.merge(np.zeros(len(rows), np.int64), 1)

    assert merged.n.tolist() == [sum(map(len, histograms))]
    assert merged.largest.tolist() == [max(row[2] for row in rows)]
    assert merged.weights().tolist() == pytest.approx([sum(sum(histogram.values()) for histogram in histograms)])
    if any(histograms):
        assert merged.smallest.tolist() == [min(row[1] for row in rows if row[0])]
    whole = {}
    for histogram in histograms:
        for key, weight in histogram.items():
            whole[key] = whole.get(key, 0.0) + weight
    smallest = min([row[1] for row in rows if row[0]], default=0)
    alone = build([(sum(map(len, histograms)), smallest, max(row[2] for row in rows), whole)])
    assert merged.quantiles(STANDARD_QUANTILES) == pytest.approx(alone.quantiles(STANDARD_QUANTILES), rel=1e-9, abs=1)


def test_empty_sketches_have_no_quantiles():
    assert build([]).quantiles(STANDARD_QUANTILES).shape == (0, len(STANDARD_QUANTILES))
