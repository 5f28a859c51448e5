"""Whether earlier weeks, or else earlier working days, had the same change at this hour.

Each earlier day has a vote, unless it cannot be compared. On a Tuesday at 17:00, an office has no more requests:

    weeks       Monday   Sunday   Saturday   Friday
    no data     yes      -        -          yes        usual; the weekend had no requests that could stop
    no data     yes      no       no         yes        usual; two days in a row may be a weekend
    yes no yes  no       no       no         no         usual; most weeks agree
    no no no    yes      yes      yes        yes        usual; this is a new habit of each day
    no no no    no       yes      yes        no         unusual

So the days of the week, time zones and holidays need no calendar. Times are unix seconds.
"""

from collections.abc import Awaitable, Callable
from typing import NamedTuple

from spanhouse_detection.measure.earlier_rows import EARLIER_DAYS, EARLIER_WEEKS


class Proof(NamedTuple):
    """How many earlier weeks or days make a change usual, if no other one disagrees."""

    weeks: int
    days: int


async def is_regular(vote: Callable[[int], Awaitable[bool | None]], proof: Proof) -> bool | None:
    """Return the result of the votes, or None without any. vote: gets how long ago a day is."""
    weeks = [own for age in EARLIER_WEEKS if (own := await vote(age)) is not None]
    if sum(weeks) >= proof.weeks and 2 * sum(weeks) > len(weeks):
        return True
    days = [await vote(age) for age in EARLIER_DAYS]
    repeats, exceptions = days.count(True), [number for number, own in enumerate(days) if own is False]
    if weeks:
        return repeats >= 2 and not exceptions
    if exceptions:
        return repeats >= 2 and exceptions[-1] - exceptions[0] <= 1
    return repeats >= proof.days if repeats else None
