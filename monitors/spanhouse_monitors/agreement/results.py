"""Reading of the latest results of checks."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from functools import lru_cache
from typing import Any

import orjson
from opentelemetry.proto.common.v1.common_pb2 import AnyValue
from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.agreement.rules import freshness
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import Outcome, Run

SERIES = """
SELECT series, attributes['check.name'] AS name, attributes['check.location'] AS location, resource_id AS agent
FROM metric_series
WHERE tenant = {tenant:String} AND metric = {metric:String}
LIMIT 1 BY series
"""
_FINGERPRINT = "hex(arrayFirst(a -> a.key = 'check.fingerprint', exemplars[1].attributes).value)"
# Points do not tell when they arrived. But a late one changes the number of points in the second of its timestamp.
_CHANGED_SECONDS = """
SELECT
    toUnixTimestamp(ts) AS second,
    count() AS points,
    groupArray(series),
    groupArray(toUnixTimestamp64Milli(ts)),
    groupArray(multiIf(isNaN(value), 0, value = 0, 1, 2)),
    groupArray({fingerprint})
FROM metric_numbers
WHERE tenant = {{tenant:String}} AND metric = 'probe.success' AND {fresh}
GROUP BY second
HAVING (second, points) NOT IN {{counts:Array(Tuple(UInt32, UInt64))}}
"""
_CERTIFICATES = """
SELECT name, location, toUnixTimestamp64Milli(max(at)), argMax(expiry, (at, -expiry)), fingerprint
FROM
(
    SELECT series, max(ts) AS at, argMax(value, ts) AS expiry, argMax({fingerprint}, ts) AS fingerprint
    FROM metric_numbers
    WHERE tenant = {{tenant:String}} AND metric = {{metric:String}} AND {fresh} AND value BETWEEN 0 AND 1e12
    GROUP BY series
) AS p
INNER JOIN ({series}) AS s USING series
GROUP BY name, location, fingerprint
"""
_OUTCOMES: tuple[Outcome, ...] = ("unknown", "down", "up")
_USUAL_FRESHNESS = 3 * MINUTE_MS
# A target that is down for a moment does not end the warning about its certificate.
_CERTIFICATE_MEMORY = 15 * MINUTE_MS


class ResultReader:
    """Reads the results that it has not returned yet, and may repeat some."""

    def __init__(self) -> None:
        self._counts: dict[int, int] = {}
        self._series: dict[int, tuple[str, str, int]] = {}

    async def read(
        self, reader: Reader, checks: Collection[Check], start: int, end: int
    ) -> dict[int, list[tuple[Run, Outcome]]]:
        """Return the new results that count at some time from `start` to `end`, by their fingerprint."""
        metric = "probe.success"
        fresh, parameters = _select_fresh(checks, start, end)
        sql, counts = _CHANGED_SECONDS.format(fresh=fresh, fingerprint=_FINGERPRINT), list(self._counts.items())
        rows = list(map(orjson.loads, await reader.json_lines(sql, metric=metric, counts=counts, **parameters)))
        if any(series not in self._series for _, _, ids, *_ in rows for series in ids):
            lines = await reader.json_lines(SERIES, metric=metric)
            self._series = {series: (name, place, agent) for series, name, place, agent in map(orjson.loads, lines)}
        results = defaultdict(list)
        for second, _, *columns in rows:
            # A point may be stored a moment before its series. Its second is then read again.
            known = [point for point in zip(*columns, strict=True) if point[0] in self._series]
            for series, at, outcome, fingerprint in known:
                results[_decode_fingerprint(fingerprint)].append((Run(*self._series[series], at), _OUTCOMES[outcome]))
            self._counts[second] = len(known)
        self._counts = {second: n for second, n in self._counts.items() if second >= parameters["oldest"] // 1000}
        return results


async def read_certificates(reader: Reader, checks: Collection[Check], now: int) -> dict[str, int]:
    """Return for each check the earliest expiry of the certificates that its locations saw last."""
    fresh, parameters = _select_fresh(checks, now - _CERTIFICATE_MEMORY, now)
    sql = _CERTIFICATES.format(fresh=fresh, series=SERIES, fingerprint=_FINGERPRINT)
    revisions = {check.name: check.revision for check in checks}
    reports = defaultdict(list)
    lines = await reader.json_lines(sql, metric="probe.ssl.earliest_cert_expiry", **parameters)
    for name, _, at, expiry, fingerprint in map(orjson.loads, lines):
        if name in revisions and revisions[name].includes(at, _decode_fingerprint(fingerprint)):
            reports[name].append((at, round(expiry * 1000)))
    expiries = {}
    for check in checks:
        if check.name in reports:
            # A location that has stopped reporting may still have seen the previous certificate.
            oldest = max(reports[check.name])[0] - freshness(check)
            expiries[check.name] = min(expiry for at, expiry in reports[check.name] if at > oldest)
    return expiries


@lru_cache(maxsize=16_384)
def _decode_fingerprint(text: str) -> int:
    return AnyValue.FromString(bytes.fromhex(text)).int_value


def _select_fresh(checks: Iterable[Check], start: int, end: int) -> tuple[str, dict[str, Any]]:
    """Return an SQL condition for the points of {metric} that are fresh between two times, and its parameters.

    Checks with long intervals are selected by name, so that they do not extend the range that is read of the others.
    """
    groups: defaultdict[int, list[Check]] = defaultdict(list)
    for check in checks:
        groups[(freshness(check) // _USUAL_FRESHNESS).bit_length()].append(check)
    parameters: dict[str, Any] = {"end": end, "oldest": start}
    alternatives = []
    for size, group in groups.items():
        oldest = (start - max(map(freshness, group))) // 1000 * 1000
        parameters |= {f"oldest{size}": oldest, "oldest": min(oldest, parameters["oldest"])}
        time = f"fromUnixTimestamp64Milli({{oldest{size}:Int64}}, 'UTC')"
        condition = f"toStartOfHour(ts) >= toStartOfHour({time}) AND ts >= {time}"
        if size:
            parameters[f"names{size}"] = [check.name for check in group]
            condition += f" AND series IN (SELECT series FROM ({SERIES}) WHERE name IN {{names{size}:Array(String)}})"
        alternatives.append(condition)
    return f"ts <= fromUnixTimestamp64Milli({{end:Int64}}, 'UTC') AND ({' OR '.join(alternatives) or 0})", parameters
