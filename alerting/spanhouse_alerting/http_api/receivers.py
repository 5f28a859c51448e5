"""Endpoints that list, store and test receivers. No answer contains a secret."""

from collections import defaultdict
from typing import Annotated, Literal

from pydantic import Field, StrictBool, StringConstraints, field_validator
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import (
    Answer,
    NoParameters,
    Parameters,
    Time,
    conflict,
    invalid_body,
    not_found,
)
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_alerting.configuration.stored_receivers import find_problem
from spanhouse_alerting.configuration.tenants import TenantConfig
from spanhouse_alerting.delivery.targets import ForbiddenTarget
from spanhouse_alerting.http_api.editing import edits_configuration
from spanhouse_alerting.http_api.text_limits import MAX_RECEIVERS
from spanhouse_alerting.receivers.receiver import Receiver
from spanhouse_alerting.receivers.stored_receiver import (
    TYPES,
    InvalidSetting,
    ReceiverType,
    StoredReceiver,
    is_secret,
    keep_secrets,
)
from spanhouse_alerting.records.alert import Severity
from spanhouse_alerting.routing.router import named_receivers
from spanhouse_alerting.service import Alerting

_MAX_NAME_LENGTH = 100

_Text = Annotated[str, StringConstraints(strip_whitespace=True, max_length=8192), Field(coerce_numbers_to_str=True)]


class ReceiverAnswer(Answer):
    """A receiver."""

    name: str
    type: str = Field(description="Such as `webhook`. A receiver in a file can have several, separated by commas.")
    source: Literal["api", "file", "builtin"]
    file: str | None = None
    by_label: bool = Field(description="Whether alerts reach it that name it in their label `receiver`.")
    min_severity: Severity | None = Field(default=None, description="It also gets all alerts from this severity on.")
    rules: list[str] = Field(description="The rules that name it.")
    address: str | None = Field(default=None, description="The host that is called. Only for those who can change it.")
    settings: dict[str, str | bool] = Field(
        default={}, description="Without secrets. Only for those who can change it."
    )
    secrets: list[str] = Field(default=[], description="The secret keys that have a value.")
    problem: str | None = Field(default=None, description="Why it is not used.")
    updated: Time | None = None


class ReceiversAnswer(Answer):
    """The receivers of the API by name, followed by those of the file."""

    receivers: list[ReceiverAnswer]
    notifies: bool = Field(description="Whether some alerts go anywhere but to the log.")
    has_default: bool = Field(description="Whether this also holds for alerts that name no receiver.")
    unavailable: str | None = Field(description="Why this installation stores no receivers.")
    can_change: bool


class ReceiverTestAnswer(Answer):
    """The result of a test message."""

    delivered: bool
    response: str


class StoredReceiverBody(Parameters):
    """A receiver."""

    type: ReceiverType
    settings: dict[str, StrictBool | _Text] = Field(
        description="An omitted secret keeps its value unless the address changes, and an empty one is removed. "
        + " ".join(f"{name}: {', '.join(keys.all)}." for name, keys in TYPES.items())
    )
    min_severity: Severity | None = Field(default=None, description="It also gets all alerts from this severity on.")


class ReceiverParameters(Parameters):
    name: str


class PutReceiverParameters(ReceiverParameters):
    body: StoredReceiverBody

    @field_validator("name")
    @classmethod
    def _check_name(cls, name: str) -> str:
        # The name is part of a path, and of a label that is a template and a list.
        is_valid = name.isprintable() and name == name.strip() and name.strip(".") and set(name).isdisjoint(",/{}")
        if not is_valid or len(name) > _MAX_NAME_LENGTH:
            raise ValueError(f"expected up to {_MAX_NAME_LENGTH} characters without , / {{ }} and outer spaces")
        return name


async def list_all_receivers(alerting: Alerting, context: RequestContext, parameters: NoParameters) -> ReceiversAnswer:
    tenant = context.reader.tenant
    config, rules = alerting.file_config(tenant), _rules_by_receiver(alerting, tenant)
    can_change = context.may(Action.CHANGE_RECEIVERS)
    stored = alerting.stored_receivers(tenant).values()
    subscriptions = alerting.config(tenant).router.subscriptions
    in_file = any(set(_types(receiver)) - {"log"} for receiver in config.alertmanager_file.receivers)
    has_default = in_file or bool(config.settings.alertmanagers) or any(subscriptions.values())
    return ReceiversAnswer(
        receivers=[
            *(_stored_answer(config, record, rules[record.name], can_change=can_change) for record in stored),
            *(_file_answer(config, receiver, rules[receiver.name]) for receiver in config.alertmanager_file.receivers),
        ],
        notifies=has_default or any(rules[name] for name in subscriptions),
        has_default=has_default,
        unavailable=_why_unavailable(alerting, tenant),
        can_change=can_change,
    )


@edits_configuration
async def put_receiver(
    alerting: Alerting, context: RequestContext, parameters: PutReceiverParameters
) -> ReceiverAnswer:
    tenant = context.reader.tenant
    record = await _create_record(alerting, tenant, parameters)
    if len(alerting.stored_receivers(tenant).keys() - {record.name}) >= MAX_RECEIVERS:
        raise conflict(f"the API stores at most {MAX_RECEIVERS} receivers for a tenant; use a file")
    await alerting.write(tenant, [record])
    return _stored_answer(alerting.file_config(tenant), record, _rules_by_receiver(alerting, tenant)[record.name])


async def try_receiver(
    alerting: Alerting, context: RequestContext, parameters: PutReceiverParameters
) -> ReceiverTestAnswer:
    tenant = context.reader.tenant
    attempt = await alerting.try_receiver(tenant, await _create_record(alerting, tenant, parameters))
    return ReceiverTestAnswer(delivered=attempt.is_delivered, response=attempt.response)


@edits_configuration
async def delete_receiver(
    alerting: Alerting, context: RequestContext, parameters: ReceiverParameters
) -> ReceiverAnswer:
    tenant, name = context.reader.tenant, parameters.name
    await alerting.refresh()
    record = alerting.stored_receivers(tenant).get(name)
    if record is None:
        raise not_found(f"no receiver {name!r} was created through the API; change other receivers in their file")
    await alerting.write(tenant, [record.deleted(alerting.clock())])
    return _stored_answer(alerting.file_config(tenant), record, _rules_by_receiver(alerting, tenant)[name])


async def _create_record(alerting: Alerting, tenant: str, parameters: PutReceiverParameters) -> StoredReceiver:
    name, body = parameters.name, parameters.body
    if reason := _why_unavailable(alerting, tenant):
        raise conflict(reason)
    await alerting.refresh()  # another process may just have replaced the secrets that are kept
    try:
        settings = keep_secrets(body.type, body.settings, alerting.stored_receivers(tenant).get(name))
        record = StoredReceiver(
            name=name, type=body.type, settings=settings, min_severity=body.min_severity, updated_at=alerting.clock()
        )
        alerting.receiver_targets.check(record.host)
    except InvalidSetting as error:
        raise invalid_body(f"settings.{error}", f"settings.{error.key}") from None
    except ForbiddenTarget as error:
        field = f"settings.{TYPES[body.type].connection[0]}"
        raise invalid_body(f"{field}: {error}", field) from None
    if problem := find_problem(alerting.file_config(tenant), record):
        raise conflict(f"the receiver {name!r} would not be used: {problem}")
    return record


def _why_unavailable(alerting: Alerting, tenant: str) -> str | None:
    if alerting.file_config(tenant).settings.alertmanagers:
        return "the servers in `alertmanagers` send the notifications; create the receiver there"
    return None


def _rules_by_receiver(alerting: Alerting, tenant: str) -> defaultdict[str, list[str]]:
    rules: defaultdict[str, list[str]] = defaultdict(list)
    for group in alerting.rule_groups(tenant).values():
        for rule in group.rules:
            for name in named_receivers(group.labels | rule.labels):
                rules[name].append(rule.name)
    return rules


def _stored_answer(
    config: TenantConfig, record: StoredReceiver, rules: list[str], *, can_change: bool = True
) -> ReceiverAnswer:
    problem = find_problem(config, record)
    return ReceiverAnswer(
        name=record.name,
        type=record.type,
        source="api",
        by_label=not problem,
        min_severity=record.min_severity,
        rules=sorted(set(rules)),
        address=record.host if can_change and not problem else None,
        settings={key: value for key, value in record.settings.items() if can_change and not is_secret(key)},
        secrets=sorted(filter(is_secret, record.settings)),
        problem=problem or None,
        updated=record.updated_at,
    )


def _file_answer(config: TenantConfig, receiver: Receiver, rules: list[str]) -> ReceiverAnswer:
    path = config.settings.config_file
    return ReceiverAnswer(
        name=receiver.name,
        type=",".join(_types(receiver)),
        source="file" if path else "builtin",
        file=str(path) if path else None,
        by_label=bool(path) and config.router.follows_label(receiver.name),
        rules=sorted(set(rules)),
    )


def _types(receiver: Receiver) -> list[str]:
    return list(dict.fromkeys(name.partition("[")[0] for name in receiver.integrations))
