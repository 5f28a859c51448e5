"""The recorded minutes of checks. The point of a minute has the time of its end."""

from collections.abc import Container, Iterable, Iterator

import orjson
from anyio import to_thread
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import NumberDataPoint
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.agreement.tally import Tally
from spanhouse_monitors.checks.state import Checkpoint, Outcome, State
from spanhouse_monitors.timeline import Timeline, periods

RECORDED_STATES: tuple[State, ...] = ("up", "partial", "down", "unknown")

_METRICS = {
    "check.state": ("", "Share of the minute that the check spent in a state."),
    "check.locations": ("{location}", "Mean number of the check's locations in a state."),
    "check.since": ("s", "Unix time from which the check has had its state; 0 if it has never run."),
}
_POINTS = """
FROM metric_numbers
WHERE tenant = {tenant:String} AND metric = 'check.since'
    AND ts > fromUnixTimestamp64Milli({after:Int64}, 'UTC') AND ts <= fromUnixTimestamp64Milli({until:Int64}, 'UTC')
"""
_CHECKPOINT = f"""
SELECT toUnixTimestamp64Milli(ts), attributes['check.name'], attributes['state'], toInt64(round(value * 1000))
FROM (SELECT series, ts, value {_POINTS} AND isFinite(value) AND ts IN (SELECT max(ts) {_POINTS})) AS p
INNER JOIN
(
    SELECT series, attributes
    FROM metric_series
    WHERE tenant = {{tenant:String}} AND metric = 'check.since' AND attributes['state'] IN {RECORDED_STATES}
    LIMIT 1 BY series
) AS s USING series
"""


async def read_checkpoint(reader: Reader, after: int, until: int) -> Checkpoint | None:
    """Return the last minute that is recorded in the time range (after, until]."""
    rows = list(map(orjson.loads, await reader.json_lines(_CHECKPOINT, after=after, until=until)))
    states = {name: (state, since or None) for _, name, state, since in rows}
    return Checkpoint(rows[0][0], states) if rows else None


async def record_minutes(
    reader: Reader, tally: Tally, after: int, until: int, last: Checkpoint | None, planned: Container[tuple[str, int]]
) -> Checkpoint:
    """Store the minutes between two full minutes in one insert, and return the new checkpoint. Raises StoreError.

    The tally must not change meanwhile. planned: the checks and the ends of the minutes whose downtime does not count.
    """

    def insert() -> Checkpoint:
        request = ExportMetricsServiceRequest()
        resource_metrics = request.resource_metrics.add()
        # With a service name, the series would get a label `job`. Those of an empty resource would not be cached.
        resource_metrics.resource.attributes.add(key="service.namespace").value.string_value = "spanhouse"
        metrics = resource_metrics.scope_metrics.add().metrics
        gauges = {name: metrics.add(name=name, unit=unit, description=text) for name, (unit, text) in _METRICS.items()}
        for name, check in tally.checks.items():
            template = NumberDataPoint()
            for key, text in (("check.name", name), ("check.type", check.type), ("state", "")):
                template.attributes.add(key=key).value.string_value = text
            state_attribute = template.attributes[-1].value
            for end in range(after + MINUTE_MS, until + 1, MINUTE_MS):
                template.time_unix_nano = end * 1_000_000
                for metric, state, value in _summarize(tally, name, end, last, is_planned=(name, end) in planned):
                    state_attribute.string_value, template.as_double = state, value
                    gauges[metric].gauge.data_points.append(template)
        reader.store.insert_metrics(reader.tenant, request.SerializeToString())
        return Checkpoint(until, {name: tally.state(name, until, last) for name in tally.checks})

    return await to_thread.run_sync(insert)


def _summarize(
    tally: Tally, name: str, end: int, last: Checkpoint | None, *, is_planned: bool
) -> Iterator[tuple[str, str, float]]:
    """Yield the metric, state and value of each point of a check's minute."""
    states = tally.timelines[name]
    if is_planned:
        states = [(since, "unknown" if state == "down" else state) for since, state in states]
    for label, share in _shares([states], RECORDED_STATES, end):
        yield "check.state", label, share
    votes = [tally.votes(name, location) for location in tally.locations(name, end)]
    for label, share in _shares(votes, literals(Outcome), end):
        yield "check.locations", label, share
    state, since = tally.state(name, end, last)
    yield "check.since", state, (since or 0) / 1000


def _shares(timelines: Iterable[Timeline[str]], states: Iterable[str], end: int) -> list[tuple[str, float]]:
    durations = dict.fromkeys(states, 0)
    for timeline in timelines:
        for since, until, state in periods(timeline, end - MINUTE_MS, end):
            durations[state] += until - since
    return [(state, duration / MINUTE_MS) for state, duration in durations.items()]
