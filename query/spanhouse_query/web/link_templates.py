"""Endpoints for URL templates, with which the web UI links attributes and stack frames to other tools."""

import re
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field, field_validator, model_validator
from spanhouse_access.roles import Action

from spanhouse_query.documents import Documents
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters

KIND = "link list"
_DOCUMENT_ID = "templates"
_SCHEMES = ("https", "http", "vscode", "cursor", "idea", "jetbrains")
_PLACEHOLDER = re.compile(r"\{([\w./-]+)\}", re.ASCII)
_FIXED_HOST = re.compile(r"[\w.:\[\]-]+(?:[/?#]|$)")


class LinkTemplate(BaseModel):
    """How to build the link of an attribute or a stack frame."""

    model_config = ConfigDict(extra="forbid", defer_build=True, str_strip_whitespace=True, str_max_length=2_000)

    name: str = Field(min_length=1, max_length=100)
    type: Literal["attribute", "frame"]
    url: str = Field(examples=["https://github.com/acme/shop/blob/{revision}/{file}#L{line}"])
    service: str = Field("", description="Only for this service.")
    attribute: str = Field("", description="For attributes: the key.")
    source_root: str = Field("", description="For frames: the directory that is removed from paths.")
    file_prefix: str = Field("", description="For frames: only files that then begin with this text.")

    @field_validator("url")
    @classmethod
    def _check_url(cls, url: str) -> str:
        scheme, _, address = url.partition("://")
        if scheme.lower() not in _SCHEMES:
            raise ValueError(f"the URL must begin with one of {', '.join(f'{name}://' for name in _SCHEMES)}")
        # Values come from senders, who must not choose the site that a link opens.
        if not _FIXED_HOST.match(address):
            raise ValueError("the URL needs a host without placeholders or credentials")
        if "${" in url or re.search("[{}]", _PLACEHOLDER.sub("", url)):
            raise ValueError("write placeholders like {service.name}, and other braces as %7B and %7D")
        return url

    @model_validator(mode="after")
    def _check_type(self) -> LinkTemplate:
        if self.type == "frame":
            if self.attribute:
                raise ValueError("a link for frames has no attribute")
            if "{file}" not in self.url:
                raise ValueError("the URL of a link for frames needs {file}")
        elif not self.attribute:
            raise ValueError("a link for an attribute needs its key")
        elif self.source_root or self.file_prefix:
            raise ValueError("only links for frames have source_root and file_prefix")
        return self


class LinkTemplates(BaseModel):
    """All templates of a tenant."""

    model_config = ConfigDict(extra="forbid", defer_build=True)

    templates: list[LinkTemplate] = Field(max_length=500)
    revision: int = Field(0, ge=0, description="To change the list, send the revision that you have read.")


class SaveParameters(Parameters):
    body: LinkTemplates


async def get_link_templates(documents: Documents, context: RequestContext, parameters: NoParameters) -> LinkTemplates:
    document = await documents.latest(context.reader.tenant, _DOCUMENT_ID)
    if not document.content:
        return LinkTemplates(templates=[], revision=0)
    return LinkTemplates.model_validate_json(document.content).model_copy(update={"revision": document.revision})


async def save_link_templates(
    documents: Documents, context: RequestContext, parameters: SaveParameters
) -> LinkTemplates:
    content = parameters.body.model_dump_json(exclude={"revision"})
    document = await documents.replace(context.reader.tenant, _DOCUMENT_ID, parameters.body.revision, content)
    return LinkTemplates(templates=parameters.body.templates, revision=document.revision)


ENDPOINTS = [
    Endpoint("GET /link-templates", get_link_templates, "URL templates", Action.READ, is_query=False, signals=()),
    Endpoint(
        "PUT /link-templates",
        save_link_templates,
        "Replace the URL templates",
        Action.CHANGE_LINKS,
        error_statuses=(403, 409, 413, 415),
        is_query=False,
    ),
]
