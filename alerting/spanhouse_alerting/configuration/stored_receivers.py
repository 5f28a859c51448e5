"""The configuration of a tenant together with the receivers that it has in the store."""

from collections.abc import Sequence
from dataclasses import replace

from spanhouse_alerting.configuration.tenants import TenantConfig
from spanhouse_alerting.delivery.targets import Targets
from spanhouse_alerting.notifier.destinations import Destinations, Restriction
from spanhouse_alerting.receivers.stored_receiver import InvalidSetting, StoredReceiver


def add_receivers(
    config: TenantConfig, tenant: str, records: Sequence[StoredReceiver], targets: Targets
) -> TenantConfig:
    """Return a configuration that also routes to stored receivers. Those that cannot be used cause a warning."""
    problems = {record.name: find_problem(config, record) for record in records}
    usable = [record for record in records if not problems[record.name]]
    receivers = (*config.alertmanager_file.receivers, *(record.receiver for record in usable))
    file = config.alertmanager_file.model_copy(update={"receivers": receivers})
    subscriptions = {record.name: record.min_severity for record in usable}
    warnings = (f"the receiver {name!r} is not used: {problem}" for name, problem in problems.items() if problem)
    return replace(
        config,
        alertmanager_file=file,
        router=config.settings.create_router(file, subscriptions),
        destinations=add_destinations(config.destinations, tenant, usable, targets),
        warnings=(*config.warnings, *warnings),
    )


def add_destinations(
    destinations: Destinations, tenant: str, records: Sequence[StoredReceiver], targets: Targets
) -> Destinations:
    """Return destinations with stored receivers, which can only call the targets."""
    return replace(
        destinations,
        tenant=tenant,
        receivers={**destinations.receivers, **{record.name: record.receiver for record in records}},
        restrictions={record.name: Restriction(targets, tuple(record.secrets())) for record in records},
    )


def find_problem(config: TenantConfig, record: StoredReceiver) -> str:
    """Return why a stored receiver cannot be added to the configuration from the files, or an empty text."""
    if config.settings.alertmanagers:
        return "the servers in `alertmanagers` send the notifications"
    if record.name in config.alertmanager_file.receivers_by_name:
        owner = "a receiver in `config_file`" if config.settings.config_file else "the built-in receiver"
        return f"{owner} has the same name"
    try:
        record.receiver  # noqa: B018 - a later version may have stored keys that this one lacks
    except InvalidSetting as error:
        return str(error)
    return ""
