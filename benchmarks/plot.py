"""Draw line charts as SVG."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from html import escape
from math import ceil, floor, log10

_WIDTH = 760
_TEXT_COLOR, _GRID_COLOR = "#24292f", "#d0d7de"
_COLOR = "#0969da"
Point = tuple[float, float]


@dataclass(frozen=True)
class Panel:
    """A line chart. unit: the unit of the y axis. limit: a value to draw as a dashed line."""

    title: str
    points: Sequence[Point]
    unit: str = ""
    limit: float | None = None


def draw_panels(panels: Sequence[Panel], x_unit: str) -> str:
    """Draw line charts with the same x axis below each other."""
    height = 170
    elements = [
        part for number, panel in enumerate(panels) for part in _draw_panel(panel, 10 + number * height, x_unit)
    ]
    return _create_document(20 + len(panels) * height, elements)


def _draw_panel(panel: Panel, top: float, x_unit: str) -> list[str]:
    left, width, height = 70, _WIDTH - 90, 110
    points = panel.points or [(0.0, 0.0)]
    x_maximum = max(x for x, _ in points) or 1.0
    y_values = [y for _, y in points] + [panel.limit or 0]
    step = choose_axis_step(max(y_values) or 1.0)
    y_maximum = step * ceil(max(y_values) / step) or step
    bottom = top + 24 + height

    def scale(x: float, y: float) -> Point:
        return left + x / x_maximum * width, bottom - y / y_maximum * height

    title = f"{panel.title} ({panel.unit})" if panel.unit else panel.title
    elements = [_draw_text(10, top + 14, title, weight="bold")]
    for number in range(round(y_maximum / step) + 1):
        y = scale(0, number * step)[1]
        elements.append(_draw_line([(left, y), (left + width, y)], _GRID_COLOR, 1))
        elements.append(_draw_text(left - 6, y + 4, _format_number(number * step), anchor="end"))
    if panel.limit is not None:
        limit = [scale(0, panel.limit), scale(x_maximum, panel.limit)]
        elements.append(_draw_line(limit, _TEXT_COLOR, 1, is_dashed=True))
    elements.append(_draw_line([scale(x, y) for x, y in panel.points], _COLOR, 1.5))
    elements.append(_draw_text(left, bottom + 15, "0"))
    elements.append(_draw_text(left + width, bottom + 15, f"{_format_number(x_maximum)} {x_unit}", anchor="end"))
    return elements


def choose_axis_step(maximum: float) -> float:
    """Return a round number that divides the axis into two to five steps."""
    magnitude = float(10 ** floor(log10(maximum)))
    return next(step * magnitude for step in (0.2, 0.5, 1.0, 2.0, 5.0) if maximum / (step * magnitude) <= 5)


def _format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 or value == round(value) else f"{value:.3g}"


def _draw_text(x: float, y: float, text: str, *, anchor: str = "start", weight: str = "normal") -> str:
    position = f'x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"'
    return f'<text {position} font-weight="{weight}" fill="{_TEXT_COLOR}">{escape(text)}</text>'


def _draw_line(points: Sequence[Point], color: str, width: float, *, is_dashed: bool = False) -> str:
    path = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
    dashes = ' stroke-dasharray="5 4"' if is_dashed else ""
    return f'<polyline points="{path}" fill="none" stroke="{color}" stroke-width="{width}"{dashes}/>'


def _create_document(height: float, elements: Sequence[str]) -> str:
    head = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {_WIDTH} {height:.0f}" font-family="sans-serif"'
    background = f'<rect width="{_WIDTH}" height="{height:.0f}" fill="#ffffff"/>'
    return "\n".join([f'{head} font-size="12">', background, *elements, "</svg>", ""])
