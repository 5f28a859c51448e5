"""The data model of metric series, and computations on them."""

from spanhouse_query.metrics.series import (
    METRIC_NAME,
    CatalogueEntry,
    Grouping,
    Labels,
    Matcher,
    Matrix,
    Selection,
    Selector,
    SeriesSource,
    Steps,
    WindowQuery,
    drop_name,
    identity,
    keep_labels,
)
from spanhouse_query.metrics.series.aggregation import aggregate
from spanhouse_query.metrics.series.annotations import collect_annotations
from spanhouse_query.metrics.series.arrays import Bools, Floats, Integers
from spanhouse_query.metrics.series.labels import Identity
from spanhouse_query.metrics.series.limits import Budget
from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.range_functions import apply_range_function
from spanhouse_query.metrics.series.relabel import DuplicateLabels, merge_duplicates
from spanhouse_query.metrics.series.resource_labels import SERVICE_LABEL, named_labels, with_labels
from spanhouse_query.metrics.series.samples import STALE_NAN, Samples
from spanhouse_query.metrics.series.selector import POINT_LABELS
from spanhouse_query.metrics.trends import fit_trend
