"""The requests that enter the system count once, however many services they pass."""

import pytest

from tests.support.clock import NOW
from tests.support.spans import CLIENT, CONSUMER, INTERNAL, PRODUCER, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

LOCAL_PARENT, REMOTE_PARENT = 0x100, 0x300
MINUTE = 60 * SECOND
START = (NOW // MINUTE - 5) * MINUTE
QUEUE = {"messaging.system": "kafka", "messaging.destination.name": "orders"}
WEB = [("web", SERVER), ("web", CLIENT), ("cart", SERVER)]

DATABASE = {"db.system.name": "postgresql"}
FLAGS = [("flags", SERVER)]
SHOP = [*WEB, ("cart", CLIENT), *FLAGS]
MESSAGE = [("cron", INTERNAL), ("cron", PRODUCER), ("mail", CONSUMER)]


def traces(count, steps, *, failing=(), parent=b"", start=START, client=None):
    """Return exports of traces in which each step is the parent of the next.

    failing: names of services. client: the attributes of CLIENT spans.
    """
    exports = []
    for _ in range(count):
        last, caller = parent, None
        for name, kind in steps:
            attributes = QUEUE if kind in (PRODUCER, CONSUMER) else client if kind == CLIENT else {}
            last = span(kind=kind, parent=last, start=start, error=name in failing, attributes=attributes)
            last.flags = REMOTE_PARENT if name != caller else LOCAL_PARENT
            caller = name
            exports.append(request({name: [last]}))
    return exports


CASES = {
    "chain": (traces(3, WEB) + traces(1, WEB, failing=["web", "cart"]), 4, 1),
    "traced client": (traces(4, [("app", CLIENT), *WEB]), 4, 0),
    "proxy without spans": (traces(4, WEB, parent=b"upstream"), 4, 0),
    "handled failure": (traces(3, WEB, failing=["cart"]) + traces(2, WEB[2:]), 5, 0),
    "direct failure": (traces(3, WEB) + traces(2, WEB[2:], failing=["cart"]), 5, 2),
    "own queue": (traces(4, [("web", SERVER), ("web", PRODUCER), ("web", CONSUMER)]), 4, 0),
    "foreign queue": (traces(4, [("mail", CONSUMER)]), 4, 0),
    "job": (traces(4, [("cron", INTERNAL), ("cron", CLIENT), *WEB]), 4, 0),
    "load generator": (traces(3, [("app", CLIENT), *WEB]) + traces(1, [("app", CLIENT), *WEB], failing=["web"]), 4, 1),
    "client with steps": (traces(4, [("app", CLIENT), *WEB], failing=["web"]) + traces(9, [("app", CLIENT)]), 4, 4),
    "job without a status": (traces(4, [("cron", INTERNAL), ("cron", CLIENT), *WEB], failing=["web"]), 4, 4),
    "failed job and server": (traces(4, [("cron", INTERNAL), ("cron", CLIENT), *WEB], failing=["cron", "web"]), 4, 4),
    "load generator with probes": (
        traces(20, [("app", CLIENT), *WEB], failing=["web"]) + traces(1, [("app", SERVER)]),
        21,
        20,
    ),
    "failed jobs beside one with many calls": (
        traces(9, [("cron", CLIENT), *WEB], parent=b"long job") + traces(2, [("cron", INTERNAL)], failing=["cron"]),
        11,
        2,
    ),
    "failed job beside a busy server": (
        traces(50, [("web", SERVER)]) + traces(3, [("cron", INTERNAL)], failing=["cron"]),
        53,
        3,
    ),
    "job that calls nobody": (
        traces(3, [("cron", INTERNAL), ("cron", CLIENT), *WEB]) + traces(2, [("cron", INTERNAL)], failing=["cron"]),
        5,
        2,
    ),
    "job with a database": (traces(4, [("cron", INTERNAL), ("cron", CLIENT)], client=DATABASE), 4, 0),
    "job of a server": (traces(4, WEB) + traces(2, [("web", INTERNAL), *WEB[1:]]), 6, 0),
    "message of a job": (traces(4, MESSAGE, failing=["mail"]), 4, 4),
    "message without a consumer": (traces(4, MESSAGE[:2]), 4, 0),
    "server with a busy poller": (traces(2, WEB) + traces(30, [("web", CLIENT)], client=DATABASE), 2, 0),
    "request of another kind": (traces(4, [*WEB[:2], ("rust", INTERNAL), ("rust", CLIENT), WEB[2]]), 4, 0),
    "continued without a call": (traces(4, [WEB[0], ("rust", INTERNAL)]), 4, 0),
    "helper": (traces(4, SHOP) + traces(20, FLAGS), 4, 0),
    "failing helper": (traces(4, SHOP) + traces(20, FLAGS, failing=["flags"]), 24, 20),
    "service of its own": (traces(4, WEB) + traces(20, FLAGS), 24, 0),
    "service that hides failures": (traces(4, WEB, failing=["web"]) + traces(20, FLAGS), 4, 4),
    "main service with a rare caller": (traces(1, SHOP) + traces(20, FLAGS), 21, 0),
    "check": (traces(4, [("spanhouse-agent", CLIENT), *WEB]) + traces(1, WEB), 1, 0),
    "late caller": (traces(12, WEB) + traces(1, WEB[2:], parent=b"not sent"), 12, 0),
}


@pytest.mark.parametrize("case", CASES)
def test_request_counts_where_it_enters(service, tenant, case):
    exports, requests, errors = CASES[case]
    service.feed(exports + traces(2, WEB, start=START - MINUTE), tenant=tenant)

    total = service.get("/api/v1/service-map/incoming", {"from": START, "to": START + MINUTE}, tenant=tenant)["total"]

    assert (total["requests"], total["errors"], total["previous"]["requests"]) == (requests, errors, 2)
    assert total["sparkline"]["requests"] == [requests]


def test_answer_names_the_helpers_that_it_leaves_out(service, tenant):
    service.feed(CASES["helper"][0], tenant=tenant)

    assert service.get("/api/v1/service-map/incoming", {}, tenant=tenant)["helpers"] == ["flags"]


def test_empty_range_has_no_total(service, tenant):
    assert service.get("/api/v1/service-map/incoming", {}, tenant=tenant)["total"] is None
