"""Maps that locate their values by country."""

from collections.abc import Iterator

from spanhouse_query.dashboards.grafana.node import Node

_SERIES_NAME_FIELDS = ("Field", "Metric")
"""The columns in which the transformations `reduce` and `seriesToRows` put the names of series."""


def find_country_legend(panel: Node) -> str | None:
    """Return the legend that names the country, "" if the queries have it, or None if this is no map by country."""
    if panel["type"].text == "grafana-worldmap-panel":
        return "" if panel["locationData"].text in ("countries", "countries_3letter") else None
    for field, gazetteer in _list_lookups(panel):
        if "countries" in (gazetteer or "countries"):
            label = _undo_renaming(panel, field)
            return "" if label in ("", *_SERIES_NAME_FIELDS) else "{{" + label + "}}"
    return None


def _list_lookups(panel: Node) -> Iterator[tuple[str, str]]:
    """Yield each field whose values a map looks up, with the path of its list of places."""
    for layer in panel["options.layers"]:
        location = layer["location"]
        if location["mode"].text == "lookup":
            yield location["lookup"].text, location["gazetteer"].text
    if panel["type"].text == "geomap":
        for transformation in _list_transformations(panel, "fieldLookup"):
            yield transformation["options.lookupField"].text, transformation["options.gazetteer"].text


def _undo_renaming(panel: Node, field: str) -> str:
    """Return the name that a field has in the result of its query."""
    for transformation in reversed(_list_transformations(panel, "organize")):
        new_names = transformation["options.renameByName"].fields
        field = next((name for name, new_name in new_names.items() if new_name and new_name == field), field)
    return field


def _list_transformations(panel: Node, name: str) -> list[Node]:
    return [item for item in panel["transformations"] if item["id"].text == name and not item["disabled"]]


def find_calculation(panel: Node) -> Node:
    """Return the calculation that makes one value of each series."""
    if reductions := _list_transformations(panel, "reduce"):
        return reductions[0]["options.reducers"].first
    return panel["valueName"]
