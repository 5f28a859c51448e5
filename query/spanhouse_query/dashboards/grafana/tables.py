"""Headings and units of the columns of tables."""

from spanhouse_query.dashboards.grafana.node import Node


def column_format(panel: Node, reference: str, legend: str, is_only_query: bool) -> tuple[str, str]:
    """Return the heading of a query's column and Grafana's identifier of its unit, which can be empty.

    reference: the letter of the query. Grafana names the column after it, and transformations rename it.
    """
    names = [f"Value #{reference}", f"Trend #{reference}", *(["Value"] if is_only_query else [])]
    heading, unit = legend if "{{" not in legend else "", ""
    for transformation in panel["transformations"]:
        for name in list(names):
            if new_name := Node(transformation["options.renameByName"].fields.get(name)).text:
                heading = new_name
                names.append(new_name)
    for style in panel["styles"]:
        if style["pattern"].text in names:
            heading, unit = style["alias"].text or heading, style["unit"].text
    for override in panel["fieldConfig.overrides"]:
        if _matches(override["matcher"], reference, names):
            properties = {item["id"].text: item["value"].text for item in override["properties"]}
            heading, unit = properties.get("displayName") or heading, properties.get("unit") or unit
            names.append(heading)
    return heading or ("Value" if is_only_query else names[0]), unit


def _matches(matcher: Node, reference: str, names: list[str]) -> bool:
    option = matcher["options"].text
    match matcher["id"].text:
        case "byName":
            return option in names
        case "byFrameRefID":
            return option == reference
        case "byRegexp":
            # Only alternatives of plain text: a regular expression from a file could take any time.
            parts = [part.replace(".*", "").strip("^$()") for part in option.strip("/").split("|")]
            return any(part in names[-1] for part in parts) or any(part in names for part in parts)
    return False
