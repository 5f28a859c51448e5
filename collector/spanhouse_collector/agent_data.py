"""What the token of an enrolled agent may send: the metrics of its host, and the checks of its location."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from google.protobuf.message import DecodeError
from opentelemetry.proto.common.v1.common_pb2 import KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import Metric
from opentelemetry.proto.trace.v1.trace_pb2 import Span
from spanhouse_access.enrolment import Permit

from spanhouse_collector.errors import Forbidden, MalformedRequest
from spanhouse_collector.receiver import Request
from spanhouse_collector.signals import METRICS, ValidationResult
from spanhouse_collector.validation.message_count import check_message_count
from spanhouse_collector.validation.splitting import split_request

_SERVICE = "spanhouse-agent"
_LOCATION = "check.location"
# Attributes of a resource that describe a host without identifying it.
_DESCRIPTIVE = re.compile(r"service\.version|host\.arch|(spanhouse\.agent|os|process\.runtime|host\.(cpu|memory))\..+")
# Queries also identify hosts by these attributes, which agents do not have.
_OTHER_IDENTIFIERS = ("service.namespace", "host.id", "k8s.node.name", "network.local.address")
_SEPARATOR = re.compile("[^A-Za-z0-9]+")
_SERVER_METRICS = ("heartbeat.", "rollup.")
_AGENT_METRICS = ("probe.", "spanhouse.")


def restrict_to_host(request: Request, permit: Permit) -> Request:
    """Return a request without the items that an agent may not send. Raises Forbidden if none are left.

    One wrong metric of a plug-in or of a target must not silence the host, so the others are accepted.
    """
    host_filter = _HostFilter(permit)
    bodies = []
    for part in split_request(request.signal, request.body):
        check_message_count(request.signal, part)
        try:
            message: Any = request.signal.request_type.FromString(part)
        except DecodeError as error:
            raise MalformedRequest(f"the body is not an OTLP request: {error}") from error
        if request.signal is METRICS:
            host_filter.apply(message.resource_metrics, "metrics")
        else:
            host_filter.apply(message.resource_spans, "spans")
        # Only what was checked is stored. Another parser could read repeated or unknown fields differently.
        message.DiscardUnknownFields()
        bodies.append(message.SerializeToString())
    request = replace(request, body=b"".join(bodies))
    if not host_filter.problem:
        return request
    reason = f"an enrolled agent may not send {host_filter.problem}"  # agents recognize this beginning
    if not request.body:
        raise Forbidden(reason)
    count = host_filter.rejected
    return replace(request, omitted=ValidationResult(count, count, reason))


class _HostFilter:
    """Removes what a permit does not allow. rejected: the number of points or spans. problem: of one of them."""

    def __init__(self, permit: Permit) -> None:
        self.rejected = 0
        self.problem = ""
        self._may_scrape = permit.may_scrape
        host = permit.host
        self._resource = {
            "service.name": _SERVICE,
            "service.instance.id": host.id,
            "host.name": host.host_name,
            "cloud.region": host.region,
            "cloud.availability_zone": host.zone,
            "spanhouse.agent.location": host.location,
        }
        # In queries, the attributes of a point or span can take the place of those of its resource.
        labels = {"job": _SERVICE, "instance": host.id, "host": host.host_name, _LOCATION: host.location}
        labels |= self._resource | dict.fromkeys(_OTHER_IDENTIFIERS, "")
        self._labels = {_label(key): value for key, value in labels.items()}

    def apply(self, resources: Any, field: str) -> None:
        """Filter the resources of a request in place. field: `metrics` or `spans`."""
        for index, resource in reversed(list(enumerate(resources))):
            attributes = [(pair.key, _text(pair)) for pair in resource.resource.attributes]
            is_scraped = field == "metrics" and attributes == [("service.name", "")]
            problem = self._resource_problem(attributes, is_scraped)
            scopes = getattr(resource, f"scope_{field}")
            for scope in scopes:
                if scope.scope.attributes:
                    problem = "attributes of a scope"
                self._filter_items(getattr(scope, field), problem, is_scraped)
            if not any(getattr(scope, field) for scope in scopes):
                del resources[index]

    def _filter_items(self, items: Any, common_problem: str, is_scraped: bool) -> None:
        for index, item in reversed(list(enumerate(items))):
            if isinstance(item, Span):
                problem, count = common_problem or self._span_problem(item), 1
            else:
                points = getattr(item, item.WhichOneof("data") or "gauge").data_points
                problem, count = common_problem or self._metric_problem(item, points, is_scraped), len(points)
            if problem:
                self.problem = problem
                self.rejected += count
                del items[index]

    def _resource_problem(self, attributes: list[tuple[str, str | None]], is_scraped: bool) -> str:
        if is_scraped:
            return "" if self._may_scrape else "scraped metrics; remove the host, and enrol it with scraping allowed"
        values = dict(attributes)
        if len(values) < len(attributes):
            return "a resource with a repeated attribute"
        for key, value in self._resource.items():
            if values.pop(key, "") != value:
                return f"data of another host: {key} must be {value!r}"
        for key in values:
            if not _DESCRIPTIVE.fullmatch(key):
                return f"the resource attribute {key!r:.80}"
        return ""

    def _span_problem(self, span: Span) -> str:
        if span.kind != Span.SPAN_KIND_CLIENT or span.links or not _has_location(span.attributes):
            return "other spans than those of checks"
        return _label_problem(span.attributes, self._labels)

    def _metric_problem(self, metric: Metric, points: Iterable[Any], is_scraped: bool) -> str:
        if metric.name.startswith(_SERVER_METRICS) or (is_scraped and metric.name.startswith(_AGENT_METRICS)):
            return f"the metric {metric.name!r:.80}"
        attributes = (pair for point in points for pair in point.attributes)
        if is_scraped:
            return _scraped_label_problem(attributes)
        if metric.name.startswith("probe.") and not all(_has_location(point.attributes) for point in points):
            return f"results of checks without {_LOCATION}"
        return _label_problem(attributes, self._labels)


def _label_problem(attributes: Iterable[KeyValue], labels: Mapping[str, str]) -> str:
    for pair in attributes:
        value = labels.get(_label(pair.key))
        if value is not None and _text(pair) != value:
            return f"data of another host: {_label(pair.key)} must be {value!r}"
    return ""


def _scraped_label_problem(attributes: Iterable[KeyValue]) -> str:
    """Return why labels would pass for those of an agent. Otherwise targets are free, since they are other hosts."""
    for pair in attributes:
        label = _label(pair.key)
        if label == "check_location" or (label in ("job", "service_name") and _text(pair) in (_SERVICE, None)):
            return f"scraped metrics with the {label} of an agent"
    return ""


def _has_location(attributes: Iterable[KeyValue]) -> bool:
    return any(pair.key == _LOCATION for pair in attributes)


def _text(pair: KeyValue) -> str | None:
    return pair.value.string_value if pair.value.HasField("string_value") else None


def _label(key: str) -> str:
    """Return the name that all spellings of a key have in PromQL."""
    return key if key.isalnum() and key.isascii() else _SEPARATOR.sub("_", key)
