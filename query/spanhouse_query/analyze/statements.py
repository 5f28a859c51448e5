"""SQL for the measures of groups, over a whole range and by step.

The spans or records are read once. Their aggregates by group and step are then merged for the largest groups, for the
others together, and for all.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from spanhouse_storage.semantics.span_columns import HAS_FAILED, IS_ERROR, KEY_TIME, START_NS

from spanhouse_query.analyze.names import Measure, Name
from spanhouse_query.analyze.sizes import Pieces
from spanhouse_query.filters import LOG, SPAN, Subject
from spanhouse_query.filters.ast import Attribute, Field
from spanhouse_query.filters.durations import seconds_sql
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.filters.nested_values import NESTED_TYPES
from spanhouse_query.filters.span_filter import MAX_DURATION
from spanhouse_query.filters.values import SEVERITY_LEVEL, Bindings, all_values_of, first_value_of, is_single, value_of
from spanhouse_query.services.percentiles import weighted_percentiles_sql

type Cell = dict[str, Any]
type Cells = dict[tuple[int, int], Cell]
"""The rows of `Statements.values` by place and step."""

ALL = -1
"""The place of the row for all groups, and the step of the values for the whole range."""
NOBODY = 0
"""Stands for the rows without a person in a list of people."""
IS_NO_PART = "(kind != 'internal' OR parent_span_id != span_id)"
"""A part of a Zipkin span that arrives on its own is stored as a child of that span, with the same id."""

_LIST_TYPES = (*NESTED_TYPES, "j")
_IS_ROOT = "parent_span_id = toFixedString('', 8)"
_STEP = "intDiv(toUnixTimestamp64Nano(ts) - {first_step:Int64}, {step:Int64})"
_END_NS = f"{START_NS} + toInt64(least(duration, {MAX_DURATION}))"
_IS_IN_SAMPLE = "cityHash64(trace_id) % {one_in:UInt32} = 0"
_PARENTS = f"SELECT cityHash64(trace_id, span_id) FROM spans_v2 PREWHERE {_IS_IN_SAMPLE} AND <condition>"
# Children count from the start of their parent. Long ones count at their end, which can be long after the range.
_AFTER_RANGE = "fromUnixTimestamp64Nano({to:Int64}, 'UTC') + INTERVAL 5 MINUTE"
_MAY_BE_CHILD = f"""tenant = {{tenant:String}} AND {IS_NO_PART}
    AND ts >= fromUnixTimestamp64Nano({{first_start:Int64}}, 'UTC') - INTERVAL 5 MINUTE
    AND (ts < {_AFTER_RANGE} OR toStartOfMinute({KEY_TIME}) IN (
        SELECT minute FROM long_spans WHERE tenant = {{tenant:String}} AND start_minute < {_AFTER_RANGE}))"""
_CHILDREN = f"""
    ANY LEFT JOIN (
        SELECT cityHash64(trace_id, parent_span_id) AS parent_key, groupArray(({START_NS}, {_END_NS})) AS children
        FROM spans_v2 WHERE {_MAY_BE_CHILD} AND {_IS_IN_SAMPLE} AND parent_key IN ({_PARENTS})
        GROUP BY parent_key
    ) AS c ON parent_key = cityHash64(trace_id, span_id)"""
_WITHIN_SPAN = f"arrayMap(child -> least(greatest(child.%d, {START_NS}), {_END_NS}), children)"
_OWN_TIME = f"""toFloat64(least(duration, {MAX_DURATION})
    - if(empty(children), 0, arrayReduce('intervalLengthSum', {_WITHIN_SPAN % 1}, {_WITHIN_SPAN % 2})))"""


@dataclass(frozen=True, slots=True)
class _Aggregate:
    function: str
    arguments: str
    parameter: str = ""
    result: str = "<aggregate>"

    def sql(self) -> str:
        return self.result.replace("<aggregate>", f"{self.function}{self.parameter}({self.arguments})")

    def state_sql(self) -> str:
        return f"{self.function}State{self.parameter}({self.arguments})"

    def merge_sql(self, state: str) -> str:
        return self.result.replace("<aggregate>", f"{self.function}Merge{self.parameter}({state})")


class Statements:
    """Builds the statements of one analysis. `bind` has their parameters, except those of the range and the steps.

    estimated: which of the functions `quantile` and `distinct` to estimate, which needs little memory.
    person: what identifies a person. Groups of fewer than {min_people} count nowhere, not even in the total.
        Nor do those in which fewer have a value for a measure.
    spans_of_traces: SQL for the spans that `root.` and `trace.` refer to.
    Own times come from one of {one_in} traces.
    """

    def __init__(
        self,
        subject: Subject,
        groups: Sequence[Name],
        measures: Sequence[Measure],
        *,
        is_sampled: bool = False,
        only_requests: bool = False,
        estimated: Collection[str] = (),
        person: Name | None = None,
        spans_of_traces: str,
    ) -> None:
        self._spans_of_traces = spans_of_traces
        self.bind = Bindings("name")
        self._subject = subject
        self._is_sampled = is_sampled
        # A request fails with a SERVER span within it. Among all spans, that failure would count twice.
        self._has_failed = HAS_FAILED if only_requests else IS_ERROR
        self._groups = groups
        self._estimated = estimated
        self._trace_columns: dict[Name, str] = {}
        self._has_own_time = any(measure.is_own_time for measure in measures)
        self._pieces = Pieces(subject, by_key=any(name.is_key for name in groups))
        self._keys = [self._value(name) for name in groups]
        self._hash = f"cityHash64({_array(map(_without_type, self._keys))})"
        self._overlaps = " OR ".join(map(self._may_have_other_values, groups, self._keys, strict=True)) or "false"
        self._aggregates = [self._aggregate(measure) for measure in measures]
        self._people = self._list_people(person, measures) if person else []
        self._source = self._join()

    def largest_groups(self, condition: str, sort: int, order: str) -> str:
        """Return the query for the hashes of the first {limit} groups, and for the number of all groups."""
        return f"""
SELECT {self._hash} AS hash, count() OVER () AS groups
{self._select_rows(condition)}
GROUP BY hash
ORDER BY {self._aggregates[sort].sql()} {order} NULLS LAST, hash
LIMIT {{limit:UInt32}}
"""

    def values(self, condition: str, sort: int, order: str, *, has_steps: bool, has_hashes: bool) -> str:
        """Return the query with a row for each place and step. The groups beyond the limit have the place {limit}.

        has_hashes: whether the parameter {hashes} says which groups have the places, instead of `sort` and `order`.
        """
        states = [f"state{number}" for number in range(len(self._aggregates))]
        columns = [
            f"{aggregate.state_sql()} AS {state}" for aggregate, state in zip(self._aggregates, states, strict=True)
        ]
        merged = [aggregate.merge_sql(f"cell.{4 + number}") for number, aggregate in enumerate(self._aggregates)]
        details = ["max(cell.3) AS may_overlap"]
        if self._people:
            lists = []
            for number, people in enumerate(self._people, start=len(states)):
                lists.append(people.merge_sql(f"cell.{4 + number}"))
                columns.append(f"{people.state_sql()} AS state{number}")
                states.append(f"state{number}")
            details.append(f"[{', '.join(lists)}] AS people")
        keys = [f"key{number}" for number in range(len(self._keys))]
        plain_keys = _array(map(_without_type, keys))
        if has_hashes:
            place = f"indexOf({{hashes:Array(UInt64)}}, cityHash64({plain_keys}))"
            groups, group_columns = ["position_"], [f"{place} AS position_", f"any({plain_keys}) AS first_keys"]
            group, place = "any(first_keys)", "if(position_ = 0, {limit:UInt32}, position_ - 1)"
        else:
            groups, group_columns, group = keys, keys, plain_keys
            ranking = f"{self._aggregates[sort].merge_sql(states[sort])} {order} NULLS LAST, group_keys"
            place = f"least(row_number() OVER (ORDER BY {ranking}) - 1, {{limit:UInt32}})"
        aliases = [f"{sql} AS {key}" for sql, key in zip(self._keys, keys, strict=True)]
        return f"""
SELECT
    arrayJoin([own_place::Int64, {ALL}]) AS place, arrayJoin([{"cell.1::Int64, " * has_steps}{ALL}]) AS step,
    any(group_keys) AS keys, cityHash64(keys) AS hash, countIf(cell_number = 1) AS groups, sum(cell.2) AS n,
    {", ".join(details)},
    [{", ".join(f"toNullable(toFloat64({sql}))" for sql in merged)}] AS measures
FROM
(
    SELECT {group} AS group_keys, {place} AS own_place,
        groupArray((own_step, stored, overlaps, {", ".join(states)})) AS cells
    FROM
    (
        WITH {", ".join([*aliases, f"{_STEP if has_steps else 'materialize(0)'} AS own_step"])}
        SELECT {", ".join([*group_columns, "own_step", "count() AS stored", *columns])},
            max({self._overlaps}) AS overlaps
        {self._select_rows(condition)}
        GROUP BY {", ".join([*groups, "own_step"])}
    )
    GROUP BY {"position_" if has_hashes else "group_keys"}
)
ARRAY JOIN cells AS cell, arrayEnumerate(cells) AS cell_number
GROUP BY place, step
"""

    def other_values(self, condition: str) -> str:
        """Return the query for the lists and further values of the only name, by which filters find other groups."""
        (name,), (key,) = self._groups, self._keys
        values = f"all_{key}" if name.owner else all_values_of(name.target, self.bind, self._subject)
        return f"""
SELECT DISTINCT arrayJoin({values}) AS other FROM {self._join(has_all_values=True)}
WHERE {condition} AND other != '' AND (left(other, 1) IN {_LIST_TYPES} OR substring(other, 2) != substring({key}, 2))
LIMIT {{limit:UInt32}}
"""

    def value_forms(self, condition: str) -> str:
        """Return the query that counts numbers and durations among the first values of the only name. 0 is both."""
        (key,) = self._keys
        return f"""
SELECT count(toFloat64OrNull(written)) AS numbers, count({self._nanoseconds("written")}) AS durations
FROM (SELECT substring({key}, 2) AS written FROM {self._source}
    WHERE {condition} AND written != '0' AND match(written, '[0-9]') LIMIT 10000)
"""

    def _select_rows(self, condition: str) -> str:
        """Return the clauses FROM and WHERE for the rows that count."""
        clauses = f"FROM {self._source.replace('<condition>', condition)} WHERE ({condition})"
        if not self._people:
            return clauses
        lists = ", ".join(people.sql() for people in self._people)
        return f"""{clauses} AND {self._hash} IN (
    SELECT {self._hash} AS group_hash {clauses} GROUP BY group_hash
    HAVING arrayAll(ids -> empty(ids) OR length(ids) - has(ids, {NOBODY}) >= {{min_people:UInt32}}, [{lists}]))"""

    def _list_people(self, person: Name, measures: Sequence[Measure]) -> list[_Aggregate]:
        """Return aggregates for the people of all rows, and of the rows from which each measure comes.

        Each lists up to {listed_people} hashes, so it is exact and needs little memory.
        """
        text = f"substring({self._value(person)}, 2)"
        identity = f"if({text} = '', {NOBODY}, cityHash64({text}))"
        conditions = dict.fromkeys(["true", *map(self._has_value, measures)])
        return [
            _Aggregate("groupUniqArrayIf", f"{identity}, {condition}", "({listed_people:UInt32})")
            for condition in conditions
        ]

    def _has_value(self, measure: Measure) -> str:
        """Return the condition for the rows that contribute to a measure."""
        if measure.argument is None:
            return _IS_IN_SAMPLE if measure.is_own_time else "true"
        if measure.function == "distinct":
            return f"{self._value(measure.argument)} != ''"
        return f"isNotNull({self._number(measure)})"

    def _may_have_other_values(self, name: Name, key: str) -> str:
        """Return a cheap condition that saves most analyses the query `other_values`."""
        if name.is_key:
            return "false"
        if name.owner == "trace" or (isinstance(name.target, Attribute) and not is_single(name.target)):
            return "true"
        is_list = f"left({key}, 1) IN {_LIST_TYPES}"
        if name.owner or not isinstance(name.target, Attribute):
            return is_list
        of_resource = value_of(Attribute("resource", name.target.key), self.bind, self._subject, in_range=True)
        return f"{is_list} OR ({of_resource} != '' AND {of_resource} != {key})"

    def _nanoseconds(self, text: str) -> str:
        seconds = seconds_sql(f"replaceAll({text}, ' ', '')", self.bind)
        return f"round({seconds} * 1e9)"

    def _value(self, name: Name) -> str:
        """Return the expression for a value after the letter of its type, see `value_of`."""
        if name.is_key:
            return f"concat('s', {self._pieces.key})"
        if name.owner:
            return self._trace_columns.setdefault(name, f"of_trace{len(self._trace_columns)}")
        return first_value_of((name.target, *name.fallbacks), self.bind, self._subject)

    def _number(self, measure: Measure) -> str:
        if measure.argument is None:
            return f"if({_IS_IN_SAMPLE}, {_OWN_TIME}, NULL)"
        if measure.argument.target == Field("duration") and not measure.argument.owner:
            return f"toFloat64(least(duration, {MAX_DURATION}))"
        text = f"substring({self._value(measure.argument)}, 2)"
        if measure.reads_durations:
            return self._nanoseconds(text)
        number = f"toFloat64OrNull({text})"
        return f"if(isFinite({number}), {number}, NULL)"

    def _aggregate(self, measure: Measure) -> _Aggregate:
        # With an unsigned weight, avgWeighted takes negative numbers for huge ones.
        weight, level = "toFloat64(adjusted_count)" if self._is_sampled else "1.0", f"({measure.quantile!r})"
        estimates = measure.function in self._estimated
        match measure.function:
            case "count" | "rate":
                return _Aggregate("sum", weight)
            case "bytes":  # only stored spans take space, so these have no weight
                return _Aggregate("sum", self._pieces.size, result="round(<aggregate>)")
            case "error_ratio":
                is_error = (
                    f"{SEVERITY_LEVEL} >= {SEVERITIES.index('error')}" if self._subject is LOG else self._has_failed
                )
                return _Aggregate("avgWeighted", f"{is_error}, {weight}")
            case "distinct" if measure.argument:
                value = self._value(measure.argument)
                hashed = f"if({value} = '', NULL, cityHash64(substring({value}, 2)))"
                return _Aggregate("uniqCombined64" if estimates else "uniqExact", hashed)
            case "sum":
                return _Aggregate(
                    "sum", f"{self._number(measure)} * {weight}" + " * {one_in:UInt32}" * measure.is_own_time
                )
            case "avg":
                return _Aggregate("avgWeighted", f"{self._number(measure)}, {weight}")
            case "quantile" if estimates:
                # The function takes whole weights, so they count in thousandths.
                whole_weight = f"toUInt64(round(least({weight}, 1e12) * 1000))"
                return _Aggregate("quantileBFloat16Weighted", f"{self._number(measure)}, {whole_weight}", level)
            case "quantile" if self._is_sampled:
                number = self._number(measure)
                percentiles = weighted_percentiles_sql([measure.quantile], "<aggregate>.1", "<aggregate>.2")
                result = f"if(empty(<aggregate>), NULL, {percentiles}[1])"
                return _Aggregate(
                    "groupArrayIf", f"(assumeNotNull({number}), {weight}), isNotNull({number})", result=result
                )
            case "quantile":
                return _Aggregate("quantileExactInclusive", self._number(measure), level)
            case function:
                return _Aggregate(function, self._number(measure))

    def _join(self, *, has_all_values: bool = False) -> str:
        """Return the table of the subject, with the columns that come from other spans of each row's trace."""
        source = f"{self._subject.table} AS own_rows{self._pieces.join}{_CHILDREN * self._has_own_time}"
        if not self._trace_columns:
            return source
        columns, conditions = [], []
        for name, column in self._trace_columns.items():
            value = value_of(name.target, self.bind, SPAN)
            conditions.append(f"{_IS_ROOT} AND {value} != ''" if name.owner == "root" else f"{value} != ''")
            columns.append(f"argMinIf({value}, (NOT {_IS_ROOT}, ts, span_id), {conditions[-1]}) AS {column}")
            if has_all_values:
                columns.append(f"groupUniqArrayArray({all_values_of(name.target, self.bind, SPAN)}) AS all_{column}")
        only_roots = all(name.owner == "root" for name in self._trace_columns)
        return f"""{source}
    ANY LEFT JOIN (
        SELECT trace_id AS trace_key, {", ".join(columns)}
        FROM spans_v2 WHERE {self._spans_of_traces} AND ({_IS_ROOT if only_roots else " OR ".join(conditions)})
        GROUP BY trace_key
    ) AS t ON trace_key = trace_id"""


def _without_type(value: str) -> str:
    """Return the expression that turns a number or a boolean into the equal string. Lists and maps keep their type."""
    return f"if(left({value}, 1) IN {('', *NESTED_TYPES)}, {value}, concat('s', substring({value}, 2)))"


def _array(expressions: Iterable[str]) -> str:
    return f"[{', '.join(expressions)}]::Array(String)"
