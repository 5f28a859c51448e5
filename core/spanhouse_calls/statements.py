"""The statements that read the spans of calls. The argument `spans` is the condition of a Region."""

from string import Template

from spanhouse_storage.semantics.span_columns import MIN_STREAM_DURATION, has_failed, is_bookkeeping, start_ns

from spanhouse_calls.spans import MODEL_PREFIX, NONE, Side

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
_CALL_COLUMNS = f"""{_STORED_COLUMNS}, s.sides AS sides, {OWN_KEY} AS own_key,
    {start_ns("s.")} AS ts, {MINUTE} AS minute, toUnixTimestamp(toStartOfMinute(s.arrived)) AS arrival,
    {has_failed("s.")} AS error, s.parent_span_id != {_NO_PARENT} AS has_parent, toUInt8(s.operation) AS operation,
    if({_IS_BOOKKEEPING}, {NONE}, toUInt8(s.peer_type)) AS peer_type, s.peer AS peer, s.workload AS workload,
    startsWith(s.peer, '{MODEL_PREFIX}')::UInt8 AS names_model"""
_SPAN_COLUMNS = f"{_CALL_COLUMNS}, {PARENT_KEY} AS key, false AS is_batch"
_LINK_COLUMNS = f"{_CALL_COLUMNS}, {LINK_KEY} AS key, toBool(NOT {IS_CALLER} AND length({_LINKS}) > 1) AS is_batch"

# The spans of a part.

SIZES = Template(f"""
SELECT {MINUTE} AS minute, s.trace_id AS trace_id,
    toUInt64({IS_CALLER} + {IS_CALLEE} + {HAS_LINKS} * length(s.links.span_id)) AS rows
FROM spans_v2 AS s WHERE $spans AND s.sides != 0 AND cityHash64(s.span_id, s.ts) % $one_in = 0 LIMIT $limit
""")
SPANS = Template(f"SELECT {_SPAN_COLUMNS} FROM spans_v2 AS s WHERE $spans AND s.sides != 0 LIMIT $limit")
SPANS_BY_SEGMENT = Template(f"""
SELECT {_SPAN_COLUMNS}, toUnixTimestamp64Nano(s.arrived) AS segment FROM spans_v2 AS s WHERE $spans LIMIT $limit
""")
LINKS = Template(f"SELECT {_LINK_COLUMNS} FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS} LIMIT $limit")

# The other spans of their calls. Few granules have one, and ClickHouse would not check the keys first by itself.

WITH_KEYS = {
    Side.CALLER: Template(f"""
SELECT {_SPAN_COLUMNS} FROM spans_v2 AS s PREWHERE {IS_CALLER} AND {OWN_KEY} IN ($keys) WHERE $spans
"""),
    Side.CALLEE: Template(f"""
SELECT {_SPAN_COLUMNS} FROM spans_v2 AS s PREWHERE {IS_CALLEE} AND {PARENT_KEY} IN ($keys) WHERE $spans
"""),
    Side.LINK: Template(f"SELECT {_LINK_COLUMNS} FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS} AND key IN ($keys)"),
}
PARENTS = Template(f"""
SELECT {_STORED_COLUMNS}, {OWN_KEY} AS key, {start_ns("s.")} AS ts, {MINUTE} AS minute,
    0::UInt8 AS side, 0::UInt8 AS peer_type, 0::UInt8 AS operation, 0::UInt32 AS arrival, 0::UInt64 AS related,
    false AS error, false AS root, false AS retry, false AS is_batch, 0::UInt8 AS traits,
    ''::LowCardinality(String) AS peer, ''::LowCardinality(String) AS workload
FROM spans_v2 AS s
WHERE $spans AND s.kind NOT IN ('client', 'producer') AND s.trace_id IN ($traces) AND key IN ($keys)
""")
LINKED_TRACES = Template(f"""
SELECT DISTINCT {LINK_KEY} AS key, {LINKED_TRACE} AS trace_id FROM {EACH_LINK}
WHERE $spans AND {HAS_LINKS} AND key IN ($keys)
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

# Subqueries with a row for each role of a span.

CALLER_ROWS = Template(f"""(
SELECT s.tenant AS tenant, {MINUTE} AS minute, {OWN_KEY} AS key FROM spans_v2 AS s WHERE $spans AND {IS_CALLER}
)""")
_ROLE_COLUMNS = "toUInt8(s.kind) AS kind, s.service AS service, toUInt8(s.operation) AS operation"
CALLED_ROWS = Template(f"""(
SELECT s.tenant AS tenant, {MINUTE} AS minute, {PARENT_KEY} AS key, {_RELATED_KEY} AS related, {_ROLE_COLUMNS}
FROM spans_v2 AS s WHERE $spans AND {IS_CALLEE}
UNION ALL
SELECT s.tenant, {MINUTE}, {LINK_KEY}, {_RELATED_KEY}, {_ROLE_COLUMNS} FROM {EACH_LINK} WHERE $spans AND {HAS_LINKS}
)""")
