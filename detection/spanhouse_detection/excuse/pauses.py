"""Whether a service that has lost its requests does so regularly: each evening, or whenever nobody needs it."""

from functools import partial
from itertools import pairwise
from statistics import median

from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S

from spanhouse_detection.compare.silence import SILENT_WINDOW
from spanhouse_detection.excuse.calendar import Proof, is_regular
from spanhouse_detection.excuse.lookup import Lookup, Suspect
from spanhouse_detection.measure.activity import Activity
from spanhouse_detection.measure.earlier_rows import EARLIER_DAYS
from spanhouse_detection.measure.rows import OUTCOMES, Key

_QUIET_SHARE = 0.3
"""An earlier day has collapsed too if it kept no more of its requests."""
_REMAINDER = 0.1
"""If a day has kept this share of its requests, it does not explain that all of them stop."""
_MIN_EXPECTED = 10
_DECLINE = 0.85
_LONG_ACTIVITY = 3 * HOUR_S
_MAX_DAILY_STOPS = 2
"""An office stops for lunch and in the evening."""


async def is_usual_pause(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether earlier days lost their requests at this hour too, or had none to lose."""
    activity, key = lookup.activity(suspect), suspect.service
    if (is_usual := await is_regular(partial(_has_collapsed, lookup, suspect), Proof(weeks=1, days=1))) is not None:
        return is_usual
    # No earlier day was active at this time, so a visit has ended. That is not so for a service that was just launched.
    onset = suspect.onset // HOUR_S * HOUR_S
    hours = [await activity.read_hour(key, start) for start in range(onset - _LONG_ACTIVITY, onset, HOUR_S)]
    return await activity.has_existed(key, onset - DAY_S) and not all(hour.requests for hour in hours)


async def stops_often(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether a service stops several times on most days, as one does that is scaled to zero.

    Stray requests at night do not count: an hour must have had as many as are now missing in a minute.
    """
    if lookup.measure == "silence":
        rate = suspect.value * MINUTE_S / SILENT_WINDOW
    else:
        rate = (await lookup.before(OUTCOMES, suspect)).where(suspect.series).rate("requests")
    activity, key = lookup.activity(suspect), suspect.service
    days = [suspect.first_hour // DAY_S * DAY_S - age for age in EARLIER_DAYS]
    days = [day for day in days if await activity.has_existed(key, day + DAY_S)]
    stops = [await _count_stops(activity, key, day, rate) for day in days]
    return bool(stops) and median(stops) > _MAX_DAILY_STOPS


async def _has_collapsed(lookup: Lookup, suspect: Suspect, age: int) -> bool | None:
    """Compare the first hour of a suspect on an earlier day with the hours before it. They may be shifted by one."""
    activity, key, start = lookup.activity(suspect), suspect.service, suspect.first_hour - age
    if not await activity.has_existed(key, suspect.onset - age):
        return None
    hours = [await activity.read_hour(key, start + shift * HOUR_S) for shift in range(-2, 3)]
    *before, present, following, later = (hour.requests for hour in hours)
    if not (most := max(*before, present)):
        return None
    if hours[2].begins_late or hours[2].ends_early:
        return True
    # If requests stopped within the following hour, only the one after it shows how few remained.
    least = min(present, following, later if following < _DECLINE * present else following)
    if least > _QUIET_SHARE * most:
        return False
    remaining = min(present, following, later)
    has_pause = later > most / 2 or any(hour.begins_late or hour.ends_early for hour in hours[3:])
    return has_pause or remaining < _REMAINDER * most or not await _is_far_below(lookup, suspect, remaining)


async def _is_far_below(lookup: Lookup, suspect: Suspect, requests_of_hour: float) -> bool:
    """Return whether a suspect has also lost the requests that remained on an earlier day."""
    first = (await lookup.at_first(OUTCOMES, suspect)).where(suspect.series).since(suspect.began - 2 * MINUTE_S)
    expected = requests_of_hour * first.minutes * MINUTE_S / HOUR_S
    return expected >= _MIN_EXPECTED and first("requests") < _REMAINDER * expected


async def _count_stops(activity: Activity, key: Key, day: int, few_requests: float) -> int:
    hours = [await activity.read_hour(key, start) for start in range(day, day + DAY_S, HOUR_S)]
    stops = (hour for hour, following in pairwise(hours) if hour.ends_early or following.begins_late)
    return sum(hour.requests > few_requests for hour in stops)
