"""Drawings of the service map and the topology, as text for the tools Graphviz (in its language DOT) and Mermaid."""

import html
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from spanhouse_runtime.units import MILLISECOND_NS, humanize_duration
from starlette.responses import Response

from spanhouse_query.service_map.answer import Edge, Place, ServiceMap, label

MEDIA_TYPES = {"text/vnd.graphviz": {"type": "string"}, "text/vnd.mermaid": {"type": "string"}}
# The defaults of Mermaid's options maxTextSize and maxEdges, which a diagram cannot change itself.
_MERMAID_CHARACTERS = 50_000
_MERMAID_EDGES = 500
_DOT_ENTITY = re.compile(r"&(?=#?\w+;)")
_MERMAID_ENTITY = re.compile(r"#(?=\w+;)")


class DrawnNode(NamedTuple):
    """A node with the lines of its label, its attributes in DOT, and what stands around the label in Mermaid."""

    lines: Sequence[str]
    dot: str
    mermaid: tuple[str, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Drawing:
    """A graph of nodes and the calls between them.

    is_sampled: whether numbers of calls are estimates, which start with ≈.
    lost: clients and servers of calls that no longer happen, which are drawn as dashed edges.
    dot: attributes of all nodes in DOT. mermaid: further lines in Mermaid.
    """

    name: str
    nodes: Mapping[Place, DrawnNode]
    edges: Sequence[Edge]
    is_sampled: bool
    lost: Sequence[tuple[Place, Place]] = ()
    dot: str = "fontname=Helvetica"
    mermaid: Sequence[str] = ()

    def response(self, language: Literal["dot", "mermaid"]) -> Response:
        if language == "dot":
            return Response(self._draw_dot(), media_type="text/vnd.graphviz")
        return Response(self._draw_mermaid(), media_type="text/vnd.mermaid")

    def _draw_dot(self) -> str:
        """Return the graph in DOT. Fast edges, by the 95th percentile, are green and wide, slow ones red and thin."""
        ids = self._number_nodes()
        lines = [f"digraph {self.name} {{", "  rankdir=LR;", f"  node [{self.dot}];"]
        lines += [f"  {ids[place]} [label={in_dot(*node.lines)}, {node.dot}];" for place, node in self.nodes.items()]
        for edge in self.edges:
            client, server = (ids[place] for place in edge.ends)
            color, width = _pen(_shown_latency(edge))
            text = in_dot(self._edge_label(edge))
            lines.append(f"  {client} -> {server} [label={text}, color={color}, penwidth={width}];")
        lines += [f"  {ids[client]} -> {ids[server]} [color=red, style=dashed];" for client, server in self.lost]
        return "\n".join([*lines, "}", ""])

    def _draw_mermaid(self) -> str:
        """Return the graph as a Mermaid flowchart. A comment warns if Mermaid does not draw this size by default."""
        ids = self._number_nodes()
        lines = ["flowchart LR"]
        for place, node in self.nodes.items():
            opening, closing = node.mermaid
            lines.append(f"  {ids[place]}{opening}{in_mermaid(*node.lines)}{closing}")
        for edge in self.edges:
            client, server = (ids[place] for place in edge.ends)
            lines.append(f"  {client} -->|{in_mermaid(self._edge_label(edge))}| {server}")
        lines += [f"  {ids[client]} -.-x {ids[server]}" for client, server in self.lost]
        text, edges = "\n".join([*lines, *self.mermaid, ""]), len(self.edges) + len(self.lost)
        if len(text) <= _MERMAID_CHARACTERS and edges <= _MERMAID_EDGES:
            return text
        return f"""\
%% This map is too large for Mermaid: it has {len(text):,} characters and {edges:,} edges.
%% By default, Mermaid draws up to {_MERMAID_CHARACTERS:,} characters and {_MERMAID_EDGES} edges.
%% Request a part of the map, use format=dot, or raise maxTextSize and maxEdges in Mermaid's configuration.
{text}"""

    def _number_nodes(self) -> dict[Place, str]:
        """Return ids for the nodes, because their names can contain any character."""
        return {place: f"n{number}" for number, place in enumerate(self.nodes)}

    def _edge_label(self, edge: Edge) -> str:
        latency, wait = _shown_latency(edge), edge.gap_ns.p95 if edge.connection == "messaging" else None
        parts = [f"{'≈' if self.is_sampled else ''}{edge.calls}"]
        if latency is not None:
            parts.append(f"p95 {humanize_duration(latency)}")
        if wait is not None:
            parts.append(f"in queue {humanize_duration(wait)}")
        return ", ".join(parts)


def _pen(latency: int | None) -> tuple[str, int]:
    if latency is None:
        return "gray", 1
    if latency < 50 * MILLISECOND_NS:
        return "green", 3
    return ("orange", 2) if latency < 200 * MILLISECOND_NS else ("red", 1)


def _shown_latency(edge: Edge) -> int | None:
    return edge.client_ns.p95 if edge.client_ns.n else edge.server_ns.p95


def in_dot(*names: str) -> str:
    """Return a quoted string in DOT, with a line for each name."""
    lines = (_DOT_ENTITY.sub("&amp;", label(name)).replace("\\", "\\\\").replace('"', '\\"') for name in names)
    return '"' + "\\n".join(lines) + '"'


def in_mermaid(*names: str) -> str:
    """Return a quoted label for a Mermaid flowchart, with a line for each name.

    Special characters are replaced by named entities, because Mermaid reads `#` before a number or a word as an entity.
    """
    lines = (html.escape(label(name), quote=False).replace('"', "&quot;") for name in names)
    return '"' + "<br/>".join(_MERMAID_ENTITY.sub("&num;", line) for line in lines) + '"'


# Attributes in DOT, and brackets in Mermaid.
_SHAPES = {
    "service": ('shape=box, style="rounded,filled", fillcolor="#eef3f8"', ("(", ")")),
    "database": ('shape=cylinder, style=filled, fillcolor="#f3eef8"', ("[(", ")]")),
    "messaging": ('shape=cds, style=filled, fillcolor="#f8f3e6"', ("[[", "]]")),
    "external": ('shape=box, style="dashed,filled", fillcolor="#f4f4f4"', ("{{", "}}")),
    "user": ('shape=circle, style=filled, fillcolor="#e9f5ec"', ("((", "))")),
}


def draw_service_map(service_map: ServiceMap) -> Drawing:
    places = [node.place for node in service_map.nodes] + [end for edge in service_map.edges for end in edge.ends]
    return Drawing(
        name="services",
        nodes={place: DrawnNode((place.name,), *_SHAPES[place.type]) for place in places},
        edges=service_map.edges,
        is_sampled=service_map.meta.has_estimated_counts,
    )
