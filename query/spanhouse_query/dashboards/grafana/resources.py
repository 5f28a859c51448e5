"""Version 2 of Grafana's format, which has elements and nested layouts. Its parts are translated to classic ones."""

from collections.abc import Iterator
from typing import Any

from spanhouse_query.dashboards.grafana.layout import GRID_COLUMNS, Placed, place_in_grid
from spanhouse_query.dashboards.grafana.node import Node

_AUTO_GRID_HEIGHTS = {"short": 5, "tall": 14}
_MAX_DEPTH = 20


def classic_settings(spec: Node) -> Node:
    """Return a classic dashboard without panels."""
    return Node(
        spec.fields
        | {
            "refresh": spec["timeSettings.autoRefresh"].value,
            "time": spec["timeSettings"].value,
            "annotations": {"list": [annotation["spec"].value for annotation in spec["annotations"]]},
            "templating": {"list": [_variable(variable) for variable in spec["variables"]]},
        }
    )


def place_elements(elements: Node, layout: Node, depth: int = 0) -> Iterator[Placed]:
    """Yield the panels of a layout in reading order. Rows and tabs become rows."""
    spec = layout["spec"]
    columns = max(1, min(int(spec["maxColumnCount"].number or 3), len(list(spec["items"])), GRID_COLUMNS))
    panels = []
    for index, item in enumerate(item["spec"] for item in spec["items"]):
        position = {"x": item["x"].value, "y": item["y"].value, "w": item["width"].value, "h": item["height"].value}
        if layout["kind"].text == "AutoGridLayout":
            width, height = GRID_COLUMNS / columns, _AUTO_GRID_HEIGHTS.get(spec["rowHeightMode"].text, 9)
            position = {"x": index % columns * width, "y": index // columns, "w": width, "h": height}
        element = Node(elements.fields.get(item["element.name"].text))
        panels.append(Node(item.fields | _panel(element["spec"]) | {"gridPos": position}))
    yield from place_in_grid(panels)
    for section in [*spec["rows"], *spec["tabs"]] if depth < _MAX_DEPTH else []:
        if not section["spec.hideHeader"]:
            yield Placed(Node(section["spec"].fields | {"type": "row"}))
        yield from place_elements(elements, section["spec.layout"], depth + 1)


def _panel(spec: Node) -> dict[str, Any]:
    data = spec["data.spec"]
    return {
        **spec.fields,
        **spec["vizConfig.spec"].fields,
        **data["queryOptions"].fields,
        "type": _plugin(spec["vizConfig"]),
        "targets": [_target(query["spec"]) for query in data["queries"]],
        "transformations": [{"id": _plugin(item)} | item["spec"].fields for item in data["transformations"]],
    }


def _target(spec: Node) -> dict[str, Any]:
    source = {"type": _plugin(spec["query"])}
    return spec["query.spec"].fields | {"refId": spec["refId"].text, "hide": spec["hidden"].value, "datasource": source}


def _variable(variable: Node) -> dict[str, Any]:
    spec, kind = variable["spec"], variable["kind"].text.removesuffix("Variable").lower()
    query = spec["pluginId"] or spec["query.spec.query"] or spec["query.spec.__legacyStringValue"] or spec["query"]
    return spec.fields | {"type": "textbox" if kind == "text" else kind, "query": query.text}


def _plugin(node: Node) -> str:
    """Return the plugin of a query, visualization or transformation. Early versions have it in `kind`."""
    return node["group"].text or node["kind"].text
