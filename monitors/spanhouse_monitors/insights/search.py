"""The search for insights. It works in batches and caches its progress, so that several requests can share the work."""

import math
from collections.abc import Iterable
from dataclasses import dataclass

from anyio import to_thread
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.tenant_data import Reader, check_deadline
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import HOUR_MS, MILLISECOND_NS, MINUTE_MS

from spanhouse_monitors.insights.answers import InsightsOverview, Kind, Reason, UnexaminedSeries
from spanhouse_monitors.insights.regions import REGION_REQUESTS
from spanhouse_monitors.insights.resources import RESOURCES
from spanhouse_monitors.insights.services import Services
from spanhouse_monitors.insights.usage import Resources
from spanhouse_monitors.insights.window import SINCE, UNTIL, Window
from spanhouse_monitors.upstream.rollups import PREFIX
from spanhouse_monitors.upstream.services import DURATION

_MAX_ENTRIES_OF_KIND = 30
_MAX_EXAMPLES = 3
_SERIES_PER_BATCH = 500
_BYTES_PER_ENTRY = 32_000
# An hour is complete when its last data has arrived and is rolled up.
_SETTLING_TIME = 10 * MINUTE_MS

_SURVEY = f"""
SELECT metric, uniq(series) AS series_count, uniqIf(series, service != '{AGENT_JOB}') AS count_without_agents, (
    SELECT uniqExact(until) FROM metric_rolled WHERE tenant = {{tenant:String}} AND until BETWEEN {SINCE} AND {UNTIL}
) AS rolled_hours
FROM metric_series
WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND last_seen >= {SINCE}
GROUP BY metric
"""


@dataclass(frozen=True, slots=True)
class _Progress:
    batches: int
    overview: InsightsOverview

    @property
    def nbytes(self) -> int:
        return _BYTES_PER_ENTRY * len(self.overview.entries)


async def find_insights(reader: Reader, start: int, end: int, seconds: float = math.inf) -> InsightsOverview:
    """Return the unusual periods of a time range in unix ms, and the trends and forecasts at its end.

    seconds: age of the request from which no further batch begins. The next call continues with the rest.
    """
    last_hour = min(end, reader.now // MILLISECOND_NS - _SETTLING_TIME) // HOUR_MS * HOUR_MS
    window = Window(start // HOUR_MS * HOUR_MS, last_hour)
    sources, rolled_hours = await _survey(reader, window)
    batches = [(source, batch) for source in sources for batch in range(source.batches)]
    # Imported history changes the version. A few late spans do not, or a long search might never end.
    key, version = ("insights", window), (repr(sources), rolled_hours)
    async with reader.cache.take_turn(key):
        progress = reader.cache.get(key, _Progress, version) or _Progress(0, InsightsOverview())
        for source, batch in batches[progress.batches :]:
            lines = await source.read(reader, window, batch)
            overview = await to_thread.run_sync(_merge, progress.overview, source.examine(lines, window))
            progress = _Progress(progress.batches + 1, overview)
            overview.progress = progress.batches / len(batches)
            reader.cache.put(key, progress, version)
            if reader.elapsed >= seconds:
                break
    return progress.overview


async def _survey(reader: Reader, window: Window) -> tuple[list[Services | Resources], int]:
    """Return what there is to examine, and the number of hours whose metrics are rolled up."""
    metrics = [metric for resource in RESOURCES for metric in resource.metrics()]
    rows = await reader.rows(_SURVEY, window.parameters, metrics=[*metrics, PREFIX + DURATION])
    sources: list[Services | Resources] = [await Services.survey_local(reader, window)]
    if any(row["metric"] == PREFIX + DURATION for row in rows):
        sources.append(await Services.survey(reader, REGION_REQUESTS, window.parameters))
    for resource in RESOURCES:
        usage_metrics = resource.metrics(("used", "free", "share", "collected"))
        column = "count_without_agents" if resource.is_of_host else "series_count"
        count = sum(row[column] for row in rows if row["metric"] in usage_metrics)
        sources.append(Resources(resource, math.ceil(count / _SERIES_PER_BATCH)))
    return sources, max((row["rolled_hours"] for row in rows), default=0)


def _merge(earlier: InsightsOverview, results: Iterable[InsightsOverview]) -> InsightsOverview:
    """Add the results of more series to an overview, and keep the most urgent entries of each kind."""
    merged = earlier.model_copy(update={"entries": [], "unexamined": []})
    entries, unexamined = list(earlier.entries), list(earlier.unexamined)
    for result in results:
        check_deadline()
        entries += result.entries
        unexamined += result.unexamined
        merged.total += result.total
        merged.examined += result.examined
        merged.learning += result.learning
    entries.sort(key=lambda entry: (-entry.score, entry.title))
    for kind in literals(Kind):
        merged.entries += [entry for entry in entries if entry.kind == kind][:_MAX_ENTRIES_OF_KIND]
    for reason in literals(Reason):
        if groups := [group for group in unexamined if group.reason == reason]:
            examples = sorted(name for group in groups for name in group.examples)[:_MAX_EXAMPLES]
            count = sum(group.count for group in groups)
            merged.unexamined.append(UnexaminedSeries(reason=reason, count=count, examples=examples))
    return merged
