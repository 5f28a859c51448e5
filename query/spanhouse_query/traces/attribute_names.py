"""The names of the attributes of the latest spans or log records, from which hints choose similar names."""

from spanhouse_runtime.units import SECOND_NS

from spanhouse_query.filters import LOG, Subject
from spanhouse_query.filters.ast import Attribute, Node
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.span_filter import build_span_filter
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.store_access.time_range import TimeRange
from spanhouse_query.traces.attribute_sample import MIN_SAMPLE, SAMPLE_SIZE, query_sample

# Most rows have the same attribute names. Those without attributes get one empty name.
_SAMPLE_SQL = """
SELECT name, any(total) AS looked_at
FROM
(
    SELECT names, count() AS seen, sum(seen) OVER () AS total
    FROM (SELECT attributes.keys AS names FROM %s WHERE %s LIMIT %d)
    GROUP BY names
)
LEFT ARRAY JOIN names AS name
GROUP BY name
ORDER BY sum(seen) DESC, name
"""
_RESOURCES_SQL = """
SELECT name FROM %s ARRAY JOIN attributes.keys AS name
WHERE tenant = {tenant:String} AND last_seen >= fromUnixTimestamp64Nano({since:Int64}, 'UTC')
GROUP BY name
ORDER BY uniqExact(id) DESC, name
"""
_OTHER_SCOPES_SQL = """
SELECT DISTINCT scope, key AS name FROM attribute_keys
WHERE tenant = {tenant:String} AND scope IN {scopes:Array(String)} AND toInt64(last_seen) >= {second:Int64}
LIMIT 1000
"""


async def sample_attributes(
    reader: Reader, subject: Subject, time_range: TimeRange, services: Node | None = None
) -> list[Attribute]:
    """Return the attributes of the latest rows, the most frequent first, and then those of all other scopes.

    The result is empty if the range has no rows. services: a condition that selects the services of the rows.
    """
    where = await (build_log_filter if subject is LOG else build_span_filter)(reader, time_range, services)
    # The rows of a service lie between those of all others, which ClickHouse reads too.
    size = SAMPLE_SIZE if services is None else MIN_SAMPLE
    sample = await query_sample(reader, time_range, _SAMPLE_SQL % (subject.table, where.sql, size), where.parameters)
    if not sample:
        return []
    resources = await reader.rows(_RESOURCES_SQL % subject.resources, since=time_range.start)
    others = await reader.rows(_OTHER_SCOPES_SQL, scopes=list(subject.scopes[2:]), second=time_range.start // SECOND_NS)
    attributes = [
        *(Attribute(subject.scopes[0], row["name"]) for row in sample),
        *(Attribute("resource", row["name"]) for row in resources),
        *(Attribute(row["scope"], row["name"]) for row in others),
    ]
    return [attribute for attribute in attributes if attribute.key]
