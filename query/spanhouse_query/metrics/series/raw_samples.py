"""Division of samples by series, for PromQL range selectors that are used without a function."""

from collections.abc import Sequence

import numpy as np

from spanhouse_query.metrics.series.labels import Labels
from spanhouse_query.metrics.series.native_histograms.functions import HistogramSamples, as_matrix, drop_stale_markers
from spanhouse_query.metrics.series.samples import Samples
from spanhouse_query.metrics.series.source import RawSeries


def split_series(labels: Sequence[Labels], samples: Samples) -> list[RawSeries]:
    """Divide numeric samples by series. Staleness markers and series without samples are left out."""
    samples = samples.filter(~samples.is_stale)
    return [
        RawSeries(labels[row], samples.ts[first:last], samples.values[first:last])
        for row, (first, last) in enumerate(_row_ranges(samples))
        if first < last
    ]


def split_histogram_series(labels: Sequence[Labels], native: HistogramSamples) -> list[RawSeries]:
    """Divide native histograms by series. Staleness markers and series without histograms are left out."""
    native = drop_stale_markers(native)
    ts, histograms = native.samples.ts, native.histograms
    return [
        RawSeries(labels[row], ts[first:last], np.zeros(0), as_matrix(histograms.take(np.arange(first, last))))
        for row, (first, last) in enumerate(_row_ranges(native.samples))
        if first < last
    ]


def _row_ranges(samples: Samples) -> list[tuple[int, int]]:
    ends = np.searchsorted(samples.row, np.arange(samples.rows + 1))
    return list(zip(ends[:-1].tolist(), ends[1:].tolist(), strict=True))
