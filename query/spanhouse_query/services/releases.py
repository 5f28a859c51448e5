"""Endpoint for releases: the times at which services began to run another `service.version` in an environment.

The table `resources` has the times at which each process sent data, so finding releases reads no spans. Spans are only
read to correct the time of a release, because they may have arrived late.

A program that reports metrics about a service may have a version of its own. So resources that have sent only metrics
count only for services without spans. Those of logs are in another table.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Any

from pydantic import BaseModel, Field
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MILLISECOND_NS, MINUTE_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import RangeParameters
from spanhouse_query.store_access.check_spans import IS_NO_CHECK
from spanhouse_query.store_access.ownership import ENVIRONMENT_SQL
from spanhouse_query.store_access.reader import Meta, Reader
from spanhouse_query.store_access.time_range import SPANS_IN_RANGE, TimeRange, range_parameters

MAX_SPAN_RANGE = DAY_NS + HOUR_NS
"""Longer ranges use the times at which data arrived, because reading their spans is slow."""
_LOOKBACK = HOUR_NS
"""Spans before the range tell whether a version began in it."""
_MAX_PAUSE = 5 * MINUTE_NS
"""A version that pauses for longer has ended. If it returns after another version, that is a rollback."""
_deployment = attrgetter("service", "environment")

SENDERS_SQL = f"""
SELECT
    service,
    environment,
    version,
    toUnixTimestamp64Milli(min(first)) * 1000000 AS start,
    toUnixTimestamp64Milli(max(last)) * 1000000 AS end,
    groupArray(id) AS resources,
    min(lacks_spans)::Bool AS has_only_metrics
FROM
(
    SELECT
        id,
        any(r.service) AS service,
        any({ENVIRONMENT_SQL}) AS environment,
        any(attributes['service.version']) AS version,
        min(first_seen) AS first,
        max(last_seen) AS last,
        min(only_metrics) AS lacks_spans,
        min(lacks_spans) OVER (PARTITION BY service) AS service_lacks_spans
    FROM resources AS r
    WHERE tenant = {{tenant:String}} AND last_seen >= fromUnixTimestamp64Milli({{since:Int64}}, 'UTC')
        AND (empty({{services:Array(String)}}) AND r.{IS_NO_CHECK} OR r.service IN {{services:Array(String)}})
    GROUP BY id
)
WHERE version != '' AND lacks_spans = service_lacks_spans
GROUP BY service, environment, version, toStartOfFiveMinutes(first)
ORDER BY service, environment, version, start
"""
FIRST_SPANS_SQL = f"""
SELECT resource_id, toUnixTimestamp64Nano(min(ts)) AS start
FROM spans_v2
WHERE {SPANS_IN_RANGE} AND service IN {{services:Array(String)}}
GROUP BY resource_id
"""


class ReleasesParameters(RangeParameters):
    services: list[str] = Field([], max_length=1000, description="Only these services. Repeat the parameter for each.")


class Release(BaseModel):
    """A change of service.version in an environment, which may be a rollback. The first version there is none."""

    service: str = Field(description="Name of the service.")
    environment: str = Field(description="Empty for senders without one.")
    version: str = Field(description="Value of service.version.")
    previous: str = Field(description="The version that began before this one.")
    t: str = Field(
        description="Start of the first span, nanoseconds since 1970. For ranges above 25 hours, when it arrived."
    )


class ReleasesAnswer(BaseModel):
    """Releases in the time range, the earliest first."""

    releases: list[Release] = Field(description="One entry for each change of a version.")
    versions: dict[str, list[str]] = Field(
        description="For each service, the versions that sent data since the start of the range."
    )
    meta: Meta


@dataclass(slots=True)
class VersionRun:
    """A period in which a version sent data, in nanoseconds since 1970. resources: ids of its senders."""

    service: str
    environment: str
    version: str
    start: int
    end: int
    resources: list[int]
    has_only_metrics: bool = False
    is_rollback: bool = False


async def releases(context: RequestContext, parameters: ReleasesParameters) -> ReleasesAnswer:
    time_range = parameters.range
    runs = await read_runs(context.reader, time_range.start, parameters.services)
    runs = [run for run in runs if context.reader.environment in (None, run.environment)]
    versions: dict[str, list[str]] = {}
    for service, version in sorted({(run.service, run.version) for run in runs if run.end >= time_range.start}):
        versions.setdefault(service, []).append(version)
    await _correct_starts(context.reader, runs, time_range)
    changes = sorted(_version_changes(runs), key=lambda change: change[1].start)
    return ReleasesAnswer(
        releases=[
            Release(
                service=run.service,
                environment=run.environment,
                version=run.version,
                previous=previous.version,
                t=str(run.start),
            )
            for previous, run in changes
            if time_range.start <= run.start < time_range.end
        ],
        versions=versions,
        meta=await context.reader.meta(),
    )


async def read_releases(
    reader: Reader, since: int, services: Iterable[str] = (), *, by_arrival: bool = False
) -> list[VersionRun]:
    """Return the runs that began with a release since a time, the latest first. by_arrival: read no spans."""
    runs = await read_runs(reader, since, services)
    if not by_arrival and since < reader.now:
        await _correct_starts(reader, runs, TimeRange(max(0, since), reader.now))
    return sorted((run for _, run in _version_changes(runs) if run.start >= since), key=lambda run: -run.start)


async def has_versions(reader: Reader, time_range: TimeRange) -> bool:
    """Return whether any service reported its version in a time range."""
    runs = await read_runs(reader, time_range.start, ())
    return any(run.start < time_range.end and run.end >= time_range.start for run in runs)


async def read_runs(reader: Reader, since: int, services: Iterable[str]) -> list[VersionRun]:
    """Return the runs that were active since a time, and all runs of the services that may have a release since."""
    active_since = max(0, since - _MAX_PAUSE) // MILLISECOND_NS
    recent = _merge_runs(await reader.rows(SENDERS_SQL, services=sorted(services), since=active_since))
    if not active_since:
        return recent
    # Only older senders tell which version came before a run, and whether it is a rollback.
    incomplete = {run.service for run in recent if run.start >= since}
    if without_recent_spans := {run.service for run in recent if run.has_only_metrics}:
        incomplete |= without_recent_spans & (await reader.fetch_node_names()).services
    if not incomplete:
        return recent
    history = _merge_runs(await reader.rows(SENDERS_SQL, services=sorted(incomplete), since=0))
    return history + [run for run in recent if run.service not in incomplete]


def _merge_runs(rows: Iterable[dict[str, Any]]) -> list[VersionRun]:
    """Join the periods of a version that follow each other. They must be sorted as in `SENDERS_SQL`."""
    runs: list[VersionRun] = []
    for row in rows:
        run, last = VersionRun(**row), runs[-1] if runs else None
        run.is_rollback = last is not None and (_deployment(last), last.version) == (_deployment(run), run.version)
        if last and run.is_rollback and run.start <= last.end + _MAX_PAUSE:
            last.end = max(last.end, run.end)
            last.resources.extend(run.resources)
        else:
            runs.append(run)
    return runs


def _version_changes(runs: Iterable[VersionRun]) -> Iterator[tuple[VersionRun, VersionRun]]:
    """Yield the consecutive runs of a service in an environment that have different versions."""
    for _, service_runs in groupby(sorted(runs, key=attrgetter("service", "environment", "start")), _deployment):
        yield from ((first, second) for first, second in pairwise(service_runs) if first.version != second.version)


async def _correct_starts(reader: Reader, all_runs: Sequence[VersionRun], time_range: TimeRange) -> None:
    """Move the start of each run back to its first span, for the services that may have a release in a range."""
    # Spans arrive after they start, so other services cannot have a release in the range.
    services = sorted({run.service for _, run in _version_changes(all_runs) if run.start >= time_range.start})
    if not services or time_range.end - time_range.start > MAX_SPAN_RANGE:
        return
    runs = [run for run in all_runs if run.service in services]
    searched = TimeRange(max(0, time_range.start - _LOOKBACK), time_range.end)
    rows = await reader.rows(FIRST_SPANS_SQL, range_parameters(searched), services=services)
    starts = {row["resource_id"]: row["start"] for row in rows}
    traced = {run.service for run in runs if not starts.keys().isdisjoint(run.resources)}
    for run in runs:
        if run_starts := [starts[resource] for resource in run.resources if resource in starts]:
            run.start = min(run.start, *run_starts)
        elif run.service in traced and searched.start < run.start < searched.end:
            run.start = searched.start  # it delivered only older spans
