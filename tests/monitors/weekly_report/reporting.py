"""Weekly reports with a clock that tests set, and a week in which something happens in each section."""

import json

import numpy as np
from prometheus_client import CollectorRegistry
from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.runtime import AlertingOptions
from spanhouse_alerting.service import Alerting
from spanhouse_monitors.checks.catalogue import Catalogue
from spanhouse_monitors.weekly_report.reports import WeeklyReports
from spanhouse_runtime.units import DAY_MS, HOUR_MS, MINUTE_MS

from tests.query.service import Service
from tests.support.clock import Clock
from tests.support.history import DAYS, GeneratedHistory, last_weekday
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import SERVER, request, span

MONDAY = last_weekday(0, 0)


def create_reports(store, clock, path=None, **options):
    options = AlertingOptions(configuration=Configuration(path), clock=clock, **options)
    return WeeklyReports(Alerting(store, options, CollectorRegistry()), Catalogue(store, None, is_only_process=True))


async def store_eventful_week(store, tenant, folder):
    """Store the two weeks before MONDAY."""
    store_check(store, tenant, "shop", up=7 * 1440 - 90, down=90)
    store_check(store, tenant, "blog", up=7 * 1440)
    store_check(store, tenant, "new", up=1440)
    history = GeneratedHistory(MONDAY)
    history.add_requests("catalog", error_ratio=0)
    history.add_requests("search", milliseconds=np.where(DAYS < 7, 80, 200))
    history.add_requests("checkout", error_ratio=np.where(DAYS < 7, 0, 0.1))
    history.add_disk("db", 0.8 + 0.01 * (DAYS - DAYS[-1]))
    history.store(store, tenant)
    for version, days in (("1.0", 12), ("1.1", 9), ("2.0", 5), ("2.1", -1)):
        at = (MONDAY - days * DAY_MS) * 10**6
        release = request({"search": [span("GET /", kind=SERVER, start=at)]}, version=version)
        Service(store, None, folder).feed([release], tenant=tenant, received_at=at)

    clock = Clock(MONDAY)
    alerting = create_reports(store, clock).alerting
    for title, days in (("earlier", 8), ("checkout fails", 3), ("later", -1)):
        clock.now = end = MONDAY - days * DAY_MS + HOUR_MS
        cause = Cause(node="ledger", verdict="likely", basis="failures", failed_traces=40, began_here=38)
        alerted_at = end - HOUR_MS + 3 * MINUTE_MS
        times = {"began_at": end - HOUR_MS, "started_at": alerted_at, "noticed_at": alerted_at}
        times |= {"repaired_at": end, "ended_at": end + 7 * MINUTE_MS}
        await alerting.write(tenant, [Incident(id=f"i{days}", title=title, severity="critical", cause=cause, **times)])
    for name in ("catalog", "checkout", "idle"):
        document = json.dumps({"name": name, "service": name, "objective": 99.9})
        await alerting.write(tenant, [StoredSlo(name=name, document=document, updated_at=clock.now)])


def store_check(store, tenant, name, up, down=0):
    """Store the last minutes before MONDAY."""
    points = [
        number(1.0, {"check.name": name, "state": state}, at=(MONDAY - minute * MINUTE_MS) * 10**6)
        for minute, state in enumerate(["up"] * up + ["down"] * down)
    ]
    store.insert_metrics(tenant, metrics_request({"checks": [gauge("check.state", *points)]}).SerializeToString())
