import socket
from contextlib import ExitStack

import pytest
from spanhouse_agent.assignment.assignment import Assignment, AssignmentFile
from spanhouse_agent.assignment.clock import CorrectedClock
from spanhouse_agent.assignment.poller import Poller
from spanhouse_agent.delivery.access import CollectorAccess

from tests.agent.collector import running_collector

SECOND = 1_000_000_000
NOW = 1_800_000_000 * SECOND
SHOP = {"version": "v1", "checks": [{"name": "shop"}]}


class Host:
    """The two clocks of a host."""

    def __init__(self):
        self.system, self.steady = NOW, 0
        self.clock = CorrectedClock(system=lambda: self.system, steady=lambda: self.steady)

    def wait(self, seconds):
        self.system += seconds * SECOND
        self.steady += seconds * SECOND


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def collector(stack):
    collector = stack.enter_context(running_collector())
    collector.assignment, collector.headers = SHOP, {"X-Spanhouse-Time": str(NOW // 1_000_000)}
    return collector


@pytest.fixture
def host():
    return Host()


@pytest.fixture
def create(stack, host, tmp_path):
    def create(*collectors, location="eu west", fraction=0.5, copies=(), interval=None):
        urls = [collector.url for collector in collectors]
        file = AssignmentFile(tmp_path / "checks.json", location=location, collectors=urls)
        identity = {"agent": "a1", "location": location, "zone": ""}
        options = {"copies": [copy.url for copy in copies], "random_fraction": lambda: fraction}
        poller = Poller(urls, identity, CollectorAccess(), file, host.clock, interval=interval, **options)
        stack.callback(poller.close)
        return poller

    return create


def test_assignment_is_requested_with_its_etag_and_follows_changes(create, collector):
    poller = create(collector)
    poller.poll()
    poller.poll()
    assert poller.assignment == Assignment("v1", SHOP["checks"])
    assert [(path, headers["if-none-match"]) for path, headers in collector.requests] == [
        ("/checks?agent=a1&location=eu+west", None),
        ("/checks?agent=a1&location=eu+west", '"v1"'),
    ]
    collector.assignment = {"version": "v2", "checks": [{"name": "large", "body": "x" * (2 << 20)}]}
    poller.poll()
    assert poller.assignment.version == "v2"


def test_interval_is_short_at_first_and_on_request(create, collector, host):
    poller = create(collector)
    assert poller.poll() == 5
    host.wait(60)
    assert poller.poll() == 30
    for header, seconds in {"7": 7, "0": 1, "600": 30, "soon": 30}.items():
        collector.headers["X-Spanhouse-Poll"] = header
        assert poller.poll() == seconds
    collector.assignment = {"version": "v2", "checks": []}
    assert poller.poll() == 30
    assert [create(collector, fraction=fraction).poll() for fraction in (0, 1)] == pytest.approx([4.5, 5.5])


def test_stored_checks_are_used_while_no_collector_responds(create, collector):
    create(collector).poll()
    collector.status = 503
    poller = create(collector)
    poller.poll()
    assert poller.assignment.checks == SHOP["checks"]
    assert poller.problems == [f"cannot get checks from {collector.url}: HTTP 503"]


def test_stored_checks_of_another_location_or_installation_are_ignored(stack, create, collector, tmp_path):
    other = stack.enter_context(running_collector())
    create(collector).poll()
    assert create(other, collector).assignment.version == "v1"
    assert create(other).assignment == create(collector, location="us").assignment == Assignment()
    (tmp_path / "checks.json").write_text("[1")
    assert create(collector).assignment == Assignment()


@pytest.mark.parametrize("status", [401, 404, 503])
def test_next_collector_is_asked(stack, create, collector, status):
    first = stack.enter_context(running_collector())
    first.status = status
    poller = create(first, collector)
    poller.poll()
    assert (poller.assignment.version, poller.problems) == ("v1", [])


@pytest.mark.parametrize("response", [None, {"status": "ok"}])
def test_other_backend_is_no_error(create, collector, response, caplog):
    collector.assignment, collector.headers = response, {}
    poller = create(collector)
    assert (poller.poll(), poller.problems, caplog.messages) == (30, [], [])


def test_each_new_problem_is_logged_once(create, collector, caplog):
    poller = create(collector)
    for collector.status in (503, 503, 401, 401):
        poller.poll()
    assert [message.rpartition("HTTP ")[2][:3] for message in caplog.messages] == ["503", "401"]


def test_invalid_response_changes_nothing(create, collector):
    poller = create(collector)
    poller.poll()
    collector.assignment = {"version": "v2", "checks": ["shop"]}
    poller.poll()
    assert poller.assignment.version == "v1"
    assert poller.problems == [f"cannot get checks from {collector.url}: the response is not a list of checks"]


def test_wrong_clock_is_corrected_and_stays_right_when_it_is_set(create, collector, host):
    host.system += 3600 * SECOND
    create(collector).poll()
    assert (host.clock(), host.clock.difference) == (NOW, 3600)
    host.wait(10)
    host.system -= 3600 * SECOND
    assert host.clock() == NOW + 10 * SECOND
    host.system += SECOND // 2
    host.clock.compare(NOW + 10 * SECOND, host.steady)
    assert (host.clock(), host.clock.difference) == (host.system, 0.5)


def test_slow_response_does_not_move_a_right_clock(host):
    host.wait(8)
    host.clock.compare(NOW, sent_at=0)
    assert (host.clock(), host.clock.difference) == (host.system, None)


@pytest.mark.parametrize(
    ("members", "members_of_copy", "version"),
    [("abc", "abc", "v2"), ("abc", "bcd", "v2"), ("abc", "xyz", "v1"), ("abc", "", "v1"), ("", "abc", "v1")],
)
def test_copy_assigns_checks_only_in_the_same_group(stack, create, collector, members, members_of_copy, version):
    copy = stack.enter_context(running_collector())
    copy.assignment = SHOP | {"version": "v2", "members": list(members_of_copy)}
    collector.assignment = SHOP | {"members": list(members)}
    create(collector, copies=[copy]).poll()
    assert copy.requests == []
    collector.status = 503
    restarted = create(collector, copies=[copy])
    restarted.poll()
    assert (restarted.assignment.version, bool(restarted.problems)) == (version, version == "v1")


def test_stale_member_is_the_last_choice(stack, create, collector):
    copy = stack.enter_context(running_collector())
    collector.assignment = SHOP | {"members": ["a", "b"]}
    copy.assignment = collector.assignment | {"version": "v2"}
    collector.headers["X-Spanhouse-Stale"] = "1"
    poller = create(collector, copies=[copy])
    poller.poll()
    assert (poller.assignment.version, poller.source) == ("v2", copy.url)
    copy.headers["X-Spanhouse-Stale"] = "1"
    poller.poll()
    assert (poller.assignment.version, poller.source) == ("v2", copy.url)
    copy.status = 503
    poller.poll()
    assert (poller.assignment.version, poller.source) == ("v1", collector.url)


@pytest.mark.parametrize(("interval", "first_pause"), [(2, 2), (120, 5)])
def test_configured_interval_applies_from_the_first_assignment(create, collector, interval, first_pause):
    poller = create(collector, interval=interval)
    collector.key = "unknown to the agent"
    assert poller.poll() == first_pause
    collector.key, collector.headers = "", {"X-Spanhouse-Poll": "5"}
    assert poller.poll() == interval


def test_silent_collector_is_given_up_after_the_timeout(host, tmp_path, stack):
    listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    url, access = f"http://127.0.0.1:{listener.getsockname()[1]}", CollectorAccess(timeout=0.01)
    poller = Poller([url], {}, access, AssignmentFile(tmp_path / "a", location="eu", collectors=[url]), host.clock)
    stack.callback(poller.close)
    poller.poll()
    assert access.destination(url).timeout == 0.01
    assert len(poller.problems) == 1
