"""Times are hours since the start of a Monday. The report is due at 9."""

import pytest
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver
from spanhouse_alerting.records.notification import Notification
from spanhouse_monitors.primary.shared_entries import SharedEntries
from spanhouse_monitors.weekly_report import http_api
from spanhouse_query.http_api.problems import Problem
from spanhouse_runtime.units import HOUR_MS
from spanhouse_storage.leases import lease as leases

from tests.alerting.service.files import write_files
from tests.monitors.primary.test_standby import Member
from tests.monitors.weekly_report.reporting import MONDAY, create_reports
from tests.support.clock import Clock

pytestmark = [pytest.mark.anyio, pytest.mark.slow]
WEEK = 168


class Installation:
    def __init__(self, store, path):
        self.store, self.path, self.clock = store, path, Clock(MONDAY)
        self.restart()

    def restart(self, **options):
        self.reports = create_reports(self.store, self.clock, self.path, **options)

    async def run_at(self, *hours):
        for hour in hours:
            self.clock.now = MONDAY + round(hour * HOUR_MS)
            await self.reports.alerting.step()
            await self.reports.enqueue_due()
            await self.reports.alerting.step()

    async def call(self, name, **values):
        [endpoint] = (endpoint for endpoint in http_api.ENDPOINTS if endpoint.name == name)
        with self.reports.alerting.queries("default").context(self.clock.now) as context:
            return await endpoint.handler(self.reports, context, endpoint.validate(values, context.reader.now))

    async def schedule(self, **keys):
        return await self.call("put_report_schedule", body={"receiver": "team"} | keys)


@pytest.fixture
def site(store, tmp_path, webhook):
    return Installation(store, write_files(tmp_path, webhook.url, analysis=False))


async def test_report_is_sent_once_a_week_while_it_has_a_receiver(site, webhook):
    await site.run_at(10 - WEEK)
    await site.schedule()
    await site.run_at(11 - WEEK, 8.99)
    assert webhook.requests == []
    for hour in (9, 9.01, 50, WEEK + 8):
        await site.run_at(hour)
        assert len(webhook.requests) == 1
        site.restart()
    await site.run_at(WEEK + 9)
    await site.schedule(receiver=None)
    await site.run_at(2 * WEEK + 9)
    first, second = webhook.requests
    assert first.headers["Idempotency-Key"] != second.headers["Idempotency-Key"]


async def test_only_the_latest_report_follows_an_outage_even_if_the_schedule_is_saved_again(site, webhook):
    await site.schedule()
    site.clock.now += (WEEK + 50) * HOUR_MS
    await site.schedule()
    await site.run_at(WEEK + 50, WEEK + 51)
    assert [request.json["title"] for request in webhook.requests] == [(await site.call("get_weekly_report")).title]


@pytest.mark.parametrize("change", [{"hour": 11}, {"time_zone": "America/Lima"}, {"receiver": "backup", "hour": 12}])
async def test_changed_schedule_does_not_repeat_a_week(site, webhook, change):
    await site.schedule()
    await site.run_at(9)
    assert (await site.schedule(**change)).next_due > MONDAY + WEEK * HOUR_MS
    await site.run_at(20)
    assert len(webhook.requests) == 1


async def test_new_leader_retries_a_failed_report_and_repeats_no_other(site, webhook, monkeypatch):
    monkeypatch.setattr(leases, "MAX_CLOCK_OFFSET", 10**12)  # ClickHouse has the real time
    await site.schedule()
    for hour, status, requests in ((9, 503, 1), (10, 200, 2), (12, 200, 2)):
        webhook.respond = lambda request, status=status: (status, "")
        site.restart(is_only_process=False, monotonic=lambda: site.clock.now / 1000)
        await site.run_at(hour - 0.1, hour)
        assert site.reports.alerting.journal.is_leader
        assert len(webhook.requests) == requests
        assert bool((await site.call("get_report_schedule")).problem) == (status == 503)
    assert webhook.requests[0].body == webhook.requests[1].body


async def test_standby_keeps_a_report_that_the_primary_has_not_delivered(site, webhook):
    site.restart(member=(member := Member("b", SharedEntries())))
    await site.schedule()
    await site.run_at(9, 30, WEEK + 9, WEEK + 30)
    assert webhook.requests == []
    member.elected = "b"
    await site.run_at(WEEK + 31)
    outcomes = [item.outcome for item in site.reports.alerting.state("default")[Notification].values()]
    assert (outcomes, len(webhook.requests)) == (["skipped", "delivered"], 1)


async def test_deleted_receiver_is_a_visible_problem(site, webhook):
    receiver = StoredReceiver(name="gone", type="webhook", settings={"url": webhook.url}, updated_at=MONDAY)
    await site.reports.alerting.write("default", [receiver])
    await site.schedule(receiver="gone")
    await site.reports.alerting.write("default", [receiver.deleted(MONDAY)])
    await site.run_at(9, 12)
    assert "there is no receiver 'gone'" in (await site.call("get_report_schedule")).problem
    assert "was not delivered" in (await site.schedule()).problem
    assert (await site.call("send_weekly_report")).delivered
    assert (await site.call("get_report_schedule")).problem is None


@pytest.mark.parametrize(
    ("operation", "values", "reason"),
    [
        ("put_report_schedule", {"body": {"receiver": "taem"}}, "there are: team, backup"),
        ("put_report_schedule", {"body": {"receiver": "team", "time_zone": "Berlin"}}, "Europe/Berlin"),
        ("put_report_schedule", {"body": {"receiver": "team", "hour": 24}}, "hour"),
        ("send_weekly_report", {}, "no receiver"),
        *(("get_weekly_report", {"week": day}, "have begun") for day in ("0001-01-01", "2100-01-01", "9999-12-31")),
    ],
)
async def test_invalid_request_is_refused_with_the_reason(site, operation, values, reason):
    with pytest.raises(Problem) as raised:
        await site.call(operation, **values)
    assert reason in raised.value.detail
