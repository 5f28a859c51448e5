"""The statements that read the spans of calls.

Collectors with spanhouse-native write one row for each span to `spans_v2`. The others write one row for each role of a
span to `call_halves`. The arguments `spans` and `halves` are the conditions of a Region for these tables.
"""

from string import Template

from spanhouse_storage.span_columns import has_failed, is_bookkeeping, start_ns

from spanhouse_calls.spans import MODEL_PREFIX, NONE, Side
from spanhouse_calls.unmarked_streams import MIN_STREAM_DURATION

IS_CALLER, IS_CALLEE, HAS_LINKS = (f"bitTest(s.sides, {bit})" for bit in range(3))
MINUTE = "toUnixTimestamp(toStartOfMinute(s.ts))"
_NO_PARENT = "toFixedString('', 8)"
_IS_BOOKKEEPING = is_bookkeeping("s.").replace("$", "$$")  # it has a regular expression

OWN_KEY = "cityHash64(s.trace_id, s.span_id)"
PARENT_KEY = f"cityHash64(s.trace_id, if({IS_CALLER} AND s.operation >= 'receive', {_NO_PARENT}, s.parent_span_id))"
LINKED_TRACE = "toFixedString(link.1, 16)"
LINK_KEY = f"cityHash64({LINKED_TRACE}, toFixedString(link.2, 8))"
_RELATED_KEY = f"if({IS_CALLER} OR s.kind = 'consumer' OR s.kind = 'server' AND s.workload != '', {OWN_KEY}, 0)"

_LINKS = f"""arrayFilter(
    l -> length(l.1) = 16 AND length(l.2) = 8 AND ({IS_CALLER} OR (l.1, l.2) != (s.trace_id, s.parent_span_id)),
    arrayZip(s.links.trace_id, s.links.span_id))"""
EACH_LINK = f"spans_v2 AS s ARRAY JOIN arrayDistinct({_LINKS}) AS link"
"""Has a row for each valid link of a span, unless it only repeats the parent."""

_STORED_COLUMNS = """toUInt8(s.kind) AS kind, s.service AS service, s.duration AS duration, s.trace_id AS trace_id,
    s.resource_id AS resource_id, s.adjusted_count AS adjusted_count"""
_NATIVE_COLUMNS = f"""{_STORED_COLUMNS}, s.sides AS sides, {OWN_KEY} AS own_key,
    {start_ns("s.")} AS ts, {MINUTE} AS minute, toUnixTimestamp(toStartOfMinute(s.arrived)) AS arrival,
    {has_failed("s.")} AS error, s.parent_span_id != {_NO_PARENT} AS has_parent, toUInt8(s.operation) AS operation,
    if({_IS_BOOKKEEPING}, {NONE}, toUInt8(s.peer_type)) AS peer_type, s.peer AS peer, s.workload AS workload,
    startsWith(s.peer, '{MODEL_PREFIX}')::UInt8 AS names_model"""
_SPAN_COLUMNS = f"{_NATIVE_COLUMNS}, {PARENT_KEY} AS key, false AS is_batch"
_LINK_COLUMNS = f"{_NATIVE_COLUMNS}, {LINK_KEY} AS key, toBool(NOT {IS_CALLER} AND length({_LINKS}) > 1) AS is_batch"
_HALF_COLUMNS = f"""{_STORED_COLUMNS}, toUInt8(s.side) AS side, s.key AS key, s.related AS related,
    toUnixTimestamp64Nano(s.ts) AS ts, toUnixTimestamp(s.minute) AS minute,
    toUnixTimestamp(toStartOfMinute(s.arrived)) AS arrival, s.error AS error, s.root AS root, s.retry AS retry,
    toUInt8(s.operation) AS operation, toUInt8(s.peer_type) AS peer_type, s.peer AS peer, s.is_batch AS is_batch,
    ''::LowCardinality(String) AS workload, 0::UInt8 AS traits"""

# The spans of a part.

SIZES = Template(f"""
SELECT {MINUTE} AS minute, s.trace_id AS trace_id,
    toUInt64({IS_CALLER} + {IS_CALLEE} + {HAS_LINKS} * length(s.links.span_id)) AS rows
FROM spans_v2 AS s WHERE $spans AND s.sides != 0 AND cityHash64(s.span_id, s.ts) % $one_in = 0 LIMIT $limit
UNION ALL
SELECT toUnixTimestamp(s.minute), s.trace_id, 1::UInt64
FROM call_halves AS s WHERE $halves AND cityHash64(s.key, s.ts) % $one_in = 0 LIMIT $limit
""")
SPANS = Template(f"SELECT {_SPAN_COLUMNS} FROM spans_v2 AS s WHERE $spans AND s.sides != 0 LIMIT $limit")
SPANS_BY_SEGMENT = Template(f"""
SELECT {_SPAN_COLUMNS}, toUnixTimestamp64Nano(s.arrived) AS segment FROM spans_v2 AS s WHERE $spans LIMIT $limit
""")
LINKS = Template(f"SELECT {_LINK_COLUMNS} FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS} LIMIT $limit")
HALVES = Template(f"WITH s.related AS own_key SELECT {_HALF_COLUMNS} FROM call_halves AS s WHERE $halves LIMIT $limit")
# With the order of the table, ClickHouse stops after a granule of each part. Otherwise it reads whole parts.
FIRST_HALF = Template("""
SELECT toUInt8(s.side) FROM call_halves AS s WHERE $halves AND s.side IN (1, 2, 3) ORDER BY s.tenant, s.side LIMIT 1
""")

# The other spans of their calls.

WITH_KEYS = {
    Side.CALLER: Template(f"""
SELECT {_SPAN_COLUMNS} FROM spans_v2 AS s WHERE $spans AND {IS_CALLER} AND own_key IN ($keys)
"""),
    Side.CALLEE: Template(f"SELECT {_SPAN_COLUMNS} FROM spans_v2 AS s WHERE $spans AND {IS_CALLEE} AND key IN ($keys)"),
    Side.LINK: Template(f"SELECT {_LINK_COLUMNS} FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS} AND key IN ($keys)"),
}
HALVES_WITH_KEYS = Template(f"""
SELECT {_HALF_COLUMNS} FROM call_halves AS s WHERE $halves AND s.side = $side AND key IN ($keys)
""")
PARENTS = Template(f"""
SELECT {_STORED_COLUMNS}, {OWN_KEY} AS key, {start_ns("s.")} AS ts, {MINUTE} AS minute,
    0::UInt8 AS side, 0::UInt8 AS peer_type, 0::UInt8 AS operation, 0::UInt32 AS arrival, 0::UInt64 AS related,
    false AS error, false AS root, false AS retry, false AS is_batch, 0::UInt8 AS traits,
    ''::LowCardinality(String) AS peer, ''::LowCardinality(String) AS workload
FROM all_spans AS s
WHERE $spans AND s.kind NOT IN ('client', 'producer') AND s.trace_id IN ($traces) AND key IN ($keys)
""")
LONG_SERVERS = Template(f"""
SELECT {PARENT_KEY} AS key, s.duration AS duration FROM spans_v2 AS s
WHERE $spans AND s.kind = 'server' AND s.duration >= {MIN_STREAM_DURATION} AND (s.service, s.name) IN ($methods)
""")

# Only the keys by which spans refer to their callers.

CALLEE_KEYS = Template(f"""
SELECT {PARENT_KEY} AS key, s.sides AS sides FROM spans_v2 AS s WHERE $spans AND bitTestAny(s.sides, 1, 2) LIMIT $limit
""")
LINK_KEYS = Template(f"SELECT {LINK_KEY} AS key FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS} LIMIT $limit")
HALF_KEYS = Template("SELECT s.key AS key FROM call_halves AS s WHERE $halves AND s.side IN ($sides) LIMIT $limit")

# Subqueries with a row for each role of a span in both tables.

CALLER_ROWS = Template(f"""(
SELECT s.tenant AS tenant, toUnixTimestamp(s.minute) AS minute, s.key AS key
FROM call_halves AS s WHERE $halves AND s.side = {Side.CALLER}
UNION ALL
SELECT s.tenant, {MINUTE}, {OWN_KEY} FROM spans_v2 AS s WHERE $spans AND {IS_CALLER}
)""")
_ROLE_COLUMNS = "toUInt8(s.kind) AS kind, s.service AS service, toUInt8(s.operation) AS operation"
CALLED_ROWS = Template(f"""(
SELECT s.tenant AS tenant, toUnixTimestamp(s.minute) AS minute, s.key AS key, s.related AS related, {_ROLE_COLUMNS}
FROM call_halves AS s WHERE $halves AND s.side IN ({Side.CALLEE}, {Side.LINK})
UNION ALL
SELECT s.tenant, {MINUTE}, {PARENT_KEY}, {_RELATED_KEY}, {_ROLE_COLUMNS} FROM spans_v2 AS s WHERE $spans AND {IS_CALLEE}
UNION ALL
SELECT s.tenant, {MINUTE}, {LINK_KEY}, {_RELATED_KEY}, {_ROLE_COLUMNS} FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS}
)""")
