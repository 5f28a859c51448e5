"""Snapshots of generated SQL. Set UPDATE_SNAPSHOTS=1 to rewrite them, and review the difference."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from spanhouse_calls.rollup_tables import HOURS, MINUTES
from spanhouse_query.compat.jaeger.catalogue import OPERATIONS_SQL, SERVICES_SQL
from spanhouse_query.compat.jaeger.search import counts_sql
from spanhouse_query.compat.tempo.search import spansets_sql
from spanhouse_query.compat.tempo.span_comparison import comparison_sql
from spanhouse_query.compat.tempo.span_metrics import metric_sql
from spanhouse_query.databases.statement_query import statements_sql
from spanhouse_query.errors.details import ERROR_SQL
from spanhouse_query.errors.exceptions import exceptions_sql
from spanhouse_query.errors.first_errors import FIRST_ERRORS_SQL, HOURS_SQL
from spanhouse_query.errors.groups import ERRORS_SQL
from spanhouse_query.errors.logged_exceptions import logged_exceptions_sql
from spanhouse_query.errors.states import UNMUTED_SQL
from spanhouse_query.filters import LOG, parse, parse_search
from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.compile import StoredAttributes, compile_filter
from spanhouse_query.filters.log_filter import LOGS_IN_RANGE
from spanhouse_query.filters.span_filter import IS_ENTRY_SPAN, SpanFilter
from spanhouse_query.filters.traceql import parse as parse_traceql
from spanhouse_query.filters.traceql.queries import Metric
from spanhouse_query.filters.values import Bindings, value_of
from spanhouse_query.logs.counts import counts_sql as log_counts_sql
from spanhouse_query.logs.records import records_sql
from spanhouse_query.service_map.edge_operations import edge_operations_sql
from spanhouse_query.service_map.edge_series import ONE_EDGE
from spanhouse_query.service_map.edges import ALL_MEASURES, WHOLE_RANGE
from spanhouse_query.service_map.late_spans import LATE_SPANS_SQL
from spanhouse_query.service_map.nodes import requests_sql, span_count_sql
from spanhouse_query.service_map.peer_services import ADDRESSES_SQL, NAMESPACES_SQL
from spanhouse_query.service_map.resource_rollup import RolledMinute, RolledMinutes
from spanhouse_query.service_map.rollup import PROGRESS_SQL, EdgeQuery, versions_sql
from spanhouse_query.service_map.selection import Selection, selected_services_sql
from spanhouse_query.service_map.topology.peers import peers_sql
from spanhouse_query.service_map.versions import ARRIVED_SQL, SENT_SQL
from spanhouse_query.services.heatmap import HeatmapParameters, exemplars_sql, filtered_sql, heatmap_sql
from spanhouse_query.services.latency import LatencyParameters, exact_sql, sketch_sql
from spanhouse_query.services.listing import history_sql
from spanhouse_query.services.minutes import MINUTES_SQL, VERSIONS_SQL
from spanhouse_query.services.ownership import OWNERSHIP_SQL, Environment
from spanhouse_query.services.releases import FIRST_SPANS_SQL, SENDERS_SQL
from spanhouse_query.services.rollups import select_red_source
from spanhouse_query.services.totals import all_services, operations_of, totals_sql
from spanhouse_query.services.versions import versions_sql as service_versions_sql
from spanhouse_query.store_access.tiers import HOUR_TIER, TIERS, TierRange, conditions_by_tier
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange
from spanhouse_query.traces.analysis.calls import calls_sql
from spanhouse_query.traces.analysis.selection import sizes_sql, values_sql
from spanhouse_query.traces.analysis.tree import TREE_SQL
from spanhouse_query.traces.attribute_sample import values_sql as attribute_values_sql
from spanhouse_query.traces.attributes import names_sql
from spanhouse_query.traces.entries import entries_sql
from spanhouse_query.traces.extent import EXTENTS_SQL, ID_PREFIX_SQL, TRACE_ID_IN, TraceExtent
from spanhouse_query.traces.matches import matches_sql
from spanhouse_query.traces.recent_traces import latest_sql
from spanhouse_query.traces.span_ranges import IN_RANGE, NEXT_PAGE_SQL, RANGES_SQL
from spanhouse_query.traces.stored_spans import spans_sql
from spanhouse_query.traces.summaries import page_sql, summaries_sql
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MINUTE_NS
from spanhouse_storage import Retention

SNAPSHOTS = Path(__file__).parent / "snapshots"
FILTER = (
    'service = "cart" and not (http.route =~ "^/a" or n > 5 or n in (1, "x")) and resource."host.name" = "h" '
    "and status in (error, ok) and duration >= 1ms and deployment exists"
)


def latency(**parameters):
    return LatencyParameters.model_validate(parameters, context={"now": 10**18})


STORED = StoredAttributes({"deployment"})
LOG_FILTER = compile_filter(
    parse_search("severity >= warn and 4711 timeout", LOG), StoredAttributes(has_lists=False), LOG
).sql
FILTERED = SpanFilter(compile_filter(parse(FILTER), STORED).sql, {})
FILTERED_ENTRIES = SpanFilter(f"{FILTERED.sql} AND {IS_ENTRY_SPAN}", FILTERED.parameters)
GROUPED = Selection(TimeRange(0, 10**18), "service.namespace", None)
OF_TRACES = Selection(TimeRange(0, 10**18), None, FILTERED)
RED_SOURCE = select_red_source(TimeRange(DAY_NS - MINUTE_NS, 2 * DAY_NS + HOUR_NS), Retention(), 3 * DAY_NS)
RED = RED_SOURCE.sql
HOUR_CONDITION = conditions_by_tier([TierRange(HOUR_TIER, TimeRange(DAY_NS, 2 * DAY_NS))])[HOUR_TIER].sql
RELATED = parse_traceql(
    '{ kind = server } >> { .deployment = "x" } < { event.n > 1 && traceDuration > 1s && span:childCount > 2 }'
    " ~ { status = error } | by(resource.zone) | avg(duration) > 1ms"
)
STATEMENTS = {
    "jaeger_operations": OPERATIONS_SQL,
    "jaeger_services": SERVICES_SQL,
    "jaeger_summaries": counts_sql(TraceExtent({"01" * 16: 1}, 0, 1)),
    "filter_related": compile_filter(RELATED.spans, STORED).sql,
    "traceql_spansets": spansets_sql(FILTERED, [value_of(Attribute("resource", "zone"), Bindings())], ["name"], 3),
    "traceql_rate": metric_sql(Metric("rate", by=(Field("kind"),)), FILTERED, Bindings()),
    "traceql_quantiles": metric_sql(Metric("quantile_over_time", Field("duration"), (0.5,)), FILTERED, Bindings()),
    "traceql_compare": comparison_sql(FILTERED, compile_filter(RELATED.spans, STORED, prefix="s"), 10),
    "service_map_published": "".join(map(versions_sql, TIERS)),
    "services": totals_sql(all_services(), RED),
    "services_history": history_sql(all_services(), RED),
    "services_ownership": OWNERSHIP_SQL,
    "services_of_environment": Environment("staging", ["web"], ["cart"]).narrow(RED_SOURCE).sql,
    "operations": totals_sql(operations_of("web"), RED),
    "service_map_late_spans": LATE_SPANS_SQL,
    "service_map_progress": PROGRESS_SQL,
    "service_map_edges": WHOLE_RANGE.sql(HOURS, HOUR_CONDITION),
    "heatmap": heatmap_sql(HeatmapParameters.model_validate({"service": "web"}, context={"now": 10**18}), RED),
    "heatmap_filtered": filtered_sql(FILTERED),
    "heatmap_exemplars": exemplars_sql(FILTERED_ENTRIES),
    "edge_series": EdgeQuery(ALL_MEASURES, start="unit_start", where=ONE_EDGE).sql(MINUTES, "true"),
    "service_map_versions_sent": SENT_SQL,
    "service_map_versions_arrived": ARRIVED_SQL,
    "service_map_addresses": ADDRESSES_SQL,
    "service_map_namespaces": NAMESPACES_SQL,
    "service_map_operations": edge_operations_sql(FILTERED),
    "service_map_nodes": requests_sql(RED),
    "service_map_spans": span_count_sql(RED),
    "service_map_grouped_nodes": selected_services_sql(GROUPED, is_weighted=True),
    "service_map_of_traces_nodes": selected_services_sql(OF_TRACES),
    "latency_sketch": sketch_sql(latency(service="web", kind="server", group_by="operation"), [0.5], RED),
    "latency_exact": exact_sql(latency(group_by="service,http.route"), FILTERED_ENTRIES, [0.5, 0.999], Bindings()),
    "topology_peers": peers_sql(RolledMinutes({0: RolledMinute(1, 1, 1)}), [TimeRange(60 * 10**9, 10**18)]),
    "attribute_names": names_sql(FILTERED),
    "attribute_values": attribute_values_sql(FILTERED, "concat('s', name)"),
    "error_groups": ERRORS_SQL % exceptions_sql(FILTERED),
    "error_groups_with_callers": ERRORS_SQL % exceptions_sql(FILTERED, with_callers=True),
    "error_groups_with_logs": ERRORS_SQL % exceptions_sql(FILTERED, logged=logged_exceptions_sql(of_service=True)),
    "error_group": ERROR_SQL % exceptions_sql(FILTERED),
    "unmuted_errors": UNMUTED_SQL % exceptions_sql(FILTERED),
    "first_errors": FIRST_ERRORS_SQL % exceptions_sql(FILTERED),
    "first_errors_hours": HOURS_SQL,
    "releases_senders": SENDERS_SQL,
    "releases_first_spans": FIRST_SPANS_SQL,
    "service_versions": service_versions_sql(SpanFilter(SPANS_IN_RANGE, {}), Bindings()),
    "selection_sizes": sizes_sql(SpanFilter(SPANS_IN_RANGE, {}), FILTERED),
    "selection_values": values_sql(SpanFilter(SPANS_IN_RANGE, {}), FILTERED),
    "database_statements": statements_sql([TimeRange(0, MINUTE_NS), TimeRange(HOUR_NS, DAY_NS)], Bindings()),
    "trace_calls": calls_sql(TRACE_ID_IN, Bindings()),
    "trace_tree": TREE_SQL % TRACE_ID_IN,
    "traces_latest": latest_sql(FILTERED, 42, reads_backwards=False),
    "traces_latest_backwards": latest_sql(FILTERED, 42, reads_backwards=True),
    "service_minute_versions": VERSIONS_SQL,
    "service_minutes": MINUTES_SQL,
    "traces_entries": entries_sql(TraceExtent({}, 0, 1), in_intervals=True),
    "traces_matches": matches_sql(TraceExtent({}, 0, 1), FILTERED, [value_of(Attribute("span", "n"), Bindings())]),
    "filter_plain_text": compile_filter(parse_search("4711abcd"), STORED).sql,
    "traces_page": page_sql(FILTERED, "duration", 21),
    "traces_summaries": summaries_sql(),
    "logs_search": records_sql(f"{LOGS_IN_RANGE} AND {LOG_FILTER}", is_descending=True),
    "logs_counts": log_counts_sql(LOGS_IN_RANGE, value_of(Field("severity"), Bindings(), LOG), reads_minutes=True),
    "trace_extents": EXTENTS_SQL,
    "trace_beginning": ID_PREFIX_SQL,
    "trace_next_page": NEXT_PAGE_SQL % f"{TRACE_ID_IN} AND {IN_RANGE}",
    "trace_parts": RANGES_SQL % TRACE_ID_IN,
    "trace_spans": spans_sql("all_spans", TRACE_ID_IN, uses=0b110),
}


@pytest.mark.parametrize("name", STATEMENTS)
def test_statement_matches_snapshot(name):
    snapshot = SNAPSHOTS / f"{name}.sql"
    statement = STATEMENTS[name].strip() + "\n"
    if os.environ.get("UPDATE_SNAPSHOTS"):
        snapshot.write_text(statement)

    assert statement == snapshot.read_text()


def test_every_value_of_a_filter_is_bound():
    text = (
        'service = "value1" and (span."value2" in ("value3", 44444) or not value5 =~ "value6") and duration > 77777ns'
    )

    condition = compile_filter(parse(text), StoredAttributes({"value5"}))

    assert [
        number for number in range(1, 8) if f"value{number}" in condition.sql or str(number) * 5 in condition.sql
    ] == []
    assert list(condition.parameters) == [f"q{number}" for number in range(7)]
