"""The weekly report in a group of real servers with separate stores."""

import signal
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.polling import eventually
from tests.support.shifted_clock import ShiftedClock
from tests.system.test_group_configuration import Group


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_each_week_is_sent_once_although_the_primary_is_killed(tmp_path):
    def outcomes(member):
        notifications = group.request(member, "GET", "notifications?from=now-30d")[1]["notifications"]
        return [item["outcome"] for item in reversed(notifications) if item["reason"] == "report"]

    clock, due = ShiftedClock(tmp_path), datetime.now(UTC) + timedelta(hours=2)
    schedule = {"receiver": "team", "weekday": f"{due:%A}".lower(), "hour": due.hour}
    with http_recipient() as webhook, ExitStack() as stack:
        write_files(tmp_path, webhook.url)
        group = Group(tmp_path, stack, has_witness=True, cold=True, **clock.environment)
        first = eventually(group.find_primary)
        [second] = group.servers.keys() - {first}
        eventually(lambda: group.request(first, "PUT", "weekly-report/schedule", schedule)[0] == 200)
        assert group.request(second, "PUT", "weekly-report/schedule", schedule)[0] == 409
        clock.shift(3 * 3600)
        eventually(lambda: (outcomes(first), outcomes(second)) == (["delivered"], ["skipped"]))

        group.servers.pop(first).stop(signal.SIGKILL)
        eventually(lambda: group.find_primary(accepts_changes=False))
        clock.shift((3 + 168) * 3600)
        eventually(lambda: outcomes(second) == ["skipped", "delivered"])
        group.start(first)
        eventually(lambda: outcomes(first) == ["delivered", "skipped"])
    titles = [request.json["title"] for request in webhook.requests if "report" in request.json]
    assert len(titles) == len(set(titles)) == 2
