"""Parameters of Prometheus' API. Timestamps are unix seconds or RFC 3339, durations are seconds or have units."""

import math
import re
from datetime import UTC, datetime, timedelta
from typing import Annotated

from pydantic import Field

from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.metrics.promql import BadExpression
from spanhouse_query.metrics.series import Steps

MAX_STEPS = 11_000
_MAX_MILLISECONDS = 1 << 42
"""The year 2109 as a timestamp, later than anything stored."""
_UNITS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000, "w": 604_800_000, "y": 31_536_000_000}
_NUMBER_WITH_UNIT = re.compile("([0-9]{1,12})(ms|[smhdwy])")
_DURATION = re.compile(f"(?:{_NUMBER_WITH_UNIT.pattern})+")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)

Timestamp = Annotated[str, Field(examples=["1767225600", "2026-01-01T00:00:00Z"])]
Selectors = Annotated[list[str], Field(examples=[["up"]])]

_FORMAT = "RFC 3339 or unix seconds."
_TIMEOUT = Field("", description="Time limit of the query. The limit of the service applies too.", examples=["5s"])
_STATS = Field("", description="Any value adds the time of the evaluation to the answer.")
_LOOKBACK = Field("", description="Age up to which the newest sample of a series is its value. Default: 5m.")


class QueryParameters(Parameters):
    query: str = Field(description="PromQL.", examples=["vector(1)"])
    time: Timestamp = Field("", description=f"{_FORMAT} Default: now.")
    timeout: str = _TIMEOUT
    lookback_delta: str = _LOOKBACK
    stats: str = _STATS
    limit: int = Field(0, ge=0, description="Maximum number of series; 0 is unlimited.")


class RangeQueryParameters(Parameters):
    query: str = Field(description="PromQL.", examples=["vector(1)"])
    start: Timestamp = Field(description=f"First step. {_FORMAT}")
    end: Timestamp = Field(description=f"Latest time of the last step. {_FORMAT}")
    step: str = Field(description=f"Seconds or a duration; at most {MAX_STEPS:,} steps.", examples=["15s"])
    timeout: str = _TIMEOUT
    lookback_delta: str = _LOOKBACK
    stats: str = _STATS
    limit: int = Field(0, ge=0, description="Maximum number of series; 0 is unlimited.")


class LabelsParameters(Parameters):
    match: Selectors = Field([], alias="match[]", description="Selectors; a series has to match one of them.")
    start: Timestamp = Field("", description=f"{_FORMAT} Default: a day before the end.")
    end: Timestamp = Field("", description=f"{_FORMAT} Default: now.")
    limit: int = Field(0, ge=0, description="Maximum number of results; 0 is unlimited.")


class SeriesParameters(LabelsParameters):
    match: Selectors = Field(alias="match[]", description="Selectors; a series has to match one of them.")


class LabelValuesParameters(LabelsParameters):
    name: str = Field(description="Name of the label.")


class MetadataParameters(Parameters):
    metric: str = Field("", description="Only this metric.")
    limit: int = Field(0, ge=0, description="Maximum number of metrics; 0 is unlimited.")
    limit_per_metric: int = Field(0, ge=0, description="Maximum number of entries for a metric; 0 is unlimited.")


class ExemplarsParameters(Parameters):
    query: str = Field(description="PromQL.", examples=["up"])
    start: Timestamp = Field("", description=f"{_FORMAT} Default: an hour before the end.")
    end: Timestamp = Field("", description=f"{_FORMAT} Default: now.")


class FormatParameters(Parameters):
    query: str = Field(description="PromQL.", examples=["vector(1)"])


def parse_timestamp(name: str, text: str, default: int) -> int:
    """Convert a timestamp in a request to Prometheus' API to unix milliseconds.

    name: name of the parameter, for the error message. default: result for an empty text.
    Raises BadExpression for invalid timestamps.
    """
    if not text:
        return default
    try:
        timestamp = _to_milliseconds(text)
    except ValueError, OverflowError:
        problem = f'invalid parameter "{name}": cannot parse "{text}" to a valid timestamp'
        raise BadExpression(problem) from None
    return max(-_MAX_MILLISECONDS, min(timestamp, _MAX_MILLISECONDS))


def parse_duration(name: str, text: str, default: int) -> int:
    """Convert a duration in a request to Prometheus' API to milliseconds.

    name: name of the parameter, for the error message. default: result for an empty text.
    Raises BadExpression for invalid durations.
    """
    if not text:
        return default
    problem = f'invalid parameter "{name}": cannot parse "{text}" to a valid duration'
    try:
        seconds = float(text)
    except ValueError:
        if not _DURATION.fullmatch(text):
            raise BadExpression(problem) from None
        return sum(int(number) * _UNITS[unit] for number, unit in _NUMBER_WITH_UNIT.findall(text))
    if not math.isfinite(seconds) or abs(seconds) > _MAX_MILLISECONDS:
        raise BadExpression(f"{problem}. It overflows int64")
    return round(seconds * 1000)


def parse_steps(parameters: RangeQueryParameters) -> Steps:
    """Return the times at which a PromQL range query is evaluated, from the parameters `start`, `end` and `step`.

    Raises BadExpression if a parameter is invalid, or if there are too many steps.
    """
    start, end = parse_timestamp("start", parameters.start, 0), parse_timestamp("end", parameters.end, 0)
    step = parse_duration("step", parameters.step, 0)
    if end < start:
        raise BadExpression('invalid parameter "end": end timestamp must not be before start time')
    if step <= 0:
        raise BadExpression(
            'invalid parameter "step": zero or negative query resolution step widths are not accepted. '
            "Try a positive integer"
        )
    if (end - start) // step > MAX_STEPS:
        raise BadExpression(
            "exceeded maximum resolution of 11,000 points per timeseries. "
            "Try decreasing the query resolution (?step=XX)"
        )
    return Steps(start, end, step)


def _to_milliseconds(text: str) -> int:
    try:
        return round(float(text) * 1000)
    except ValueError:
        timestamp = datetime.fromisoformat(text)
    if timestamp.tzinfo is None:
        raise ValueError("no time zone")
    return round((timestamp - _EPOCH) / timedelta(milliseconds=1))
