"""Counters of the spans or log records that match a filter.

The run for the minute 12:05 counts the spans that ended in it, and notes the newest stored segment. If a later segment
has a span that ended at 12:05 or before, the run for 12:06 adds that span to its minute. So each run takes what is
stored and has ended, except for what was both at the run before.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Literal

from pydantic import Field, ValidationInfo, field_validator
from spanhouse_query.interface.filters import (
    LOG,
    SPAN,
    Bindings,
    Condition,
    SpanFilter,
    Subject,
    ast,
    build_log_filter,
    build_span_filter,
    has_value,
    parse,
    parse_names,
    parse_search,
    value_of,
)
from spanhouse_query.interface.series import METRIC_NAME, label_name
from spanhouse_query.interface.tenant_data import TenantQueries, TimeRange
from spanhouse_runtime.config_file import Duration
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MILLISECOND_NS, MINUTE_MS, MINUTE_S, SECOND_MS, SECOND_NS
from spanhouse_storage import QueryTimeout, QueryTooLarge
from spanhouse_storage.semantics.span_columns import START_NS

from spanhouse_alerting.analysis.base import DELAY, ConfiguredAnalysis, Result, Sample, SeriesName
from spanhouse_alerting.analysis.insight import Finding
from spanhouse_alerting.records.alert import Labels
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.state import TenantState

_MINUTES_PER_RUN = 10
_MAX_DELAY = 3 * MINUTE_MS
_MAX_LATENESS = HOUR_MS
"""Older data is an import, which must not look like a burst."""
_MAX_LABEL_LENGTH = 200
_OVERFLOW_KEY = 0
_OVERFLOW_LABELS = {"otel_metric_overflow": "true"}

# Known groups keep their series. The free ones go to the new groups with the most spans.
_SQL = """
SELECT if(is_known OR rank <= {{free:UInt32}}, hash, 0) AS key, any(groups) AS label_values, minute, sum(n) AS spans
FROM
(
    SELECT *, dense_rank() OVER (PARTITION BY is_known ORDER BY group_total DESC, hash) AS rank
    FROM
    (
        SELECT groups, bitShiftRight(sipHash64(groups), 12) + 1 AS hash, has({{known:Array(UInt64)}}, hash) AS is_known,
            minute, sum(weight) AS n, sum(sum(weight)) OVER (PARTITION BY groups) AS group_total
        FROM ({rows})
        GROUP BY groups, minute
    )
)
GROUP BY key, minute
"""
# A correction of its spans gives a segment further rows.
_SEGMENTS_SQL = """
SELECT arrived, toUnixTimestamp64Milli(min(stored)) AS stored_at, groupUniqArray(toUInt32(minute)) AS minutes
FROM {arrivals} WHERE tenant = {{tenant:String}} AND minute >= toDateTime({{earliest:UInt32}}, 'UTC') GROUP BY arrived
"""
_PROGRESS_SQL = """
SELECT max(stored_at) AS stored_until,
    groupUniqArrayArrayIf(minutes, stored_at > {{stored_before:Int64}}) AS new_minutes
FROM ({segments})
"""
_IS_STORED_BY = "arrived IN (SELECT arrived FROM ({segments}) WHERE stored_at <= {{{time}:Int64}})"
_DUE_SQL = """
SELECT groups, weight, greatest(own_minute, {{start:Int64}}) AS minute FROM ({rows})
WHERE own_minute < {{until:Int64}} AND (own_minute >= {{start:Int64}} OR NOT was_stored)
"""
# A late span may repeat one that was counted, so all its copies are read.
_SPANS_SQL = """
SELECT [{groups}]::Array(String) AS groups, adjusted_count AS weight, {was_stored} AS was_stored,
    intDiv({start} + duration, 60000000000)::Int64 * 60000 AS own_minute
FROM spans_v2
WHERE {where} AND ({in_minutes}) AND {is_stored}
    AND ({{max_duration:UInt64}} = 0 OR duration <= {{max_duration:UInt64}})
    AND (own_minute >= {{start:Int64}} OR span_id IN (
        SELECT span_id FROM spans_v2 WHERE {where} AND ({in_minutes})
            AND ts < fromUnixTimestamp64Milli({{start:Int64}}, 'UTC') AND NOT ({was_stored})))
ORDER BY was_stored DESC
LIMIT 1 BY trace_id, span_id, kind
"""
_LOGS_SQL = """
SELECT [{groups}]::Array(String) AS groups, 1 AS weight, {was_stored} AS was_stored,
    intDiv(toUnixTimestamp(ts), 60)::Int64 * 60000 AS own_minute
FROM logs
WHERE {where} AND ({in_minutes}) AND {is_stored}
"""
_ARRIVALS = {"spans": "arrivals", "logs": "log_arrivals"}
_SUBJECTS = {"spans": SPAN, "logs": LOG}


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupTotal:
    """The counter of a group of spans. key: hash of its values. increased_at: end of the last minute with a span."""

    key: int
    labels: Labels
    total: float
    increased_at: int


@dataclass(frozen=True, slots=True, kw_only=True)
class CountTotals(Record):
    """The counters of a count, which include the spans that ended before `until`.

    stored_until: when the newest of their segments was stored, by the clock of the store. None before the first run.

    Time and totals are committed together, after the samples are stored. If the leader fails in between, the next one
    adds the same minutes to the same totals, so no span counts twice.
    """

    kind: ClassVar[str] = "count_totals"

    analysis: str
    group_by: tuple[str, ...]
    until: int
    stored_until: int | None = None
    groups: tuple[GroupTotal, ...] = ()

    @property
    def key(self) -> str:
        return self.analysis

    @property
    def expires_at(self) -> int:
        return self.until + DAY_MS


class Count(ConfiguredAnalysis):
    """A counter `NAME_total` of the spans that match the filter `q`, with a sample for each minute.

    A span counts in the minute in which it ends, for all spans that it represents. Each minute is counted once, `delay`
    after its end. A span that is stored later, by up to an hour, counts in the next minute that is still open. Minutes
    that were missed are counted afterwards, unless the interruption lasts for a day.

    max_duration: longer spans are not counted.
    signal: with `logs`, log records are counted instead, each in the minute of its time.
    group_by: fields and attributes that become labels. max_groups: further groups count together, in the series with
    `otel_metric_overflow="true"`. A group without spans for a day gives up its series.
    """

    type: ClassVar[str] = "count"

    name: SeriesName
    signal: Literal["spans", "logs"] = "spans"
    q: str
    group_by: tuple[str, ...] = ()
    max_groups: int = Field(100, ge=1, le=1000)
    delay: Duration = DELAY
    max_duration: Duration | None = None

    @field_validator("q")
    @classmethod
    def _check_filter(cls, text: str, info: ValidationInfo) -> str:
        if info.data.get("signal") == "logs":
            parse_search(text, LOG)
        elif "signal" in info.data:
            parse(text)
        return text

    @field_validator("group_by")
    @classmethod
    def _check_names(cls, texts: tuple[str, ...], info: ValidationInfo) -> tuple[str, ...]:
        if "signal" in info.data:
            _parse_groups(texts, _SUBJECTS[info.data["signal"]])
        return texts

    @field_validator("delay")
    @classmethod
    def _check_delay(cls, delay: int) -> int:
        if delay > _MAX_DELAY:
            raise ValueError("delay can be at most 3m, because PromQL sees a sample for only five minutes")
        return delay

    @field_validator("max_duration")
    @classmethod
    def _check_max_duration(cls, duration: int | None, info: ValidationInfo) -> int | None:
        if duration is None:
            return None
        if info.data.get("signal") == "logs":
            raise ValueError("max_duration only applies to spans")
        if not 0 < duration <= DAY_MS:
            raise ValueError("max_duration must be longer than 0s and at most 1d")
        return duration

    def rule_group(self) -> None:
        return None

    async def run(self, queries: TenantQueries, state: TenantState, now: int) -> Result:
        latest = (now - self.delay) // MINUTE_MS * MINUTE_MS
        totals = state[CountTotals].get(self.id)
        if totals is None or totals.group_by != self.group_by or totals.expires_at <= now:
            totals = CountTotals(analysis=self.id, group_by=self.group_by, until=latest - MINUTE_MS)
        if totals.until > latest + _MAX_DELAY:  # the clock was set back
            totals = replace(totals, until=latest - MINUTE_MS, stored_until=None)
        until = max(totals.until, min(latest, totals.until + _MINUTES_PER_RUN * MINUTE_MS))
        groups = {group.key: group for group in totals.groups if group.increased_at > until - DAY_MS}
        increases: defaultdict[tuple[int, int], float] = defaultdict(float)
        samples: list[Sample] = []
        rows, stored_until = await self._read(queries, totals, until, groups.keys() - {_OVERFLOW_KEY}, now)
        for row in rows:
            key = int(row["key"])
            increases[key, int(row["minute"])] += row["spans"]
            if key not in groups:
                labels = _OVERFLOW_LABELS if key == _OVERFLOW_KEY else self._labels(row["label_values"])
                groups[key] = GroupTotal(key=key, labels=labels, total=0.0, increased_at=until)
                # A counter begins at 0, so that `increase` sees its first spans.
                samples.append(self._sample(labels, totals.until, 0.0))
        for minute in range(totals.until, until, MINUTE_MS):
            for key, group in groups.items():
                if increase := increases.get((key, minute)):
                    group = groups[key] = replace(group, total=group.total + increase, increased_at=minute + MINUTE_MS)
                samples.append(self._sample(group.labels, minute + MINUTE_MS, group.total))
            if not groups and not self.group_by:
                samples.append(self._sample({}, minute + MINUTE_MS, 0.0))
        summary = f"{self.name} has more than {self.max_groups} groups; the others are counted together"
        findings = [Finding(type=self.type, category="overflow", summary=summary)] if _OVERFLOW_KEY in groups else []
        totals = replace(totals, until=until, stored_until=stored_until, groups=tuple(groups.values()))
        return Result(findings, samples, [totals], next_at=until + MINUTE_MS + self.delay)

    async def _read(
        self, queries: TenantQueries, totals: CountTotals, until: int, known: Set[int], now: int
    ) -> tuple[list[dict[str, Any]], int | None]:
        """Return the number of new spans or records by group and minute, and the next `stored_until`.

        known: keys of the groups that have a series.
        """
        start = totals.until
        if until == start:
            return [], totals.stored_until
        segments = _SEGMENTS_SQL.format(arrivals=_ARRIVALS[self.signal])
        earliest = (start - _MAX_LATENESS) // SECOND_MS
        with queries.context(now) as context:
            reader, stored_before = context.reader, totals.stored_until
            progress_sql = _PROGRESS_SQL.format(segments=segments)
            (progress,) = await reader.rows(progress_sql, earliest=earliest, stored_before=stored_before or 0)
            first = (start - MINUTE_MS) // SECOND_MS  # a short span is stored by its start
            late = [] if stored_before is None else [minute for minute in progress["new_minutes"] if minute < first]
            time_range = TimeRange(min([first, *late]) * SECOND_NS, until * MILLISECOND_NS)
            where: Condition | SpanFilter
            if self.signal == "logs":
                where = await build_log_filter(reader, time_range, q=self.q)
            else:
                where = await build_span_filter(reader, time_range, q=self.q)
        parameters = where.parameters | {
            "max_duration": (self.max_duration or 0) * MILLISECOND_NS,
            "start": start,
            "until": until,
            "earliest": earliest,
            "stored_before": progress["stored_until"] if stored_before is None else stored_before,
            "stored_until": progress["stored_until"],
        }

        async def count(minutes: Sequence[int], known: Set[int]) -> list[dict[str, Any]]:
            bind, free = Bindings("group"), max(0, self.max_groups - len(known))
            sql = self._build_statement(where.sql, _in_minutes(minutes), segments, bind)
            with queries.context(now) as context:
                return await context.reader.rows(sql, parameters | bind.parameters, known=list(known), free=free)

        minutes = [*late, *range(first, until // SECOND_MS, MINUTE_S)]
        try:
            rows = await count(minutes, known)
        except QueryTooLarge, QueryTimeout:  # after a backlog. The copies of a span are in the same minute
            rows = []
            for minute in minutes:
                rows += await count([minute], known)
                known |= {int(row["key"]) for row in rows} - {_OVERFLOW_KEY}
        return rows, max(stored_before or 0, progress["stored_until"])  # a replica may lag

    def _build_statement(self, where: str, in_minutes: str, segments: str, bind: Bindings) -> str:
        subject = _SUBJECTS[self.signal]
        values = (value_of(name, bind, subject) for name in _parse_groups(self.group_by, subject).values())
        rows = (_LOGS_SQL if subject is LOG else _SPANS_SQL).format(
            # A value begins with a letter for its type.
            groups=", ".join(f"toValidUTF8(substringUTF8({value}, 2, {_MAX_LABEL_LENGTH}))" for value in values),
            where=where,
            in_minutes=in_minutes,
            start=START_NS,
            was_stored=_IS_STORED_BY.format(segments=segments, time="stored_before"),
            is_stored=_IS_STORED_BY.format(segments=segments, time="stored_until"),
        )
        return _SQL.format(rows=_DUE_SQL.format(rows=rows))

    def _labels(self, values: Sequence[str]) -> Labels:
        names = _parse_groups(self.group_by, _SUBJECTS[self.signal])
        return {name: value for name, value in zip(names, values, strict=True) if value}

    def _sample(self, labels: Labels, at: int, value: float) -> Sample:
        return {**labels, METRIC_NAME: f"{self.name.removesuffix('_total')}_total"}, at, value


def _in_minutes(minutes: Sequence[int]) -> str:
    """Return the condition for the rows of some minutes, which are unix seconds."""
    ranges = (f"ts >= toDateTime({at:d}, 'UTC') AND ts < toDateTime({at + MINUTE_S:d}, 'UTC')" for at in minutes)
    return " OR ".join(ranges)


def _parse_groups(texts: Sequence[str], subject: Subject) -> Mapping[str, ast.Field | ast.Attribute]:
    """Return the fields and attributes by the names of their labels. Raises ValueError."""
    groups: dict[str, ast.Field | ast.Attribute] = {}
    for name in (name for text in texts for name in parse_names(text, subject)):
        label = label_name(name.name if isinstance(name, ast.Field) else name.key)
        if isinstance(name, ast.Field) and not has_value(name):
            rows = "log records" if subject is LOG else "spans"
            raise ValueError(f"{rows} cannot be grouped by {label}, which depends on other {rows}")
        if label in groups or label in _OVERFLOW_LABELS or label.startswith("__"):
            raise ValueError(f"the label {label} is used twice or is reserved")
        groups[label] = name
    return groups
