"""Values that follow from several columns of a stored span (schema/traces.sql).

The functions return SQL. prefix: the alias of the table with a dot, such as `s.`.
"""

from collections.abc import Sequence

from spanhouse_storage.semantics.conventions import ENVIRONMENT

LONG_DURATIONS = range(10 * 10**9 + 1, 365 * 86_400 * 10**9 + 1)
"""Durations in nanoseconds with which a span counts at its end. Longer ones come from a wrong clock."""

KEY_TIME = "toDateTime(toStartOfInterval(ts, INTERVAL 10 SECOND))"
"""The time in the sorting key of spans. ClickHouse reads in the order of the key only for exactly this expression."""
KEY_INTERVAL = 10 * 10**9
"""The nanoseconds that have one `KEY_TIME`. Within them, spans are sorted by their trace id."""

EARLIEST_TIME = 1_262_304_000 * 10**9
"""The year 2010 in unix nanoseconds. Earlier times come from a wrong clock, as in native/src/frames.rs."""

IMPLAUSIBLE_TIME = 1
"""Bit of the column `marks`: `ts` is the arrival, because the clock was wrong or the span is archived."""

IMPLIED_FAILURE = 128
"""Bit of the column `marks`: the span has no status, but its attributes say that it has failed."""

OTHER_NAMES, ID_PLACEHOLDER = "(other)", "(id)"
"""What rollups have instead of the names beyond a budget (native/src/traces/budget.rs)."""

STATEMENT_TAGS = {
    "sql.query": "other_sql",
    "jdbc.query": "other_sql",
    "jdbc.query[0]": "other_sql",
    "cassandra.query": "cassandra",
    "mongodb.command": "mongodb",
    "redis.args": "redis",
}
"""Tags of Zipkin that only calls to a database have, with the system that they imply."""

CONNECT_NAME = "(.*[.:])?(connect|getConnection|pool[.]acquire)"
"""Regular expression for the names of spans that open a connection to a database, or take one from a pool."""
# The prefixes are fixed, because the span of a statement can end with a table, as in `SELECT shop.rows`.
_DRIVER_STEP = (
    "(?i:(sql|db|jdbc|redis|pdo|pdostatement)[.:]+((conn|connection|stmt|result)[.])?"
    "(connect|dial|reset_session|prepare|close|rows([._][a-z]+)?|fetchall|last_insert_id))"
)
BOOKKEEPING_NAME = f"{CONNECT_NAME}|{_DRIVER_STEP}"
"""Regular expression for the names of a driver's spans that only accompany a statement."""


def start_ns(prefix: str = "") -> str:
    """Return the start of a span in unix nanoseconds, or its arrival if the reported times are implausible."""
    return f"(toUnixTimestamp64Nano({prefix}ts) + if(bitTest({prefix}marks, 0), 0, {prefix}clock_offset))"


def is_error(prefix: str = "") -> str:
    """Return whether a span itself has failed, by its status or its attributes (native/src/traces/outcome.rs)."""
    return f"({prefix}status = 'error' OR bitTest({prefix}marks, 7))"


def has_failed(prefix: str = "") -> str:
    """Return whether a span fails its call: it has failed, or a SERVER span within this request has."""
    return f"({prefix}status = 'error' OR bitTestAny({prefix}marks, 5, 7))"


def is_bookkeeping(prefix: str = "") -> str:
    """Return whether a span of a database driver only accompanies a statement, and so is no call.

    A step that fails is a failed call, unless the pool was full, or the driver continues in another way.
    """
    is_step = f"match({prefix}name, '^({BOOKKEEPING_NAME})$')"
    is_reset = f"endsWith({prefix}name, 'reset_session')"
    is_pool_full = f"position({prefix}status_message, 'QueuePool limit') > 0"
    # Go's `driver.ErrSkip`: the statement is sent again as a prepared one.
    is_skipped = f"startsWith({prefix}status_message, 'driver: skip fast-path')"
    return (
        f"({prefix}peer_type = 'database'"
        f" AND ({is_step} AND (NOT {is_error(prefix)} OR {is_reset} OR {is_pool_full}) OR {is_skipped}))"
    )


START_NS = start_ns()
IS_ERROR = is_error()
HAS_GRAPHQL_FAILURE = "bitTest(marks, 6)"
"""Whether only the request of a span has failed: by a GraphQL operation or resolver, or by a span that repeats it."""
HAS_FAILED = f"({has_failed()} OR {HAS_GRAPHQL_FAILURE})"
"""Whether a span or request counts as an error."""
IS_NESTED_SERVER = "bitTest(marks, 4)"
"""Whether a SERVER span is within another request of its service, and so is no request itself."""
IS_ENTRY = (
    f"(kind IN ('server', 'consumer') AND NOT {IS_NESTED_SERVER} OR parent_span_id = toFixedString('', 8)"
    " OR entry_type = 'remote')"
)
"""Whether a span can be a request. Without a class, it is one. Otherwise `RequestDefinition` decides."""
IS_TIMED = "class != 'stream'"
"""Whether a request is not marked as a stream. `RequestDefinition` also knows the unmarked ones."""
LONGEST_DURATION = 30 * 86_400 * 10**9
"""Longer durations count as this long, so that a span with a wrong end does not outweigh all others."""
LIMITED_DURATION = f"least(duration, {LONGEST_DURATION})"

MIN_STREAM_DURATION = 60 * 10**9
"""An unmarked stream lasts at least so many nanoseconds, and so does any stream before its renewal."""

REQUEST_NAME = "if(request = '', name, request)"
"""The name of the request that a span begins, or else its own."""


def first_attribute(keys: Sequence[str]) -> str:
    """Return the first value of some attributes that is not empty."""
    *others, last = (f"attributes['{key}']" for key in keys)
    return "multiIf(" + "".join(f"{value} != '', {value}, " for value in others) + f"{last})"


ENVIRONMENT_SQL = first_attribute(ENVIRONMENT)
"""The environment of a row in `resources`."""
