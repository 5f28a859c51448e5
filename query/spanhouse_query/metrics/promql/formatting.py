"""Numbers, label sets and native histograms in the notation of Prometheus."""

import math
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np
import orjson

from spanhouse_query.metrics.series import METRIC_NAME, Labels, identity
from spanhouse_query.metrics.series.arrays import Floats
from spanhouse_query.metrics.series.native_histograms.arithmetic import bucket_bounds
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix
from spanhouse_query.store_access.compute_budget import MAX_TEXT_BYTES, charge, charge_text
from spanhouse_query.store_access.free_memory import require_memory

# Codes of the bounds that belong to a bucket, and their notation.
_LEFT_OPEN, _RIGHT_OPEN, _CLOSED = 0, 1, 3
_BRACKETS = {_LEFT_OPEN: ("(", "]"), _RIGHT_OPEN: ("[", ")"), _CLOSED: ("[", "]")}
_OPERATIONS_PER_VALUE = 1000
"""Cost for `compute_budget` of a value in a response, mostly for the memory of its text."""
_BYTES_PER_VALUE = 100  # of its text, with the copies


def charge_values(count: int) -> None:
    """Charge the request for the values of its answer."""
    charge(count, _OPERATIONS_PER_VALUE, f"an answer of {count:,} values")
    require_memory(count * _BYTES_PER_VALUE)


def charge_labels(series: Iterable[Labels]) -> None:
    """Charge the request for the labels of a result. Series can share a long label, which each then writes out."""
    size = 0
    for labels in series:
        size += len(orjson.dumps(labels))
        if size > MAX_TEXT_BYTES:
            break
    charge_text(size, "the labels of the result")


def format_number(value: float, *, plain: bool = False) -> str:
    """Return the shortest text that reads back as the same number, or NaN, +Inf or -Inf.

    Numbers below 1e-6 and from 1e21 on have an exponent, unless `plain` is set.
    """
    if math.isfinite(value):
        text = repr(value)
        if text.endswith(".0"):
            return text[:-2]
        if "e" in text and (plain or 1e-6 <= abs(value) < 1e21):
            return np.format_float_positional(value, trim="-")
        return text
    return "NaN" if math.isnan(value) else "+Inf" if value > 0 else "-Inf"


def format_numbers(values: Floats) -> list[str]:
    """Return the text of each number in an array, as `format_number` writes it.

    The array has to be contiguous. orjson writes most numbers in the same way.
    """
    if not values.size:
        return []
    texts = orjson.dumps(values, option=orjson.OPT_SERIALIZE_NUMPY)[1:-1].decode().split(",")
    return [
        format_number(value) if "e" in text or text == "null" else text.removesuffix(".0")
        for text, value in zip(texts, values.tolist(), strict=True)
    ]


def format_labels(labels: Labels) -> str:
    """Return the labels of a series in Prometheus' notation, such as `name{a="x", b="y"}`."""
    pairs = ", ".join(f'{name}="{value}"' for name, value in identity(labels) if name != METRIC_NAME)
    return f"{labels.get(METRIC_NAME, '')}{{{pairs}}}"


def format_histograms(histograms: HistogramMatrix) -> dict[int, str]:
    """Return each native histogram as text, such as `{count:3, sum:6, (1,2]:1, (2,4]:2}`.

    The keys of the result are cell numbers in the matrix (row * steps + step).
    """
    texts = {}
    for cell, histogram in histograms_as_json(histograms).items():
        parts = [f"count:{histogram['count']}", f"sum:{histogram['sum']}"]
        for bounds_code, lower, upper, count in histogram.get("buckets", ()):
            opening, closing = _BRACKETS[bounds_code]
            parts.append(f"{opening}{lower},{upper}{closing}:{count}")
        texts[cell] = "{" + ", ".join(parts) + "}"
    return texts


def histograms_as_json(histograms: HistogramMatrix | None) -> Mapping[int, dict[str, Any]]:
    """Return each native histogram as a JSON object.

    The keys of the result are cell numbers in the matrix (row * steps + step).
    """
    if histograms is None:
        return {}
    buckets_by_cell: dict[int, list[tuple[float, list[Any]]]] = {}
    buckets = histograms.buckets
    lower, upper = bucket_bounds(buckets.index, histograms.scale.ravel()[buckets.cell])
    columns = (buckets.cell, buckets.side, lower, upper, buckets.count)
    for cell, side, low, high, count in zip(*(column.tolist() for column in columns), strict=True):
        bounds, bounds_code = ((low, high), _LEFT_OPEN) if side > 0 else ((-high, -low), _RIGHT_OPEN)
        buckets_by_cell.setdefault(cell, []).append((bounds[0], _bucket_as_json(bounds_code, bounds, count)))
    return {
        int(cell): _histogram_as_json(histograms, int(cell), buckets_by_cell.get(int(cell), ()))
        for cell in np.flatnonzero(histograms.present)
    }


def _histogram_as_json(
    histograms: HistogramMatrix, cell: int, buckets: Sequence[tuple[float, list[Any]]]
) -> dict[str, Any]:
    """Return the JSON object of one native histogram.

    cell: number of the histogram in the matrix. buckets: JSON values of the buckets with their lower bounds, by which
    they are sorted.
    """
    all_buckets = list(buckets)
    if zero_count := float(histograms.zero_count.ravel()[cell]):
        threshold = float(histograms.zero_threshold.ravel()[cell])
        all_buckets.append((-threshold, _bucket_as_json(_CLOSED, (-threshold, threshold), zero_count)))
    histogram: dict[str, Any] = {
        "count": format_number(float(histograms.count.ravel()[cell])),
        "sum": format_number(float(histograms.sum.ravel()[cell])),
    }
    if all_buckets:
        histogram["buckets"] = [bucket for _, bucket in sorted(all_buckets, key=lambda pair: pair[0])]
    return histogram


def _bucket_as_json(bounds_code: int, bounds: tuple[float, float], count: float) -> list[Any]:
    return [bounds_code, format_number(bounds[0]), format_number(bounds[1]), format_number(count)]
