"""Endpoint that tells a client who it is, what it may do, and how it can sign in."""

import shlex
from typing import Literal

from pydantic import BaseModel, Field
from spanhouse_access.identity import Method
from spanhouse_access.roles import Action
from spanhouse_storage import StoreError

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters

_TENANTS = """
SELECT DISTINCT tenant FROM (SELECT DISTINCT tenant FROM resources UNION ALL SELECT DISTINCT tenant FROM log_resources)
ORDER BY tenant LIMIT 10000
"""


class ProviderAnswer(BaseModel):
    """The OpenID Connect provider at which users can sign in."""

    name: str


class Me(BaseModel):
    """The client of a request."""

    access: Literal["open", "required"] = Field(description="Whether reading needs credentials.")
    method: Method = Field(description="How the client was identified. It was not if this is local or anonymous.")
    name: str
    roles: list[str]
    groups: list[str] = Field(description="The groups that a provider or proxy has named.")
    tenant: str = Field(description="The tenant of this request, also if no role allows it.")
    tenants: list[str] = Field(description="Those that the roles allow to read. For roles of all: those with data.")
    actions: list[str] = Field(description="What the client may do in the tenant of this request.")
    has_users: bool = Field(description="False if no user has been created yet.")
    store_flag: str = Field(
        description="What `spanhouse users` needs to find the store. Clients on other machines get no path."
    )
    is_encrypted: bool = Field(description="Whether the client uses https, or is on the machine of Spanhouse.")
    should_encrypt_secrets: bool = Field(description="Whether the client may store secrets, which stay plain text.")
    provider: ProviderAnswer | None


async def show_me(context: RequestContext, parameters: NoParameters) -> Me:
    identity, config = context.identity, context.access.config
    may_store_secrets = context.may(Action.CHANGE_RECEIVERS) or context.may(Action.CHANGE_CHECKS)
    return Me(
        access="required" if config.is_required else "open",
        method=identity.method,
        name=identity.name,
        roles=identity.grants.texts,
        groups=list(identity.groups),
        tenant=context.reader.tenant,
        tenants=await _readable_tenants(context),
        actions=[action.name.lower() for action in Action if context.may(action)],
        has_users=identity.method == "password" or await _has_users(context),
        store_flag=_store_flag(context),
        is_encrypted=context.origin.is_encrypted,
        should_encrypt_secrets=may_store_secrets and context.reader.store.secret_keys.current is None,
        provider=ProviderAnswer(name=config.provider.name) if config.provider else None,
    )


def _store_flag(context: RequestContext) -> str:
    if not (flag := context.access.config.store_flag):
        return ""
    is_hidden = flag[0] == "--data-dir" and context.origin.why_not_local is not None
    return "--data-dir DIRECTORY" if is_hidden else shlex.join(flag)


async def _readable_tenants(context: RequestContext) -> list[str]:
    grants = context.identity.grants
    tenants = {tenant for tenant in grants.tenants if tenant and grants.allow(Action.READ, tenant)}
    if grants.allow(Action.READ, None):
        tenants.update(row["tenant"] for row in (await context.access.directory.pool.rows(_TENANTS)).rows)
    return sorted(tenants)


async def _has_users(context: RequestContext) -> bool:
    try:
        return bool(await context.access.directory.users.all())
    except StoreError:  # the page needs the other fields, also to report that the store is unavailable
        return True
