"""Endpoints that list, store, export and import dashboards."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal

import orjson
from anyio import to_thread
from pydantic import BaseModel, Field, RootModel, ValidationError
from spanhouse_access.roles import Action
from starlette.responses import Response

from spanhouse_query.dashboards.grafana.convert import convert, is_grafana
from spanhouse_query.dashboards.model import Dashboard, Model
from spanhouse_query.dashboards.syntax import find_syntax_errors
from spanhouse_query.documents import Document, DocumentId, Documents
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.middleware import MAX_BODY, SPLIT_DASHBOARD
from spanhouse_query.http_api.parameters import LinkParameters, NoParameters, Parameters
from spanhouse_query.http_api.problems import body_too_large, conflict, invalid_parameter, validation_problem

_SUMMARY = """id, toString(updated) AS updated, JSONExtractString(content, 'name') AS name,
    JSONExtractString(content, 'description') AS description, JSONLength(content, 'panels') AS panels"""


@dataclass(frozen=True, slots=True)
class Dashboards:
    """The dashboards that the endpoints serve.

    stored: the dashboards of users.
    shipped: function that returns the read-only ones by id.
    """

    stored: Documents
    shipped: Callable[[], Mapping[str, Dashboard]]

    def check_editable(self, dashboard_id: str) -> None:
        if dashboard_id in self.shipped():
            raise conflict(f"the dashboard {dashboard_id!r} is part of Spanhouse and read-only; change a copy of it")


class IdParameters(Parameters):
    id: DocumentId


class CreateParameters(Parameters):
    body: Dashboard


class ExportParameters(IdParameters, LinkParameters):
    pass


class ReplaceParameters(IdParameters, CreateParameters):
    revision: int = Field(0, ge=0, description="The revision that was edited. 0 creates a dashboard with this id.")
    overwrite: Literal["true", "false"] = Field(
        "false", description="true: create the dashboard, or replace it whatever its revision is."
    )


class DashboardFile(RootModel[dict[str, Any]]):
    """A dashboard that was exported from Spanhouse or Grafana."""


class ImportParameters(Parameters):
    body: DashboardFile


class Deleted(BaseModel):
    """The id of what was deleted."""

    id: str


class DashboardEntry(Model):
    id: str
    shipped: bool = Field(default=False, description="Whether it is part of Spanhouse, and read-only.")
    updated: str | None = Field(default=None, description="Nanoseconds since 1970; null if it is shipped.")


class DashboardSummary(DashboardEntry):
    """A dashboard with the number of its panels."""

    name: str
    description: str
    panels: int


class DashboardList(Model):
    """All dashboards that a tenant can open."""

    dashboards: list[DashboardSummary] = Field(description="Those of the tenant by name, then the shipped ones.")
    can_write: bool = Field(description="Whether this client may change dashboards and saved views.")


class DashboardAnswer(DashboardEntry):
    """A dashboard with the revision that is needed to replace it."""

    revision: int = Field(description="Increases with each change.")
    can_write: bool = Field(default=True, description="Whether this client may change dashboards.")
    dashboard: Dashboard


class ImportAnswer(DashboardAnswer):
    """The dashboard that was created from a file."""

    notes: list[str] = Field(description="What was left out or changed.")


class ImportPreview(Model):
    """What an import of a file would change."""

    notes: list[str] = Field(description="What would be left out or changed.")
    errors: list[str] = Field(
        description="Syntax errors in queries, which do not prevent an import. Those of Grafana's files are in `notes`."
    )
    dashboard: Dashboard = Field(description="What would be stored.")


async def list_dashboards(dashboards: Dashboards, context: RequestContext, parameters: NoParameters) -> DashboardList:
    stored = [DashboardSummary(**row) for row in await dashboards.stored.select(context.reader.tenant, _SUMMARY)]
    stored.sort(key=lambda summary: (summary.name.casefold(), summary.id))
    shipped = [
        DashboardSummary(id=key, shipped=True, name=each.name, description=each.description, panels=len(each.panels))
        for key, each in dashboards.shipped().items()
    ]
    return DashboardList(dashboards=stored + shipped, can_write=context.may(Action.CHANGE_DASHBOARDS))


async def get_dashboard(dashboards: Dashboards, context: RequestContext, parameters: IdParameters) -> DashboardAnswer:
    if shipped := dashboards.shipped().get(parameters.id):
        answer = DashboardAnswer(id=parameters.id, shipped=True, revision=0, dashboard=shipped)
    else:
        answer = _answer(await dashboards.stored.get(context.reader.tenant, parameters.id))
    answer.can_write = context.may(Action.CHANGE_DASHBOARDS)
    return answer


async def create_dashboard(
    dashboards: Dashboards, context: RequestContext, parameters: CreateParameters
) -> DashboardAnswer:
    context.name_target(parameters.body.name)
    return _answer(await dashboards.stored.create(context.reader.tenant, _serialize(parameters.body)))


async def replace_dashboard(
    dashboards: Dashboards, context: RequestContext, parameters: ReplaceParameters
) -> DashboardAnswer:
    context.name_target(parameters.body.name)
    dashboards.check_editable(parameters.id)
    tenant, revision, content = context.reader.tenant, parameters.revision, _serialize(parameters.body)
    if revision and parameters.overwrite == "true":
        raise invalid_parameter("overwrite", "overwrite=true replaces any revision, so leave out one of the two")
    latest = await dashboards.stored.latest(tenant, parameters.id)
    if _parse(latest) == parameters.body:
        return _answer(latest)
    if parameters.overwrite == "true" and latest.content:
        revision = latest.revision
    return _answer(await dashboards.stored.replace(tenant, parameters.id, revision, content))


async def delete_dashboard(dashboards: Dashboards, context: RequestContext, parameters: IdParameters) -> Deleted:
    dashboards.check_editable(parameters.id)
    document = await dashboards.stored.delete(context.reader.tenant, parameters.id)
    context.name_target(orjson.loads(document.content)["name"])
    return Deleted(id=parameters.id)


async def export_dashboard(dashboards: Dashboards, context: RequestContext, parameters: ExportParameters) -> Response:
    dashboard = (await get_dashboard(dashboards, context, parameters)).dashboard
    headers = {"Content-Disposition": "attachment"}
    return Response(f"{dashboard.model_dump_json(indent=2)}\n", headers=headers, media_type="application/json")


async def import_dashboard(
    dashboards: Dashboards, context: RequestContext, parameters: ImportParameters
) -> ImportAnswer:
    dashboard, notes = await to_thread.run_sync(_read_file, parameters.body.root)
    context.name_target(dashboard.name)
    document = await dashboards.stored.create(context.reader.tenant, _serialize(dashboard))
    return ImportAnswer(**dict(_answer(document)), notes=notes)


async def preview_import(
    dashboards: Dashboards, context: RequestContext, parameters: ImportParameters
) -> ImportPreview:
    dashboard, notes = await to_thread.run_sync(_read_file, parameters.body.root)
    _serialize(dashboard)  # fails where the import would
    errors = [] if is_grafana(parameters.body.root) else await to_thread.run_sync(find_syntax_errors, dashboard)
    return ImportPreview(notes=notes, errors=errors, dashboard=dashboard)


def _read_file(file: dict[str, Any]) -> tuple[Dashboard, list[str]]:
    """Return the dashboard in a file, and notes on what was left out."""
    if is_grafana(file):
        conversion = convert(file)
        return conversion.dashboard, conversion.notes
    try:
        return CreateParameters.model_validate({"body": file}).body, []
    except ValidationError as error:
        raise validation_problem(error) from None


def _serialize(dashboard: Dashboard) -> str:
    """Return the JSON to store. Raises Problem (413) if it could not be sent again after an edit."""
    content = dashboard.model_dump_json()
    if (size := len(content.encode())) > MAX_BODY:
        detail = f"with all defaults and constants, the dashboard has {size:,} bytes, and can have {MAX_BODY:,}"
        raise body_too_large(f"{detail}; {SPLIT_DASHBOARD}")
    return content


def _parse(document: Document) -> Dashboard | None:
    """Return the dashboard with today's defaults, or None if it is deleted or has a newer format."""
    try:
        return Dashboard.model_validate_json(document.content)
    except ValidationError:
        return None


def _answer(document: Document) -> DashboardAnswer:
    if (dashboard := _parse(document)) is None:
        raise conflict("a newer version of Spanhouse has saved this dashboard; upgrade this query service")
    return DashboardAnswer(
        id=document.id, revision=document.revision, updated=str(document.updated), dashboard=dashboard
    )


_endpoint = partial(Endpoint, is_query=False, signals=())
_change = partial(_endpoint, permission=Action.CHANGE_DASHBOARDS)
ENDPOINTS = [
    _endpoint("GET /dashboards", list_dashboards, "Dashboards, without their panels", Action.READ),
    _change("POST /dashboards", create_dashboard, "Create a dashboard"),
    _change("POST /dashboards/import", import_dashboard, "Create a dashboard from a file"),
    _endpoint("POST /dashboards/import/preview", preview_import, "What an import would change", Action.READ),
    _endpoint("GET /dashboards/{id}", get_dashboard, "A dashboard with its revision", Action.READ),
    _change("PUT /dashboards/{id}", replace_dashboard, "Replace a dashboard, unless it has changed"),
    _change("DELETE /dashboards/{id}", delete_dashboard, "Delete a dashboard"),
    _endpoint(
        "GET /dashboards/{id}/export", export_dashboard, "A dashboard as a file", Action.READ, response_model=Dashboard
    ),
]
