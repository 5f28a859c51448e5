"""Drawing of the service map as SVG, for the plain HTML page.

Nodes are boxes of one size on a grid, each in a column to the right of its callers. If `web` calls `cart` and `db`, and
`cart` calls `db` too, the columns are `web`, `cart` and `db`. An edge is a curve from the right side of the caller to
the left side of the callee. Lengths are in pixels, and y grows downwards. The page's style sheet has the colours.
"""

from collections.abc import Sequence
from html import escape
from typing import NamedTuple

from spanhouse_runtime.units import humanize_duration

from spanhouse_query.service_map.answer import Edge, Place

_MAX_NODES = 60
_MAX_LABEL_LENGTH = 20

_WIDTH, _HEIGHT = 150, 34
_GAP_X, _GAP_Y = 90, 22
_COLUMN_WIDTH = _WIDTH + _GAP_X
_ROW_HEIGHT = _HEIGHT + _GAP_Y
_ARC_HEIGHT = 40
_MARGIN_X, _MARGIN_Y = 2, _ARC_HEIGHT // 2

_CORNER_RADIUS = 6
# The short radius of the ellipses at the ends of a cylinder.
_DATABASE_CAP = 4
_QUEUE_CAP = 6
# The baselines of text, from the top of its box.
_ONLY_LINE_Y, _FIRST_LINE_Y, _SECOND_LINE_Y = 22, 16, 28
_LABEL_ABOVE_EDGE = 5


class _Point(NamedTuple):
    x: int
    y: int


def draw_map(edges: Sequence[Edge]) -> str:
    """Draw the service map as an SVG element. Return an empty string if there are no edges or too many nodes."""
    nodes = sorted({node for edge in edges for node in edge.ends})
    if not nodes or len(nodes) > _MAX_NODES:
        return ""
    columns = _arrange_columns(nodes, edges)
    corners = {}  # the top left of each box
    for column, members in enumerate(columns):
        for row, node in enumerate(members):
            corners[node] = _Point(column * _COLUMN_WIDTH, row * _ROW_HEIGHT)
    width = len(columns) * _COLUMN_WIDTH - _GAP_X
    height = max(map(len, columns)) * _ROW_HEIGHT - _GAP_Y + 2 * _MARGIN_Y
    view_box = f"-{_MARGIN_X} -{_MARGIN_Y} {width + 2 * _MARGIN_X} {height}"
    lines = "".join(_draw_edge(edge, corners) for edge in edges)
    boxes = "".join(_draw_node(node, corner.x, corner.y) for node, corner in corners.items())
    return (
        f'<svg viewBox="{view_box}" width="{width}" height="{height}" role="img" '
        'aria-label="Service map; the table below has the same data">'
        '<defs><marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto">'
        f'<path d="M0 0L8 4L0 8z"/></marker></defs>{lines}{boxes}</svg>'
    )


def _arrange_columns(nodes: Sequence[Place], edges: Sequence[Edge]) -> list[list[Place]]:
    """Return the nodes by column, which is the length of the longest path from a node without callers.

    A path visits no node twice, so cycles end. Nodes that no path reaches stay in the first column.
    """
    callees: dict[Place, list[Place]] = {node: [] for node in nodes}
    with_callers = set()
    for caller, callee in sorted({edge.ends for edge in edges}):
        if caller != callee:
            callees[caller].append(callee)
            with_callers.add(callee)
    paths = [[node] for node in nodes if node not in with_callers]
    if not paths:
        paths = [[nodes[0]]]

    column_of = dict.fromkeys(nodes, 0)
    while paths:
        path = paths.pop()
        for callee in callees[path[-1]]:
            if callee not in path and column_of[callee] < len(path):
                column_of[callee] = len(path)
                paths.append([*path, callee])

    columns: list[list[Place]] = [[] for _ in range(max(column_of.values()) + 1)]
    for node in nodes:
        columns[column_of[node]].append(node)
    return columns


def _draw_node(node: Place, x: int, y: int) -> str:
    name = node.name
    if len(name) > _MAX_LABEL_LENGTH:
        name = name[: _MAX_LABEL_LENGTH - 1] + "…"
    center = x + _WIDTH // 2
    if node.type == "service":
        tooltip = node.name
        label = f'<text x="{center}" y="{y + _ONLY_LINE_Y}">{escape(name)}</text>'
    else:
        tooltip = f"{node.name} ({node.type})"
        label = (
            f'<text x="{center}" y="{y + _FIRST_LINE_Y}">{escape(name)}</text>'
            f'<text class="type" x="{center}" y="{y + _SECOND_LINE_Y}">{node.type}</text>'
        )
    return f'<g class="{node.type}"><title>{escape(tooltip)}</title>{_draw_shape(node, x, y)}{label}</g>'


def _draw_shape(node: Place, x: int, y: int) -> str:
    if node.type == "database":
        return _draw_upright_cylinder(x, y)
    if node.type == "messaging":
        return _draw_lying_cylinder(x, y)
    radius = _HEIGHT // 2 if node.type == "user" else _CORNER_RADIUS
    dashes = ' stroke-dasharray="4 3"' if node.type == "external" else ""
    return f'<rect x="{x}" y="{y}" width="{_WIDTH}" height="{_HEIGHT}" rx="{radius}"{dashes}/>'


def _draw_upright_cylinder(x: int, y: int) -> str:
    left, right = x, x + _WIDTH
    top, bottom = y + _DATABASE_CAP, y + _HEIGHT - _DATABASE_CAP
    half_ellipse_to = f"A{_WIDTH // 2} {_DATABASE_CAP} 0 0 0"
    body = f"M{left} {top}V{bottom}{half_ellipse_to} {right} {bottom}V{top}"
    lid = f"{half_ellipse_to} {left} {top}{half_ellipse_to} {right} {top}"
    return f'<path class="shape" d="{body}{lid}"/>'


def _draw_lying_cylinder(x: int, y: int) -> str:
    left, right = x + _QUEUE_CAP, x + _WIDTH - _QUEUE_CAP
    top, bottom = y, y + _HEIGHT
    half_ellipse_to = f"A{_QUEUE_CAP} {_HEIGHT // 2} 0 0 0"
    body = f"M{right} {top}H{left}{half_ellipse_to} {left} {bottom}H{right}"
    lid = f"{half_ellipse_to} {right} {top}{half_ellipse_to} {right} {bottom}"
    return f'<path class="shape" d="{body}{lid}"/>'


def _draw_edge(edge: Edge, corners: dict[Place, _Point]) -> str:
    """Draw an arrow as a cubic Bézier curve. That of a queue is labelled with the median wait of its messages."""
    caller, callee = (corners[node] for node in edge.ends)
    start = _Point(caller.x + _WIDTH, caller.y + _HEIGHT // 2)
    end = _Point(callee.x, callee.y + _HEIGHT // 2)
    # The control points lie `bend` beside the ends and `lift` above them, so that a long edge arches over boxes.
    columns_ahead = (callee.x - caller.x) // _COLUMN_WIDTH
    bend = _GAP_X // 2 if columns_ahead > 0 else _GAP_X
    lift = 0 if columns_ahead == 1 else _ARC_HEIGHT
    curve = f"M{start.x} {start.y}C{start.x + bend} {start.y - lift} {end.x - bend} {end.y - lift} {end.x} {end.y}"

    tooltip = escape(f"{edge.client} → {edge.server}: {edge.calls} calls, {edge.errors} errors")
    style = ' class="bad"' if edge.errors else ""
    arrow = f'<path{style} d="{curve}" marker-end="url(#tip)"><title>{tooltip}</title></path>'
    if edge.connection != "messaging" or edge.gap_ns.p50 is None:
        return arrow
    # The middle of such a curve rises by three quarters of the lift of its control points.
    middle = _Point((start.x + end.x) // 2, (start.y + end.y) // 2 - lift * 3 // 4)
    wait = humanize_duration(edge.gap_ns.p50)
    return f'{arrow}<text class="type" x="{middle.x}" y="{middle.y - _LABEL_ABOVE_EDGE}">waits {wait}</text>'
