"""The signs that an attribute is an id that changes at a restart, and so would make a poor label."""

from collections.abc import Iterable

from spanhouse_query.metrics.identity.collisions import PAIRS, SENDERS
from spanhouse_query.metrics.identity.evidence import ID_KEY, STANDARD_KEY, Fact
from spanhouse_query.metrics.identity.identities import FAMILY
from spanhouse_query.metrics.identity.target_labels import INSTANCE
from spanhouse_query.store_access.reader import Reader

_RANDOM_VALUE = r"[0-9]{9}|[0-9a-fA-F]{12}|[0-9]T[0-9][0-9]:"
# The rest of a resource leaves out what a restart usually changes too.
_SQL = f"""
SELECT family, key, max(has_plain_value) AS is_plain, max(has_successor) AS changes
FROM
(
    SELECT family, key, max(NOT match(value, '{_RANDOM_VALUE}')) AS has_plain_value,
        uniqExact(value) > 1 AND max(first) > min(last) AS has_successor
    FROM
    (
        SELECT family, own.1 AS key, own.2 AS value, min(since) AS first, max(until) AS last,
            cityHash64(instance, arrayFilter(
                pair -> pair.1 != key AND NOT match(pair.2, '{_RANDOM_VALUE}')
                    AND (NOT match(pair.1, '{ID_KEY}') OR match(key, '{ID_KEY}'))
                    AND (NOT match(pair.1, '{STANDARD_KEY}') OR endsWith(pair.1, 'name')),
                pairs)) AS rest
        FROM (SELECT {FAMILY} AS family, {INSTANCE} AS instance, {PAIRS} AS pairs, since, until FROM {SENDERS}
            WHERE family IN {{families:Array(String)}})
        ARRAY JOIN arrayFilter(pair -> pair.1 IN {{keys:Array(String)}}, pairs) AS own
        GROUP BY family, key, value, rest
    )
    GROUP BY family, key, rest
)
GROUP BY family, key
"""


async def read_traits(reader: Reader, facts: Iterable[Fact], active_since: int) -> set[Fact]:
    """Examine the attributes of some collisions, in the resources that have sent since a time in unix milliseconds."""
    # A single attribute becomes a label in any case.
    choices = [fact for fact in facts if fact.type == "collision" and len(fact.keys) > 1]
    if not choices:
        return set()
    families, keys = {fact.family for fact in choices}, {key for fact in choices for key in fact.keys}
    rows = await reader.rows(_SQL, families=sorted(families), keys=sorted(keys), active_since=active_since)
    return {
        Fact(row["family"], name, frozenset([row["key"]]))
        for row in rows
        for name in ("is_plain", "changes")
        if row[name]
    }
