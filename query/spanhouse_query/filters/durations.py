"""Comparison of attributes whose values are durations as Go writes them, such as `15ms` or `1m30.5s`."""

from collections.abc import Callable

_DURATION = r"^[+-]?(?:\d{1,19}(?:\.\d+)?(?:ns|us|\x{b5}s|\x{3bc}s|ms|s|m|h))+$"


class Duration(str):
    """A value in a filter that is compared as a duration, as it was written."""

    __slots__ = ()


def seconds_sql(text: str, bind: Callable[[str], str]) -> str:
    """Return SQL for the seconds of a duration. It is NULL if the text has another form."""
    is_valid = f"match(text, {bind(_DURATION)})"
    # `parseTimeDelta` fails for an invalid text, even in a branch that is not chosen.
    seconds = f"round(parseTimeDelta(if({is_valid}, trimLeft(text, '+-'), '0s')) * 1e9) / 1e9"
    sign = f"multiIf(NOT ({is_valid} OR text = '0'), NULL, startsWith(text, '-'), -1, 1)"
    return f"arrayMap(text -> {seconds} * {sign}, [{text}])[1]"
