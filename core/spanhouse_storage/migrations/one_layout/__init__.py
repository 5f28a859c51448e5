"""Migration 43, which leaves one table of spans, gives each span and rollup a class, and converts old records.

Releases up to 0.6.0 could also convert data with materialized views. These wrote `spans` and `call_halves` instead of
`spans_v2` and `arrivals`. Each step finds out from the tables what is left to do, so it continues after a kill.
"""

from spanhouse_storage.migrations.one_layout import (
    alert_series,
    alerting_records,
    documents,
    edge_versions,
    recounts,
    request_classes,
    span_key,
    spans_of_views,
    upstream_positions,
)
from spanhouse_storage.migrations.upgrade import Upgrade

STEPS = (
    span_key.give_stable_key,
    spans_of_views.move_spans,
    edge_versions.move_versions,
    recounts.record,
    request_classes.classify,
    alerting_records.complete_incidents,
    alerting_records.complete_groups,
    alert_series.cover_series,
    documents.convert_documents,
    upstream_positions.exclude_running_writers,
)


async def check(upgrade: Upgrade) -> None:
    await span_key.check(upgrade)
    await spans_of_views.check(upgrade)
    await request_classes.check(upgrade)
