"""The hourly usage of resources."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
import orjson
from spanhouse_alerting.analysis.growth import HISTORY_HOURS, MIN_HOURS
from spanhouse_alerting.analysis.leaks import RECENT_HOURS, Process, after_collections
from spanhouse_alerting.analysis.senders import IDENTITY, has_no_agent
from spanhouse_alerting.analysis.sizing import SATURATED_SHARE, SATURATION_HOURS, forecast_resource
from spanhouse_query.interface.metric_sources import AGENT_JOB, series_table
from spanhouse_query.interface.series import Floats
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import HOUR_MS

from spanhouse_monitors.insights.answers import InsightsOverview, InsightSubject, Unit, report_unexamined
from spanhouse_monitors.insights.outlooks import Usage, describe_outlook
from spanhouse_monitors.insights.regions import REGION_USAGE
from spanhouse_monitors.insights.resources import ROLES, Resource, Role
from spanhouse_monitors.insights.window import SINCE, UNTIL, Window, spread_over_hours

_MAX_ENDED_INSTANCES = 1000  # of one subject; each needs memory for all hours
_EXHAUSTED_SHARE = 0.9  # of an hour; among many instances, some reach a lower share by chance
_MIN_RESIZE = 0.05  # of the limit

# The hourly figures of a series. Each method reads only the first few.
_HIGH, _LOW, _MEAN, _TOP_SHARE, _FIRST, _LAST, _SPAN, _STARTED = range(8)
_AMOUNTS = [_HIGH, _LOW, _MEAN, _FIRST, _LAST]
_COLUMNS = (
    "max",
    "min",
    "sum / count",
    "positive[arrayMax(mapKeys(positive))] / count",  # the samples within 2 % of the highest
    "first",
    "last",
    "dateDiff('second', first_ts, last_ts) / 3600",
    "if(is_cumulative, toUnixTimestamp64Milli(last_started) / 1000 - {since:Int64}, 0)",
)
_COLUMN_COUNTS = {"disk": _TOP_SHARE, "peak": _FIRST, "memory": len(_COLUMNS), "heap": len(_COLUMNS)}
_RATE = "if(is_delta, sum - first, increase) * 1000 / dateDiff('millisecond', first_ts, last_ts)"

# A subject outlasts its series, which end with each restart or upgrade.
_SERIES = f"""
WITH {IDENTITY}
SELECT
    series, metric, temporality = 'delta' AS is_delta, temporality = 'cumulative' AS is_cumulative,
    instance,
    arrayFilter(role -> role != '', [%(roles)s]) AS roles,
    if(sender = '{AGENT_JOB}', origin['service.instance.id'], '') AS node,
    if(sender IN ('{AGENT_JOB}', 'unknown_service') OR {{is_of_host:Bool}}, '', sender) AS service,
    if(service = '', machine, '') AS host,
    arrayFirst(text -> text != '', arrayMap(key -> mapUpdate(origin, labels)[key], {{part:Array(String)}})) AS part
FROM
(
    SELECT series, metric, temporality, resource_id, scope_name, service AS resource_service, attributes AS labels
    FROM %(series)s
    WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND last_seen >= {SINCE}
) AS s
LEFT JOIN
(
    SELECT id, attributes AS origin FROM resources WHERE tenant = {{tenant:String}} AND last_seen >= {SINCE}
) AS r ON r.id = s.resource_id
WHERE modulo(cityHash64(service, host, part), {{batches:UInt32}}) = {{batch:UInt32}} AND notEmpty(roles)
    AND %(condition)s
LIMIT 1 BY series
"""
_LOCAL_USAGE = f"""
SELECT
    any((service, host, node, '', part)), any(roles), any(metric), any(instance),
    groupArray(intDiv(toUnixTimestamp(until) - {{since:Int64}}, 3600) - 1), [%(columns)s]
FROM
(
    SELECT * EXCEPT metric FROM metric_numbers_1h FINAL
    WHERE tenant = {{tenant:String}} AND metric IN {{metrics:Array(String)}} AND until > {SINCE} AND until <= {UNTIL}
        AND series IN (SELECT series FROM ({_SERIES})) AND count > 0 AND min >= 0
) AS p
INNER JOIN ({_SERIES}) AS a USING series
GROUP BY series
"""


class _Instance(NamedTuple):
    """The usage of one sender. figures: a row for each of `_COLUMNS`."""

    figures: Floats
    limit: float | None
    unit: Unit
    keeps_garbage: bool = False


@dataclass(frozen=True, slots=True)
class Resources:
    """All resources of one kind."""

    resource: Resource
    batches: int

    async def read(self, reader: Reader, window: Window, batch: int) -> list[bytes]:
        resource = self.resource
        columns = _COLUMNS[: _COLUMN_COUNTS[resource.method]]
        if resource.measure == "CPU":  # any CPU is fully used for moments
            columns = (_RATE if resource.used else _COLUMNS[_MEAN],)
        roles = (f"if({source.sql}, '{role}', '')" for role in ROLES for source in resource.sources(role))
        parts = {
            "condition": has_no_agent(resource.measure) if resource.is_of_host else resource.condition,
            "series": await series_table(reader),
            "roles": ", ".join(roles),
            "columns": ", ".join(f"groupArray(toFloat32({column}))" for column in columns),
        }
        sql = REGION_USAGE if resource.is_regional else _LOCAL_USAGE % parts
        parameters: dict[str, Any] = window.parameters | {
            "metrics": resource.metrics(),
            "is_of_host": resource.is_of_host,
        }
        return await reader.json_lines(sql, part=list(resource.part), batches=self.batches, batch=batch, **parameters)

    def examine(self, lines: list[bytes], window: Window) -> Iterator[InsightsOverview]:
        rows: defaultdict[tuple[str, ...], defaultdict[int, list[Any]]] = defaultdict(lambda: defaultdict(list))
        for names, roles, metric, instance, hours, columns in map(orjson.loads, lines):
            rows[tuple(names)][instance].append((roles, metric, hours, columns))
        for (service, host, node, region, part), rows_by_instance in rows.items():
            subject = InsightSubject(service=service, host=host, node=node, region=region, part=part)
            instances = list(filter(None, map(self._build_instance, _select_recent(rows_by_instance.values()))))
            alive = [instance for instance in instances if _reports_from(instance, -RECENT_HOURS)]
            if not alive:
                first_listed = max(0, window.listed_from - window.start) // HOUR_MS
                if any(_reports_from(instance, first_listed) for instance in instances):
                    yield report_unexamined(subject, self.resource.measure, "no recent data")
                continue
            instances = [instance for instance in instances if instance.unit == alive[0].unit]
            # Together, the instances have a history across restarts. But the largest must not hide another one.
            lasting = [instance for instance in alive if np.isfinite(instance.figures[_HIGH]).sum() >= MIN_HOURS]
            groups = [instances, *([instance] for instance in lasting if len(alive) > 1)]
            results = [self._examine_group(subject, group, window) for group in groups]
            yield max(results, key=lambda result: [entry.score for entry in result.entries])

    def _build_instance(self, rows: list[Any]) -> _Instance | None:
        """Return the usage in absolute figures if they are known, else as a share."""
        unit = self.resource.unit
        used, free, shares, limits, collected, read_only = (_add_up(rows, role) for role in ROLES)
        limit = _latest(limits) or None  # pools without a limit report 0
        amount, share = _latest(used), _latest(shares)
        if _latest(read_only):
            return None
        collected[:, collected[_LOW] == 0] = np.nan  # until the first collection
        if _latest(collected) is not None:
            return _Instance(collected, limit, unit)
        if amount is not None:
            return _Instance(used, amount / share if share else limit, unit, self.resource.keeps_garbage)
        if limit and _latest(free) is not None:
            free[_AMOUNTS] = _hourly_limits(limits, limit) - free[_AMOUNTS]
            free[[_HIGH, _LOW]] = free[[_LOW, _HIGH]]
            return _Instance(free, limit, unit)
        if share is None:
            return None
        if not limit:
            return _Instance(shares, 1, "ratio")
        shares[_AMOUNTS] *= _hourly_limits(limits, limit)
        return _Instance(shares, limit, unit)

    def _examine_group(self, subject: InsightSubject, instances: list[_Instance], window: Window) -> InsightsOverview:
        resource = self.resource
        processes = [process for instance in instances for process in self._find_processes(instance)]
        alive = [process for process in processes if process.is_alive]
        if not alive:
            return report_unexamined(subject, resource.measure, "no full garbage collection")
        largest = max(alive, key=lambda process: (process.hours[-1], process.highs[process.hours[-1]]))
        highs = np.fmax.reduce([process.means if resource.method == "peak" else process.highs for process in processes])
        lows = np.fmax.reduce([process.lows for process in processes])
        outlook = forecast_resource(
            highs,
            lows,
            largest.limit,
            resource.method,
            processes=processes if resource.method in ("memory", "heap") else (),
            at_limit=_time_at_limit(instances) if resource.method == "peak" else None,
        )
        return describe_outlook(Usage(subject, resource, highs, instances[0].unit), outlook, window)

    def _find_processes(self, instance: _Instance) -> list[Process]:
        highs, lows, means, _, firsts, lasts, spans, started = instance.figures
        whole = Process(highs, lows, means, firsts, lasts, spans, started, instance.limit)
        processes = whole.split(only_restarts=True) if whole.hours.size else []
        if self.resource.method != "heap":
            return processes
        heaps = (after_collections(process, keeps_garbage=instance.keeps_garbage) for process in processes)
        return list(filter(None, heaps))


def _select_recent(instances: Iterable[list[Any]]) -> list[list[Any]]:
    """Return the rows of all instances that still report, and of those that ended last."""

    def last_hour(rows: list[Any]) -> int:
        return int(max(max(hours) for _, _, hours, _ in rows))

    newest_first = sorted(instances, key=last_hour, reverse=True)
    alive_count = sum(last_hour(rows) >= HISTORY_HOURS - RECENT_HOURS for rows in newest_first)
    return newest_first[: alive_count + _MAX_ENDED_INSTANCES]


def _add_up(rows: list[Any], role: Role) -> Floats:
    """Add up the series of a metric, such as the areas of a heap. Of several metrics, the worst counts."""
    series_by_metric = defaultdict(list)
    for roles, metric, hours, columns in rows:
        if role in roles:
            # Figures that were not read are those of a single sample.
            value, ones, zeros = columns[0], [1] * len(hours), [0] * len(hours)
            defaults = [value, value, value, ones, value, value, zeros, zeros]
            series_by_metric[metric].append(spread_over_hours(hours, columns + defaults[len(columns) :]))
    worst = spread_over_hours([], [[]] * len(_COLUMNS))
    for series in series_by_metric.values():
        total = np.fmax.reduce(series)
        total[_AMOUNTS] = np.where(np.isnan(total), np.nan, np.nansum(series, axis=0))[_AMOUNTS]
        worst = np.fmin(worst, total) if role == "limit" else np.fmax(worst, total)
    return worst


def _hourly_limits(limits: Floats, latest_limit: float) -> Floats:
    """Return the limit of each hour, so that a resize does not change the history."""
    # A limit can be a sum of states, which have their maxima at different times.
    hourly_limits = np.nan_to_num(limits[_MEAN], nan=latest_limit)
    # The samples in the hour of a resize refer to different limits.
    is_resized = np.abs(np.diff(limits[_MEAN], prepend=np.nan)) > _MIN_RESIZE * hourly_limits
    return np.where(is_resized, np.nan, hourly_limits)


def _time_at_limit(instances: list[_Instance]) -> Floats:
    """Return the share of each recent hour at the limit, as a mean of the instances, unless one is exhausted."""
    figures = np.array([instance.figures[:, -SATURATION_HOURS:] for instance in instances])
    limits = np.array([[instance.limit or np.inf] for instance in instances])
    shares = np.where(figures[:, _HIGH] >= SATURATED_SHARE * limits, figures[:, _TOP_SHARE], 0)
    counts = np.isfinite(figures[:, _HIGH]).sum(axis=0)
    highest_shares = shares.max(axis=0)
    mean_shares = shares.sum(axis=0) / np.maximum(counts, 1)
    times: Floats = np.where(highest_shares >= _EXHAUSTED_SHARE, highest_shares, mean_shares)
    return times


def _reports_from(instance: _Instance, hour: int) -> bool:
    return bool(np.isfinite(instance.figures[_HIGH, hour:]).any())


def _latest(figures: Floats) -> float | None:
    means = figures[_MEAN, np.isfinite(figures[_MEAN])]
    return float(means[-1]) if means.size else None
