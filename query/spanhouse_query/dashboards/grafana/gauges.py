"""The scale, thresholds and calculation of panels that show single numbers."""

import colorsys
import re
from collections.abc import Callable
from typing import Any

from spanhouse_query.dashboards.grafana.node import Node

_CALCULATIONS = {
    "lastNotNull": "last",
    "last": "last",
    "current": "last",
    "mean": "mean",
    "avg": "mean",
    "min": "min",
    "max": "max",
    "sum": "sum",
    "total": "sum",
}
_HEX_COLOUR = re.compile(r"#([0-9a-f]{2})([0-9a-f]{2})([0-9a-f]{2})|#([0-9a-f])([0-9a-f])([0-9a-f])")
_RGB_COLOUR = re.compile(r"rgba?\( *(\d{1,3}) *, *(\d{1,3}) *, *(\d{1,3})")

type Step = tuple[float | None, str]
"""The lower limit and the colour of a threshold."""


def field_defaults(panel: Node) -> Node:
    """Return the options for all fields of a panel. Grafana 6 had them in another place."""
    return panel["fieldConfig.defaults"] or panel["options.fieldOptions.defaults"]


def gauge_options(panel: Node, unit: str, note: Callable[[str], None]) -> dict[str, Any]:
    """Return the fields of a GaugePanel, except those for its queries."""
    defaults, old_gauge = field_defaults(panel), panel["gauge"]
    if old_gauge["show"]:
        low, high = old_gauge["minValue"].number or 0, old_gauge["maxValue"].number
    else:
        low, high = defaults["min"].number or 0, defaults["max"].number
    if high is not None and high <= low:
        high = None
    steps = _steps(panel)
    if defaults["thresholds.mode"].text == "percentage":
        if (top := high if high is not None else {"%": 100, "ratio": 1}.get(unit)) is None:
            note("Thresholds in percent of an automatic maximum are left out")
            steps = []
        else:
            steps = [(value if value is None else low + (top - low) * value / 100, colour) for value, colour in steps]
    thresholds = [{"value": value, "level": _level(colour)} for value, colour in steps]
    return {
        "display": "gauge" if old_gauge["show"] or panel["type"].text in ("gauge", "bargauge") else "value",
        "reduce": read_calculation(panel, note),
        "min": low,
        "max": high,
        # A single colour is decoration, not a judgement.
        "thresholds": thresholds if len({threshold["level"] for threshold in thresholds}) > 1 else [],
    }


def read_calculation(panel: Node, note: Callable[[str], None]) -> str:
    """Return how a panel makes one value of a series."""
    calculations = panel["options.reduceOptions.calcs"] or panel["options.fieldOptions.calcs"] or panel["valueName"]
    if len(list(calculations)) > 1:
        note("Only the first calculation is shown")
    return convert_calculation(calculations.first, note)


def convert_calculation(calculation: Node, note: Callable[[str], None]) -> str:
    if calculation and calculation.text not in _CALCULATIONS:
        note(f"The last value is shown instead of the calculation {calculation.text}")
    return _CALCULATIONS.get(calculation.text, "last")


def _steps(panel: Node) -> list[Step]:
    if limits := panel["thresholds"].text:
        values = [None, *(Node(limit).number for limit in limits.split(","))]
        return list(zip(values, (colour.text for colour in panel["colors"]), strict=False))
    defaults = field_defaults(panel)
    is_coloured = defaults["color.mode"].text in ("", "thresholds") and panel["options.colorMode"].text != "none"
    steps = (defaults["thresholds.steps"] or defaults["thresholds"]) if is_coloured else Node()
    # The first step has no lower limit, although Grafana 12 writes 0.
    return [(step["value"].number if index else None, step["color"].text) for index, step in enumerate(steps)]


def _level(colour: str) -> str:
    """Return the level that a colour stands for: red is critical, orange and yellow are warnings."""
    colour = colour.lower()
    if match := _HEX_COLOUR.match(colour):
        channels = [int((digits * 2)[:2], 16) for digits in match.groups() if digits]
    elif match := _RGB_COLOUR.match(colour):
        channels = [int(number) for number in match.groups()]
    else:
        return "critical" if "red" in colour else "warning" if "orange" in colour or "yellow" in colour else "ok"
    hue, saturation, _ = colorsys.rgb_to_hsv(*channels)
    degrees = hue * 360
    if saturation < 0.2 or 70 < degrees < 335:
        return "ok"
    return "warning" if 15 < degrees <= 70 else "critical"
