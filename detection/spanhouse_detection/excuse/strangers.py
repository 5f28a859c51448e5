"""Whether rejected requests are those of strangers, such as bots and crawlers, while the usual ones succeed.

    successes and rejections a minute
    before     at first
    30    0    28   80     strangers have come
    30   80    12   80     they were there before, and are not why successes are fewer
    30    0     0   80     the usual clients are rejected, and try again
    30    0    18   12     some of them are rejected

Only minutes that are close together are compared. A crawler can stay for hours, in which the usual traffic changes.
"""

import math
from typing import NamedTuple

from spanhouse_runtime.units import MINUTE_S

from spanhouse_detection.compare.silence import find_busy_hour
from spanhouse_detection.excuse.lookup import BEFORE, DETECTION, Lookup, Suspect, Totals
from spanhouse_detection.excuse.pauses import is_usual_pause
from spanhouse_detection.measure.rows import CALLS, CLIENT_ERROR_CODES, SERVICES

_MOST = 0.8
_COLLAPSE = 0.2
_DEVIATIONS = 3
_BUSY_REQUESTS = 20
_MIN_FAILURES = 10


class _Rates(NamedTuple):
    """weight: how many stored requests a rate of one a minute stands for."""

    successes: float
    rejections: float
    weight: float

    @classmethod
    def of(cls, totals: Totals) -> _Rates:
        """Count the errors of calls as rejections, since an edge has no status codes."""
        codes = ["errors"] if totals.source is CALLS else [f"code_{code}" for code in CLIENT_ERROR_CODES]
        rejections = sum(map(totals.rate, codes))
        stored_share = totals("stored") / totals("requests") if totals("requests") else 1
        return cls(totals.rate("requests") - rejections, rejections, totals.minutes * stored_share)

    def has_fallen(self, before: _Rates, share: float) -> bool:
        """Return whether less than a share of the successes remains, and that is not chance."""
        expected, count = before.successes * self.weight, self.successes * self.weight
        return count < min(share * expected, expected - _DEVIATIONS * math.sqrt(max(expected, 0)))


async def rejects_strangers(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether a service rejects only strangers."""
    for change in _list_changes(suspect):
        before, first = await lookup.before(SERVICES, change), await lookup.at_first(SERVICES, change)
        if not await _harms_nobody(lookup, change, *(_Rates.of(own.where(change.series)) for own in (before, first))):
            return False
    return True


async def passes_on_strangers(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether calls fail only because their server rejects what strangers have asked for."""
    server = suspect._replace(
        labels={"service": suspect.series["server"], "environment": suspect.series["environment"]}
    )

    async def read_rates(began: int) -> tuple[_Rates, _Rates]:
        calls = (await lookup.at_first(CALLS, suspect._replace(began=began))).where(suspect.series)
        answers = (await lookup.at_first(SERVICES, server._replace(began=began))).where(server.series)
        return _Rates.of(calls), _Rates.of(answers)

    first, answers = await read_rates(suspect.began)
    if not answers.rejections >= _MOST * first.rejections > 0:
        return False
    for change in _list_changes(suspect)[1:]:
        present, answers = await read_rates(change.began)
        if (_MOST * present.rejections - answers.rejections) * present.weight >= _MIN_FAILURES:
            return False
    before = _Rates.of((await lookup.before(CALLS, suspect)).where(suspect.series))
    return await _harms_nobody(lookup, server, before, first)


def _list_changes(suspect: Suspect) -> list[Suspect]:
    """Return the beginning of a suspect, and later also its present, because a fault can follow the strangers."""
    has_lasted = suspect.end - suspect.began > BEFORE + DETECTION
    return [suspect, suspect._replace(began=suspect.end)] if has_lasted else [suspect]


async def _harms_nobody(lookup: Lookup, service: Suspect, before: _Rates, first: _Rates) -> bool:
    if not before.successes and not first.successes:  # an office at night, unless its day should have begun
        return await find_busy_hour(lookup.context, service.labels, service.end - MINUTE_S, _BUSY_REQUESTS) is None
    were_there = before.rejections >= first.rejections / 2
    if first.has_fallen(before, _COLLAPSE if were_there else 0.5):
        return were_there and await is_usual_pause(lookup, service)
    return were_there or first.rejections - before.rejections >= 2 * (before.successes - first.successes)
