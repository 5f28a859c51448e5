"""Options of Grafana's panels that have no equivalent."""

from collections.abc import Iterator

from spanhouse_query.dashboards.grafana.gauges import field_defaults, read_calculation
from spanhouse_query.dashboards.grafana.node import Node
from spanhouse_query.dashboards.grafana.times import is_instant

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
        "Sums depend on the number of steps, which Grafana takes from the width": _depends_on_width(panel),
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


def _depends_on_width(panel: Node) -> bool:
    """Return whether a panel adds up values that do not grow with the step, and has no fixed number of steps."""
    is_sum = read_calculation(panel, lambda _: None) == "sum"
    expressions = (target["expr"].text for target in panel["targets"] if not is_instant(target))
    return is_sum and not panel["maxDataPoints"] and any("__interval" not in text for text in expressions)


def _has_old_mappings(panel: Node) -> bool:
    """Return whether a singlestat panel maps more than missing values, which is its default."""
    return any(mapping["value"].text != "null" for mapping in panel["valueMaps"])
