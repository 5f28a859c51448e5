"""An incident that an earlier release has announced keeps firing while the current version takes over."""

import time

import pytest

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.command import running_server
from tests.support.earlier_version import FIFTH_COMMIT, SIXTH_COMMIT, extract_earlier_source
from tests.support.polling import eventually
from tests.support.spans import SECOND, SERVER, request, span
from tests.system.test_upgrade_with_state import client_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

ROUTE = {"group_by": ["incident"], "group_interval": "1s"}


def fail_requests(server, seconds):
    """Send a failed request for each of the last seconds."""
    starts = [time.time_ns() - second * SECOND for second in range(1, seconds + 1)]
    spans = [span("GET /cart", kind=SERVER, start=start, error=True) for start in starts]
    server.export(request({"cart": spans}, environment="production"))


def wait_while_failing(server, condition):
    def check():
        fail_requests(server, 1)
        return condition()

    return eventually(check)


def read_incident(server):
    return next((own for own in server.get_json("/api/v1/incidents")["incidents"] if "cart" in own["services"]), None)


# The alerts of 0.4.0 have no environment.
@pytest.mark.parametrize("commit", [FIFTH_COMMIT, SIXTH_COMMIT], ids=["0.4.0", "0.5.0"])
def test_incident_keeps_its_id_and_acknowledgement_and_is_not_repeated(tmp_path, commit):
    earlier = {"cold": True, "PYTHONPATH": extract_earlier_source(tmp_path / "source", commit)}
    with http_recipient() as webhook:

        def messages(service):
            return [own.json for own in webhook.requests if own.json["commonLabels"].get("service") == service]

        path = write_files(tmp_path, webhook.url, route=ROUTE, builtin_rules=True)
        arguments = ("up", tmp_path / "data", f"--alerting-file={path}", "--no-local-agent")
        with running_server(*arguments, **earlier) as server, client_of(server) as client:
            fail_requests(server, 90)
            wait_while_failing(server, lambda: messages("cart"))
            incident_id = read_incident(server)["id"]
            client.post(f"/api/v1/incidents/{incident_id}/acknowledge", json={}).raise_for_status()
            assert server.stop() == 0
        announced = messages("cart")

        with running_server(*arguments) as server, client_of(server) as client:
            fail_requests(server, 60)
            # Once a later alert has been reported, a repetition would have been too.
            later_alert = {"labels": {"alertname": "Later", "service": "mail"}}
            client.post("/alertmanager/api/v2/alerts", json=[later_alert]).raise_for_status()
            wait_while_failing(server, lambda: messages("mail"))
            incident = read_incident(server)
            assert server.stop() == 0

    assert announced[0]["commonLabels"]["alertname"] == "ServiceFailing"
    assert (incident["id"], incident["status"]) == (incident_id, "acknowledged")
    assert messages("cart") == announced
