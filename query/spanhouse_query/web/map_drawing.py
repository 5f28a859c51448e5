"""Drawing of the service map as SVG. Each service is in a column to the right of its callers."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape

from spanhouse_runtime.units import humanize_duration

from spanhouse_query.service_map.answer import Edge, Place

_WIDTH, _HEIGHT, _GAP_X, _GAP_Y = 150, 34, 90, 22
_ARC_HEIGHT = 40
_MAX_NODES = 60


def draw_map(edges: Sequence[Edge]) -> str:
    """Draw the service map as an SVG element. Return an empty string if there are no edges or too many nodes."""
    nodes = sorted({node for edge in edges for node in edge.ends})
    if not nodes or len(nodes) > _MAX_NODES:
        return ""
    columns = _arrange_columns(nodes, edges)
    positions = {
        node: (column * (_WIDTH + _GAP_X), row * (_HEIGHT + _GAP_Y))
        for column, members in enumerate(columns)
        for row, node in enumerate(members)
    }
    width = len(columns) * (_WIDTH + _GAP_X) - _GAP_X
    height = max(map(len, columns)) * (_HEIGHT + _GAP_Y) - _GAP_Y + _ARC_HEIGHT
    lines = "".join(_draw_edge(edge, positions) for edge in edges)
    boxes = "".join(_draw_node(node, *position) for node, position in positions.items())
    return (
        f'<svg viewBox="-2 -{_ARC_HEIGHT // 2} {width + 4} {height}" width="{width}" height="{height}" role="img" '
        'aria-label="Service map; the table below has the same data">'
        '<defs><marker id="tip" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="7" markerHeight="7" orient="auto">'
        f'<path d="M0 0L8 4L0 8z"/></marker></defs>{lines}{boxes}</svg>'
    )


def _arrange_columns(nodes: Sequence[Place], edges: Sequence[Edge]) -> list[list[Place]]:
    """Return the nodes by column, which is the length of the longest path from a node without callers."""
    callees = {node: sorted({edge.ends[1] for edge in edges if edge.ends[0] == node}) for node in nodes}
    with_callers = {edge.ends[1] for edge in edges}
    first_nodes = [node for node in nodes if node not in with_callers] or nodes[:1]
    depth = dict.fromkeys(nodes, 0)
    pending: list[tuple[Place, tuple[Place, ...]]] = [(node, (node,)) for node in first_nodes]
    while pending:
        node, path = pending.pop()
        for callee in callees[node]:
            if callee not in path and depth[callee] < len(path):
                depth[callee] = len(path)
                pending.append((callee, (*path, callee)))
    return [[node for node in nodes if depth[node] == level] for level in range(max(depth.values()) + 1)]


def _draw_node(node: Place, x: int, y: int) -> str:
    label_text = node.name if len(node.name) <= 20 else f"{node.name[:19]}…"
    title = escape(node.name if node.type == "service" else f"{node.name} ({node.type})")
    if node.type == "service":
        label = f'<text x="{x + _WIDTH // 2}" y="{y + 22}">{escape(label_text)}</text>'
    else:
        label = (
            f'<text x="{x + _WIDTH // 2}" y="{y + 16}">{escape(label_text)}</text>'
            f'<text class="type" x="{x + _WIDTH // 2}" y="{y + 28}">{node.type}</text>'
        )
    return f'<g class="{node.type}"><title>{title}</title>{_draw_shape(node, x, y)}{label}</g>'


def _draw_shape(node: Place, x: int, y: int) -> str:
    right, bottom = x + _WIDTH, y + _HEIGHT
    if node.type == "database":
        side = f"M{x} {y + 4}V{bottom - 4}A{_WIDTH // 2} 4 0 0 0 {right} {bottom - 4}V{y + 4}"
        return (
            f'<path class="shape" d="{side}A{_WIDTH // 2} 4 0 0 0 {x} {y + 4}A{_WIDTH // 2} 4 0 0 0 {right} {y + 4}"/>'
        )
    if node.type == "messaging":
        body = f"M{right - 6} {y}H{x + 6}A6 {_HEIGHT // 2} 0 0 0 {x + 6} {bottom}H{right - 6}"
        lid = f"A6 {_HEIGHT // 2} 0 0 0 {right - 6} {y}A6 {_HEIGHT // 2} 0 0 0 {right - 6} {bottom}"
        return f'<path class="shape" d="{body}{lid}"/>'
    radius = _HEIGHT // 2 if node.type == "user" else 6
    dashes = ' stroke-dasharray="4 3"' if node.type == "external" else ""
    return f'<rect x="{x}" y="{y}" width="{_WIDTH}" height="{_HEIGHT}" rx="{radius}"{dashes}/>'


def _draw_edge(edge: Edge, positions: dict[Place, tuple[int, int]]) -> str:
    (from_x, from_y), (to_x, to_y) = (positions[node] for node in edge.ends)
    start_x, start_y, end_y = from_x + _WIDTH, from_y + _HEIGHT // 2, to_y + _HEIGHT // 2
    bend = _GAP_X // 2 if to_x > from_x else _GAP_X
    arc = 0 if to_x - from_x == _WIDTH + _GAP_X else _ARC_HEIGHT
    title = escape(f"{edge.client} → {edge.server}: {edge.calls} calls, {edge.errors} errors")
    has_wait = edge.connection == "messaging" and edge.gap_ns.p50 is not None
    label_x, label_y = (start_x + to_x) // 2, (start_y + end_y) // 2 - arc * 3 // 4 - 5
    label = (
        f'<text class="type" x="{label_x}" y="{label_y}">waits {humanize_duration(edge.gap_ns.p50)}</text>'
        if has_wait
        else ""
    )
    kind = ' class="bad"' if edge.errors else ""
    curve = f"M{start_x} {start_y}C{start_x + bend} {start_y - arc} {to_x - bend} {end_y - arc} {to_x} {end_y}"
    return f'<path{kind} d="{curve}" marker-end="url(#tip)"><title>{title}</title></path>{label}'
