"""Options of Grafana's panels that have no equivalent."""

from collections.abc import Iterator

from spanhouse_query.dashboards.grafana.gauges import field_defaults
from spanhouse_query.dashboards.grafana.node import Node

_CONVERTED_FOR_COLUMNS = ("unit", "displayName")
_IMPLIED_TRANSFORMATIONS = {
    "table": ("merge", "labelsToFields"),
    "geomap": ("merge", "labelsToFields", "reduce", "seriesToRows", "fieldLookup"),
}
"""What the panels of a type do anyway."""


def lost_features(panel: Node, new_type: str) -> Iterator[str]:
    """Yield a message for each option that changes what a panel shows and is not converted."""
    defaults = field_defaults(panel)
    custom = defaults["custom"]
    overridden = {item["id"].text for override in panel["fieldConfig.overrides"] for item in override["properties"]}
    if new_type == "table":
        overridden.difference_update(_CONVERTED_FOR_COLUMNS)
    features = {
        "Repeated panels and rows appear once": panel["repeat"],
        "Panels and rows appear regardless of their conditions": panel["conditionalRendering.spec.items"],
        "Time ranges and shifts of single panels are left out": panel["timeFrom"] or panel["timeShift"],
        "Minimum intervals are left out": panel["interval"] or any(target["interval"] for target in panel["targets"]),
        "Value mappings are left out, so numbers are shown": defaults["mappings"] or _has_old_mappings(panel),
        "Overrides for single series are left out": overridden or panel["seriesOverrides"],
        "Links are left out": panel["links"] or defaults["links"],
        "Alert rules are left out": panel["alert"],
        "Names of series are not shown in place of values": panel["options.textMode"].text == "name",
    }
    if new_type == "promql":
        limits = (axis[limit].number for axis in (defaults, panel["yaxes"].first) for limit in ("min", "max"))
        is_logarithmic = (panel["yaxes"].first["logBase"].number or 1) > 1
        features |= {
            "Series are not stacked": panel["stack"] or custom["stacking.mode"].text in ("normal", "percent"),
            "Bars and points are drawn as lines": panel["bars"] or custom["drawStyle"].text in ("bars", "points"),
            "Thresholds in charts are left out": panel["thresholds"]
            or custom["thresholdsStyle.mode"].text not in ("", "off"),
            "Axes are linear and have automatic limits": any(limits)
            or is_logarithmic
            or custom["scaleDistribution.type"].text not in ("", "linear"),
        }
    if new_type == "geomap":
        features |= {
            "Maps have one layer": len(list(panel["options.layers"])) > 1,
            "Thresholds in maps are left out": panel["thresholds"] or len(list(defaults["thresholds.steps"])) > 1,
        }
    yield from (message for message, is_used in features.items() if is_used)
    for transformation in panel["transformations"]:
        name = transformation["id"].text
        if new_type == "table" and name == "organize":
            yield "Tables show all labels and queries, in their own order"
        elif not transformation["disabled"] and name not in _IMPLIED_TRANSFORMATIONS.get(new_type, ()):
            yield f"The transformation {name} is left out"


def _has_old_mappings(panel: Node) -> bool:
    """Return whether a singlestat panel maps more than missing values, which is its default."""
    return any(mapping["value"].text != "null" for mapping in panel["valueMaps"])
