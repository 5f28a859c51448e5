"""Conversion of PromQL results to the JSON of Prometheus' API."""

from collections.abc import Sequence
from operator import add
from typing import Any

import numpy as np
import orjson

from spanhouse_query.metrics.promql.formatting import charge_values, format_number, format_numbers, histograms_as_json
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.series import Matrix, RawSeries, Steps, identity
from spanhouse_query.metrics.series.annotations import add_warning
from spanhouse_query.store_access import compute_budget


def apply_limit[T](items: list[T], limit: int) -> list[T]:
    """Return the first items, with a warning if there are more. The limit 0 stands for all."""
    if not 0 < limit < len(items):
        return items
    add_warning("results truncated due to limit")
    return items[:limit]


def instant_response(value: Value, steps: Steps) -> dict[str, Any]:
    timestamp = to_seconds(steps.start)
    if isinstance(value, String):
        return {"resultType": "string", "result": [timestamp, value.text]}
    if isinstance(value, Scalar):
        return {"resultType": "scalar", "result": [timestamp, format_number(float(value.values[0]))]}
    histograms = histograms_as_json(value.histograms)
    result: list[dict[str, Any]] = []
    for row, labels in enumerate(value.labels):
        if value.present[row, 0]:
            result.append({"metric": labels, "value": [timestamp, format_number(float(value.values[row, 0]))]})
        elif row in histograms:
            result.append({"metric": labels, "histogram": [timestamp, histograms[row]]})
    return {"resultType": "vector", "result": result}


def range_response(matrix: Matrix, steps: Steps) -> dict[str, Any]:
    """Convert the result of a PromQL range query to the JSON of Prometheus' API. Series are sorted by labels."""
    charge_values(int(np.count_nonzero(matrix.present)))
    timestamps = [to_seconds(instant) for instant in steps.instants.tolist()]
    prefixes = np.array([f'[{timestamp},"' for timestamp in timestamps], object)
    histograms = histograms_as_json(matrix.histograms)
    result = []
    for row in sorted(range(len(matrix.labels)), key=lambda row: identity(matrix.labels[row])):
        compute_budget.check_deadline()
        places = np.flatnonzero(matrix.present[row])
        series: dict[str, Any] = {"metric": matrix.labels[row]}
        if places.size:
            texts = format_numbers(matrix.values[row, places])
            pairs = map(add, prefixes[places].tolist(), texts, strict=True)
            series["values"] = orjson.Fragment("[" + '"],'.join(pairs) + '"]]')
        cells = range(row * steps.count, (row + 1) * steps.count)
        pairs_of_row = [[timestamps[step], histograms[cell]] for step, cell in enumerate(cells) if cell in histograms]
        if pairs_of_row:
            series["histograms"] = pairs_of_row
        result.append(series)
    return {"resultType": "matrix", "result": result}


def raw_response(series: Sequence[RawSeries]) -> dict[str, Any]:
    """Convert the samples of a PromQL range vector, such as `up[5m]`, to the JSON of Prometheus' API."""
    charge_values(sum(len(s.ts) for s in series))
    result = []
    for s in series:
        compute_budget.check_deadline()
        timestamps = [to_seconds(timestamp) for timestamp in s.ts.tolist()]
        if s.histograms is not None:
            histograms = histograms_as_json(s.histograms)
            pairs = [[timestamp, histograms[place]] for place, timestamp in enumerate(timestamps)]
            result.append({"metric": s.labels, "histograms": pairs})
        else:
            values = [*zip(timestamps, format_numbers(s.values), strict=True)]
            result.append({"metric": s.labels, "values": values})
    return {"resultType": "matrix", "result": result}


def to_seconds(milliseconds: int) -> int | float:
    """Convert milliseconds to seconds. The result is an integer if possible."""
    return milliseconds // 1000 if milliseconds % 1000 == 0 else milliseconds / 1000
