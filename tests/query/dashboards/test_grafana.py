import copy
import json

import pytest
from prometheus_client import CollectorRegistry
from spanhouse_query import create_app
from spanhouse_query.dashboards.grafana.convert import convert, is_grafana
from spanhouse_query.dashboards.grafana.units import convert_unit
from spanhouse_query.dashboards.model import MAX_PANELS, Dashboard
from starlette.testclient import TestClient


def panel(kind, title="", expr="up", **fields):
    return {"type": kind, "title": title, "targets": [{"expr": expr}], **fields}


def document(*panels, variables=(), **fields):
    return {
        "title": "Läden",
        "schemaVersion": 39,
        "panels": list(panels),
        "templating": {"list": list(variables)},
    } | fields


def at(x, y, w=12, h=8):
    return {"gridPos": {"x": x, "y": y, "w": w, "h": h}}


def defaults(**options):
    return {"fieldConfig": {"defaults": options}}


def converted(*panels, **fields):
    conversion = convert(document(*panels, **fields))
    return conversion.dashboard.panels, "\n".join(conversion.notes)


def thresholds(gauge):
    return [(threshold.value, threshold.level) for threshold in gauge.thresholds]


def kind(name, /, **spec):
    return {"kind": name, "spec": spec}


SINGLESTAT = panel(
    "singlestat",
    "Disk",
    span=3,
    format="percent",
    valueName="avg",
    thresholds="80, 90",
    colors=["rgba(50, 172, 45, 0.97)", "#EAB839", "#d44a3a"],
    gauge={"show": True, "minValue": 0, "maxValue": 100},
)
OLD = {
    "title": "Old",
    "rows": [
        {
            "title": "Usage",
            "showTitle": True,
            "height": "300px",
            "panels": [panel("graph", "Traffic", span=9, yaxes=[{"format": "Bps"}], stack=True), SINGLESTAT],
        }
    ],
}
QUERY = {"kind": "DataQuery", "group": "prometheus", "spec": {"expr": 'up{job="$job"}', "legendFormat": "{{job}}"}}
ITEM = kind("AutoGridLayoutItem", element={"name": "a"})
ROW = kind("RowsLayoutRow", hideHeader=True, layout=kind("AutoGridLayout", items=[ITEM, ITEM]))
RESOURCE = {"apiVersion": "dashboard.grafana.app/v2beta1"} | kind(
    "Dashboard",
    title="New",
    timeSettings={"autoRefresh": "30s"},
    variables=[kind("QueryVariable", name="job", query={"spec": {"query": "label_values(up, job)"}})],
    elements={
        "a": kind(
            "Panel",
            title="Up",
            data=kind("QueryGroup", queries=[kind("PanelQuery", refId="A", query=QUERY)]),
            vizConfig={"kind": "VizConfig", "group": "stat", "spec": defaults(unit="ms")},
        )
    },
    layout=kind("TabsLayout", tabs=[kind("TabsLayoutTab", title="First", layout=kind("RowsLayout", rows=[ROW]))]),
)


def test_panels_keep_reading_order_and_fill_their_line():
    row = {"type": "row", "title": "More", "collapsed": True, "panels": [panel("table", "d")], **at(0, 8)}
    line = [panel("stat", "b", **at(7, 0, 7)), panel("gauge", "c", **at(14, 0, 10)), panel("graph", "a", **at(0, 0, 7))]
    panels, notes = converted(row, *line)
    assert [(each.title, each.type, each.width) for each in panels] == [
        ("a", "promql", 4),
        ("b", "gauge", 3),
        ("c", "gauge", 5),
        ("More", "text", 12),
        ("d", "table", 6),
    ]
    assert notes == "Collapsed rows are open: “More”."


def test_old_rows_graphs_and_singlestats():
    conversion = convert(OLD)
    heading, chart, gauge = conversion.dashboard.panels
    assert (heading.title, heading.height, chart.unit, chart.width, chart.height) == ("Usage", 1, "By/s", 9, 6)
    assert (gauge.display, gauge.unit, gauge.reduce, gauge.max) == ("gauge", "%", "mean", 100)
    assert thresholds(gauge) == [(None, "ok"), (80, "warning"), (90, "critical")]
    assert conversion.notes == ["Series are not stacked: “Traffic”."]


def test_resource_with_nested_layouts():
    conversion = convert(RESOURCE)
    tab, first, second = conversion.dashboard.panels
    assert (tab.title, first.display, first.unit, first.width, second.width) == ("First", "value", "ms", 6, 6)
    assert (first.queries[0].expr, first.queries[0].legend) == ('up{job="$job"}', "{{job}}")
    assert (conversion.dashboard.variables[0].label, conversion.dashboard.refresh_seconds) == ("job", 30)
    assert conversion.notes == []


def test_wrappers_are_recognized_and_own_format_is_not():
    plain = document(panel("timeseries"))
    for wrapped in (plain, {"dashboard": plain, "meta": {}}, {"kind": "Dashboard", "spec": plain}):
        assert is_grafana(wrapped)
        assert convert(wrapped) == convert(plain)
    assert is_grafana(OLD)
    assert is_grafana(RESOURCE)
    assert not is_grafana(Dashboard(name="Shop").model_dump())
    assert not is_grafana({"panels": []})


def test_thresholds_in_percent_of_the_scale():
    steps = [{"value": 0, "color": "dark-red"}, {"value": 25, "color": "green"}]
    [gauge], _ = converted(
        panel("gauge", **defaults(min=10, max=50, thresholds={"mode": "percentage", "steps": steps}))
    )
    assert thresholds(gauge) == [(None, "critical"), (20, "ok")]


@pytest.mark.parametrize(
    ("identifier", "unit"),
    [
        ("percentunit", "ratio"),
        ("m", "min"),
        ("short", ""),
        ("suffix: jobs", "jobs"),
        ("cores", "cores"),
        ("bool", None),
    ],
)
def test_units(identifier, unit):
    assert convert_unit(identifier) == unit


def test_table_columns_get_headings_and_units():
    table = {
        "type": "table",
        "targets": [{"expr": "a", "refId": "A"}, {"expr": "b", "refId": "B", "legendFormat": "__auto"}],
        "transformations": [{"id": "organize", "options": {"renameByName": {"Value #A": "Memory used"}}}],
        "fieldConfig": {
            "overrides": [
                {"matcher": {"id": "byRegexp", "options": "/Memory/"}, "properties": [{"id": "unit", "value": "bytes"}]}
            ]
        },
    }
    [table], _ = converted(table)
    assert [(column.legend, column.unit) for column in table.queries] == [("Memory used", "By"), ("Value #B", "")]


def test_other_panels_become_the_nearest_one():
    panels, notes = converted(
        panel("heatmap", "Latency", "sum by (le) (rate(x_bucket[5m]))"),
        panel("piechart", "Shares"),
        panel("some-plugin", "Plugin"),
        {"type": "nodeGraph", "title": "Graph"},
        {"type": "text", "title": "Help", "options": {"mode": "html", "content": "<b>Call</b> if 1 < 2"}},
    )
    assert [each.type for each in panels] == ["promql", "table", "promql", "service_map", "text"]
    assert panels[0].queries[1].expr == "histogram_quantile(0.95, sum by (le) (rate(x_bucket[5m]))\n)"
    assert panels[4].text == "Call if 1 < 2"
    assert all(f"“{each.title}”" in notes for each in panels)


def test_variables_and_constants():
    variables = [
        {"type": "constant", "name": "prefix", "query": "${VAR_PREFIX}"},
        {"type": "custom", "name": "disks", "query": "sd[a-z]|nvme.+"},
        {"type": "custom", "name": "zone", "query": r"Europe : eu, a\,b", "current": {"value": "a,b"}},
        {"type": "interval", "name": "window", "query": "1m,5m", "current": {"value": "$__auto_interval_window"}},
        {
            "type": "query",
            "name": "node",
            "query": {"query": 'label_values(up{a="1",zone="[[zone]]"}, instance)'},
            "regex": "/([^:]+):.*/",
            "includeAll": True,
            "current": {"value": "of-the-author"},
        },
    ]
    expr = 'label_replace(rate(${prefix}_io{device=~"$disks", node=~"${node:regex}"}[$window]), "a", "$1", "b", "(.*)")'
    inputs = [{"name": "VAR_PREFIX", "type": "constant", "value": "shop"}]
    conversion = convert(document(panel("graph", "", expr), variables=variables, __inputs=inputs))
    assert conversion.dashboard.panels[0].queries[0].expr == (
        'label_replace(rate(shop_io{device=~"sd[a-z]|nvme.+", node=~"${node}"}[${__rate_interval}]), '
        '"a", "$1", "b", "(.*)")'
    )
    zone, node = conversion.dashboard.variables
    assert (zone.values, zone.default) == (["eu", "a,b"], "a,b")
    assert (node.label, node.selector, node.pattern) == ("instance", 'up{a="1",zone="${zone}"}', "([^:]+):.*")
    assert (node.include_all, node.default) == (True, "")
    assert conversion.notes == ["Automatic intervals are replaced by $__rate_interval: “window”."]


@pytest.mark.parametrize(
    ("regex", "label", "pattern"),
    [
        (r'/\bregion\b="([^"]+)/', "region", ""),
        (r"/.*\Wregion\s*=\s*\"(.*?)\".*/g", "region", ""),
        (r'/[{,]k8s\.pod\.name="([^"]*)"/', "k8s_pod_name", ""),
        (r'/(?:^|,)zone=["\']([^"]+)/', "zone", ""),
        (r"/.+zone=.(.*)./", "zone", ""),
        (r'/(?<=zone=")[^"]+/', "zone", ""),
        (r'/name="(?<text>[^"]+)|id="(?<value>[^"]+)/g', "id", ""),
        (r'/job="db",pod="(.+)"/', "pod", ""),
        (r'/pod="web-(?P<value>\d+)"/', "pod", r"^web-(?<value>\d+)"),
        (r'/instance="(.*):9100"/', "instance", "^(.*):9100"),
    ],
)
def test_variable_gets_the_label_that_its_expression_captures(regex, label, pattern):
    definition = {"type": "query", "name": "v", "query": 'up{job="db"}', "regex": regex}
    [variable] = convert(document(variables=[definition])).dashboard.variables
    assert (variable.label, variable.pattern, variable.selector) == (label, pattern, 'up{job="db"}')


def test_variable_with_the_result_of_a_query_uses_its_metric():
    query = "query_result(count by (job) (count_over_time(up[$__range])))"
    definition = {"type": "query", "name": "v", "query": query, "regex": '/job="(.*)"/'}
    [variable] = convert(document(variables=[definition])).dashboard.variables
    assert (variable.label, variable.selector) == ("job", "up")


def test_variable_with_several_values():
    zone = {"type": "custom", "name": "zone", "query": "a,b,c", "multi": True, "current": {"value": ["b", "c"]}}
    conversion = convert(document(variables=[zone]))
    [variable] = conversion.dashboard.variables
    assert (variable.multi, variable.include_all, variable.default) == (True, False, "b")
    assert conversion.notes == ["Variables start with one value instead of their selection: “zone”."]


def test_times_of_queries_are_kept():
    targets = [{"expr": "a", "instant": True}, {"expr": "b", "instant": True, "range": True, "interval": "30"}]
    [stat, day, bars], _ = converted(
        {"type": "stat", "targets": targets, "interval": ">2m", "timeFrom": "now-24h", "timeShift": "1w"},
        panel("stat", timeFrom="now/d", interval="$__interval"),
        {"type": "barchart", "targets": targets[:1]},
    )
    assert [(query.instant, query.min_step) for query in stat.queries] == [(True, ""), (False, "30s")]
    assert (stat.min_interval, stat.time_range, stat.time_shift, stat.notes) == ("2m", "24h", "1w", [])
    assert (day.min_interval, day.time_range, day.notes) == ("", "", ["The time option now/d is left out."])
    assert bars.type == "table"


def test_values_that_grafana_does_not_escape_are_raw():
    variables = [
        {"type": "textbox", "name": "text", "query": "a", "current": {"value": r"\d+"}},
        {"type": "custom", "name": "one", "query": "2..,4..|5.."},
        {"type": "custom", "name": "many", "query": "a.b,c", "multi": True},
    ]
    conversion = convert(document(panel("graph", "", 'x{a=~"$text", b=~"$one", c=~"$many"}'), variables=variables))
    text = conversion.dashboard.variables[0]
    assert conversion.dashboard.panels[0].queries[0].expr == 'x{a=~"${text:raw}", b=~"${one:raw}", c=~"$many"}'
    assert (text.free_text, text.default, conversion.notes) == (True, r"\d+", [])


def test_notes_name_what_is_left_out():
    panels, notes = converted(
        panel("timeseries", "Logs", '{app="a"} |= "error"', datasource="${DS_LOGS}"),
        {"type": "clock", "title": "Time"},
        {"libraryPanel": {"uid": "missing", "name": "Shared"}},
        {"libraryPanel": {"uid": "included"}},
        panel("timeseries", "Long", "x" * 30_000),
        panel("timeseries", "Broken", "sum("),
        panel("timeseries", "Since", "time() - $__from", repeat="host", transformations=[{"id": "reduce"}]),
        variables=[{"type": "adhoc", "name": "filters"}],
        annotations={"list": [{"name": "Default", "builtIn": 1}, {"name": "Deploys"}]},
        __inputs=[{"name": "DS_LOGS", "type": "datasource", "pluginId": "loki"}],
        __elements={"included": {"uid": "included", "model": panel("stat", "Included")}},
    )
    assert [each.title for each in panels if each.type != "text"] == ["Included", "Broken", "Since"]
    assert (panels[0].title, panels[0].notes) == (
        "Logs",
        ["It is left out, because its queries use the data source loki."],
    )
    assert "The transformation reduce is left out." in panels[-1].notes
    for text in (
        "the panel “Logs”: its queries use the data source loki",
        "the panel “Time”",
        "the panel “Shared”: it is a library panel",
        "the panel “Long”",
        "Queries need to be corrected",
        "$__from, which is not defined: “Since”",
        "appear once: “Since”",
        "The transformation reduce is left out: “Since”",
        "the variable “filters”",
        "Annotations are left out: “Deploys”.",
    ):
        assert text in notes


@pytest.mark.slow
def test_panels_beyond_the_limit_are_named():
    panels, notes = converted(*({"type": "text", "title": str(number)} for number in range(MAX_PANELS + 1)))
    assert len(panels) == MAX_PANELS
    assert f"“{MAX_PANELS}”" in notes


def places(value):
    """Yield each container in a JSON value with each of its keys."""
    for key in value if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ():
        yield value, key
        yield from places(value[key])


@pytest.mark.slow
@pytest.mark.parametrize("original", [OLD, RESOURCE, document(panel("gauge", **at(0, 0), **defaults(min=0, max=1)))])
def test_values_of_wrong_types_do_not_fail_the_conversion(original):
    damaged = copy.deepcopy(original)
    for container, key in list(places(damaged)):
        correct = container[key]
        for container[key] in (None, "", "x", -1e308, 1e308, [None], {"a": []}, True):
            assert convert(damaged).dashboard.name
        container[key] = correct


@pytest.mark.slow
def test_files_are_imported_as_people_save_them(service, tenant):
    text = json.dumps(document(panel("graph", "Größe", stack=True)), indent=2, ensure_ascii=False).replace("\n", "\r\n")
    headers = {"X-Scope-OrgID": tenant, "Content-Type": "application/json"}
    app = create_app(service.store, registry=CollectorRegistry())
    with TestClient(app, "http://localhost", client=("::1", 1), headers=headers) as client:
        for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-16-be"):
            answer = client.post("/api/v1/dashboards/import", content=text.encode(encoding)).json()
            assert (answer["dashboard"]["name"], answer["notes"]) == ("Läden", ["Series are not stacked: “Größe”."])
        assert "utf-8" in client.post("/api/v1/dashboards/import", content=text.encode("cp1252")).json()["detail"]


def geomap(**location):
    return {"type": "geomap", "options": {"layers": [{"type": "markers", "location": location}]}}


@pytest.mark.parametrize(
    ("fields", "legend", "reduction"),
    [
        (geomap(mode="lookup", lookup="code", gazetteer="public/gazetteer/countries.json"), "{{code}}", "last"),
        (
            geomap(mode="lookup", lookup="Field")
            | {"transformations": [{"id": "reduce", "options": {"reducers": ["max"]}}]},
            "{{origin}}",
            "max",
        ),
        (
            geomap(mode="auto") | {"transformations": [{"id": "fieldLookup", "options": {"lookupField": "code"}}]},
            "{{code}}",
            "last",
        ),
        ({"type": "grafana-worldmap-panel", "locationData": "countries", "valueName": "total"}, "{{origin}}", "sum"),
    ],
)
def test_map_by_country_stays_a_map(fields, legend, reduction):
    (result,), notes = converted(
        fields | defaults(unit="s") | {"targets": [{"expr": "increase(x[$__interval])", "legendFormat": "{{origin}}"}]}
    )

    assert (result.type, result.queries[0].legend, result.reduce, result.unit) == ("geomap", legend, reduction, "s")
    assert notes == ""


def test_map_finds_the_label_of_a_renamed_field():
    renamings = [{"code": "Country"}, {"Country": "Land"}]
    transformations = [{"id": "organize", "options": {"renameByName": names}} for names in renamings]
    fields = geomap(mode="lookup", lookup="Land") | {"transformations": transformations}

    (result,), _ = converted(panel("geomap") | fields)

    assert result.queries[0].legend == "{{code}}"


def test_lookup_of_other_places_becomes_a_table_with_a_note():
    lookup = {"id": "fieldLookup", "options": {"lookupField": "state", "gazetteer": "usa-states.json"}}

    (result,), notes = converted(panel("geomap") | geomap(mode="auto") | {"transformations": [lookup]})

    assert result.type == "table"
    assert "fieldLookup is left out" in notes


@pytest.mark.parametrize("location", [{"mode": "coords"}, {"mode": "lookup", "gazetteer": "usa-states.json"}])
def test_map_of_other_places_becomes_a_table(location):
    (result,), notes = converted(panel("geomap") | geomap(**location))

    assert result.type == "table"
    assert "geomap become tables" in notes
