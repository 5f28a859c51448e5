"""The restarts of a service, and its metrics that changed most."""

import re
from collections.abc import Sequence

from anyio import to_thread
from spanhouse_runtime.units import SECOND_NS, humanize_duration

from spanhouse_query.explain.answer import Evidence
from spanhouse_query.explain.attributes import PRIVATE_KEYS
from spanhouse_query.explain.finding import format_number, format_times, shown
from spanhouse_query.metrics import changes
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

_MAX_METRICS = 3
# These only repeat what the spans show, always grow, or describe the export of telemetry.
_EXCLUDED = (
    r"^(http|rpc|db|messaging)\.(server|client|process)\.((request|call|operation)\.)?(duration|active_requests)$"
    r"|^(http|grpc)[._](server|client|request)[._](requests|duration|call)|^traces[._]|uptime"
    r"|^(otel|otlp|spanhouse)\.|^(processedSpans|processedLogs|queueSize)$"
)


async def find_changed_metrics(
    reader: Reader, service: str, periods: Sequence[TimeRange], known: Sequence[Evidence]
) -> list[Evidence]:
    totals = await changes.read_metric_totals(reader, service, periods, _EXCLUDED)
    named = {evidence.metric for evidence in known}
    changed = await to_thread.run_sync(changes.find_metric_changes, totals)
    changed = [change for change in changed if change.measure.metric.name not in named]
    found = [_describe(change, totals) for change in changed[:_MAX_METRICS]]
    (usual, _), (starts, counter) = changes.count_starts(totals, 0), changes.count_starts(totals, 1)
    if counter and starts / periods[1].seconds > 2 * usual / periods[0].seconds:
        text = f"Processes of {shown(service)} started or restarted at least {format_times(starts)}."
        found.insert(0, Evidence(type="restarts", text=text, z=0, after=starts, metrics_q=counter.selector))
    return found


def _describe(change: changes.MetricChange, totals: changes.Totals) -> Evidence:
    measure, before, after, _ = change
    name = measure.metric.name
    common = set.intersection(*(set(other.attributes) for other in totals if other.metric == measure.metric))
    public = (pair for pair in measure.attributes if not re.search(PRIVATE_KEYS, pair[0]))
    own = dict.fromkeys(value for key, value in public if (key, value) not in common)
    values = f" ({shown(', '.join(own))})" if own else ""
    verb, per = ("grows by", " per second") if measure.is_rate else ("is", "")
    usual, now = (_format(value, measure.metric.unit) for value in (before, after))
    text = f"In {shown(measure.service)}, {shown(name)}{values} {verb} {now}{per} instead of {usual}."
    evidence = Evidence(type="metric", text=text, z=0, metric=name, before=before, after=after)
    evidence.metrics_q = measure.promql
    if measure.is_rate and after > before and (unit := changes.SECONDS_BY_UNIT.get(measure.metric.unit)):
        evidence.before_ns, evidence.after_ns = round(before * unit * SECOND_NS), round(after * unit * SECOND_NS)
    return evidence


def _format(value: float, unit: str) -> str:
    if unit in changes.SECONDS_BY_UNIT:
        return humanize_duration(round(value * changes.SECONDS_BY_UNIT[unit] * SECOND_NS))
    if unit in changes.BYTES:
        return f"{format_number(value / 1e6)} MB" if value >= 1e6 else f"{format_number(value / 1e3)} kB"
    return format_number(value)
