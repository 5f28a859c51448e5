"""Endpoints that read and verify the audit log."""

import re
from dataclasses import asdict
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, Field
from spanhouse_access.users import normalize_name
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.access.administration import administration, format_time
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Instant, Parameters, RangeParameters


def _parse_hash(value: Any) -> str:
    text = str(value).strip().lower()
    if not re.fullmatch("[0-9a-f]{64}", text):
        raise ValueError("expected the 64 hexadecimal digits of a log message `audit log head`")
    return text


class AuditParameters(RangeParameters):
    from_: Instant = Field("now-1d", alias="from", validate_default=True, description="Start of the time range.")
    actor: str = Field("", max_length=1000, description="Name of a user or token.")
    limit: int = Field(100, ge=1, le=100_000, description="Greatest number of records.")


class AuditRecord(BaseModel):
    """What a client did or tried to do."""

    at: str = Field(description="When the record was written, in nanoseconds since 1970.")
    actor: str = Field(description="Name of the user or token; empty if the client was not identified.")
    method: str = Field(description="How the client was identified.")
    address: str
    action: str
    tenant: str = Field(description="Empty if the action concerns no single tenant.")
    target: str
    outcome: str = Field(description="allowed, refused (no permission), rejected (invalid or in conflict) or failed.")
    count: int = Field(description="How often it happened. Reads have one record for each user, tenant and hour.")
    chain: str = Field(description="Id of the process that has written the record.")
    number: int = Field(description="Position in the chain.")
    hash: str


class AuditRecords(BaseModel):
    """Records of the admin's tenants, the newest first."""

    records: list[AuditRecord]
    truncated: bool = Field(description="Whether the limit left out older records.")


class VerificationParameters(Parameters):
    head: list[Annotated[str, BeforeValidator(_parse_hash)]] = Field(
        [], description="Hash that a process has logged. With it, a cut end and a recomputed chain are found too."
    )


class AuditVerification(BaseModel):
    """How many records and chains were verified, and what is wrong with them."""

    records: int
    chains: int
    faults: list[str] = Field(description="Empty if the log is intact.")


async def list_records(context: RequestContext, parameters: AuditParameters) -> AuditRecords:
    time_range, limit = parameters.range.align(MILLISECOND_NS), parameters.limit
    start, end = time_range.start // MILLISECOND_NS, time_range.end // MILLISECOND_NS
    actor = normalize_name(parameters.actor)
    records = await administration(context).audit_records(start, end, actor=actor, limit=limit + 1)
    answers = [AuditRecord(**{**asdict(record), "at": format_time(record.at)}) for record in records[:limit]]
    return AuditRecords(records=answers, truncated=len(records) > limit)


async def verify_log(context: RequestContext, parameters: VerificationParameters) -> AuditVerification:
    return AuditVerification(**asdict(await administration(context).verify_audit_log(parameters.head)))
