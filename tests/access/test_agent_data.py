"""What the token of an enrolled agent may send."""

import pytest
from spanhouse_access.enrolment import Host, Permit
from spanhouse_agent.command.options import Options
from spanhouse_agent.command.reports import describe_resource
from spanhouse_agent.delivery.encoding import encode_points, encode_spans
from spanhouse_agent.telemetry import Metric, Point, Span
from spanhouse_collector.agent_data import restrict_to_host
from spanhouse_collector.errors import Forbidden, MalformedRequest
from spanhouse_collector.receiver import Request
from spanhouse_collector.signals import METRICS, TRACES

from tests.support.spans import key_values

HOST = Host("id-1", "web-1", "eu", "europe")
OWN = describe_resource(Options(host_name="web-1", location="eu", region="europe"), "id-1", "192.0.2.1")
SCRAPED = {"service.name": ""}
VOTE = {"check.name": "shop", "check.location": "eu"}
IDENTIFIERS = ["service.name", "service.namespace", "service.instance.id", "host.name", "host.id", "k8s.node.name"]
IDENTIFIERS += ["cloud.region", "cloud.availability_zone", "spanhouse.agent.location", "check.location"]


def points(resource=OWN, attributes=VOTE, name="probe.success"):
    return encode_points(resource, [Point(Metric(name, "1", ""), 1, 1, attributes)]).body


def spans(resource=OWN, attributes=VOTE):
    span = Span(name="check", trace_id=b"1" * 16, span_id=b"1" * 8, start=1, end=2, attributes=attributes)
    return encode_spans(resource, [span]).body


def restrict(body, signal=METRICS, may_scrape=False):
    return restrict_to_host(Request(signal, "shop", "http", body), Permit("shop", HOST, may_scrape))


both_signals = pytest.mark.parametrize(("signal", "encode"), [(METRICS, points), (TRACES, spans)])


@both_signals
def test_own_data_passes_and_the_rest_is_counted(signal, encode):
    request = restrict(encode(OWN | {"host.name": "db"}) + encode() + encode({}), signal)

    assert signal.request_type.FromString(request.body) == signal.request_type.FromString(encode())
    assert request.omitted.rejected == 2
    assert restrict(encode(), signal).omitted is None


@both_signals
def test_no_attribute_names_another_host_or_location(signal, encode):
    spellings = [key.replace(".", separator) for key in IDENTIFIERS for separator in "._-"]
    for key in [*spellings, "job", "instance", "host"]:
        for value in ("other", 7):
            for body in (encode(OWN | {key: value}), encode(attributes=VOTE | {key: value})):
                with pytest.raises(Forbidden, match=r"^an enrolled agent may not send"):
                    restrict(body, signal)


@both_signals
def test_result_needs_a_location(signal, encode):
    with pytest.raises(Forbidden, match="of checks"):
        restrict(encode(attributes={"check.name": "shop"}), signal)


@pytest.mark.parametrize("position", [0, 99])
@pytest.mark.parametrize("level", ["resource", "scope", "point"])
def test_repeated_key_hides_no_other_host(level, position):
    message = METRICS.request_type.FromString(points(attributes=VOTE | {"host.name": "web-1"}))
    (resource,) = message.resource_metrics
    (scope,) = resource.scope_metrics
    levels = {"resource": resource.resource, "scope": scope.scope, "point": scope.metrics[0].gauge.data_points[0]}
    levels[level].attributes.insert(position, *key_values({"host.name": "db"}))

    with pytest.raises(Forbidden):
        restrict(message.SerializeToString())


def test_scraped_metrics_need_a_permission():
    body = points(SCRAPED, {"job": "node", "instance": "db:9100"}, "up")

    assert restrict(body, may_scrape=True).omitted is None
    with pytest.raises(Forbidden, match="with scraping allowed"):
        restrict(body)


@pytest.mark.parametrize(
    ("resource", "attributes", "name"),
    [
        (OWN, VOTE, "heartbeat.exit_code"),
        (OWN, {}, "rollup.fleet.report"),
        (SCRAPED, {}, "probe.success"),
        (SCRAPED, {"check_location": "us"}, "probe_success"),
        (SCRAPED, {"job": "spanhouse-agent"}, "system_uptime_seconds"),
        (SCRAPED | {"host.name": "db"}, {}, "up"),
    ],
)
def test_no_agent_reports_for_jobs_regions_or_other_agents(resource, attributes, name):
    with pytest.raises(Forbidden):
        restrict(points(resource, attributes, name), may_scrape=True)


def test_damaged_request_is_not_repaired_after_the_check():
    with pytest.raises(MalformedRequest):
        restrict(points().replace(b"shop", b"sho\xff"))
