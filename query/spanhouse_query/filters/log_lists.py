"""The check whether a search of logs can use the Bloom filter of words, which lacks those in OTLP's lists and maps."""

from __future__ import annotations

from contextlib import suppress

import anyio
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage import QueryTimeout, QueryTooLarge

from spanhouse_query.filters.ast import Contains, Node, leaves
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.text_search import log_contains_text, whole_words
from spanhouse_query.filters.values import Bindings
from spanhouse_query.store_access.reader import Reader

# Beyond these limits, the check would delay the search, which can read the records itself and show its progress.
_MAX_RECORDS = 20_000
_MAX_SECONDS = 1
_NEWEST_LIST_SQL = """
SELECT toUnixTimestamp(max(last_seen)) AS second FROM attribute_keys
WHERE tenant = {tenant:String} AND scope = 'log' AND is_nested
"""


async def may_have_text_in_lists(reader: Reader, records: Condition, node: Node) -> bool:
    """Return False if the Bloom filter has the words of all records that contain the plain texts of a filter."""
    bind = Bindings("list")
    texts = [
        (leaf.text, leaf.form == "wildcard")
        for leaf in leaves(node)
        if isinstance(leaf, Contains) and leaf.form != "pair"
    ]
    conditions = [
        log_contains_text(text, bind, is_wildcard=is_wildcard, is_in_lists=True)
        for text, is_wildcard in texts
        if whole_words(text, is_wildcard=is_wildcard)
    ]
    if not conditions:
        return False
    (newest,) = await reader.cached_rows(["attribute_keys"], _NEWEST_LIST_SQL)
    if newest["second"] < records.parameters["from"] // SECOND_NS:
        return False
    sql = f"""
SELECT count() = {_MAX_RECORDS} OR max({" OR ".join(conditions)}) AS is_possible
FROM (SELECT * FROM logs WHERE {records.sql} AND match(attribute_types, '[ak]') LIMIT {_MAX_RECORDS})
"""
    with anyio.move_on_after(_MAX_SECONDS), suppress(QueryTimeout, QueryTooLarge):
        (row,) = await reader.rows(sql, records.parameters | bind.parameters)
        return bool(row["is_possible"])
    return True
