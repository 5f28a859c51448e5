"""The rule for RPC methods that are streams, although no attribute or event of their spans says so.

One span of ten minutes cannot tell a stream from a call that hangs, but the history of its method can:

    flags.Service/Events   1,000 spans of 10 minutes, and 3 that a restart has cut short   a stream
    ads.Service/GetAds     1,000 spans of 20 ms, and then 50 of 4 minutes                  calls that hang
    stock.Service/Count    50 spans of 2 minutes, which all fail                           calls that time out
    GET /export            50 spans of 5 minutes                                           no RPC

Requests and the edges of the map both use `unmarked_streams_sql`. It reads histograms of a month, so run it only if
there is a long span, or a row of `red_1d` for which MAY_BE_STREAM holds. It needs the rows of all shards.

The short calls of a method that counts as a stream keep their durations. For edges, the decision is made when a minute
is rolled up. It stays for that minute, even if the method behaves differently later.
"""

import math

from spanhouse_runtime.units import DAY_S
from spanhouse_storage.semantics.span_columns import MIN_STREAM_DURATION

from spanhouse_calls.sketches import BUCKETS_PER_OCTAVE

_HISTORY = 30 * DAY_S
# Restarts end a few streams early or with an error.
_MAX_SHORT_SHARE, _MAX_FAILED_SHARE = 0.02, 0.1
# A day with fewer short spans proves nothing, even if it has no others: it may just have begun.
_MIN_SHORT_SPANS = 5
_FIRST_LONG_BUCKET = math.ceil(math.log2(MIN_STREAM_DURATION) * BUCKETS_PER_OCTAVE) - 1
# `Service/Method`, perhaps after a package and a slash. After `POST /`, only the package tells it from a route.
_RPC_METHOD = "^(/?([[:word:]]+[.])*|POST /([[:word:]]+[.])+)[A-Z][[:word:]]*/[[:word:]]+$"

MAY_BE_STREAM = f"(kind = 'server' AND duration_max >= {MIN_STREAM_DURATION} AND match(operation, '{_RPC_METHOD}'))"
"""SQL for whether a row of `red_1d` has a span that may be an unmarked stream."""


def unmarked_streams_sql(first: str, last: str) -> str:
    """Return a query for the methods whose SERVER spans are streams in a period. It needs the parameter `tenant`.

    Its columns are `service` and `operation`, as spans and rollups store them. So a sidecar is judged by its own spans.
    first, last: SQL for times in the first and the last day, in unix seconds, such as `{first:UInt32}`.
    """
    since = f"toStartOfDay(toDateTime(greatest(toInt64({first}) - {_HISTORY}, 0), 'UTC'))"
    in_history = f"""tenant = {{tenant:String}} AND day BETWEEN {since} AND toDateTime({last}, 'UTC')
        AND toStartOfMonth(day) >= toStartOfMonth({since})"""
    return f"""
SELECT service, operation
FROM
(
    SELECT service, operation, sum(requests) AS total, sum(errors + implied_errors) AS failed,
        sum(declared) AS declared_requests,
        sum(arraySum(mapValues(mapFilter((bucket, weight) -> bucket < {_FIRST_LONG_BUCKET}, buckets)))) AS short
    FROM red_1d
    WHERE {in_history} AND kind = 'server'
        AND (service, operation) IN (SELECT service, operation FROM red_1d WHERE {in_history} AND {MAY_BE_STREAM})
    GROUP BY service, operation, day
)
GROUP BY service, operation
HAVING sum(short) <= {_MAX_SHORT_SHARE} * sum(total) AND sum(failed) <= {_MAX_FAILED_SHARE} * sum(total)
    AND NOT max(short >= {_MIN_SHORT_SPANS} AND short > total / 2) AND sum(declared_requests) = 0
"""
