"""The endpoint behind `spanhouse verify`."""

from contextlib import closing
from functools import partial
from typing import Literal

from pydantic import Field
from spanhouse_access.recovery import CONSEQUENCES, withdraw_access
from spanhouse_access.roles import Action
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.store_access.damage import DamagedPart, describe_part
from spanhouse_storage import Store
from spanhouse_storage.damage.checks import LIMITS, check_parts, read_parts
from spanhouse_storage.damage.indexes import find_format_problems
from spanhouse_storage.damage.repair import discard, set_aside
from spanhouse_storage.damage.server_parts import read_server_damage
from starlette.responses import Response

from spanhouse_server.maintenance.maintenance import PROGRESS_MEDIA_TYPES, Maintenance, Report


class VerificationRequest(Parameters):
    """What to do. `repair` and `discard` act on the damage that is known, so send `check` first."""

    action: Literal["check", "repair", "discard"] = "check"


class VerificationParameters(Parameters):
    body: VerificationRequest


class Verification(Answer):
    """The damage after the action."""

    checked_parts: int | None = Field(description="Null for other actions than `check`, and on a cluster.")
    damaged_parts: list[DamagedPart]
    format_problems: list[str] = Field(
        description="Intact data that depends on another version of ClickHouse, with the remedy. Only for `check`."
    )
    consequences: list[str] = Field(description="What a repair would do to users and tokens.")


async def verify_store(
    maintenance: Maintenance, context: RequestContext, parameters: VerificationParameters
) -> Response:
    work = partial(verify, parameters.body, maintenance.store)
    return await maintenance.run_for_owner(context, "verify", parameters.body.action, work)


async def verify(request: VerificationRequest, store: Store, report: Report) -> Verification:
    """Check or repair a store of any schema. Raises StoreError."""
    register, checked_parts, format_problems = store.damage, None, []
    with closing(store.open_pool(1, LIMITS)) as pool:
        if not store.is_embedded:
            await read_server_damage(store, pool)
        if request.action != "check":
            await set_aside(store, pool)
            access = [damage for damage in register.entries if damage.endangers_access]
            await withdraw_access(pool, {damage.part.table for damage in access})
            await discard(store, pool, register.entries if request.action == "discard" else access)
        else:
            if not store.layout.is_cluster:
                parts = await read_parts(pool)
                await check_parts(store, pool, parts, report)
                checked_parts = len(parts)
            format_problems = await find_format_problems(pool)
    tables = sorted({damage.part.table for damage in register.entries if damage.endangers_access})
    return Verification(
        checked_parts=checked_parts,
        damaged_parts=list(map(describe_part, register.entries)),
        format_problems=format_problems,
        consequences=[CONSEQUENCES[table] for table in tables],
    )


ENDPOINTS = [
    Endpoint(
        "POST /verification",
        verify_store,
        "Check the files of the store, set damaged parts aside, or discard them (only with `owner.token`)",
        Action.MANAGE_DATA,
        response_model=Verification,
        media_types=PROGRESS_MEDIA_TYPES,
        error_statuses=(409,),
        is_query=False,
    )
]
