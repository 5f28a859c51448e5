"""The table of PromQL functions by name."""

from collections.abc import Mapping

from spanhouse_query.metrics.promql.evaluator import Function
from spanhouse_query.metrics.promql.functions import calendar, elementwise, histograms, labels, range_vectors, vectors
from spanhouse_query.metrics.series.range_functions import RANGE_FUNCTIONS

FUNCTIONS: Mapping[str, Function] = {
    **{name: range_vectors.range_function for name in RANGE_FUNCTIONS if name != "instant" and name.isidentifier()},
    "predict_linear": range_vectors.predict_linear,
    "double_exponential_smoothing": range_vectors.double_exponential_smoothing,
    "absent": vectors.absent,
    "absent_over_time": vectors.absent_over_time,
    **dict.fromkeys(elementwise.UNARY, elementwise.unary),
    "round": elementwise.round_to_multiple,
    "clamp": elementwise.clamp,
    "clamp_min": elementwise.clamp_min,
    "clamp_max": elementwise.clamp_max,
    **dict.fromkeys(calendar.DATE_PARTS, calendar.date_part),
    "time": calendar.time,
    "timestamp": calendar.timestamp,
    "pi": vectors.pi,
    "scalar": vectors.scalar,
    "vector": vectors.vector,
    "sort": vectors.sort,
    "sort_desc": vectors.sort_desc,
    "label_replace": labels.label_replace,
    "label_join": labels.label_join,
    **histograms.FUNCTIONS,
}
