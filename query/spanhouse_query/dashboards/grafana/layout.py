"""The order and sizes of panels in the classic format."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from spanhouse_query.dashboards.grafana.node import Node
from spanhouse_query.dashboards.model import COLUMNS

GRID_COLUMNS = 24
GRID_ROW_PIXELS = 38
_ROW_PIXELS = 48
_DEFAULT_PIXELS = 250


@dataclass(frozen=True, slots=True)
class Placed:
    """A panel or a row of Grafana, with its size in the grid of Spanhouse."""

    panel: Node
    width: int = COLUMNS
    height: int = 1


def place_panels(dashboard: Node) -> Iterator[Placed]:
    """Yield rows and panels in reading order, including the panels of collapsed rows."""
    for placed in place_in_grid(dashboard["panels"]):
        yield placed
        yield from place_in_grid(placed.panel["panels"])
    # Before Grafana 5, rows contained the panels, which had a width in twelfths.
    for row in dashboard["rows"]:
        if row["showTitle"] or row["collapse"] or row["repeat"]:
            yield Placed(Node(row.fields | {"type": "row"}))
        for panel in row["panels"]:
            pixels = panel["height"].number or row["height"].number or _DEFAULT_PIXELS
            yield Placed(panel, round(panel["span"].number or 4), round(pixels / _ROW_PIXELS))


def place_in_grid(panels: Iterable[Node]) -> Iterator[Placed]:
    for panel in sorted(panels, key=lambda panel: (panel["gridPos.y"].number or 0, panel["gridPos.x"].number or 0)):
        left = min(abs(panel["gridPos.x"].number or 0), GRID_COLUMNS)
        right = left + min(panel["gridPos.w"].number or GRID_COLUMNS / 2, GRID_COLUMNS)
        rows = (panel["gridPos.h"].number or 8) * (GRID_ROW_PIXELS / _ROW_PIXELS)
        # Rounding the edges instead of the width keeps a full line of panels full.
        yield Placed(panel, _column(right) - _column(left), round(rows))


def _column(edge: float) -> int:
    return int(edge * (COLUMNS / GRID_COLUMNS) + 0.5)
