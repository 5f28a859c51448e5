"""The sources of metric series: stored points, their rollups, and spans."""

from spanhouse_query.analyze.gauge import ANALYSIS_GAUGE, MetricsAndAnalyses, refuse_range
from spanhouse_query.metrics.clickhouse import StoredMetrics
from spanhouse_query.metrics.clickhouse.catalogue import NamedPart, named_parts, read_catalogue
from spanhouse_query.metrics.clickhouse.matchers import filter_values, match_groups
from spanhouse_query.metrics.clickhouse.points.evaluation import PointEvaluation
from spanhouse_query.metrics.clickhouse.points.numbers import LabeledSamples
from spanhouse_query.metrics.clickhouse.recent_series import ALL_METRICS, HAS_POINTS, points_from
from spanhouse_query.metrics.clickhouse.shared_series import set_shared_since
from spanhouse_query.metrics.clickhouse.tier_coverage import TierSlice, split_by_tier
from spanhouse_query.metrics.from_spans import SpanMetrics, metrics_of
from spanhouse_query.metrics.from_spans.connector import list_optional_labels, names_connector
from spanhouse_query.metrics.from_spans.counters import GROWTH_FUNCTIONS, RATES, windows_of
from spanhouse_query.metrics.from_spans.counts import SERVICE_LABELS, needs_only_services
from spanhouse_query.metrics.from_spans.definitions import RESERVED_NAMES, SPAN_METRICS, Signal
from spanhouse_query.metrics.from_spans.edge_labels import names_server
from spanhouse_query.metrics.from_spans.former_names import NODE_LABELS, add_current_names
from spanhouse_query.metrics.from_spans.selectors import drop_empty, select_labels
from spanhouse_query.metrics.from_spans.source import SEEN_TABLES
from spanhouse_query.metrics.from_spans.span_rows import names_span, selects_repeated
from spanhouse_query.metrics.identity.learning import read_identities
from spanhouse_query.metrics.identity.services import series_table
from spanhouse_query.metrics.identity.target_labels import AGENT_JOB
from spanhouse_query.service_map.former_names import list_renamings
