"""From the spans of a fault to its notification, with the default timers of routes."""

import pytest
from spanhouse_alerting.incidents import examination
from spanhouse_alerting.records.alert import Alert
from spanhouse_query.http_api.tenant_queries import TenantQueries

from tests.alerting.incidents.system import MINUTE, SECOND, SHOP, System, Traffic
from tests.alerting.service.files import write_files
from tests.alerting.service.process import START, Process
from tests.query.service import Service
from tests.support.polling import MAX_SECONDS

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

ROUTE = {"group_by": ["incident"], "group_wait": "30s", "group_interval": "5m"}


@pytest.fixture
def system(store, tmp_path, monkeypatch):
    monkeypatch.setattr(examination, "QUERY_SECONDS", MAX_SECONDS)
    return System(Service(store, None, tmp_path), TenantQueries(store, "default"))


def rule(name, service, second):
    """Return a rule that fires from a second on. Its name is unique, so that only the spans connect alerts."""
    expr = f"vector(time()) >= {START // SECOND + second}"
    return {"alert": f"{name}_{service}", "expr": expr, "labels": {"service": service}}


def send_fault(system, calls, roots, failures, seconds):
    """Send usual traffic of 40 minutes ago, and failing traffic that ends shortly before each of the seconds."""
    system.run(Traffic(calls, roots), START - 40 * MINUTE, seed=-1000)
    for second in seconds:
        system.run(Traffic(calls, roots, failures), START + (second - 40) * SECOND, seed=second)


async def test_thirty_alerts_in_two_minutes_cause_one_notification_with_the_cause(system, store, tmp_path, webhook):
    # The callers alert first, and the faulty service only after the notification.
    alerts = [(name, service) for service in SHOP for name in ("Errors", "Budget", "Retries")]
    rules = [rule(*alert, second=number // 10 * 60) for number, alert in enumerate(alerts)]
    process = Process(store, write_files(tmp_path, webhook.url, rules=rules, route=ROUTE, query_offset="0s"))
    send_fault(system, SHOP, ("gateway",), {"ledger": 0.6}, (0, 60, 120))

    await process.step_at(0, 30)
    (request,) = webhook.requests
    await process.step_at(60, 120, 180, 300)

    assert request.json["cause"].startswith("Likely cause: ledger. ")
    assert [alert.incident for alert in process.records(Alert)] == [request.json["groupLabels"]["incident"]] * 30
    assert webhook.requests == [request]


async def test_faults_in_services_that_do_not_call_each_other_cause_two_notifications(system, store, tmp_path, webhook):
    calls = {"blog": ["comments"], "admin": ["reports"]}
    rules = [rule("Errors", service, 0) for service in ("blog", "comments", "admin", "reports")]
    process = Process(store, write_files(tmp_path, webhook.url, rules=rules, route=ROUTE, query_offset="0s"))
    send_fault(system, calls, tuple(calls), {"comments": 0.8, "reports": 0.8}, (0,))

    await process.step_at(0, 30, 300)

    assert sorted(request.json["title"] for request in webhook.requests) == [
        "comments fails, and with it blog",
        "reports fails, and with it admin",
    ]
