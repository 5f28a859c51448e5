"""The format of a dashboard. The API, the store and exported files all use it.

Queries, filters and titles can contain variables: `$name` or `${name}`. The web UI replaces them, and escapes each
value for the place where it stands. It also defines `$__interval`, `$__interval_ms`, `$__rate_interval`, `$__range`,
`$__range_s` and `$__range_ms`. With `${name:raw}`, a value can be a regular expression or a part of a query.
"""

from collections import Counter
from collections.abc import Iterable
from itertools import count
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, FiniteFloat, StringConstraints, model_validator

from spanhouse_query.analyze.models import DEFAULT_MIN_PEOPLE, MinPeople

COLUMNS = 12
MAX_HEIGHT = 24
MAX_NOTES = 200
MAX_PANELS = 300
MAX_QUERIES = 50
MAX_STEPS = 5_000
MAX_VARIABLES = 50

Name = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=200)]
Line = Annotated[str, StringConstraints(max_length=1_000)]
Text = Annotated[str, StringConstraints(max_length=20_000)]

type Display = Literal["chart", "value", "table", "map"]
Reduction = Annotated[
    Literal["last", "mean", "min", "max", "sum"],
    Field(description="How the values of a series in the time range become one. An instant query has only one."),
]
Notes = Annotated[list[Text], Field(max_length=MAX_NOTES, description="What an import has left out or changed.")]


class Model(BaseModel):
    model_config = ConfigDict(extra="forbid", defer_build=True)


class BasePanel(Model):
    """Panels fill a grid of 12 columns in the order of their list, from left to right."""

    id: str = Field("", pattern=r"^[\w-]{0,64}$", description="Unique in the dashboard. Assigned if it is empty.")
    title: Line = ""
    description: Text = ""
    width: int = Field(6, ge=1, le=COLUMNS, description="In columns.")
    height: int = Field(6, ge=1, le=MAX_HEIGHT, description="In rows of 48 pixels.")
    notes: Notes = []


class Query(Model):
    """A PromQL query of a panel."""

    expr: Text = Field(min_length=1, description="PromQL.")
    legend: Line = Field("", description="Name of a series, with `{{label}}` for its labels. Default: all labels.")
    instant: bool = Field(False, description="Evaluate it only at the end of the time range.")
    min_step: Line = Field(
        "", description="Replaces `min_interval`, and is the interval of the points that `$__rate_interval` assumes."
    )
    step_factor: int = Field(1, ge=1, le=100, description="Multiplies the step.")


class PromqlSource(BasePanel):
    own_metrics: bool = Field(False, description="Query the metrics of Spanhouse itself, in the tenant `_spanhouse`.")
    min_interval: Line = Field("", description="The shortest step and `$__interval`, such as `2m`.")
    steps: int | None = Field(
        None, ge=1, le=MAX_STEPS, description="About how many steps the time range has. Default: at most 240."
    )
    time_range: Line = Field("", description="A length that replaces that of a live time range, such as `24h`.")
    time_shift: Line = Field("", description="How far to move the time range into the past, such as `7d`.")


class QueryPanel(PromqlSource):
    queries: list[Query] = Field(min_length=1, max_length=MAX_QUERIES)
    unit: Line = Field(
        "",
        description="Of the values: `ns`, `us`, `ms`, `s`, `min`, `h`, `By` (bytes), `%` (0 to 100), `ratio` (0 to 1, "
        "shown in percent), or any other text. It can end in `/s`.",
    )


class PromqlPanel(QueryPanel):
    """A line over time for each series of PromQL queries."""

    type: Literal["promql"] = "promql"


class Threshold(Model):
    """The start of a range of values with one colour."""

    value: FiniteFloat | None = Field(description="The level applies from this value upwards. null: from the lowest.")
    level: Literal["ok", "warning", "critical"]


class GaugePanel(QueryPanel):
    """One number for each series of PromQL queries."""

    type: Literal["gauge"] = "gauge"
    display: Literal["gauge", "value"] = Field("gauge", description="With an arc from min to max, or only the number.")
    reduce: Reduction = "last"
    min: FiniteFloat = 0
    max: FiniteFloat | None = Field(None, description="Default: 100 %, or a round number above values and thresholds.")
    thresholds: list[Threshold] = Field([], max_length=20)

    @model_validator(mode="after")
    def _check_scale(self) -> GaugePanel:
        if self.max is not None and self.max <= self.min:
            raise ValueError("max must be greater than min")
        return self


class GeomapPanel(QueryPanel):
    """A world map of PromQL queries. The country of a series is its legend, or a label with `country` in its name."""

    type: Literal["geomap"] = "geomap"
    reduce: Reduction = "last"


class Column(Query):
    """A query of a table. `legend` is the heading of its column."""

    instant: bool = Field(True, description="Evaluate it only at the end of the time range.")
    unit: Line = Field("", description="Default: the unit of the panel.")


class TablePanel(PromqlSource):
    """A row for each set of labels, and a column for each label and query."""

    type: Literal["table"] = "table"
    queries: list[Column] = Field(min_length=1, max_length=MAX_QUERIES)
    unit: Line = Field("", description="As in a PromQL panel.")
    reduce: Reduction = "last"


class MetricPanel(BasePanel):
    """A metric over time. The fields are parameters of /api/v1/metrics/query_range."""

    type: Literal["metric"] = "metric"
    metric: Line = Field(min_length=1)
    metric_type: Line = Field("", description="Only needed if several metrics share the name, like the next two.")
    metric_unit: Line = ""
    monotonic: Literal["", "true", "false"] = ""
    aggregation: Line = ""
    group_by: Line = ""
    q: Text = ""
    limit: int = Field(8, ge=1, le=100)
    display: Display = Field("chart", description="value, table and map show the last value of each series.")


class SpanPanel(BasePanel):
    service: Line = Field("", description="Default: all services.")
    operation: Line = ""
    q: Text = Field("", description="A filter on spans.")
    spans: Literal["entry", "all"] = Field("entry", description="Only requests, or all spans.")


class LatencyPanel(SpanPanel):
    """Requests, errors, percentiles of durations or the sum of an attribute over time, from /api/v1/latency."""

    type: Literal["latency"] = "latency"
    measure: Literal["requests", "errors", "error_rate", "latency", "sum"] = Field(
        "latency", description="requests and errors are per second, and so is sum in a chart."
    )
    sum: Line = Field("", description="For the measure sum: a numeric attribute, or alternatives separated by commas.")
    percentiles: list[Annotated[float, Field(ge=0, le=100)]] = Field([95], min_length=1, max_length=10)
    group_by: Line = Field(
        "", description="service, operation, kind, status or attributes, separated by commas; a|b is a, or else b."
    )
    by: Literal["span", "request"] = Field(
        "span", description="request: `operation` and the group `operation` mean the names of requests, such as routes."
    )
    limit: int = Field(8, ge=1, le=100, description="Maximum number of groups.")
    display: Display = Field("chart", description="value, table and map show the result for the whole time range.")


class HeatmapPanel(SpanPanel):
    """Numbers of spans by duration and time."""

    type: Literal["heatmap"] = "heatmap"


class AnalyzePanel(SpanPanel):
    """Measures of spans or log records by group. The fields are parameters of /api/v1/analyze."""

    type: Literal["analyze"] = "analyze"
    signal: Literal["spans", "logs"] = "spans"
    q: Text = Field("", description="A filter on spans or log records.")
    spans: Literal["entry", "all"] = Field("all", description="Only requests, or all spans.")
    kind: Line = ""
    checks: bool = False
    traces: Text = ""
    group_by: Line = ""
    measures: list[Line] = Field(["count"], min_length=1, max_length=8)
    sort: Line = Field("", description="The measure that orders the groups, and that a chart, value or map shows.")
    order: Literal["desc", "asc"] = "desc"
    limit: int = Field(10, ge=1, le=1000)
    compare: bool = False
    person: Line = Field("", description="The attribute that identifies a person. It cannot contain variables.")
    min_people: MinPeople = DEFAULT_MIN_PEOPLE
    display: Display = Field("chart", description="value, table and map show the result for the whole time range.")


class LogsPanel(BasePanel):
    """The log records that match a filter."""

    type: Literal["logs"] = "logs"
    q: Text = Field("", description="A filter on log records.")
    display: Literal["records", "counts", "patterns"] = Field(
        "records",
        description="The newest records, their number over time by severity, or their most frequent patterns.",
    )


class ServiceMapPanel(BasePanel):
    """The service map. The fields are parameters of /api/v1/service-map."""

    type: Literal["service_map"] = "service_map"
    service: Line = ""
    depth: int = Field(1, ge=1, le=20)
    group_by: Line = ""
    q: Text = ""


class TopologyPanel(BasePanel):
    """Instances and peers by health, with their connections by latency, from /api/v1/topology."""

    type: Literal["topology"] = "topology"


class AlertsPanel(BasePanel):
    """Numbers of open incidents by severity, and the services with firing alerts."""

    type: Literal["alerts"] = "alerts"


class TextPanel(BasePanel):
    """Text. With a height of 1 and without `text`, the title is the heading of a section."""

    type: Literal["text"] = "text"
    text: Text = Field("", description="Markdown: headings, lists, links, bold, italic and code. HTML stays text.")


Panel = Annotated[
    PromqlPanel
    | GaugePanel
    | GeomapPanel
    | TablePanel
    | MetricPanel
    | LatencyPanel
    | HeatmapPanel
    | AnalyzePanel
    | LogsPanel
    | ServiceMapPanel
    | TopologyPanel
    | AlertsPanel
    | TextPanel,
    Field(discriminator="type"),
]


class Variable(Model):
    """A value that users select above the panels, from the values of a label or from a fixed list, or as text."""

    name: str = Field(pattern=r"^[A-Za-z_][A-Za-z0-9_]*$", max_length=100)
    title: Line = Field("", description="Default: the name.")
    label: Line = Field("", description="Offer the values of this Prometheus label.")
    selector: Text = Field("", description="With `label`: only of these series. It can contain earlier variables.")
    pattern: Line = Field(
        "",
        description="With `label`: only values that match this regular expression; of these, its group `value` "
        "or its first group.",
    )
    values: list[Line] = Field([], max_length=1_000, description="Offer these values.")
    free_text: bool = Field(False, description="Let users type the value.")
    default: Line = Field("", description="Default: All if it is offered, else the first value.")
    include_all: bool = Field(False, description="Offer All, with which a matcher or filter accepts every value.")
    multi: bool = Field(False, description="Let users select several values.")

    @model_validator(mode="after")
    def _check_source(self) -> Variable:
        if bool(self.label) + bool(self.values) + self.free_text != 1:
            raise ValueError("a variable needs either label or values, or free_text")
        return self


class Dashboard(Model):
    """Panels that share a time range and variables."""

    version: Literal[1] = Field(default=1, description="Version of this format.")
    name: Name
    description: Text = ""
    refresh_seconds: int = Field(
        5, ge=0, le=86_400, description="Minimum time between two refreshes while data arrives. 0: no refresh."
    )
    variables: list[Variable] = Field([], max_length=MAX_VARIABLES)
    panels: list[Panel] = Field([], max_length=MAX_PANELS)
    notes: Notes = []

    @model_validator(mode="after")
    def _check_names_and_assign_ids(self) -> Dashboard:
        ids = [panel.id for panel in self.panels if panel.id]
        _check_unique("panel id", ids)
        _check_unique("variable", (variable.name for variable in self.variables))
        free_ids = (str(number) for number in count(1) if str(number) not in ids)
        self.panels = [panel if panel.id else panel.model_copy(update={"id": next(free_ids)}) for panel in self.panels]
        return self


def _check_unique(noun: str, names: Iterable[str]) -> None:
    for name, occurrences in Counter(names).items():
        if occurrences > 1:
            raise ValueError(f"the {noun} {name!r} occurs {occurrences} times")
