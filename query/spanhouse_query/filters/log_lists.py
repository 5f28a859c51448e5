"""Searches in logs with OTLP's lists and maps. These are stored in base64, so the Bloom filter lacks their words."""

from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.filters.ast import And, Contains, Node, Or
from spanhouse_query.filters.text_search import whole_words
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange

# Arrays in lines of JSON count too, although the Bloom filter has their words.
_NEWEST_LIST_SQL = """
SELECT toUnixTimestamp(max(last_seen)) AS second FROM attribute_keys
WHERE tenant = {tenant:String} AND scope = 'log' AND is_nested
"""
_MINUTE = "toStartOfFiveMinutes(ts), service, toStartOfMinute(ts)"


def needs_whole_words(node: Node) -> bool:
    """Return whether the Bloom filter can skip records that do not match a filter."""
    match node:
        case Contains(text) if node.form != "pair":
            return bool(whole_words(text, is_wildcard=node.form == "wildcard"))
        case And(operands):
            return any(map(needs_whole_words, operands))
        case Or(operands):
            return all(map(needs_whole_words, operands))
    return False


async def may_have_lists(reader: Reader, time_range: TimeRange) -> bool:
    (newest,) = await reader.cached_rows(["attribute_keys"], _NEWEST_LIST_SQL)
    return bool(newest["second"] >= time_range.start // SECOND_NS)


def in_matching_minutes(records: str, indexed: str, complete: str) -> str:
    """Return the condition for the minutes and services in which some records match a filter.

    indexed, complete: the filter with and without the Bloom filter. ClickHouse would not use it for `indexed OR …`.
    """
    return f"""({_MINUTE}) IN (
    SELECT DISTINCT {_MINUTE} FROM logs WHERE {records} AND {indexed}
    UNION ALL
    SELECT DISTINCT {_MINUTE} FROM logs PREWHERE match(attribute_types, '[ak]') WHERE {records} AND {complete})"""
