from __future__ import annotations

import pytest
from spanhouse_query.errors import states as error_states
from starlette.testclient import TestClient

from tests.query.errors.test_errors import JAVA, SINCE, START, failed_span
from tests.support.clock import current_time
from tests.support.spans import SECOND, request, span

pytestmark = pytest.mark.slow


class Errors:
    """A tenant with three exceptions of the type A, two of B and one of C."""

    def __init__(self, service, tenant):
        self._service, self._tenant = service, tenant
        self._local = TestClient(service.client.app, "http://localhost", client=("127.0.0.1", 50000))
        self.record(*"AAABBC", start=START)
        self.ids = {group["type"]: group["id"] for group in self.get("")["groups"]}

    def record(self, *types, start):
        spans = [failed_span(0, kind, "closed", JAVA.format(line=3)) for kind in types]
        for failed in spans:
            failed.start_time_unix_nano, failed.end_time_unix_nano = start, start + 1
        self._service.feed([request({"web": spans})], tenant=self._tenant)

    def get(self, path, **parameters):
        return self._service.get(f"/api/v1/errors{path}", SINCE | parameters, tenant=self._tenant)

    def change(self, kind, action, status=200):
        path = f"/api/v1/errors/{self.ids.get(kind, kind)}/{action}"
        response = self._local.post(path, json={}, headers={"X-Scope-OrgID": self._tenant})
        assert response.status_code == status, response.text

    def states(self, **parameters):
        groups = self.get("", **parameters)["groups"]
        return {group["type"]: "regression" if group["is_regression"] else group["state"] for group in groups}


@pytest.fixture
def errors(service, tenant):
    return Errors(service, tenant)


def test_state_selects_groups_before_the_limit(errors, service, tenant):
    errors.change("A", "resolve")
    errors.change("C", "mute")

    assert errors.states() == {"A": "resolved", "B": "open", "C": "muted"}
    assert Errors(service, f"other-{tenant}").states() == dict.fromkeys("ABC", "open")
    for state, kind, count in [("resolved", "A", 3), ("open", "B", 2), ("muted", "C", 1)]:
        answer = errors.get("", state=state, limit=1)
        assert ([group["type"] for group in answer["groups"]], answer["exceptions"]) == ([kind], count)
        assert answer["states"] == {"open": 1, "resolved": 1, "muted": 1}

    errors.change("C", "reopen")
    errors.change("C", "reopen")
    assert errors.states(limit=1) == {"A": "resolved"}
    assert errors.get("", state="open", limit=1)["total"] == 2


def test_resolution_at_its_earlier_time_restores_a_regression(errors):
    errors.change("A", "resolve")
    errors.record("A", start=current_time())
    regression = errors.get(f"/{errors.ids['A']}")["group"]
    errors.change("A", "resolve")
    assert errors.states()["A"] == "resolved"

    errors.change("A", f"resolve?at={regression['changed']}")

    assert errors.states()["A"] == "regression"
    assert errors.get(f"/{errors.ids['A']}")["group"]["changed"] == regression["changed"]


def test_resolved_error_regresses_only_with_a_later_span(errors):
    for kind, action in [("A", "resolve"), ("B", "resolve"), ("C", "mute")]:
        errors.change(kind, action)
    errors.record("B", start=START + SECOND)  # arrives late
    errors.record("A", "C", start=current_time())

    expected, earlier = {"A": "regression", "B": "resolved", "C": "muted"}, {"to": str(START + 60 * SECOND)}
    assert errors.states() == errors.states(**earlier) == expected
    assert errors.states(state="open", **earlier) == {"A": "regression"}
    assert errors.get(f"/{errors.ids['A']}", **earlier)["group"]["is_regression"]

    errors.change("A", "resolve")
    assert errors.states()["A"] == "resolved"


def test_error_is_shown_also_without_exceptions_in_the_range(errors, service, tenant):
    answer = errors.get(f"/{errors.ids['B']}")
    later = errors.get(f"/{errors.ids['B']}", **{"from": "now-1m"})["group"]

    assert (answer["group"], answer["stacktrace"]) == (errors.get("")["groups"][1], JAVA.format(line=3))
    assert later == answer["group"] | {"count": 0, "counts": []}
    assert service.response("/api/v1/errors/abcd", tenant=tenant).status_code == 404
    errors.change("abcd", "mute", 404)


def test_error_with_the_message_of_its_caller_is_found(errors, service, tenant):
    caller, callee = span(start=START, error=True), failed_span(0, "Abort", "", "")
    caller.status.message, callee.status.message = "out of stock", ""
    callee.trace_id, callee.parent_span_id = caller.trace_id, caller.span_id
    service.feed([request({"web": [caller], "stock": [callee]})], tenant=tenant)
    (group,) = errors.get("", service="stock")["groups"]

    errors.change(group["id"], "mute")

    shown = errors.get(f"/{group['id']}")["group"]
    assert (shown["message"], shown["state"]) == ("out of stock", "muted")


@pytest.fixture
def two_states(monkeypatch):
    monkeypatch.setattr(error_states, "MAX_DOCUMENTS", 2)


def test_state_beyond_the_limit_is_refused(errors, two_states):
    errors.change("A", "mute")
    errors.change("B", "resolve")

    errors.change("C", "resolve", status=409)

    assert errors.states() == {"A": "muted", "B": "resolved", "C": "open"}


def test_resolution_whose_exceptions_have_expired_makes_room(errors, two_states):
    errors.change("A", "mute")
    errors.change("B", f"resolve?at={START - 400 * 86_400 * SECOND}")

    errors.change("C", "resolve")

    assert errors.states() == {"A": "muted", "B": "open", "C": "resolved"}
