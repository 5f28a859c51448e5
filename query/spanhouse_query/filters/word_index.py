"""Use of the table `log_words`, which limits a search to the minutes and services that have its words.

All records are read in a minute that the index lacks, and in an hour in which `spanhouse delete` has removed records.
"""

import re
from collections import defaultdict
from collections.abc import Sequence, Set
from itertools import pairwise
from typing import Any

from spanhouse_runtime.units import HOUR_S, MINUTE_NS, SECOND_NS

from spanhouse_query.filters.ast import And, Compare, Contains, Field, Node, Or
from spanhouse_query.filters.compile import Condition, conjuncts
from spanhouse_query.filters.text_search import find_ids, log_has_id
from spanhouse_query.filters.values import Bindings
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

READ_SHARE = "read_share"
"""A parameter of conditions that an index answers: the estimated share of the range's records that is read."""
Requirement = frozenset[str]
"""Each matching record has a word that contains one of these texts."""

_WORD = re.compile("[A-Za-z]{4,}")
_RARE_TOKEN = re.compile(r"\d{8,15}|[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_LONG_ID = re.compile("[0-9a-fA-F]{16,32}")
_SHARE_FOR_RARE_TOKEN = 1 / 150
_MAX_REQUIREMENTS = 4
_MAX_ALTERNATIVES = 32
# With more, a word is so frequent that the index gains little. A ClickHouse server accepts 128 KiB in one parameter.
_MAX_ROWS = 3000
_MAX_LENGTH = 60_000
_MAX_GAPS = 100
_ALL_MINUTES = (1 << 60) - 1
_BETWEEN = "BETWEEN toDateTime({first:Int64}, 'UTC') AND toDateTime({last:Int64}, 'UTC')"
# Returns the minutes of each hour in which a service has all words. Those of the service '' are not indexed.
# `surplus` is how many records of a minute the index lacks. `counted` has the minutes that either table knows.
_CANDIDATES_SQL = f"""
SELECT start, name, if(name = '', groupBitOrIf(mask, surplus != 0), %(in_all)s) AS candidates,
    groupBitOr(mask) AS counted
FROM
(
    SELECT start, name, mask, sum(difference) AS surplus, groupBitOr(met) AS requirements
    FROM
    (
        SELECT toUnixTimestamp(hour) AS start, service::String AS name, minutes::UInt64 AS mask,
            -toInt64(records) AS difference, toUInt8(if(word = '*', 255, %(met)s)) AS met
        FROM log_words
        WHERE tenant = {{tenant:String}} AND hour {_BETWEEN}
            AND (startsWith(word, '~') OR word = '*' OR multiSearchAny(word, {{words:Array(String)}}))
        UNION ALL
        SELECT toUnixTimestamp(toStartOfHour(minute)), '', bitShiftLeft(1::UInt64, toMinute(minute)), records::Int64, 0
        FROM log_arrivals
        WHERE tenant = {{tenant:String}} AND minute {_BETWEEN}
    )
    GROUP BY start, name, mask
)
GROUP BY start, name
HAVING candidates != 0 OR name = ''
LIMIT {_MAX_ROWS + 1}
"""
_MINUTES_SQL = """(
    SELECT toStartOfFiveMinutes(toDateTime(cell.1 + 60 * number, 'UTC') AS minute), %s minute
    FROM (SELECT arrayJoin({%s:Array(Tuple(UInt32, String, UInt64))}) AS cell)
    ARRAY JOIN bitPositionsToArray(cell.3) AS number)"""
_WITH_WORDS = f"(toStartOfFiveMinutes(ts), service, toStartOfMinute(ts)) IN {_MINUTES_SQL % ('cell.2,', 'with_words')}"
_NOT_INDEXED = f"(toStartOfFiveMinutes(ts), toStartOfMinute(ts)) IN {_MINUTES_SQL % ('', 'not_indexed')}"
_IN_HOURS = "toStartOfFiveMinutes(ts) BETWEEN toDateTime(%d, 'UTC') AND toDateTime(%d, 'UTC')"


def indexed_words(text: str) -> list[str]:
    """Return the parts of a text that the index has for each record that contains the text."""
    return [word for word in map(str.lower, _WORD.findall(text)) if max(word) > "f"]


def require_one_of(texts: Sequence[Sequence[str]]) -> list[Requirement]:
    """Return what a record needs to have all indexed words of at least one alternative."""
    if len(texts) == 1:
        return [frozenset([word]) for word in texts[0]]
    return [frozenset(max(words, key=len) for words in texts)] if all(texts) else []


def find_requirements(node: Node, resource_texts: Set[Contains]) -> list[Requirement]:
    """Return what a record needs to match a filter. resource_texts: see `StoredAttributes`."""
    match node:
        case Contains(text) if node not in resource_texts and not find_ids(text.rstrip("*")):
            return require_one_of([indexed_words(text)])
        case Compare(Field("body"), "=", str(text)):
            return require_one_of([indexed_words(text)])
        case And(operands):
            return [requirement for operand in operands for requirement in find_requirements(operand, resource_texts)]
        case Or(operands):
            alternatives = [find_requirements(operand, resource_texts) for operand in operands]
            if all(alternatives):
                return [frozenset().union(*(max(options, key=_shortest_length) for options in alternatives))]
    return []


def has_rare_token(node: Node) -> bool:
    """Return whether a filter needs a long number or a UUID, for which the Bloom filters skip nearly all records."""
    return any(isinstance(part, Contains) and _RARE_TOKEN.fullmatch(part.text) for part in conjuncts(node))


def narrow_to_whole_id(where: Condition, node: Node) -> Condition | None:
    """Return a quick condition for the matches that have a filter's long id as a whole; None if it needs no id."""
    for part in conjuncts(node):
        if isinstance(part, Contains) and _LONG_ID.fullmatch(part.text):
            bind = Bindings("id")
            sql = f"{where.sql} AND {log_has_id(part.text, bind)}"
            return Condition(sql, where.parameters | bind.parameters | {READ_SHARE: _SHARE_FOR_RARE_TOKEN})
    return None


async def narrow_search(
    reader: Reader,
    where: Condition,
    time_range: TimeRange,
    requirements: Sequence[Requirement],
    *,
    has_rare_token: bool = False,
) -> Condition:
    """Limit a condition to the records that can meet some requirements, and add the parameter READ_SHARE."""
    share = _SHARE_FOR_RARE_TOKEN if has_rare_token else 1
    usable = sorted({words for words in requirements if len(words) <= _MAX_ALTERNATIVES}, key=_rank)
    if not (usable := usable[:_MAX_REQUIREMENTS]):
        return Condition(where.sql, where.parameters | {READ_SHARE: share})
    first, last = (max(0, time) // SECOND_NS // HOUR_S * HOUR_S for time in (time_range.start, time_range.end - 1))
    rows = await _read_candidates(reader, first, last + HOUR_S - 1, usable)
    hours = {row["start"]: row for row in rows if not row["name"]}
    # Records can lack even their count, for example while `spanhouse promote` copies them.
    masks = {start: row["candidates"] | (_ALL_MINUTES & ~row["counted"]) for start, row in hours.items()}
    parameters: dict[str, Any] = {
        "with_words": [(row["start"], row["name"], row["candidates"]) for row in rows if row["name"]],
        "not_indexed": [(start, "", mask) for start, mask in masks.items() if mask],
    }
    borders = [first - HOUR_S, *sorted(hours), last + HOUR_S]
    gaps = [(earlier + HOUR_S, later - 1) for earlier, later in pairwise(borders) if later - earlier > HOUR_S]
    if (
        len(rows) > _MAX_ROWS
        or len(gaps) > _MAX_GAPS
        or max(len(repr(cells)) for cells in parameters.values()) > _MAX_LENGTH
    ):
        return Condition(where.sql, where.parameters | {READ_SHARE: share})
    conditions = [sql for sql, cells in zip((_WITH_WORDS, _NOT_INDEXED), parameters.values(), strict=True) if cells]
    conditions += [_IN_HOURS % gap for gap in gaps]
    share *= min(1, _count_minutes(rows) * MINUTE_NS / max(1, time_range.end - time_range.start))
    sql = f"({' OR '.join(conditions) or 'false'}) AND {where.sql}"
    return Condition(sql, where.parameters | parameters | {READ_SHARE: share})


def _count_minutes(rows: Sequence[dict[str, Any]]) -> int:
    masks: defaultdict[int, int] = defaultdict(int)
    for row in rows:
        masks[row["start"]] |= row["candidates"]
    return sum(mask.bit_count() for mask in masks.values())


async def _read_candidates(
    reader: Reader, first: int, last: int, requirements: Sequence[Requirement]
) -> list[dict[str, Any]]:
    numbers = range(len(requirements))
    met = " + ".join(f"{1 << number} * multiSearchAny(word, {{words{number}:Array(String)}})" for number in numbers)
    masks = ", ".join(f"groupBitOrIf(mask, bitTest(requirements, {number}))" for number in numbers)
    sql = _CANDIDATES_SQL % {"met": met, "in_all": f"arrayReduce('groupBitAnd', [{masks}])"}
    words = {f"words{number}": sorted(requirements[number]) for number in numbers}
    bounds = {"first": first, "last": last}
    return await reader.few_rows(sql, {**words, **bounds, "words": sorted(frozenset().union(*requirements))})


def _shortest_length(requirement: Requirement) -> int:
    return min(map(len, requirement))


def _rank(requirement: Requirement) -> tuple[int, list[str]]:
    """Long words are rarer, so they come first."""
    return -_shortest_length(requirement), sorted(requirement)
