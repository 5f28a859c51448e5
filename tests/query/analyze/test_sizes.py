"""The measure `bytes`, against the size that the same data takes in its table."""

import base64
import random
import uuid

import pytest
from opentelemetry.proto.trace.v1.trace_pb2 import Span

from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.logs import INFO, logs_request, record, store_logs
from tests.support.spans import CLIENT, SECOND, SERVER, key_values, request, span
from tests.support.stores import truncate_tables

PATH = "/api/v1/analyze"
START = NOW - 1800 * SECOND
ROWS = 6000
COLUMNS = ", ".join(f"column_{number}" for number in range(80))
FRAMES = "".join(f'  File "/app/shop/module_{number}.py", line {number * 7}, in call\n' for number in range(60))


def bare(generator):
    return {}


def statements(generator):
    return {"db.system.name": "postgresql", "db.query.text": f"SELECT {COLUMNS} FROM table_{generator.randrange(9)}"}


def tokens(generator):
    return {"token": base64.b64encode(generator.randbytes(300)).decode(), "region": "eu"}


def web(generator):
    return {
        "http.request.method": generator.choice(["GET", "GET", "POST"]),
        "http.response.status_code": generator.choice([200] * 8 + [302, 404]),
        "url.path": f"/orders/{generator.randrange(10**6)}/items",
        "client.address": f"10.0.{generator.randrange(256)}.{generator.randrange(256)}",
        "user_agent.original": f"Mozilla/5.0 (X11; Linux x86_64) Firefox/{generator.randrange(120, 140)}.0",
        "request.id": str(uuid.UUID(bytes=generator.randbytes(16))),
        "server.address": "shop.example.org",
    }


def rare_uploads(generator):
    return {"payload": generator.randbytes(10_000).hex() if generator.random() < 0.01 else "none"}


def exceptions(generator):
    return {"exception.stacktrace": f"{FRAMES}KeyError: {generator.randrange(10**6)}"}


SERVICES = [bare, statements, tokens, web, rare_uploads, exceptions]


def store_spans(service, tenant, senders, rows=ROWS):
    """Store traces of four spans, each from one of the senders."""
    generator, spans, root = random.Random(1), {send.__name__: [] for send in senders}, b""
    for number in range(rows * len(senders)):
        send, is_root = generator.choice(senders), number % 4 == 0
        attributes = send(generator)
        item = span(
            f"{send.__name__} {generator.randrange(5)}",
            parent=b"" if is_root else root,
            kind=SERVER if is_root else CLIENT,
            start=START + number * 10**7 + generator.randrange(10**7),
            duration=int(generator.lognormvariate(16, 1)),
            attributes={} if send is exceptions else attributes,
        )
        if send is exceptions:
            event = Span.Event(name="exception", time_unix_nano=item.end_time_unix_nano)
            event.attributes.extend(key_values(attributes))
            item.events.append(event)
        root = item if is_root else root
        spans[send.__name__].append(item)
    service.feed([request(spans)], tenant=tenant)


def store_records(service, tenant, senders, rows=ROWS):
    generator = random.Random(1)
    for send in senders:
        records = [
            record(
                f"order {generator.randrange(10**6)} is {generator.choice(['paid', 'packed', 'late'])}",
                at=START + number * 10**7 + generator.randrange(10**7),
                severity=INFO,
                span=span() if send is web else None,
                attributes=send(generator),
            )
            for number in range(rows)
        ]
        store_logs(service.store, logs_request({send.__name__: records}), tenant=tenant)


def sizes(service, tenant, group_by, **parameters):
    answer = service.get(PATH, {"measure": "bytes", "group_by": group_by, **parameters}, tenant=tenant)
    return {group["keys"][0]: group["values"][0] for group in answer["groups"]}


def table_bytes(service, table):
    parts = "system.parts WHERE active AND database = currentDatabase() AND table = {table:String}"
    return service.store.rows(f"SELECT sum(bytes_on_disk) AS bytes FROM {parts}", {"table": table})[0]["bytes"]


@pytest.fixture
def tenant(service):
    tenant = fresh_tenant()
    store_spans(service, tenant, SERVICES, rows=300)
    store_records(service, tenant, SERVICES, rows=300)
    return tenant


@pytest.mark.slow
@pytest.mark.not_on_cluster("reads the sizes of the local parts")
@pytest.mark.parametrize(
    ("signal", "table", "store"), [("spans", "spans_v2", store_spans), ("logs", "logs", store_records)]
)
@pytest.mark.parametrize("senders", [SERVICES, [bare], [statements, web], [tokens]])
def test_services_add_up_to_the_table_before_and_after_a_merge(service, empty_tables, signal, table, store, senders):
    store(service, "shop", senders)

    estimate = sum(sizes(service, "shop", "service", signal=signal).values())

    assert estimate == pytest.approx(table_bytes(service, table), rel=0.2)
    service.store.command(f"OPTIMIZE TABLE {table} FINAL")
    assert estimate == pytest.approx(table_bytes(service, table), rel=0.2)


@pytest.mark.slow
@pytest.mark.not_on_cluster("reads the sizes of the local parts")
def test_each_service_has_about_its_size_alone_also_from_a_sample(service, empty_tables, monkeypatch):
    monkeypatch.setattr("spanhouse_query.analyze.sizes._SAMPLED_ROWS", 10_000)
    store_spans(service, "shop", SERVICES)
    estimates = sizes(service, "shop", "service")

    for send in SERVICES:
        truncate_tables(service.store)
        store_spans(service, "shop", [send])
        alone = table_bytes(service, "spans_v2")
        # Among other services, its names and keys cannot be foreseen, which takes some bytes in each span.
        assert estimates[send.__name__] == pytest.approx(alone, rel=0.3, abs=15 * ROWS), send.__name__


@pytest.mark.parametrize("signal", ["spans", "logs"])
def test_compression_decides_and_not_length(service, tenant, signal):
    by_service = sizes(service, tenant, "service", signal=signal)

    assert next(iter(by_service)) == "tokens"
    assert by_service["statements"] < by_service["tokens"] / 5  # although they are more than twice as long


@pytest.mark.parametrize(
    ("signal", "scope", "labels"),
    [("spans", "span", {"(events)", "(other fields)"}), ("logs", "log", {"(body)", "(other fields)"})],
)
def test_attribute_keys_divide_the_same_total(service, tenant, signal, scope, labels):
    parameters = {"signal": signal, "measure": ["bytes", "count"], "limit": 100, "series": "true"}
    by_service = service.get(PATH, parameters | {"group_by": "service"}, tenant=tenant)

    answer = service.get(PATH, parameters | {"group_by": "attribute_key"}, tenant=tenant)

    largest, total = answer["groups"][0], answer["total"]
    assert answer["measures"][0] == {"name": "bytes", "unit": "By", "is_estimate": True}
    assert (largest["keys"], largest["q"]) == (["token"], f'{scope}."token" exists')
    assert service.get(PATH, {"signal": signal, "q": largest["q"]}, tenant=tenant)["total"]["n"] == largest["n"]
    assert {group["keys"][0] for group in answer["groups"] if group["q"] is None} == labels
    assert (total["n"], total["values"][1], sum(total["series"][1])) == (1800, 1800, 1800)
    assert sum(group["values"][0] for group in answer["groups"]) == pytest.approx(total["values"][0], rel=0.001)
    assert by_service["total"]["values"][0] == pytest.approx(total["values"][0], rel=0.05)


@pytest.mark.slow
def test_attribute_keys_combine_with_other_names_measures_and_periods(service, tenant):
    parameters = {"measure": ["bytes", "sum(own_time)"], "compare": "true", "limit": 1, "q": "region exists"}

    answer = service.get(PATH, parameters | {"group_by": "service,attribute_key,root.kind"}, tenant=tenant)

    (group,) = answer["groups"]
    assert (group["keys"], group["previous"]) == (["tokens", "token", "server"], [0, 0])
    assert service.get(PATH, {"q": group["q"]}, tenant=tenant)["total"]["n"] == group["n"]


@pytest.mark.slow
def test_sampled_spans_count_as_stored(service):
    tenants = {"": fresh_tenant(), "ot=th:c": fresh_tenant()}
    for state, tenant in tenants.items():
        spans = [span(start=START + number) for number in range(500)]
        for item in spans:
            item.trace_state = state
        service.feed([request({"web": spans})], tenant=tenant)

    plain, sampled = (
        service.get(PATH, {"measure": ["bytes", "count"]}, tenant=own)["total"] for own in tenants.values()
    )

    assert sampled["values"] == [pytest.approx(plain["values"][0], rel=0.05), 2000]


def test_tenant_without_data_takes_no_space(service, tenant):
    assert service.get(PATH, {"measure": "bytes"}, tenant=fresh_tenant())["total"]["values"] == [0]


def test_attribute_keys_cannot_withhold_people(service):
    response = service.response(PATH, {"group_by": "attribute_key", "person": "user.id"})

    assert (response.status_code, response.json()["parameter"]) == (400, "person")


@pytest.mark.slow
def test_gauge_has_the_bytes_of_its_window(service, tenant):
    query = {"query": 'spanhouse_analyze{measure="bytes", group_by="attribute_key", window="1h"}'}

    result = service.get("/prometheus/api/v1/query", query, tenant=tenant)["data"]["result"]

    values = {series["metric"]["attribute_key"]: float(series["value"][1]) for series in result}
    assert values["token"] == pytest.approx(sizes(service, tenant, "attribute_key")["token"], rel=0.01)


@pytest.mark.slow
def test_many_rows_are_sampled_and_have_no_chart(service, monkeypatch):
    store_spans(service, tenant := fresh_tenant(), [bare, tokens], rows=25_000)
    whole = sizes(service, tenant, "service")
    monkeypatch.setattr("spanhouse_query.analyze.sizes.MAX_READ_ROWS", 20_000)

    answer = service.get(PATH, {"measure": "bytes", "group_by": "attribute_key", "series": "true"}, tenant=tenant)

    assert sizes(service, tenant, "service") == pytest.approx(whole, rel=0.15)
    assert answer["total"]["values"] == [pytest.approx(sum(whole.values()), rel=0.15)]
    assert answer["total"]["n"] == pytest.approx(50_000, rel=0.3)  # a merge can move the runs
    assert answer["times"] == []
    assert "sample" in answer["meta"]["warnings"][0]
