"""The times at which the queries of a panel are evaluated."""

import re
from collections.abc import Callable

from spanhouse_query.dashboards.grafana.node import Node
from spanhouse_query.dashboards.grafana.variables import Variables
from spanhouse_query.dashboards.model import MAX_STEPS

_DURATION = re.compile(r"(\d{1,9}(ms|[smhdwy]))+")
_AUTOMATIC = re.compile(r"\$\{?__interval(_ms)?\}?")
# Grafana has a step for each pixel of a panel's width.
_DEFAULT_STEPS = 1_000
_OPTIONS = {"min_interval": "interval", "time_range": "timeFrom", "time_shift": "timeShift"}


def is_instant(target: Node) -> bool:
    """Return whether a query runs only at the end of the time range. Grafana's type Both includes the range."""
    return bool(target["instant"]) and not target["range"]


def time_options(panel: Node, variables: Variables, note: Callable[[str], None]) -> dict[str, str | int]:
    durations = {field: read_duration(panel[option], variables, note) for field, option in _OPTIONS.items()}
    return {**durations, "steps": min(max(int(panel["maxDataPoints"].number or _DEFAULT_STEPS), 1), MAX_STEPS)}


def read_duration(option: Node, variables: Variables, note: Callable[[str], None]) -> str:
    """Return a duration or a variable for one, or an empty text for the default."""
    text = variables.rewrite(option.text).strip().removeprefix(">").removeprefix("now-")
    if not text or _AUTOMATIC.fullmatch(text):
        return ""
    if text.isdecimal():
        text += "s"
    if _DURATION.fullmatch(variables.with_examples(text)):
        return text
    note(f"The time option {option.text[:40]} is left out")
    return ""
