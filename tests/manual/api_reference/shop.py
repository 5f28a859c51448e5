"""The data of the examples: a small shop with its history, its hosts, and a search that has become slow."""

import math
import time
from datetime import UTC, datetime, timedelta

from opentelemetry.proto.metrics.v1.metrics_pb2 import Exemplar

from tests.engines.answers import send
from tests.engines.traffic import HOUR, MINUTE, order_logs, orders, shop_metrics
from tests.monitors.agreement.checked_site import REFUSED
from tests.support.enrolment import agent_secret, bearer, create_enrolment, enrol
from tests.support.history import DAYS, GeneratedHistory
from tests.support.kubernetes import Cluster, pod
from tests.support.metrics import gauge, metrics_request, number
from tests.support.spans import MILLISECOND, SECOND, SERVER, key_values, request, span
from tests.support.stores import EmbeddedStores
from tests.support.suites import basket, write_requests

ALERTING_FILE = "baselines: [{name: usual_visitors, expr: visitors}]"

_DAY = 24 * HOUR
# Data continues into the future, so that a slow recording still finds it current.
_AHEAD = 10 * MINUTE
_BASELINE_HISTORY = 29 * _DAY + 6 * HOUR
_DISK = {"mountpoint": "/data"}
_SEARCHES = ("GET /search", "GET /suggest")
_STACKS = "search (app.py:21);rank_products (ranking.py:46) 400"
_EXCEPTION = {
    "exception.message": "the card has expired",
    "exception.stacktrace": """\
Traceback (most recent call last):
  File "/app/orders.py", line 31, in place_order
    raise CardDeclined("the card has expired")
CardDeclined: the card has expired""",
}


def store_history(engine):
    """Store weeks of metrics with their rollups, for which a running server would need minutes."""
    last_hour = time.time_ns() // HOUR * HOUR
    history = GeneratedHistory(last_hour // MILLISECOND)
    shares = 0.7 + 0.015 * (DAYS - DAYS[-1])
    history.add_metric("spanhouse-agent", "system.filesystem.utilization", shares, _DISK, _describe_agent("web-1"))
    with EmbeddedStores().open(engine) as store:
        store.insert_metrics("default", _visitors(last_hour - _BASELINE_HISTORY, last_hour).SerializeToString())
        history.store(store, "default")


def send_shop(server, token):
    """Send the last hours, and return the values to which requests refer."""
    now = time.time_ns()
    cursor = server.get_json("/api/v1/logs/tail", limit=2)["cursor"]
    spans = _orders("1.4", now - 3 * MINUTE, now - 40 * MINUTE)
    send(server, _orders("1.3", now - 40 * MINUTE, now - 2 * HOUR), spans, order_logs(spans), _searches(now))
    reports = [_report_host("web-1", at) for at in range(now - 5 * MINUTE, now + _AHEAD, 30 * SECOND)]
    send(
        server,
        shop_metrics(now - 150 * MINUTE, now + _AHEAD, now - 3 * HOUR),
        _visitors(now // HOUR * HOUR - HOUR, now + _AHEAD),
        _baskets("2.0", now - 50 * MINUTE, basket(6)),
        _baskets("2.1", now - 45 * MINUTE, basket(6, is_slow=lambda number: number < 3)),
        _report_pod(now),
        *reports,
        _report_host("retired", now - HOUR),
        _report_check(now),
    )
    enrolment = create_enrolment(server, bearer(token))
    assert enrol(server, enrolment["token"], agent_secret(), "web-2", location="paris")[0] == 200
    root, _, message, *_ = spans.resource_spans[0].scope_spans[0].spans
    week = datetime.now(UTC).date() - timedelta(days=3)
    return {"trace": root.trace_id.hex(), "span": message.span_id.hex(), "cursor": cursor, "week": week}


def _orders(version, last, first):
    spans = orders(*range(last, first, -30 * SECOND))
    for group in spans.resource_spans:
        attributes = group.resource.attributes
        (own_version,) = [attribute for attribute in attributes if attribute.key == "service.version"]
        own_version.value.string_value = version
        attributes.extend(key_values({"deployment.environment.name": "production", "team": "orders"}))
    failed_order = spans.resource_spans[0].scope_spans[0].spans[0]
    failed_order.events[-1].attributes.extend(key_values(_EXCEPTION))
    return spans


def _baskets(version, start, requests):
    export = write_requests(requests, start=start, version=version)
    attributes = export.resource_spans[0].resource.attributes
    attributes[0].value.string_value = "basket"
    attributes.extend(key_values({"deployment.environment.name": "production"}))
    return export


def _searches(now):
    """Return two routes that have taken five times as long for ten minutes. Their service lacks a version."""
    spans = []
    for start in range(now - 40 * MINUTE, now + _AHEAD, 2 * SECOND):
        is_slow = start >= now - 10 * MINUTE
        duration = (500 if is_slow else 100) * MILLISECOND
        attributes = {"spanhouse.profile.stacks": _STACKS} if is_slow else {}
        spans += [span(name, kind=SERVER, start=start, duration=duration, attributes=attributes) for name in _SEARCHES]
    export = request({"search": spans}, environment="production")
    export.resource_spans[0].resource.attributes.extend(key_values({"spanhouse.profile.after_ms": 100}))
    return export


def _visitors(start, end):
    """Return a gauge with a daily pattern."""
    times = range(start, end, 5 * MINUTE)
    points = [number(round(200 + 80 * math.sin(math.tau * (at % _DAY) / _DAY)), at=at) for at in times]
    return metrics_request({"shop": [gauge("visitors", *points, unit="")]})


def _report_pod(now):
    cluster = Cluster(now - 10 * MINUTE)
    cluster.run(pod("shop-1"), range(10), restarts=1, last="OOMKilled")
    return cluster.request()


def _describe_agent(name):
    place = {"spanhouse.agent.location": "paris", "spanhouse.agent.coordinates": "48.86,2.35"}
    return {"service.instance.id": name, "host.name": name, "spanhouse.agent.capabilities": "http", **place}


def _report_host(name, at):
    usage = {"spanhouse.agent.uptime": 86_400.0, "system.cpu.utilization": 0.31, "system.memory.utilization": 0.58}
    metrics = [gauge(metric, number(value, at=at)) for metric, value in usage.items()]
    metrics.append(gauge("system.filesystem.utilization", number(0.7, _DISK, at=at)))
    state = key_values({"runtime": "CPython 3.13.1", "platform": "Linux 6.12.9 (x86_64)", "sync.time": at})
    metrics.append(gauge("spanhouse.agent.errors", number(0, at=at, exemplars=[Exemplar(filtered_attributes=state)])))
    return metrics_request({"spanhouse-agent": metrics}, resource=_describe_agent(name))


def _report_check(now):
    """Return the runs of the check `web`, of which one has failed."""
    attributes = {"check.name": "web", "check.type": "http", "check.location": "paris"}
    successes, durations = [], []
    for at in range(now - HOUR, now + _AHEAD, 30 * SECOND):
        has_failed = at == now - 5 * MINUTE
        cause = Exemplar(filtered_attributes=key_values(REFUSED if has_failed else {}))
        successes.append(number(int(not has_failed), attributes, at=at))
        durations.append(number(0.025, attributes, at=at, exemplars=[cause]))
    metrics = [gauge("probe.success", *successes, unit=""), gauge("probe.duration", *durations, unit="s")]
    return metrics_request({"spanhouse-agent": metrics}, resource=_describe_agent("web-1"))
