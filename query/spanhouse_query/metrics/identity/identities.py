"""The labels that keep the series of different resources apart (docs/reference/promql.md).

They depend only on the resource, so all its metrics have the same ones. Resources with the same job and the same kind
of sender are a *family*, for which the same attributes are labels.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from spanhouse_query.metrics.identity.target_labels import JOB, job_of
from spanhouse_query.metrics.series.labels import METRIC_NAME, Labels
from spanhouse_query.metrics.series.prometheus_names import label_name

CONFLICT_PREFIX = "resource_"
"""For a label whose name is in use already."""
_RESERVED = ("job", "instance", "host", "le", "quantile", METRIC_NAME)

_SENDER = "multiIf(attributes['telemetry.sdk.name'] != '', 'sdk', attributes['k8s.pod.name'] != '', 'pod', 'other')"
FAMILY = f"concat({_SENDER}, ':', {JOB})"
"""`family_of` in SQL."""
IS_LABEL = f"concat({FAMILY}, '\\n', %s) IN {{identifying_keys:Array(String)}}"
"""Whether the attribute of a resource with some key is a label. It needs `Identities.parameters`."""

_OBJECTS = ("node", "deployment", "replicaset", "statefulset", "daemonset", "job", "cronjob", "hpa", "resourcequota")
INITIAL_KEYS: Mapping[str, frozenset[str]] = {
    # Receivers disagree on whether a pod also names its node and workload.
    "pod:": frozenset(f"k8s.{kind}.name" for kind in ("namespace", "pod")),
    "other:": frozenset(f"k8s.{kind}.name" for kind in ("namespace", *_OBJECTS)),
}
"""Objects of Kubernetes without a job have their names from the start."""


def family_of(resource: Mapping[str, str]) -> str:
    sender = "sdk" if resource.get("telemetry.sdk.name") else "pod" if resource.get("k8s.pod.name") else "other"
    return f"{sender}:{job_of(resource)}"


def label_of(key: str, *, prometheus_names: bool = True) -> str:
    """Return the name of the label for an attribute of a resource."""
    name = label_name(key) if prometheus_names else key
    return CONFLICT_PREFIX + name if name in _RESERVED or name.startswith("otel_") else name


@dataclass(frozen=True)
class Identities:
    """What identifies the resources of a tenant.

    replicated_jobs: those that have run several processes without an instance id at once. keys: for each family, the
    attributes that are labels.
    """

    replicated_jobs: frozenset[str] = frozenset()
    keys: Mapping[str, frozenset[str]] = field(default_factory=dict)

    @property
    def all_keys(self) -> frozenset[str]:
        return frozenset().union(*self.keys.values())

    @cached_property
    def digest(self) -> int:
        return hash((self.replicated_jobs, frozenset(self.keys.items())))

    @cached_property
    def parameters(self) -> Mapping[str, list[str]]:
        """The values of the placeholders in IS_LABEL and REPLICA_INSTANCE."""
        keys = sorted(f"{family}\n{key}" for family, keys in self.keys.items() for key in keys)
        return {"identifying_keys": keys, "replicated_jobs": sorted(self.replicated_jobs)}

    @cached_property
    def keys_by_label(self) -> Mapping[str, list[str]]:
        """The attributes for each label, which has its name in Prometheus or in OpenTelemetry."""
        keys: dict[str, list[str]] = {}
        for key in sorted(self.all_keys):
            for label in {label_of(key), label_of(key, prometheus_names=False)}:
                keys.setdefault(label, []).append(key)
        return keys

    def labels(self, resource: Mapping[str, str], own: Labels, *, prometheus_names: bool) -> dict[str, str]:
        """Return the labels to add to a series of a resource. own: those that it has."""
        labels: dict[str, str] = {}
        for key in sorted(resource.keys() & self.keys.get(family_of(resource), ())):
            if value := resource[key]:
                name = label_of(key, prometheus_names=prometheus_names)
                labels[name] = f"{labels[name]};{value}" if name in labels else value
        return {
            name if own.get(name, value) == value else CONFLICT_PREFIX + name: value for name, value in labels.items()
        }
