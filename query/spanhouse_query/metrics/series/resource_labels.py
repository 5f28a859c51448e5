"""Attributes of resources that PromQL queries can use as labels.

A series only has such a label if its selector has a matcher for it. So other queries return the same series as in a
Prometheus that promotes no attributes.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, replace

from spanhouse_storage.semantics.conventions import ENVIRONMENT, POD_VOLUME
from spanhouse_storage.semantics.service_names import find_service

from spanhouse_query.metrics.series.prometheus_names import label_name
from spanhouse_query.metrics.series.selector import Matcher, Selector
from spanhouse_query.store_access.ownership import find_environment

_ATTRIBUTES = (
    *(f"service.{key}" for key in ("name", "namespace", "instance.id", "version", "criticality")),
    *ENVIRONMENT,
    "host.name",
    "host.id",
    "container.name",
    *(f"cloud.{key}" for key in ("provider", "account.id", "region", "availability_zone")),
    *(f"k8s.{kind}.name" for kind in ("cluster", "namespace", "node", "pod", "container")),
    *(f"k8s.{kind}.name" for kind in ("deployment", "replicaset", "statefulset", "daemonset", "job", "cronjob")),
    "k8s.pod.uid",
    *POD_VOLUME,
    "k8s.persistentvolumeclaim.name",
    "k8s.container.status.last_terminated_reason",
    *(f"postgresql.{kind}.name" for kind in ("database", "schema", "table", "index")),
    "kafka.cluster.alias",
    "collector.instance.id",
)
PROMETHEUS_LABELS = frozenset(map(label_name, _ATTRIBUTES))
DERIVED_LABELS = SERVICE_LABEL, ENVIRONMENT_LABEL = "spanhouse_service", "spanhouse_environment"
"""The service and the environment that the spans of a resource have. Several attributes decide them."""
_PROMETHEUS_NAMES = {key: label_name(key) for key in (*_ATTRIBUTES, *DERIVED_LABELS)}
RESOURCE_LABELS: Mapping[str, str] = {label: key for key, name in _PROMETHEUS_NAMES.items() for label in (key, name)}
"""The attribute for each label, which has its name in Prometheus or in OpenTelemetry."""
_ANY_VALUE = ".*"


def named_labels(selector: Selector) -> frozenset[str]:
    """Return the resource labels that the series of a selector have."""
    return frozenset(m.name for matchers in selector.alternatives for m in matchers if m.name in RESOURCE_LABELS)


def with_labels(selector: Selector, labels: Collection[str]) -> Selector:
    """Return a selector for the same series, which also have these resource labels."""
    missing = sorted((RESOURCE_LABELS.keys() & labels) - named_labels(selector))
    matchers = tuple(Matcher(label, "=~", _ANY_VALUE) for label in missing)
    return replace(selector, alternatives=tuple(own + matchers for own in selector.alternatives))


def accepts_all(matcher: Matcher) -> bool:
    return (matcher.operator, matcher.value) == ("=~", _ANY_VALUE)


@dataclass(frozen=True, slots=True)
class NamedLabels:
    """The resource labels that a query names. long_names: see `find_service`."""

    names: frozenset[str]
    long_names: frozenset[str] = frozenset()

    def of(self, resource: Mapping[str, str], own: Mapping[str, str]) -> dict[str, str]:
        """Return labels for a series. own: those from its data points, which take precedence in either spelling."""
        labels = {}
        for name in self.names:
            key = RESOURCE_LABELS[name]
            if (value := self._value(resource, key)) and key not in own and _PROMETHEUS_NAMES[key] not in own:
                labels[name] = value
        return labels

    def _value(self, resource: Mapping[str, str], key: str) -> str | None:
        if key == SERVICE_LABEL:
            return find_service(resource, self.long_names)
        return find_environment(resource) if key == ENVIRONMENT_LABEL else resource.get(key)
