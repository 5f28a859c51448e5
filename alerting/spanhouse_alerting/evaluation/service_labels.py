"""The labels `team` and `environment` that a new alert gets from the resources of its service.

An inhibition with `equal: [team]` still applies if one alert has an added `team` and the other has none, and the same
holds for `environment`.
"""

import logging
from collections.abc import Mapping
from dataclasses import replace

import anyio
from anyio import to_thread
from spanhouse_query.interface.metric_sources import AGENT_JOB
from spanhouse_query.interface.services import Ownership, read_recent_ownership
from spanhouse_query.interface.tenant_data import TenantQueries

from spanhouse_alerting.evaluation.alert_tracker import AlertTracker
from spanhouse_alerting.evaluation.options import EvaluationOptions
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS, describe_error
from spanhouse_alerting.evaluation.rule_set import RuleSet
from spanhouse_alerting.records.alert import BUILTIN, Alert, Labels
from spanhouse_alerting.records.announcement import Announcement
from spanhouse_alerting.records.state import TenantState

logger = logging.getLogger("spanhouse.alerts")


async def add_service_labels(
    queries: TenantQueries,
    tracker: AlertTracker,
    rules: RuleSet,
    state: TenantState,
    now: int,
    options: EvaluationOptions,
) -> None:
    """Label the episodes that have begun in a round. They keep these labels, whatever becomes of their services."""
    new = (alert for alert in tracker.versions if any(_list_services(alert.labels, {})) and _is_new(alert, state))
    if not tracker.versions or not (environments := await to_thread.run_sync(set, map(_environment_of, new))):
        return
    of_all = await _read_owners(queries, now)
    owners = {}
    for environment in environments - {""}:  # one that names no team of its own has that of the others
        own = await _read_owners(replace(queries, environment=environment), now)
        owners[environment] = {**of_all, **{name: owner for name, owner in own.items() if owner.explicit_team}}
    # A built-in rule leaves a label empty only because its series lacks it.
    own_groups = (group for key, group in rules.groups.items() if not key.startswith(f"{BUILTIN};"))
    own_names = {rule.id: rule.labels.keys() for group in own_groups for rule in group.rules}

    def add(alert: Alert) -> Alert:
        if not _is_new(alert, state):
            return alert
        if (labels := _find_continued_labels(alert, state)) is None:
            labels = {
                name: options.external_labels.get(name, value)
                for name, value in _describe_service(alert.labels, owners.get(_environment_of(alert), of_all)).items()
                if value and name not in alert.labels and name not in own_names.get(alert.rule, ())
            }
        return replace(alert, service_labels=labels) if labels else alert

    await to_thread.run_sync(tracker.change_versions, add)


def _environment_of(alert: Alert) -> str:
    return alert.labels.get("environment", "")


def _is_new(alert: Alert, state: TenantState) -> bool:
    previous = state[Alert].get(alert.key)
    return previous is None or previous.active_at != alert.active_at


def _find_continued_labels(alert: Alert, state: TenantState) -> Labels | None:
    """Return the labels of the previous episode if receivers do not know that it has ended."""
    previous, announcement = state[Alert].get(alert.key), state[Announcement].get(alert.key)
    if previous and (previous.is_flapping or (announcement and announcement.announced)):
        return previous.service_labels
    return None


async def _read_owners(queries: TenantQueries, now: int) -> Mapping[str, Ownership]:
    try:
        with queries.context(now) as context, anyio.fail_after(queries.store.queries.limits.seconds):
            return await read_recent_ownership(context.reader)
    except QUERY_ERRORS as error:  # an alert matters more than its labels
        logger.warning("cannot read the teams of services, so new alerts have none: %s", describe_error(error))
        return {}


def _list_services(labels: Labels, owners: Mapping[str, Ownership]) -> list[str]:
    """Return the names of the services that may be responsible. For a call, the server comes first."""
    if service := labels.get("service") or labels.get("service_name") or labels.get("spanhouse_service"):
        return [service]
    if names := [labels[name] for name in ("server", "client") if name in labels]:
        return names
    job = labels.get("job", "")
    if job == AGENT_JOB:  # the hosts of all teams share it
        return []
    return [job if job in owners else job.rpartition("/")[2]]


def _describe_service(labels: Labels, owners: Mapping[str, Ownership]) -> Labels:
    services = [owners[name] for name in _list_services(labels, owners) if name in owners]
    environments = {name for service in services for name in service.environments}
    return {
        "team": next(filter(None, (service.explicit_team for service in services)), ""),
        "environment": environments.pop() if len(environments) == 1 else "",
    }
