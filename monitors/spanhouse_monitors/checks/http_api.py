"""Endpoints that show the definitions of checks, and change those that are not in the checks file."""

from collections.abc import Callable
from functools import partial
from typing import Any

from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Answer, Endpoint, Parameters, conflict, invalid_body, not_found
from spanhouse_query.interface.tenant_data import RequestContext

from spanhouse_monitors.checks.catalogue import Catalogue, EditRejected
from spanhouse_monitors.checks.check import Check, Source
from spanhouse_monitors.checks.definition import StoredDefinition
from spanhouse_monitors.checks.masking import MissingSecret, mask_secrets, restore_secrets
from spanhouse_monitors.checks.values import MASK, Name


class CheckNameParameters(Parameters):
    name: Name


class PutCheckParameters(CheckNameParameters):
    body: StoredDefinition


class CheckDefinitionAnswer(Answer):
    """A check as it was written."""

    name: str
    source: Source
    definition: dict[str, Any] | None = Field(
        description=f"The keys of the checks file, with {MASK} for secrets. Null if the check was deleted."
    )


async def get_definition(
    catalogue: Catalogue, context: RequestContext, parameters: CheckNameParameters
) -> CheckDefinitionAnswer:
    await catalogue.refresh()  # clients edit what they get, and another process may just have changed it
    return _answer(_existing(parameters.name, catalogue.of(context.reader.tenant).get(parameters.name)))


async def put_check(
    catalogue: Catalogue, context: RequestContext, parameters: PutCheckParameters
) -> CheckDefinitionAnswer:
    return await _change(catalogue, context, parameters.name, partial(with_stored_secrets, parameters.body))


def with_stored_secrets(definition: StoredDefinition, check: Check | None) -> StoredDefinition:
    """Replace masked secrets by those of the stored check. Raises Problem (400)."""
    try:
        return restore_secrets(definition, check.definition if check else None)
    except MissingSecret as error:
        raise invalid_body(str(error), error.key) from None


async def delete_check(
    catalogue: Catalogue, context: RequestContext, parameters: CheckNameParameters
) -> CheckDefinitionAnswer:
    def delete(check: Check | None) -> None:
        _existing(parameters.name, check)

    return await _change(catalogue, context, parameters.name, delete)


async def pause_check(
    catalogue: Catalogue, context: RequestContext, parameters: CheckNameParameters
) -> CheckDefinitionAnswer:
    return await _change(catalogue, context, parameters.name, partial(_set_paused, parameters.name, is_paused=True))


async def resume_check(
    catalogue: Catalogue, context: RequestContext, parameters: CheckNameParameters
) -> CheckDefinitionAnswer:
    return await _change(catalogue, context, parameters.name, partial(_set_paused, parameters.name, is_paused=False))


async def _change(
    catalogue: Catalogue, context: RequestContext, name: str, edit: Callable[[Check | None], StoredDefinition | None]
) -> CheckDefinitionAnswer:
    try:
        check = await catalogue.change(context.reader.tenant, name, edit)
    except EditRejected as error:
        raise conflict(str(error)) from None
    return _answer(check) if check else CheckDefinitionAnswer(name=name, source="api", definition=None)


def _set_paused(name: str, check: Check | None, *, is_paused: bool) -> StoredDefinition:
    keys = _existing(name, check).definition.model_dump(mode="json", exclude_unset=True)
    return StoredDefinition.model_validate(keys | {"paused": is_paused})


def _existing(name: str, check: Check | None) -> Check:
    if check is None:
        raise not_found(f"there is no check {name!r}")
    return check


def _answer(check: Check) -> CheckDefinitionAnswer:
    return CheckDefinitionAnswer(name=check.name, source=check.source, definition=mask_secrets(check.definition))


_endpoint = partial(Endpoint, is_query=False)
ENDPOINTS = [
    _endpoint(
        "GET /checks/{name}/definition", get_definition, "The definition of a check, without secrets", Action.READ
    ),
    _endpoint("PUT /checks/{name}", put_check, "Create or replace a check", Action.CHANGE_CHECKS),
    _endpoint("DELETE /checks/{name}", delete_check, "Delete a check", Action.CHANGE_CHECKS),
    _endpoint("POST /checks/{name}/pause", pause_check, "Stop running a check", Action.PAUSE_CHECKS),
    _endpoint("POST /checks/{name}/resume", resume_check, "Run a paused check again", Action.PAUSE_CHECKS),
]
