"""Conversion of one panel to the nearest panel of Spanhouse."""

import re
from typing import Any

from pydantic import TypeAdapter

from spanhouse_query.dashboards.grafana.features import lost_features
from spanhouse_query.dashboards.grafana.gauges import (
    convert_calculation,
    field_defaults,
    gauge_options,
    read_calculation,
)
from spanhouse_query.dashboards.grafana.geomaps import find_calculation, find_country_legend
from spanhouse_query.dashboards.grafana.layout import Placed
from spanhouse_query.dashboards.grafana.node import Node
from spanhouse_query.dashboards.grafana.notes import Notes, Unsupported, limit_notes, quote
from spanhouse_query.dashboards.grafana.tables import column_format
from spanhouse_query.dashboards.grafana.times import is_instant, read_duration, time_options
from spanhouse_query.dashboards.grafana.units import convert_unit
from spanhouse_query.dashboards.grafana.variables import Variables
from spanhouse_query.dashboards.model import COLUMNS, MAX_HEIGHT, Panel, TextPanel
from spanhouse_query.metrics.promql.errors import BadExpression
from spanhouse_query.metrics.promql.parser import parse

_EQUIVALENT_TYPES = {
    **dict.fromkeys(("timeseries", "graph"), "promql"),
    **dict.fromkeys(("stat", "singlestat", "grafana-singlestat-panel", "gauge"), "gauge"),
    **dict.fromkeys(("table", "table-old"), "table"),
    **dict.fromkeys(("text", "row"), "text"),
}
# Other panels with PromQL queries become charts.
_NEAREST_TYPES = {
    **dict.fromkeys(("bargauge", "grafana-polystat-panel"), "gauge"),
    **dict.fromkeys(("piechart", "grafana-piechart-panel", "geomap", "grafana-worldmap-panel"), "table"),
    "nodeGraph": "service_map",
    "alertlist": "alerts",
}
_NAMES = {"promql": "line charts", "gauge": "gauges", "table": "tables", "service_map": "the service map"}
_MIN_HEIGHTS = {"text": 1, "gauge": 3, "service_map": 6}
_PERCENTILES = (50, 95, 99)
_BUCKETS = re.compile(r"\ble\b|_bucket\b")
_HTML_TAG = re.compile(r"</?[A-Za-z][^<>]*>")
_PANEL: TypeAdapter[Panel] = TypeAdapter(Panel, config={"defer_build": True})


class PanelConversion:
    """Converts a panel, and notes what changes."""

    def __init__(self, placed: Placed, variables: Variables, notes: Notes) -> None:
        self._placed = placed
        self._panel = placed.panel
        self._variables = variables
        self._notes = notes
        self._changes: list[str] = []
        self._type = self._panel["type"].text
        self._country_legend = find_country_legend(self._panel)
        self.subject = quote(self._panel["title"].text or f"{self._type} {self._panel['id'].text}".strip())

    def run(self) -> Panel:
        """Return the new panel. Raises Unsupported and ValidationError."""
        if self._panel["libraryPanel"] and not self._type:
            raise Unsupported("it is a library panel; export the dashboard for sharing externally to include it")
        new_type = _EQUIVALENT_TYPES.get(self._type) or _NEAREST_TYPES.get(self._type, "promql")
        if self._country_legend is not None:
            new_type = "geomap"
        elif self._type not in (*_EQUIVALENT_TYPES, "heatmap"):
            if new_type == "promql" and all(map(is_instant, self._panel["targets"])):
                new_type = "table"  # a line needs several times
            self._changes.append(f"Panels of the type {self._type} become {_NAMES.get(new_type, new_type)}")
        fields = self._frame(new_type) | self._content(new_type)
        if "queries" in fields:
            fields |= time_options(self._panel, self._variables, self._changes.append)
        changes = [*self._changes, *lost_features(self._panel, new_type)]
        panel = _PANEL.validate_python(fields | {"notes": limit_notes(f"{message}." for message in changes)})
        for message in changes:
            self._notes.changed(message, self.subject)
        return panel

    def placeholder(self, reason: str) -> Panel:
        """Return what takes the place of a panel that cannot be converted."""
        frame = self._frame("text")
        return TextPanel(
            id="",
            title=frame["title"][:200],
            width=frame["width"],
            height=max(frame["height"], 2),
            text="This panel could not be imported.",
            notes=limit_notes([f"It is left out, because {reason}."]),
        )

    def _frame(self, new_type: str) -> dict[str, Any]:
        return {
            "type": new_type,
            "title": self._variables.rewrite(self._panel["title"].text),
            "description": self._panel["description"].text,
            "width": min(max(self._placed.width, 1), COLUMNS),
            "height": min(max(self._placed.height, _MIN_HEIGHTS.get(new_type, 5)), MAX_HEIGHT),
        }

    def _content(self, new_type: str) -> dict[str, Any]:
        if self._type == "row":
            if self._panel["collapsed"] or self._panel["collapse"]:
                self._changes.append("Collapsed rows are open")
            return {"width": COLUMNS, "height": 1}
        if new_type == "text":
            return {"text": self._text(), "height": min(max(self._placed.height, 2), MAX_HEIGHT)}
        if new_type in ("service_map", "alerts"):
            return {}
        targets, unit = self._targets(), self._unit(self._unit_identifier())
        queries = [self._query(target) for target in targets]
        if new_type == "gauge":
            return {"queries": queries, "unit": unit} | gauge_options(self._panel, unit, self._changes.append)
        if new_type == "geomap":
            for query in queries:
                query["legend"] = self._country_legend or query["legend"]
            reduction = convert_calculation(find_calculation(self._panel), self._changes.append)
            return {"queries": queries, "unit": unit, "reduce": reduction}
        if new_type == "table":
            for target, query in zip(targets, queries, strict=True):
                heading, identifier = column_format(
                    self._panel, target["refId"].text, query["legend"], len(queries) == 1
                )
                query.update(legend=heading, unit=self._unit(identifier) if identifier else unit)
            return {"queries": queries, "reduce": read_calculation(self._panel, self._changes.append)}
        if self._type == "heatmap":
            return {"queries": self._heatmap_queries(queries), "unit": unit}
        return {"queries": queries, "unit": unit}

    def _text(self) -> str:
        text = self._panel["options.content"].text or self._panel["content"].text
        if (self._panel["options.mode"] or self._panel["mode"]).text != "code" and _HTML_TAG.search(text):
            self._changes.append("HTML tags are removed from text")
            text = _HTML_TAG.sub("", text)
        return self._variables.rewrite(text).strip()

    def _targets(self) -> list[Node]:
        """Return the visible PromQL queries, each with a `refId`."""
        targets, reasons = [], []
        for index, target in enumerate(self._panel["targets"]):
            source = self._variables.data_source_type(target["datasource"] or self._panel["datasource"])
            if target["hide"]:
                reasons.append("are hidden")
            elif target["expr"].text.strip() and "loki" not in source and "logs" not in source:
                targets.append(Node(target.fields | {"refId": target["refId"].text or chr(ord("A") + index % 26)}))
            elif source == "__expr__":
                reasons.append("are expressions of Grafana")
            else:
                reasons.append("have no PromQL" if source in ("", "prometheus") else f"use the data source {source}")
        if not targets:
            reason = " or ".join(dict.fromkeys(reasons))
            raise Unsupported(f"its queries {reason}" if reason else f"a panel of the type {self._type} has no query")
        self._changes += [f"Queries that {reason} are left out" for reason in reasons]
        return targets

    def _query(self, target: Node) -> dict[str, Any]:
        expression = self._variables.rewrite(target["expr"].text).strip()
        if undefined := self._variables.undefined(expression):
            self._changes.append(f"Queries use {undefined[0]}, which is not defined")
        else:
            try:
                parse(self._variables.with_examples(expression))
            except BadExpression as error:
                problem = str(error).removeprefix('invalid parameter "query": ')[:200]
                self._changes.append(f"Queries need to be corrected ({problem})")
        legend = self._variables.rewrite(target["legendFormat"].text)
        return {
            "expr": expression,
            "legend": "" if legend == "__auto" else legend,
            "step_factor": int(target["intervalFactor"].number or 1),
            "instant": is_instant(target),
            "min_step": read_duration(target["interval"], self._variables, self._changes.append),
        }

    def _heatmap_queries(self, queries: list[dict[str, Any]]) -> list[dict[str, Any]]:
        expression = queries[0]["expr"]
        if len(queries) > 1 or "histogram_quantile" in expression or not _BUCKETS.search(expression):
            self._changes.append("Heat maps become line charts")
            return queries
        self._changes.append("Heat maps of histograms become charts of percentiles")
        # The line break ends a comment in the expression.
        return [
            queries[0] | {"expr": f"histogram_quantile({n / 100}, {expression}\n)", "legend": f"p{n}"}
            for n in _PERCENTILES
        ]

    def _unit_identifier(self) -> str:
        panel = self._panel
        candidates = [panel["options.yAxis.unit"], panel["yAxis.format"], field_defaults(panel)["unit"]]
        candidates += [panel["yaxes"].first["format"], panel["y_formats"].first, panel["format"]]
        return next((candidate.text for candidate in candidates if candidate), "")

    def _unit(self, identifier: str) -> str:
        if (unit := convert_unit(identifier)) is None:
            self._changes.append(f"Values with the unit {identifier} are shown as numbers")
        return unit or ""
