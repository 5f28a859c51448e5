from dataclasses import replace

import pytest
from spanhouse_alerting.http_api.notifications import notification_answer
from spanhouse_alerting.records.alert import Alert
from spanhouse_alerting.records.notification import MAX_ALERTS, Attempt, Change, Notification, NotificationPart
from spanhouse_runtime.units import unix_milliseconds

from tests.alerting.commits.processes import TENANT

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

ALERTS = tuple(Alert(labels={"alertname": f"A{n}"}, state="firing", active_at=1, incident=f"i{n}") for n in range(230))
LARGE = Notification(
    id="large",
    receiver="team",
    group_key="{}:{}",
    reason="changed",
    created_at=1,
    alerts=ALERTS,
    omitted_alerts=4,
    changes=tuple(Change(alert.name, alert.key, "firing", 1, None, 1) for alert in ALERTS),
)


async def current(process):
    await process.refresh()
    return process.states[TENANT][Notification]["large"]


async def test_large_notification_is_stored_once_and_every_process_has_all_of_it(cluster):
    leader, follower = await cluster.leader(), cluster.process()
    await leader.commit({TENANT: [LARGE]})
    assert await current(follower) == LARGE
    retried = replace(LARGE, attempts=(Attempt(integration="webhook[0]", at=2, is_delivered=False, response="503"),))
    await leader.commit({TENANT: [retried]})
    await leader.clean_up()

    assert [await current(process) for process in (leader, follower, cluster.process())] == [retried] * 3
    assert cluster.count("alert_changes WHERE kind = 'notification_part'") == 2


async def test_finished_notification_drops_its_parts_and_still_describes_the_group(cluster):
    leader = await cluster.leader()
    delivered = replace(LARGE, outcome="delivered", finished_at=unix_milliseconds())
    await leader.commit({TENANT: [LARGE]})
    await leader.commit({TENANT: [delivered]})

    for process in (leader, cluster.process()):
        stored = await current(process)
        assert (len(stored.alerts), stored.changes) == (MAX_ALERTS, LARGE.changes)
        assert notification_answer(stored) == notification_answer(delivered)
        assert not process.states[TENANT][NotificationPart]
