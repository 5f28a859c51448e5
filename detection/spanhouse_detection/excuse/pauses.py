"""Whether a service that has lost its requests does so regularly, as an office does each evening."""

from functools import partial

from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S

from spanhouse_detection.excuse.calendar import Proof, is_regular
from spanhouse_detection.excuse.lookup import Lookup, Suspect
from spanhouse_detection.measure.rows import OUTCOMES

_QUIET_SHARE = 0.3
"""An earlier day has collapsed too if it kept no more of its requests."""
_REMAINDER = 0.1
"""If a day has kept this share of its requests, it does not explain that all of them stop."""
_MIN_EXPECTED = 10
_DECLINE = 0.85
_LONG_ACTIVITY = 3 * HOUR_S


async def is_usual_pause(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether earlier days lost their requests at this hour too, or had none to lose."""
    activity, key = lookup.activity(suspect), suspect.service
    if (is_usual := await is_regular(partial(_has_collapsed, lookup, suspect), Proof(weeks=1, days=1))) is not None:
        return is_usual
    # No earlier day was active at this time, so a visit has ended. That is not so for a service that was just launched.
    onset = suspect.onset // HOUR_S * HOUR_S
    hours = [await activity.read_hour(key, start) for start in range(onset - _LONG_ACTIVITY, onset, HOUR_S)]
    return await activity.has_existed(key, onset - DAY_S) and not all(hour.requests for hour in hours)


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
