"""Endpoints for service level objectives and their error budgets."""

import json

import numpy as np
from pydantic import Field
from spanhouse_query.interface.endpoints import Parameters, conflict, invalid_body, not_found
from spanhouse_query.interface.series import collect_annotations
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS

from spanhouse_alerting.analysis import Slo, read_budget
from spanhouse_alerting.analysis.budget_history import read_history
from spanhouse_alerting.analysis.slo import BURN_CONDITIONS
from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.files.stored_group import SOURCE
from spanhouse_alerting.http_api.answers import (
    BudgetPoint,
    BurnCondition,
    SloAnswer,
    SloDefinitionAnswer,
    SloDetailsAnswer,
    SlosAnswer,
)
from spanhouse_alerting.http_api.editing import edits_configuration
from spanhouse_alerting.http_api.rule_editing import check_receivers
from spanhouse_alerting.http_api.rules import GroupParameters, NamedBodyParameters
from spanhouse_alerting.http_api.text_limits import Labels, LongText, ShortText
from spanhouse_alerting.routing.router import named_receivers
from spanhouse_alerting.service import Alerting

MAX_SLOS = 100
"""The most stored objectives of a tenant. Each has 23 rules."""
_MAX_WINDOW = 366 * DAY_MS


class SlosParameters(Parameters):
    service: str | None = Field(None, description="Only the objectives of this service.")


class SloBody(Slo):
    """An objective with the keys of `slos` in the alerting file. The label `receiver` names its receivers."""

    name: str = Field("preview", min_length=1, max_length=200, description="The name in the path.")
    labels: Labels = Field(default_factory=dict)
    service: ShortText = ""
    operation: ShortText = ""
    environment: ShortText = ""
    errors: LongText = ""
    total: LongText = ""


class PutSloParameters(NamedBodyParameters):
    replace: bool = Field(True, description="With false, an existing objective is not replaced.")
    body: SloBody


class PreviewSloParameters(Parameters):
    body: SloBody


async def list_slos(alerting: Alerting, context: RequestContext, parameters: SlosParameters) -> SlosAnswer:
    tenant = context.reader.tenant
    slos = [slo for slo in _all_slos(alerting, tenant) if parameters.service in (None, slo.service)]
    slos = [slo for slo in slos if context.reader.shows([slo.environment])]
    return SlosAnswer(slos=[await _read_slo(alerting, tenant, slo) for slo in slos])


async def get_slo(alerting: Alerting, context: RequestContext, parameters: GroupParameters) -> SloDetailsAnswer:
    tenant = context.reader.tenant
    slo = next((slo for slo in _all_slos(alerting, tenant) if slo.name == parameters.name), None)
    if slo is None:
        raise not_found(f"there is no objective {parameters.name!r}")
    return await _read_details(alerting, tenant, slo)


async def preview_slo(
    alerting: Alerting, context: RequestContext, parameters: PreviewSloParameters
) -> SloDetailsAnswer:
    _check_window(parameters.body)
    details = await _read_details(alerting, context.reader.tenant, parameters.body)
    return details.model_copy(update={"burn_rates": {}})  # they would be those of another objective with its name


@edits_configuration
async def put_slo(alerting: Alerting, context: RequestContext, parameters: PutSloParameters) -> SloDefinitionAnswer:
    tenant, name, slo = context.reader.tenant, parameters.name, parameters.body
    if slo.name != name:
        raise invalid_body(f"name: the path names the objective {name!r}", "name")
    if not name.strip("."):  # browsers remove dots from a path
        raise invalid_body("name: this cannot consist of dots", "name")
    _check_window(slo)
    try:
        slo.rule_group()
    except ValueError:
        raise invalid_body("errors, total: they are too complex for rules; record them first", "errors") from None
    if not alerting.config(tenant).settings.analysis:
        raise conflict("objectives are not evaluated, because the alerting file has `analysis: false`")
    _reject_name_in_file(alerting, tenant, name)
    stored = _stored_slos(alerting, tenant)
    if name in stored and not parameters.replace:
        raise conflict(f"there is already an objective {name!r}; choose another name")
    if name not in stored and len(stored) >= MAX_SLOS:
        raise conflict(f"the API stores at most {MAX_SLOS} objectives for a tenant; use the alerting file")
    previous = named_receivers(stored[name].slo.labels) if name in stored else ()
    check_receivers(alerting, tenant, named_receivers(slo.labels), previous)
    keys = slo.model_dump(mode="json", exclude_defaults=True) | {"name": name}
    if slo.faster_than:
        keys["faster_than"] = f"{round(slo.faster_than * 1e9)}ns"
    await alerting.write(tenant, [StoredSlo(name=name, document=json.dumps(keys), updated_at=alerting.clock())])
    return _describe(alerting, tenant, slo)


@edits_configuration
async def delete_slo(alerting: Alerting, context: RequestContext, parameters: GroupParameters) -> SloDefinitionAnswer:
    tenant, name = context.reader.tenant, parameters.name
    stored = _stored_slos(alerting, tenant).get(name)
    if stored is None:
        _reject_name_in_file(alerting, tenant, name)
        raise not_found(f"there is no objective {name!r}")
    await alerting.write(tenant, [stored.deleted(alerting.clock())])
    return _describe(alerting, tenant, stored.slo)


def _all_slos(alerting: Alerting, tenant: str) -> list[Slo]:
    return [*alerting.config(tenant).settings.slos, *(stored.slo for stored in alerting.stored_slos(tenant))]


def _stored_slos(alerting: Alerting, tenant: str) -> dict[str, StoredSlo]:
    return {name: stored for name, stored in alerting.state(tenant)[StoredSlo].items() if not stored.is_deleted}


def _reject_name_in_file(alerting: Alerting, tenant: str, name: str) -> None:
    if any(slo.name == name for slo in alerting.config(tenant).settings.slos):
        raise conflict(f"the objective {name!r} is defined in {alerting.file}; change it there")


def _check_window(slo: Slo) -> None:
    if slo.window > _MAX_WINDOW:
        raise invalid_body("window: it can be at most 366d", "window")


def _describe(alerting: Alerting, tenant: str, slo: Slo) -> SloDefinitionAnswer:
    is_from_file = any(slo is own for own in alerting.config(tenant).settings.slos)
    return SloDefinitionAnswer(
        name=slo.name,
        source=str(alerting.file) if is_from_file else SOURCE,
        service=slo.service or None,
        operation=slo.operation or None,
        environment=slo.environment or None,
        faster_than_ns=round(slo.faster_than * 1e9) if slo.faster_than else None,
        errors_query=slo.errors or None,
        total_query=slo.total or None,
        objective=slo.objective,
        window_ns=slo.window * MILLISECOND_NS,
        labels=slo.labels,
    )


async def _read_slo(alerting: Alerting, tenant: str, slo: Slo) -> SloAnswer:
    with collect_annotations() as annotations:
        budget = await read_budget(alerting.queries(tenant), slo, alerting.clock())
    return SloAnswer(
        **dict(_describe(alerting, tenant, slo)),
        total=budget.total,
        errors=budget.errors,
        remaining=budget.remaining,
        burn_rates=dict(budget.burn_rates),
        warnings=[warning.removeprefix("PromQL warning: ") for warning in annotations.warnings],
    )


async def _read_details(alerting: Alerting, tenant: str, slo: Slo) -> SloDetailsAnswer:
    answer = await _read_slo(alerting, tenant, slo)
    history = await read_history(alerting.queries(tenant), slo, alerting.clock())
    # Counted back from the present, because the first step may begin before the window.
    later_errors = history.errors.sum() - np.cumsum(history.errors)
    remaining = np.minimum(1, answer.remaining + later_errors / ((answer.total or 1) * slo.allowed_ratio))
    columns = history.steps.instants.tolist(), history.total.tolist(), history.errors.tolist(), remaining.tolist()
    points = [
        BudgetPoint(t=at, total=total, errors=errors, remaining=left)
        for at, total, errors, left in zip(*columns, strict=True)
    ]
    conditions = [
        BurnCondition(
            severity=slo.labels.get("severity", severity), burn_rate=rate, long_window=long, short_window=short
        )
        for severity, pairs in BURN_CONDITIONS.items()
        for rate, long, short in pairs
    ]
    step_ns = history.steps.step * MILLISECOND_NS
    return SloDetailsAnswer(
        **dict(answer), step_ns=step_ns, points=points if answer.total else [], conditions=conditions
    )
