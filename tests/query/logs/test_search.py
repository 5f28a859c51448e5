"""Search, counts, context and attributes of log records."""

from __future__ import annotations

from dataclasses import replace

import anyio
import pytest
from spanhouse_query.filters.literals import SEVERITIES
from spanhouse_query.logs import search, windows
from spanhouse_storage import QueryTimeout

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import DEBUG, ERROR, FATAL, INFO, WARN, logs_request, record, store_logs
from tests.support.shortening import LIMIT, shortened
from tests.support.spans import SECOND, request, span

MINUTE = 60 * SECOND
START = (NOW // MINUTE - 30) * MINUTE
UUID = "3f2b8c1e-9d4a-4e7b-a1c2-5e6f7a8b9c0d"
# The ids are in the names of tests, which must be equal in all processes.
SLOW = span("slow", trace_id=bytes(range(160, 176)), start=START, duration=3 * SECOND)
FAST = span("fast", trace_id=bytes(range(176, 192)), start=START)
FAST.span_id = bytes(range(192, 200))
HOSTILE = "<b>'; -- {tenant:String} %s \x1b]31m\n\0"
# The name of each record is in its attribute `name`.
RECORDS = {
    "cart": {
        "order": record("Order 4711 was placed", severity=INFO, span=SLOW, attributes={"items": 3, "paid": True}),
        "longer": record("order 147110 took 4711ms", severity=INFO + 3, span=FAST, attributes={"items": 12}),
        "chinese": record("订单4711已支付", severity=WARN),
        "hex": record("session 9c0ffee1deadbeef42 ended", severity=WARN + 3, attributes={"tags": ["red", "blue"]}),
        "uuid": record("accepted", severity=DEBUG, attributes={"request.id": UUID.upper()}),
    },
    "mail": {
        "error": record("Größe: table 7 is missing", severity=ERROR, attributes={"log.file.path": "/var/log/a"}),
        "escaped": record(r"got \u003cuser\u003e back", severity=FATAL, event_name="mail.bounced"),
        "hostile": record(HOSTILE, attributes={"level": "custom", "big": 2**60, "ratio": float("inf")}),
        "large": record("huge " + "x" * LIMIT, severity=ERROR),
    },
}
ALL = [name for records in RECORDS.values() for name in records]


@pytest.fixture(scope="module")
def shop(service):
    tenant = fresh_tenant()
    for number, (name, item) in enumerate(pair for records in RECORDS.values() for pair in records.items()):
        item.time_unix_nano = START + number * MINUTE
        item.attributes.add(key="name").value.string_value = name
    requests = [
        logs_request({name: list(records.values())}, scope="app", resource={"host.name": f"{name}-1"})
        for name, records in RECORDS.items()
    ]
    store_logs(service.store, *requests, tenant=tenant)
    service.feed([request({"cart": [SLOW, FAST]})], tenant=tenant)
    # Merges build the indexes, which must not hide a match.
    service.store.command(f"OPTIMIZE TABLE {service.store.layout.local_table('logs')} FINAL")
    return tenant


@pytest.fixture(scope="module")
def lines(service):
    """Store 1,000 lines with one time in two segments, among those of another file and resource."""
    tenant = fresh_tenant()
    for numbers in (range(600), range(600, 1000)):
        files = [record(f"{file}{n}", at=START, attributes={"log.file.path": file}) for n in numbers for file in "ab"]
        other = [record("other", at=START, attributes={"log.file.path": "a"})]
        requests = logs_request({"web": files}), logs_request({"web": other}, version="2")
        store_logs(service.store, *requests, tenant=tenant)
    return tenant


def names(service, tenant, /, **parameters):
    answer = service.get("/api/v1/logs", {"sort": "oldest", **parameters}, tenant=tenant)
    return [log["attributes"]["name"] for log in answer["logs"]]


def pages(service, tenant, **parameters):
    result = [service.get("/api/v1/logs", parameters, tenant=tenant)]
    while cursor := result[-1]["cursor"]:
        result.append(service.get("/api/v1/logs", {**parameters, "cursor": cursor}, tenant=tenant))
    return result


@pytest.mark.slow
@pytest.mark.parametrize(
    ("q", "expected"),
    [
        ("", ALL),
        ("4711", ["order", "chinese"]),
        ("ffee1dead", ["hex"]),
        (UUID, ["uuid"]),
        (UUID[5:-5], ["uuid"]),
        ("ORDER placed", ["order"]),
        ('"able 7 IS miss"', ["error"]),
        ("größe", ["error"]),
        ('"got <user> back"', ["escaped"]),
        ("blue", ["hex"]),
        ("huge", ["large"]),
        ('"; -- {tenant:String} %s \\u001b]31m"', ["hostile"]),
        ("order and not 4711", ["longer"]),
        ("Größe: table 7 is (missing)", ["error"]),
        (SLOW.trace_id.hex(), ["order"]),
        (f'span_id = "{FAST.span_id.hex()}"', ["longer"]),
        (f'trace_id in ("{FAST.trace_id.hex()}", "{SLOW.trace_id.hex()}")', ["order", "longer"]),
        ("severity = warn", ["chinese", "hex"]),
        ("severity > WARNING", ["error", "escaped", "large"]),
        ("severity <= info", ["order", "longer", "uuid", "hostile"]),
        ("severity in (debug, unspecified)", ["uuid", "hostile"]),
        ("level = fatal", ["escaped"]),
        ('level = "custom"', ["hostile"]),
        ("level:fatal", ["escaped"]),
        ("severity:error service:mail", ["error", "large"]),
        ('body =~ "4711ms" or message = "accepted"', ["longer", "uuid"]),
        ('event = "mail.bounced"', ["escaped"]),
        ("items > 5", ["longer"]),
        ('log."tags" = "red"', ["hex"]),
        ("log.file.path:/var/log/a", ["error"]),
        ('host.name = "mail-1" and log.file.path exists', ["error"]),
        ('resource."host.name" != "mail-1"', list(RECORDS["cart"])),
    ],
)
def test_filter_selects_records(service, shop, q, expected):
    assert names(service, shop, q=q) == expected


@pytest.mark.slow
def test_parameters_select_records(service, shop):
    assert names(service, shop, service="mail") == list(RECORDS["mail"])
    assert names(service, shop, traces="duration > 2s") == ["order"]
    assert names(service, shop, traces='{operation = "fast"}', q="order", **{"from": START + MINUTE}) == ["longer"]
    assert names(service, shop, **{"from": START + MINUTE, "to": START + 3 * MINUTE}) == ["longer", "chinese"]
    assert names(service, shop, sort="recent", limit=3) == ALL[:-4:-1]


@pytest.mark.slow
def test_record_has_its_fields_with_their_types(service, shop):
    logs = {log["attributes"].pop("name"): log for log in service.get("/api/v1/logs", tenant=shop)["logs"]}

    assert logs["order"] == {
        "id": logs["order"]["id"],
        "time": str(START),
        "service": "cart",
        "severity": "info",
        "severity_number": 9,
        "severity_text": "",
        "body": "Order 4711 was placed",
        "event": "",
        "trace_id": SLOW.trace_id.hex(),
        "span_id": SLOW.span_id.hex(),
        "scope": "app",
        "attributes": {"items": 3, "paid": True},
        "resource": {"service.name": "cart", "host.name": "cart-1"},
        "truncated": False,
        "reported_time": None,
        "line": None,
    }
    assert (logs["hostile"]["body"], logs["hostile"]["trace_id"]) == (HOSTILE, None)
    assert logs["hostile"]["attributes"] == {"level": "custom", "big": str(2**60), "ratio": "inf"}
    assert logs["hex"]["attributes"] == {"tags": ["red", "blue"]}
    assert (logs["large"]["body"], logs["large"]["truncated"]) == (shortened("huge " + "x" * LIMIT), True)


@pytest.mark.parametrize(
    ("path", "parameters", "position"),
    [
        ("logs", {"q": "severity >= loud"}, 12),
        ("logs", {"q": 'span."a" = 1'}, 0),
        ("logs", {"traces": "duration > x"}, 11),
        ("logs", {"traces": 'operation =~ "("'}, 13),
        ("logs", {"cursor": "WzEsMiwzXQ"}, None),
        ("logs/tail", {"q": 'body =~ "("'}, 8),
        ("logs/tail", {"cursor": "WzEsMiwzXQ"}, None),
        ("logs/counts", {"group_by": "pattern"}, None),
    ],
)
def test_error_names_the_parameter(service, path, parameters, position):
    problem = service.response(f"/api/v1/{path}", parameters).json()
    assert (problem["status"], problem["parameter"], problem.get("position")) == (400, *parameters, position)


@pytest.mark.slow
@pytest.mark.parametrize("sort", ["oldest", "recent"])
def test_lines_with_equal_times_keep_their_order_in_pages(service, lines, sort):
    result = pages(service, lines, q='log.file.path = "b"', sort=sort, limit=250)
    bodies = [log["body"] for page in result for log in page["logs"]]

    assert bodies == [f"b{number}" for number in range(1000)][:: 1 if sort == "oldest" else -1]
    assert [page["searched_until"] for page in result] == [None] * 4
    assert service.response("/api/v1/logs", {"cursor": result[0]["cursor"]}, tenant=lines).status_code == 400


@pytest.mark.slow
@pytest.mark.parametrize(("number", "expected"), [(598, range(595, 603)), (1, range(6)), (999, range(996, 1000))])
def test_context_has_the_neighbours_from_the_same_file(service, lines, number, expected):
    (log,) = service.get("/api/v1/logs", {"q": f'body = "a{number}"'}, tenant=lines)["logs"]
    context = service.get(f"/api/v1/logs/{log['id']}/context", {"before": 3, "after": 4}, tenant=lines)
    assert [log["body"] for log in context["logs"]] == [f"a{number}" for number in expected]


@pytest.mark.slow
@pytest.mark.parametrize("sort", ["oldest", "recent"])
def test_slow_search_returns_its_findings_and_continues(service, shop, monkeypatch, sort):
    """The store takes a second for four minutes of records here, and the time limit is two seconds."""
    read_records, waited = windows.read_records, []

    async def read_slowly(reader, where, *arguments, **options):
        seconds = (where.parameters["to"] - where.parameters["from"]) / (4 * MINUTE)
        allowed = anyio.current_effective_deadline() - anyio.current_time()
        reader.waited = getattr(reader, "waited", 0) + min(seconds, allowed)
        waited.append(reader.waited)
        if seconds > allowed:
            raise windows.QueryTimeout
        with anyio.CancelScope(shield=True):
            return await read_records(reader, where, *arguments, **options)

    monkeypatch.setattr(windows, "read_records", read_slowly)
    monkeypatch.setattr(windows.Reader, "elapsed", property(lambda reader: getattr(reader, "waited", 0)))
    monkeypatch.setattr(service.store.queries, "limits", replace(service.store.queries.limits, seconds=2))

    *early, last = pages(service, shop, sort=sort, **{"from": START, "to": START + 9 * MINUTE})

    found = [log["attributes"]["name"] for page in (*early, last) for log in page["logs"]]
    assert found == ALL[:: 1 if sort == "oldest" else -1]
    assert len(early) >= 2
    assert max(waited) < 2
    for page in early:
        until = int(page["searched_until"])
        assert all((int(log["time"]) < until) == (sort == "oldest") for log in page["logs"])
    assert last["searched_until"] is None


@pytest.mark.slow
def test_page_that_is_too_large_for_the_memory_is_refused(service, tenant, monkeypatch):
    insert = (
        "INSERT INTO logs (tenant, ts, position, body) SELECT {tenant:String}, {at:UInt32}, number, repeat('x', 65536)"
    )
    service.store.command(f"{insert} FROM numbers(250)", {"tenant": tenant, "at": START // SECOND})
    monkeypatch.setattr(service.store.queries, "limits", replace(service.store.queries.limits, memory=100 << 20))

    assert len(service.get("/api/v1/logs", {"limit": 10}, tenant=tenant)["logs"]) == 10
    problem = service.response("/api/v1/logs", {"limit": 250}, tenant=tenant).json()
    assert (problem["status"], "request fewer records" in problem["detail"]) == (422, True)


def test_context_has_the_later_records_although_the_earlier_ones_take_too_long(service, lines, monkeypatch):
    (log,) = service.get("/api/v1/logs", {"q": 'body = "a1"'}, tenant=lines)["logs"]

    async def find_only_later(*arguments, is_descending, **options):
        if is_descending:
            raise QueryTimeout("too slow")
        return await windows.find_records(*arguments, is_descending=False, **options)

    monkeypatch.setattr(search, "find_records", find_only_later)
    context = service.get(f"/api/v1/logs/{log['id']}/context", {"after": 1}, tenant=lines)
    assert ([log["body"] for log in context["logs"]], context["meta"]["truncated"]) == (["a1", "a2"], True)


def test_search_without_progress_is_a_timeout(service, shop, monkeypatch):
    async def wait(*_, **__):
        await anyio.sleep_forever()

    monkeypatch.setattr(windows, "read_records", wait)
    monkeypatch.setattr(service.store.queries, "limits", replace(service.store.queries.limits, seconds=0.2))
    assert service.response("/api/v1/logs", tenant=shop).json()["type"] == "query-timeout"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parameters", "tier"),
    [
        ({}, "minute"),
        ({"q": 'severity >= warn and service = "mail"', "step": "2m"}, "minute"),
        ({"service": "cart", "step": "30s"}, "raw"),
        ({"from": 0, "to": "2100-01-01T00:00:00Z", "step": "36500d"}, "minute"),
        ({"from": 0, "to": "2100-01-01T00:00:00Z", "step": "36500d", "q": "order"}, "raw"),
        ({"q": "order"}, "raw"),
        ({"traces": "duration > 2s"}, "raw"),
    ],
)
def test_counts_equal_the_search(service, shop, parameters, tier):
    answer = service.get("/api/v1/logs/counts", parameters, tenant=shop)
    logs = service.get("/api/v1/logs", {k: v for k, v in parameters.items() if k != "step"}, tenant=shop)["logs"]

    def count(severities):
        times = [int(log["time"]) for log in logs if log["severity"] in severities]
        return [sum(0 <= time - int(start) < answer["step_ns"] for time in times) for start in answer["times"]]

    assert {group["value"]: group["counts"] for group in answer["groups"]} == {
        log["severity"]: count([log["severity"]]) for log in logs
    }
    assert (answer["total"], answer["counts"], answer["meta"]["tier"]) == (len(logs), count(SEVERITIES), tier)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("service", [("cart", '"cart"', 5), ("mail", '"mail"', 4)]),
        ("host.name", [("cart-1", '"cart-1"', 5), ("mail-1", '"mail-1"', 4)]),
        ("items", [(None, None, 7), ("12", "12", 1)]),
        ("tags", [(None, None, 8), ('["red","blue"]', None, 1)]),
        ("severity", [("error", "error", 2), ("info", "info", 2)]),
    ],
)
def test_counts_have_the_largest_groups_with_their_filters(service, shop, name, expected):
    answer = service.get("/api/v1/logs/counts", {"group_by": name, "limit": 2}, tenant=shop)

    assert [(group["value"], group["literal"], group["total"]) for group in answer["groups"]] == expected
    assert (answer["total"], answer["meta"]["truncated"]) == (9, sum(total for *_, total in expected) < 9)
    for _, literal, total in expected:
        assert literal is None or len(names(service, shop, q=f"{name} = {literal}")) == total


@pytest.mark.slow
def test_attributes_and_values_are_suggested(service, shop):
    def values(key):
        answer = service.get(f"/api/v1/attributes/{key}/values", {"signal": "logs", "service": "mail"}, tenant=shop)
        return [value["literal"] for value in answer["values"]]

    attributes = service.get("/api/v1/attributes", {"signal": "logs"}, tenant=shop)["attributes"]

    found = {(attribute["scope"], attribute["name"], attribute["seen"]) for attribute in attributes}
    assert found >= {("log", "name", 9), ("log", "items", 2), ("resource", "host.name", 2)}
    assert values("severity") == ["error", "fatal", "unspecified"]
    assert values("log.file.path") == ['"/var/log/a"']
    assert values("resource.host.name") == ['"mail-1"']


def test_no_route_returns_the_records_of_another_tenant(service, shop, tenant):
    (log,) = service.get("/api/v1/logs", {"q": "placed"}, tenant=shop)["logs"]
    store_logs(service.store, logs_request({"own": [record("own", at=START, span=FAST)]}), tenant=tenant)

    def get(path, **parameters):
        return service.get(f"/api/v1/{path}", parameters, tenant=tenant)

    for path in ("logs", "logs/tail", f"traces/{FAST.trace_id.hex()}/logs"):
        assert [log["body"] for log in get(path)["logs"]] == ["own"]
    assert get("logs", traces='operation = "fast"')["logs"] == []
    assert [get("logs/counts", step=step)["total"] for step in ("1m", "10s")] == [1, 1]
    assert [attribute["name"] for attribute in get("attributes", signal="logs")["attributes"]] == ["service.name"]
    assert get("attributes/name/values", signal="logs")["values"] == []
    assert service.response(f"/api/v1/logs/{log['id']}/context", tenant=tenant).status_code == 404


@pytest.mark.slow
def test_freshness_tells_whether_a_tenant_has_logs(service, shop, tenant):
    service.feed([request({"web": [span()]})], tenant=tenant)
    assert service.get("/api/v1/logs", tenant=tenant)["meta"]["freshness"] is None
    meta = service.get("/api/v1/logs", {"from": "now-9d", "to": "now-8d"}, tenant=shop)["meta"]
    assert None not in (meta["freshness"], meta["kept_from"])
