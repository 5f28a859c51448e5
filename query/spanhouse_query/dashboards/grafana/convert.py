"""Conversion of a Grafana dashboard in any of its file formats."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any

from pydantic import ValidationError

from spanhouse_query.dashboards.grafana.layout import Placed, place_panels
from spanhouse_query.dashboards.grafana.node import Node
from spanhouse_query.dashboards.grafana.notes import Notes, Unsupported, describe_reason, limit_notes, quote
from spanhouse_query.dashboards.grafana.panels import PanelConversion
from spanhouse_query.dashboards.grafana.resources import classic_settings, place_elements
from spanhouse_query.dashboards.grafana.variables import Variables
from spanhouse_query.dashboards.model import MAX_PANELS, Dashboard, Panel

_REFRESH = re.compile(r"(\d{1,6})([smhd])")
_SECONDS = {"s": 1, "m": 60, "h": 3_600, "d": 86_400}


@dataclass(frozen=True, slots=True)
class Conversion:
    """A dashboard that was converted from Grafana's format.

    notes: sentences on what was left out or changed.
    """

    dashboard: Dashboard
    notes: list[str]


def is_grafana(document: Mapping[str, Any]) -> bool:
    fields = _unwrap(document).fields
    has_panels = not fields.keys().isdisjoint(("panels", "rows", "elements"))
    return "schemaVersion" in fields or (has_panels and "title" in fields and "name" not in fields)


def convert(document: Mapping[str, Any]) -> Conversion:
    """Return the nearest dashboard. Parts that cannot be converted are left out. Raises Problem if it is too large."""
    source, notes, panel_notes = _unwrap(document), Notes(), Notes()
    if source["layout"]:
        placed = place_elements(source["elements"], source["layout"])
        source = classic_settings(source)
    else:
        placed = place_panels(source)
    variables = Variables(source["templating.list"], source["__inputs"], notes)
    _note_settings(source, notes)
    dashboard = Dashboard(
        name=source["title"].text.strip()[:200] or "Imported dashboard",
        description=source["description"].text[:20_000],
        refresh_seconds=_refresh_seconds(source["refresh"].text),
        variables=list(variables.converted.values()),
        panels=_convert_panels((_resolve_library_panel(item, source) for item in placed), variables, panel_notes),
        notes=limit_notes(notes.lines()),
    )
    return Conversion(dashboard, [*panel_notes.lines(), *notes.lines()])


def _unwrap(document: Mapping[str, Any]) -> Node:
    """Return the dashboard in a response of Grafana's API, in a resource, or in a plain file."""
    root = Node(dict(document))
    return next((node for node in (root["dashboard"], root["spec"]) if node.fields), root)


def _resolve_library_panel(placed: Placed, source: Node) -> Placed:
    if not (uid := placed.panel["libraryPanel.uid"].text):
        return placed
    elements = [*map(Node, source["__elements"].fields.values()), *source["__elements"]]
    model = next((element["model"] for element in elements if element["uid"].text == uid), Node())
    return replace(
        placed, panel=Node({"title": placed.panel["libraryPanel.name"].text} | placed.panel.fields | model.fields)
    )


def _convert_panels(placed: Iterable[Placed], variables: Variables, notes: Notes) -> list[Panel]:
    panels: list[Panel] = []
    for item in placed:
        conversion = PanelConversion(item, variables, notes)
        if len(panels) == MAX_PANELS:
            notes.left_out(f"the panel {conversion.subject}", f"a dashboard can have {MAX_PANELS} panels")
            continue
        try:
            panels.append(conversion.run())
        except (Unsupported, ValidationError) as error:
            notes.left_out(f"the panel {conversion.subject}", error)
            panels.append(conversion.placeholder(describe_reason(error)))
    return panels


def _refresh_seconds(refresh: str) -> int:
    """Return the refresh interval. Without one, it is a minute, because the queries may be too slow for less."""
    match = _REFRESH.fullmatch(refresh)
    return min(int(match[1]) * _SECONDS[match[2]], _SECONDS["d"]) if match else _SECONDS["m"]


def _note_settings(source: Node, notes: Notes) -> None:
    for annotation in source["annotations.list"]:
        if not annotation["builtIn"]:
            notes.changed("Annotations are left out", quote(annotation["name"].text))
    for link in source["links"]:
        notes.changed("Links of the dashboard are left out", quote(link["title"].text or link["type"].text))
    if start := source["time.from"].text:
        notes.changed(f"The time range is that of the page, not the saved one from {start[:40]}")
