"""The items of the compliance list, and what a tenant requires."""

from typing import Literal, NamedTuple

from pydantic import BaseModel, Field
from spanhouse_query.http_api.answers import Answer

type ItemId = Literal["login", "tls", "retention", "privacy_rules", "token_expiry", "audit_log", "personal_data"]
type State = Literal["passed", "failed", "unknown"]

TITLES: dict[ItemId, str] = {
    "login": "Login",
    "tls": "TLS",
    "retention": "Retention",
    "privacy_rules": "Privacy rules",
    "token_expiry": "Expiry of tokens",
    "audit_log": "Chain of the audit log",
    "personal_data": "Personal data",
}


class Result(NamedTuple):
    """The state of an item. Viewers see the summary in alerts, so only the details contain names."""

    state: State
    summary: str
    details: tuple[str, ...] = ()


class CompliancePolicy(BaseModel, extra="forbid"):
    """What a tenant requires."""

    required: list[ItemId] = Field(default=[], max_length=100, description="The items whose failure raises an alert.")
    max_retention_days: int = Field(
        default=30, ge=1, le=36_500, description="For how long spans and log records may stay."
    )


class ComplianceItem(Answer):
    """A question of an auditor, with its answer."""

    id: ItemId = Field(description="The name for `required`.")
    title: str = Field(description="The name for people.")
    state: State = Field(description="`unknown` if Spanhouse has no evidence.")
    summary: str = Field(description="The reason for the state.")
    details: list[str] = Field(description="Names of tokens, or of attributes with their services. Never values.")


class ComplianceList(Answer):
    """The state of all items."""

    items: list[ComplianceItem] = Field(description="All items, whether they are required or not.")
    is_compliant: bool = Field(description="Whether each required item has passed.")
    policy: CompliancePolicy = Field(description="What the tenant requires.")
    revision: int = Field(description="The revision of the policy; 0 if none was saved.")
    warnings: list[str] = Field(description="Why a violation would raise no alert.")
