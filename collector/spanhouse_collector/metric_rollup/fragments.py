"""SQL fragments that are shared by the statements which summarize metrics.

All statements have these parameters: tenant; since and until, the time range in unix seconds; seen, the version of the
new rows in unix milliseconds; slices and slice, the number of parts in which series are processed and the current part.
"""

from dataclasses import dataclass

from spanhouse_storage.semantics.counter_resets import CounterPoint, is_reset_sql

SERIES_SLICE = "tenant = {tenant:String} AND series % {slices:UInt32} = {slice:UInt32}"
VERSION = "fromUnixTimestamp64Milli({seen:Int64}, 'UTC')"
# In milliseconds: compared with a DateTime, ClickHouse skips parts whose points are all less than a second after it.
_SINCE = "fromUnixTimestamp64Milli({since:Int64} * 1000, 'UTC')"
_UNTIL = "fromUnixTimestamp64Milli({until:Int64} * 1000, 'UTC')"
# The primary key has the hour, and ClickHouse does not derive a condition on it from the one on the time.
TIME_RANGE = (
    f"ts > {_SINCE} AND ts <= {_UNTIL} AND toStartOfHour(ts) >= toDateTime({{since:Int64}}, 'UTC')"
    " AND toStartOfHour(ts) <= toDateTime({until:Int64}, 'UTC')"
)
# The points y and x are tuples of time, value and start time in milliseconds. PromQL treats every decrease as a restart
# of the counter, native metric queries only that of monotonic sums.
_POINT, _PREVIOUS = CounterPoint("x.1", "x.3", "x.2"), CounterPoint("y.1", "y.3", "y.2")
IS_RESET = is_reset_sql(_POINT, _PREVIOUS)
IS_NATIVE_RESET = is_reset_sql(_POINT, _PREVIOUS, is_monotonic="is_counter")


@dataclass(frozen=True, slots=True)
class Tier:
    """A resolution of summaries. suffix: of the names of its tables. seconds: length of its time windows."""

    suffix: str
    seconds: int


FIVE_MINUTES = Tier("_5m", 300)
HOURS = Tier("_1h", 3600)
DAYS = Tier("_1d", 86_400)


def timestamp(milliseconds: str) -> str:
    """Return an SQL expression that converts unix milliseconds to the type of the time columns."""
    return f"fromUnixTimestamp64Milli({milliseconds}, 'UTC')"
