"""What searches find in the members and pairs of log lines, and how records show their source and time."""

import json

import pytest

from tests.support.clock import NOW
from tests.support.logs import logs_request, record, store_logs
from tests.support.spans import SECOND

START = NOW - 600 * SECOND
EVENT = {
    "message": "done",
    "http": {"response": {"status_code": 503}},
    "tags": ["eu", 'a"b,c'],
    "items": [{"sku": "x7", "price": 12.5}, None],
}
BODIES = {"json": json.dumps(EVENT), "map": EVENT, "logfmt": 'level=info msg="done here" status=502 tags=us'}


@pytest.fixture(scope="module")
def lines(service, shared_tenant):
    request = logs_request({name: [record(body, at=START)] for name, body in BODIES.items()})
    store_logs(service.store, request, tenant=shared_tenant)
    return shared_tenant


def search(service, tenant, q=""):
    return service.get("/api/v1/logs", {"q": q, "sort": "oldest"}, tenant=tenant)["logs"]


@pytest.mark.slow_after(3)
@pytest.mark.parametrize(
    ("q", "expected"),
    [
        ("http.response.status_code >= 500", "json map"),
        ("503", "json map"),
        ("status >= 500", "logfmt"),
        ('tags = "eu"', "json map"),
        ('tags != "eu"', "logfmt"),
        ('tags in ("us", "a\\"b,c")', "json logfmt map"),
        ('tags =~ "^e"', "json map"),
        (f"tags = {json.dumps(json.dumps(EVENT['tags'], separators=(',', ':')))}", "json"),
        ("items > 12", "json map"),
        ("items > 13", ""),
        ('items = "x7"', "json map"),
        ('items = "sku"', ""),
    ],
)
def test_filter_finds_members_and_pairs(service, lines, q, expected):
    assert sorted(log["service"] for log in search(service, lines, q)) == expected.split()


@pytest.mark.slow
def test_context_has_only_the_same_source(service, tenant):
    writers = {
        "file": lambda text: record(text, at=START, attributes={"log.file.name": text[0]}),
        "pod": lambda text: record({"log": text, "kubernetes": {"pod_name": text[0]}}, at=START),
        "container": lambda text: record({"log": text, "container_id": text[0]}, at=START),
        "subject": lambda text: record({"msg": text, "container_id": text[0]}, at=START),
    }
    texts = ["a0", "b0", "a1", "b1", "a2"]
    store_logs(
        service.store, logs_request({name: [*map(write, texts)] for name, write in writers.items()}), tenant=tenant
    )

    contexts = {
        log["service"]: [
            near["body"] for near in service.get(f"/api/v1/logs/{log['id']}/context", tenant=tenant)["logs"]
        ]
        for log in search(service, tenant, 'body = "a1"')
    }

    assert contexts == {"file": texts[::2], "pod": texts[::2], "container": texts[::2], "subject": texts}


def test_replaced_time_is_reported(service, tenant):
    times = [START, 40 * 86_400 * SECOND, 2**64 - 1]
    store_logs(service.store, logs_request({"web": [record(at=at) for at in times]}), tenant=tenant, received_at=START)

    logs = search(service, tenant)

    assert [log["time"] for log in logs] == [str(START)] * 3
    assert [log["reported_time"] for log in logs] == [None, *map(str, times[1:])]
