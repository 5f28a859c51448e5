"""The requests that the source of Grafana's Logs Drilldown builds (commit 4418b4d6). No Grafana runs here."""

import json
from collections import Counter
from datetime import UTC, datetime

import pytest

from tests.query.compat.loki.client import START, Loki
from tests.support.logs import ERROR, INFO, record
from tests.support.spans import SECOND

pytestmark = pytest.mark.slow

PARSERS = "| json  | logfmt | drop __error__, __error_details__"
CART = '{service_name="cart"}'


def iso(time):
    return datetime.fromtimestamp(time // SECOND, UTC).strftime("%Y-%m-%dT%H:%M:%S.000Z")


def get(loki, path, **parameters):
    parameters = {"start": iso(START), "end": iso(START + 900 * SECOND), **parameters}
    return loki.service.get(f"/loki/api/v1/{path}", parameters, tenant=loki.tenant)


def volumes(loki, query, **parameters):
    result = get(loki, "index/volume", query=query, limit=5000, **parameters)["data"]["result"]
    return [(series["metric"], int(series["value"][1])) for series in result]


@pytest.fixture(scope="module")
def loki(service, shared_tenant):
    loki = Loki(service, shared_tenant)
    cart = [
        '{"level":"error","msg":"declined","price":19.5,"user":{"id":7,"is-new":true},"code":402}',
        '{"level":"info","msg":"paid","price":20,"user":{"id":8,"is-new":false},"zone":"moon"}',
        "level=info took=1.5s size=2KB code=none",
        record("started", at=START + 3 * SECOND, attributes={"thread.name": "main"}),
    ]
    loki.store({"cart": cart, "stock": ["12345"]}, {"zone": "east"})
    loki.store({"stock": ["123", "1234"]}, {"zone": "west"})
    loki.store({"mail": ["1"]})
    return loki


def test_services_are_listed_by_volume(loki):
    services = volumes(loki, "{service_name=~`.+`}")

    assert services[1:] == [({"service_name": "stock"}, 12), ({"service_name": "mail"}, 1)]
    assert volumes(loki, '{service_name=~"(?i).*CAR.*"}') == services[:1]
    # With a stage, the records are read instead of their counts.
    assert volumes(loki, '{service_name=~".+"} != "absent"') == services


def test_volume_is_grouped_by_selected_or_target_labels(loki):
    assert volumes(loki, '{zone=~`.+`,service_name="stock"}') == [
        ({"service_name": "stock", "zone": "west"}, 7),
        ({"service_name": "stock", "zone": "east"}, 5),
    ]
    assert volumes(loki, '{service_name!="cart"}', targetLabels="zone") == [
        ({"zone": "west"}, 7),
        ({"zone": "east"}, 5),
    ]


@pytest.mark.parametrize(("query", "services", "zones"), [("", 3, 2), (CART, 1, 1)])
def test_labels_have_their_numbers_of_values(loki, query, services, zones):
    assert get(loki, "detected_labels", query=query)["detectedLabels"] == [
        {"label": "service_name", "cardinality": services},
        {"label": "zone", "cardinality": zones},
    ]


@pytest.mark.parametrize("query", [CART, f"{CART}     {PARSERS} "])
def test_fields_have_types_and_parsers(loki, query):
    fields = {
        field.pop("label"): tuple(field.values()) for field in get(loki, "detected_fields", query=query)["fields"]
    }

    expected = {
        "msg": (2, "string", ["json"], ["msg"]),
        "price": (2, "float", ["json"], ["price"]),
        "user_id": (2, "int", ["json"], ["user", "id"]),
        "user_is_new": (2, "boolean", ["json"], ["user", "is-new"]),
        "code": (2, "string", ["json", "logfmt"], ["code"]),
        "took": (1, "duration", ["logfmt"], None),
        "size": (1, "bytes", ["logfmt"], None),
        "zone_extracted": (1, "string", ["json"], None),
        "thread_name": (1, "string", None, None),
    }
    assert {name: fields.get(name) for name in expected} == expected
    assert fields.keys().isdisjoint({"service_name", "zone", "__error__"})


def test_members_of_a_body_that_is_a_map_need_the_parser(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"cart": [{"msg": "paid", "price": 20}]})

    fields = get(loki, "detected_fields", query=f"{CART} {PARSERS}")["fields"]

    assert [field["label"] for field in fields if field["parsers"] == ["json"]] == ["msg", "price"]


def test_each_field_has_a_breakdown_with_its_values(loki):
    averages = {}
    for field in get(loki, "detected_fields", query=f"{CART} {PARSERS}")["fields"]:
        name, stages = field["label"], "".join(f"| {parser} " for parser in field["parsers"] or ())
        if field["jsonPath"]:
            path = "".join(f'[\\"{key}\\"]' for key in field["jsonPath"])
            stages = stages.replace("json", f'json {name}="{path}"')
        logs = f'{CART} {stages}| drop __error__, __error_details__ | {name}!=""'
        values = get(loki, f"detected_field/{name}/values", query=f"{CART} {PARSERS}", limit=1000)["values"]

        assert len(values) == field["cardinality"]
        if name != "level":  # which Logs Drilldown does not list
            series = loki.vector(f"sum by ({name}) (count_over_time({logs} [5m]))")
            assert sorted(series) == [f"{name}={value}" for value in values]
        if sample := {"float": name, "duration": f"duration({name})", "bytes": f"bytes({name})"}.get(field["type"]):
            averages[name] = loki.vector(f'avg_over_time({logs} | unwrap {sample} | __error__="" [5m]) by ()')[""]

    assert averages == {"price": 19.75, "took": 1.5, "size": 2000}


@pytest.mark.parametrize(
    ("bodies", "pattern"),
    [
        (["GET /a/1 took=5ms (ok)", "GET /b took=7ms (ok)"], "GET <_> took=<_> (ok)"),
        ([f"user {name} logged in" for name in ("ann", "bob", "eve", "joe")], "user <_> logged in"),
        (["Jan  1 10:00:00 [12] ready", "Feb 11 10:00:01 [3] ready"], "<_>] ready"),
        (["job 1 failed\n  at a", "job 2 failed\n  at b"], "job <_> failed<_>"),
        (["got <nil> for <b>1", "got <nil> for <b>2"], "got <_> for <_>"),
        ([json.dumps({"msg": f'café "{n}" closed', "n": n}) for n in (1, 2)], "<_>caf<_> <_> closed<_>"),
        (['{"items":1,"state":"new"}', '{"items":2,"state":"new"}'], '{"items":<_>,"state":"new"}'),
        (["x" + "é" * 300], "x" + "é" * 255 + "<_>"),
        (["a 1 " * 120], " ".join(["a <_>"] * 50)),
        (["from 10.0.0.1 (web1) closed", "from 10.0.0.2 () closed"], "from <_> closed"),
    ],
    ids=["values", "names", "dates", "lines", "brackets", "message", "object", "long", "many", "empty"],
)
def test_pattern_selects_its_lines_as_a_filter(service, tenant, bodies, pattern):
    loki = Loki(service, tenant)
    loki.store({"cart": [*bodies, "other"], "stock": bodies})

    counts = Counter()
    for entry in get(loki, "patterns", query=CART, step="5s")["data"]:
        counts[entry["pattern"]] += sum(count for _, count in entry["samples"])

    assert counts == {pattern: len(bodies), "other": 1}
    quoted = json.dumps(pattern, ensure_ascii=False)
    assert loki.seconds(f"{CART} |> {quoted} {PARSERS}") == list(range(len(bodies)))
    assert loki.seconds(f"{CART} !> {quoted}") == [len(bodies)]


def test_patterns_are_counted_by_level_and_step(service, tenant):
    loki, first = Loki(service, tenant), START // SECOND // 10 * 10 + 10
    levels = {0: INFO, 9: INFO, 10: ERROR, 25: INFO}
    records = [record(f"try {n}", at=(first + n) * SECOND, severity=level) for n, level in levels.items()]
    loki.store({"cart": records}, {"zone": "east"})

    assert get(loki, "patterns", query='{zone="east"}', step="10s")["data"] == [
        {"pattern": "try <_>", "level": "error", "samples": [[first + 10, 1]]},
        {"pattern": "try <_>", "level": "info", "samples": [[first, 2], [first + 20, 1]]},
    ]


def test_rare_patterns_are_left_out_with_a_warning(service, tenant):
    loki = Loki(service, tenant)
    loki.store({"cart": [*("a" * length for length in range(1, 302)), "usual", "usual"]})

    answer = get(loki, "patterns", query=CART)

    assert (len(answer["data"]), answer["data"][0]["pattern"]) == (300, "usual")
    assert answer["warnings"] == ["only the most frequent patterns are listed"]


@pytest.mark.parametrize(
    ("path", "parameters", "warning"),
    [
        ("index/volume", {"limit": 2}, "only the 2 largest volumes are listed"),
        ("detected_fields", {"line_limit": 2}, "only the newest 2 records were read"),
        ("detected_fields", {"field_limit": 2}, "only the first 2 results are listed"),
        ("detected_field/detected_level/values", {"limit": 2}, "only the first 2 results are listed"),
        ("patterns", {"step": "100ms"}, "the step was increased to 2s"),
    ],
)
def test_limit_causes_a_warning(loki, path, parameters, warning):
    assert get(loki, path, query="{}")["warnings"] == []
    assert get(loki, path, query="{}", **parameters)["warnings"] == [warning]


@pytest.mark.parametrize(
    ("path", "member"), [("detected_labels", "detectedLabels"), ("detected_fields", "fields"), ("patterns", "data")]
)
def test_unknown_service_has_an_empty_list(loki, path, member):
    assert get(loki, path, query='{service_name="none"}')[member] == []


@pytest.mark.parametrize("path", ["index/volume", "detected_labels", "detected_fields", "patterns"])
def test_metric_query_is_refused(loki, path):
    response = loki.get(path, query=f"rate({CART}[1m])")

    assert response.status_code == 400
    assert "expected a selector" in response.text


def test_announced_limit_is_that_of_queries(loki):
    options = loki.service.get("/loki/api/v1/drilldown-limits")
    limit = options["limits"]["max_entries_limit_per_query"]

    assert options["pattern_ingester_enabled"]
    assert [loki.get(query=CART, limit=records).status_code for records in (limit, limit + 1)] == [200, 400]
