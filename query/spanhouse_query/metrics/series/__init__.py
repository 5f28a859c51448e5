"""Data model, range functions and aggregation for metric series, independent of where the samples come from."""

from spanhouse_query.metrics.series.labels import (
    METRIC_NAME,
    LabelKey,
    Labels,
    drop_labels,
    drop_name,
    identity,
    keep_labels,
)
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import CatalogueEntry, Metric, MetricType, Temporality
from spanhouse_query.metrics.series.selector import Matcher, Selector
from spanhouse_query.metrics.series.source import Exemplar, Grouping, RawSeries, Selection, Series, SeriesSource
from spanhouse_query.metrics.series.steps import Steps
from spanhouse_query.metrics.series.window_query import WindowQuery

__all__ = [
    "METRIC_NAME",
    "CatalogueEntry",
    "Exemplar",
    "Grouping",
    "LabelKey",
    "Labels",
    "Matcher",
    "Matrix",
    "Metric",
    "MetricType",
    "RawSeries",
    "Selection",
    "Selector",
    "Series",
    "SeriesSource",
    "Steps",
    "Temporality",
    "WindowQuery",
    "drop_labels",
    "drop_name",
    "identity",
    "keep_labels",
]
