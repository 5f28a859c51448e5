"""Alerts of built-in rules that cannot name their environment, and the series that they stand for.

Such an alert has begun before version 0.5.0, or with rows whose environment is unknown. The series of the same problem
then come with the labels `environment` and `request`, or under the name of a sidecar's workload. A *family* is the
series and alerts of a rule that differ only in these. The alert takes the series that become true first, so that they
raise no second alert. Those that follow later are other problems.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from spanhouse_query.interface.services import UNKNOWN_ENVIRONMENT, Roles
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_alerting.alert import SERIES_LABELS, Alert, Coverage, Labels, fingerprint

# Environments that fail together reach the minimum counts of a rule at different instants.
_JOIN_WINDOW = MINUTE_MS
_NODE_LABELS = ("service", "client", "server")


def is_unknown(labels: Labels) -> bool:
    return labels.get("environment") == UNKNOWN_ENVIRONMENT


def without_unknown(labels: Labels) -> Labels:
    return {name: value for name, value in labels.items() if name != "environment"} if is_unknown(labels) else labels


def mark_unknown(labels: Labels, roles: Roles | None) -> Labels:
    """Name the unknown environment also in series that leave it out, such as those of calls."""
    if roles and "environment" not in labels:
        for name in _NODE_LABELS:
            environments = roles.environments.get(labels.get(name, ""), ())
            if len(environments) > 1 and all(environments):
                return {**labels, "environment": UNKNOWN_ENVIRONMENT}
    return labels


def family_of(labels: Labels, roles: Roles | None) -> str:
    workloads = roles.workloads if roles else {}
    common = {name: value for name, value in labels.items() if name not in SERIES_LABELS}
    nodes = {name: workloads[common[name]] for name in _NODE_LABELS if common.get(name) in workloads}
    return fingerprint(common | nodes)


def assign_series(
    alerts: Mapping[str, Alert], true_series: Sequence[Labels], at: int
) -> tuple[dict[str, int], dict[str, Coverage]]:
    """Return the index of the series for each true alert of a family, and the coverage of those that have one.

    alerts: the active ones, by key. The results can have the keys of alerts that begin now.
    """
    indexes: dict[str, int] = {}
    coverages = {key: alert.coverage for key, alert in alerts.items() if alert.coverage}
    unknown_keys = [fingerprint(without_unknown(series)) for series in true_series if is_unknown(series)]
    coverages |= {key: Coverage() for key in unknown_keys if key in alerts and key not in coverages}
    # A series that really has no environment is the problem of the alert, and those of environments are others.
    is_explained = not unknown_keys and not all(map(_is_specific, true_series))
    # The first series of an alert gives it its value.
    for index, series in sorted(enumerate(true_series), key=lambda pair: is_unknown(pair[1])):
        own_key = fingerprint(without_unknown(series))
        is_free = not is_explained and own_key not in alerts
        keys = [key for key, coverage in coverages.items() if _covers(coverage, series, at, is_free=is_free)]
        if not keys and is_unknown(series):
            if alerts or indexes:  # these rows are the past of the environments that have alerts
                continue
            keys, coverages[own_key] = [own_key], Coverage()
        for key in keys:
            coverages[key] = _extend(coverages[key], series, at)
        if not keys or (own_key in alerts and not is_unknown(series)):
            keys.append(own_key)
        for key in keys:
            indexes.setdefault(key, index)
    return indexes, coverages


def _is_specific(series: Labels) -> bool:
    """Return whether a series names an environment or a request that rows without a class cannot name."""
    if is_unknown(series):
        return False
    return "environment" in series or series.get("request") != series.get("span_name")


def _covers(coverage: Coverage, series: Labels, at: int, *, is_free: bool) -> bool:
    is_open = coverage.closes_at is None or at < coverage.closes_at
    is_taken = any(all(own.get(name) == series.get(name) for name in SERIES_LABELS) for own in coverage.series)
    return is_taken or not _is_specific(series) or (is_open and is_free)


def _extend(coverage: Coverage, series: Labels, at: int) -> Coverage:
    if series in coverage.series:
        return coverage
    closes_at = at + _JOIN_WINDOW if coverage.closes_at is None and _is_specific(series) else coverage.closes_at
    return Coverage((*coverage.series, series), closes_at)


def list_covered(alert: Alert, roles: Roles | None) -> Iterator[Alert]:
    """Yield an alert, and copies with the labels of the series that it stands for, as built-in rules read it."""
    yield alert
    if not alert.coverage:
        return
    yield from (replace(alert, labels=series) for series in alert.coverage.series)
    if roles and alert.coverage.closes_at is None:
        # A series can depend on the alert, so it must find the alert before this has taken it.
        for environment in (*roles.environments.get(alert.labels.get("service", ""), ()), UNKNOWN_ENVIRONMENT):
            if environment:
                yield replace(alert, labels={**alert.labels, "environment": environment})
