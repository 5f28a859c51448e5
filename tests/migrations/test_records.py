"""The migration converts old records and documents, and finds since when requests count as they do today."""

import json
import math
from dataclasses import replace

import pytest
from spanhouse_alerting.incidents.incident import Cause, Incident
from spanhouse_alerting.records.alert import Alert, Coverage
from spanhouse_alerting.records.announcement import Announcement
from spanhouse_alerting.routing.records import NotificationGroup
from spanhouse_query.documents import Documents
from spanhouse_runtime.units import DAY_S
from spanhouse_storage.migrations import convert_document
from spanhouse_storage.migrations.one_layout import alert_series, alerting_records, documents, recounts

from tests.alerting.routing.test_news import Outages, likely
from tests.migrations.old_records import read_versions, run_steps, store_record
from tests.query.service import fresh_tenant
from tests.support.clock import NOW
from tests.support.spans import SECOND

pytestmark = pytest.mark.anyio

TODAY = NOW // SECOND // DAY_S * DAY_S
_ROLLUP = """
INSERT INTO red_1d (tenant, day, last_seen, entry_type, spans)
SELECT {tenant:String}, toDateTime({day:UInt32}) AS day, day + 3600, {entry_type:String}, {spans:UInt64}
"""


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture(scope="module")
def store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def tenant():
    return fresh_tenant()


@pytest.mark.slow
async def test_all_versions_of_incidents_get_the_time_of_their_notice(store, tenant):
    cause = Cause(node='a,"noticed_at":null}', verdict="likely", added_ms=math.inf)
    incident = Incident(id="a", title="", severity="error", started_at=7, noticed_at=5, cause=cause)
    await store_record(store, tenant, incident, without=["noticed_at", "is_arranged"])
    await store_record(store, tenant, incident, version=2, noticed_at=None)
    await store_record(store, tenant, incident, version=3)

    await run_steps(store, alerting_records.complete_incidents)

    completed = replace(incident, noticed_at=7, is_arranged=True)
    assert await read_versions(store, tenant, Incident) == [completed, completed, incident]


@pytest.mark.slow
async def test_groups_get_the_severity_and_the_cause_that_they_have_reported(store, tenant):
    timeline = Outages()
    timeline.builtin("A", severity="error")
    timeline.builtin("B", severity="warning")
    timeline.describe("i1", cause=likely("cart"))
    timeline.run("10m")
    (group,) = timeline.state[NotificationGroup].values()
    closed = replace(group, identity=replace(group.identity, id="closed"), closed_at=1)
    for record in (*timeline.state[Announcement].values(), *timeline.state[Incident].values()):
        await store_record(store, tenant, record)
    await store_record(store, tenant, group, without=["severity", "cause_node", "is_cause_firm"])
    await store_record(store, tenant, closed, version=2, severity=None, cause_node="", is_cause_firm=False)

    await run_steps(store, alerting_records.complete_groups)

    assert (group.severity, group.cause_node, group.is_cause_firm) == ("error", "cart", True)
    expected = [group, replace(closed, severity="info", cause_node="", is_cause_firm=False)]
    assert await read_versions(store, tenant, NotificationGroup) == expected


@pytest.mark.slow
async def test_alert_keeps_the_series_that_it_has_taken_except_the_unknown_environment(store, tenant):
    alert = Alert(labels={"service": "pay"}, state="firing", active_at=1, value=math.inf, group="builtin;services")
    unknown, production = ({"service": "pay", "environment": name} for name in ("(unknown)", "production"))
    await store_record(store, tenant, alert, coverage={"series": [unknown, production], "closes_at": 2})

    await run_steps(store, alert_series.cover_series)

    _, converted = await read_versions(store, tenant, Alert)
    assert converted == replace(alert, coverage=Coverage((production,)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old_spans", "new_spans", "last_old_day"),
    [
        ({2: 100, 1: 100, 0: 1}, {}, 0),
        ({}, {1: 100, 0: 100}, None),
        ({31: 100, 30: 1}, {30: 99, 29: 100, 0: 100}, 30),
        ({0: 2}, {2: 100, 1: 100}, None),
        ({30: 100, 1: 2}, {29: 100, 3: 100, 2: 100, 1: 100}, 30),
        ({1: 100, 0: 100}, {3: 100, 2: 100}, 0),
    ],
    ids=["only old", "only new", "upgraded long ago", "a few old", "both", "module lost"],
)
async def test_history_begins_after_the_last_day_with_many_old_rows(store, tenant, old_spans, new_spans, last_old_day):
    for entry_type, spans_by_age in (("unknown", old_spans), ("root", new_spans)):
        for age, spans in spans_by_age.items():
            day = TODAY - age * DAY_S
            store.command(_ROLLUP, {"tenant": tenant, "day": day, "entry_type": entry_type, "spans": spans})

    await run_steps(store, recounts.record)

    rows = store.rows("SELECT DISTINCT toUInt32(at) AS at FROM recounts WHERE tenant = {t:String}", {"t": tenant})
    assert rows == ([] if last_old_day is None else [{"at": TODAY - last_old_day * DAY_S + 3660}])


@pytest.mark.parametrize(
    ("former", "present"),
    [
        ("/?team=a+b&sort-services=p95+change!", "/services?team=a+b&sort-services=p95%21"),
        ("/?sort-services=Requests", "/services?sort-services=Rate"),
        ("/services/a%2Fb?sort-operations=Spans", "/services/a%2Fb?sort-operations=Rate&view=operations"),
        ("/alerts?view=rules&search=Down", "/rules?search=Down"),
        ("/alerts?incident=a%2F1&range=6h", "/incidents/a%2F1?range=6h"),
        ("/alerts?incident=none&view=messages", "/incidents?view=notifications"),
        ("/alerts", "/incidents"),
        *((url, url) for url in ("/?range=6h", "/services/a?view=logs&search=x", "/map?sort-nodes=Requests&q=a%20b")),
    ],
)
def test_saved_view_gets_the_present_address(former, present):
    row = convert_document({"kind": "view", "revision": 1, "content": json.dumps({"name": "Mine", "url": former})})

    assert json.loads(row["content"]) == {"name": "Mine", "url": present}
    assert convert_document(row) is row


@pytest.mark.slow
async def test_stored_views_are_converted_once_and_deleted_ones_stay_deleted(store, tenant):
    views = Documents(store.queries, "view")
    view, deleted = [await views.create(tenant, '{"name": "Mine", "url": "/alerts"}') for _ in range(2)]
    await views.delete(tenant, deleted.id)

    await run_steps(store, documents.convert_documents)

    rows = await views.select(tenant, "id, revision, JSONExtractString(content, 'url') AS url")
    assert rows == [{"id": view.id, "revision": 2, "url": "/incidents"}]
