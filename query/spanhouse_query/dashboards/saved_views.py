"""Endpoints for saved views: named links to pages of the web UI."""

import re
from functools import partial

import orjson
from pydantic import Field, field_validator
from spanhouse_access.roles import Action

from spanhouse_query.dashboards.http_api import Deleted, IdParameters
from spanhouse_query.dashboards.model import Model, Name, Text
from spanhouse_query.documents import Documents
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters

# Browsers read `//host` and `/\host` as another site, also with a tab or line break in between.
_LOCAL_URL = re.compile(r"/(?![/\\])[^\x00-\x1f]*")
_COLUMNS = "id, JSONExtractString(content, 'name') AS name, JSONExtractString(content, 'url') AS url"


class View(Model):
    """A name for the state of a page."""

    name: Name
    url: Text = Field(description="Path and query of a page.", examples=["/traces?q=status%3Derror&range=6h"])

    @field_validator("url")
    @classmethod
    def _check_local(cls, url: str) -> str:
        if not _LOCAL_URL.fullmatch(url):
            raise ValueError("expected the path of a page of Spanhouse, such as /traces?range=6h")
        return url


class SavedView(View):
    """A view with its id."""

    id: str


class SavedViews(Model):
    """The views of a tenant."""

    views: list[SavedView] = Field(description="Sorted by name.")


class SaveViewParameters(Parameters):
    body: View


async def list_views(views: Documents, context: RequestContext, parameters: NoParameters) -> SavedViews:
    saved = [SavedView(**row) for row in await views.select(context.reader.tenant, _COLUMNS)]
    return SavedViews(views=sorted(saved, key=lambda view: (view.name.casefold(), view.id)))


async def save_view(views: Documents, context: RequestContext, parameters: SaveViewParameters) -> SavedView:
    context.name_target(parameters.body.name)
    document = await views.create(context.reader.tenant, parameters.body.model_dump_json())
    return SavedView(id=document.id, **dict(parameters.body))


async def delete_view(views: Documents, context: RequestContext, parameters: IdParameters) -> Deleted:
    document = await views.delete(context.reader.tenant, parameters.id)
    context.name_target(orjson.loads(document.content)["name"])
    return Deleted(id=parameters.id)


_endpoint = partial(Endpoint, is_query=False)
ENDPOINTS = [
    _endpoint("GET /views", list_views, "Saved views", Action.READ),
    _endpoint("POST /views", save_view, "Save a view", Action.CHANGE_DASHBOARDS),
    _endpoint("DELETE /views/{id}", delete_view, "Delete a saved view", Action.CHANGE_DASHBOARDS),
]
