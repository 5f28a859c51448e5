"""The rule for SERVER spans whose local parent was in another segment (native/src/traces/entries.rs).

Such a span is either nested in a request, or is a request of a server that leaks a context. The other spans with its
name decide. `local` spans speak a protocol such as HTTP, and `step` spans do not:

    service  operation     found nested   undecided     verdict
    shop     GET /cart     990            10 local      nested, like the others
    shop     GET /terms    0              1 local       nested: one in a hundred is separated by chance
    shop     POST /upload  0              50 local      requests: fifty are not
    agent    queue.put     0              400 step      nested: they took 8 ms, and the requests of `agent` 80 s
    orders   handle        0              400 step      requests: they took 8 s, and the probes of `orders` 20 ms

Most steps end long before their request, so chance says nothing about them. But they must fit into it.
"""

IS_UNDECIDED = "entry_type IN ('local', 'step')"
# If a server leaks the contexts of its requests, a few of them overlap and look nested.
_MIN_NESTED_SHARE = 0.01
_MIN_CHANCE = 0.001
# Steps can run in parallel, or in the background.
_MAX_STEP_FACTOR = 2
# A job may be the main function of a server, into which everything fits.
_IS_SERVED = """class IN ('request', 'stream')
    AND (entry_type IN ('remote', 'local', 'repeated') OR entry_type = 'root' AND kind IN ('server', 'consumer'))"""


def undecided_operations_sql(days: str) -> str:
    """Return a query for `service`, `operation` and `is_nested`. days: a condition for the rows of `red_1d`."""
    return f"""
SELECT service, operation, multiIf(
    nested > {_MIN_NESTED_SHARE} * (local + steps), true,
    local > 0, found_share > 0 AND pow(1 - found_share, local) > {_MIN_CHANCE},
    other_time > 0 AND step_time <= {_MAX_STEP_FACTOR} * other_time) AS is_nested
FROM
(
    SELECT *, sum(served_time) OVER of_service - served_time AS other_time,
        sum(found) OVER of_service / (1 + sumIf(found + local, found > 0) OVER of_service) AS found_share
    FROM
    (
        SELECT service, operation,
            sumIf(spans, entry_type = 'local') AS local, sumIf(spans, entry_type = 'step') AS steps,
            sumIf(spans, kind = 'server' AND NOT entry) AS nested, sumIf(spans, entry_type = 'nested') AS found,
            sumIf(duration_sum, entry_type = 'step') AS step_time, sumIf(duration_sum, {_IS_SERVED}) AS served_time
        FROM red_1d
        WHERE {days} AND service IN (SELECT service FROM red_1d WHERE {days} AND {IS_UNDECIDED})
        GROUP BY service, operation
    )
    WINDOW of_service AS (PARTITION BY service)
)
WHERE local + steps > 0
"""
