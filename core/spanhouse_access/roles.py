"""Roles, the tenants for which they hold, and the actions that they allow."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum, StrEnum

from spanhouse_storage.tenant import TENANT_PATTERN

from spanhouse_access.errors import InvalidValue

EVERYBODY = "*"
"""The group that contains everybody who signs in through a provider or a proxy."""


class Role(StrEnum):
    VIEWER = "viewer"
    EDITOR = "editor"
    ADMIN = "admin"
    SENDER = "sender"


_READERS = (Role.VIEWER, Role.EDITOR, Role.ADMIN)
_EDITORS = (Role.EDITOR, Role.ADMIN)


class Action(Enum):
    """What a request does. text: completes "not allowed to". roles: those that allow it, the weakest first."""

    READ = "read data", _READERS
    ACKNOWLEDGE = "acknowledge an alert or incident", _EDITORS
    CHANGE_INCIDENTS = "analyze, split or merge incidents", _EDITORS
    CHANGE_SILENCES = "create, change or expire silences", _EDITORS
    CHANGE_RULES = "create, change, pause or delete rules and rule groups", _EDITORS
    CHANGE_SLOS = "create, change or delete service level objectives", _EDITORS
    SEND_TEST = "send a test message", _EDITORS
    CHANGE_DASHBOARDS = "create, change or delete dashboards and saved views", _EDITORS
    CHANGE_ERRORS = "resolve, mute or reopen errors", _EDITORS
    PIN_TRACES = "pin or unpin traces", _EDITORS
    PAUSE_CHECKS = "pause or resume checks", _EDITORS
    REMOVE_HOSTS = "remove hosts", _EDITORS
    POST_ALERTS = "post alerts", (Role.SENDER, *_EDITORS)
    SEND_TEST_TRACE = "send a test trace", (Role.SENDER, *_EDITORS)
    SEND = "send data", (Role.SENDER,)
    # Agents connect to the address of a check, from inside their networks.
    CHANGE_CHECKS = "create, change or delete checks", (Role.ADMIN,)
    # Agents get the secrets of their checks.
    ENROL_AGENTS = "create enrolment tokens", (Role.ADMIN,)
    # The server connects to the address of a receiver.
    CHANGE_RECEIVERS = "create, change or delete receivers", (Role.ADMIN,)
    READ_PRIVACY = "read or preview privacy rules", (Role.ADMIN,)
    CHANGE_PRIVACY = "change privacy rules", (Role.ADMIN,)
    CHANGE_LINKS = "change the URL templates of links", (Role.ADMIN,)
    # The embedded engine has no users, so only the check of the statement keeps it from the files of the machine.
    RUN_SQL = "run SQL", (Role.ADMIN,)
    HAND_OVER = "make another member the primary", (Role.ADMIN,)
    MANAGE_DATA = "back up, restore or delete data", (Role.ADMIN,)
    MANAGE_ACCESS = "manage users and tokens, or read the audit log", (Role.ADMIN,)

    def __init__(self, text: str, roles: tuple[Role, ...]) -> None:
        self.text = text
        self.roles = roles


@dataclass(frozen=True, slots=True)
class Grant:
    """A role for one tenant, or for all if `tenant` is None."""

    role: Role
    tenant: str | None = None

    @classmethod
    def parse(cls, text: str) -> Grant:
        """Parse ROLE or ROLE@TENANT. Raises InvalidValue."""
        name, separator, tenant = text.strip().partition("@")
        if name.lower() not in tuple(Role):
            raise InvalidValue(
                f"unknown role {name!r:.80}: use one of {', '.join(Role)}, or ROLE@TENANT as in editor@shop"
            )
        if separator and not re.fullmatch(TENANT_PATTERN, tenant):
            raise InvalidValue(
                f"invalid tenant in the role {text!r:.80}: use 1 to 64 letters, digits and . _ -, "
                "or name no tenant for all"
            )
        return cls(Role(name.lower()), tenant or None)

    def __str__(self) -> str:
        return f"{self.role}@{self.tenant}" if self.tenant else str(self.role)


@dataclass(frozen=True, slots=True)
class Grants:
    """The roles of a user or token."""

    items: frozenset[Grant] = frozenset()

    @classmethod
    def parse(cls, texts: Iterable[str]) -> Grants:
        """Parse each text as a Grant. Raises InvalidValue."""
        return cls(frozenset(map(Grant.parse, texts)))

    @property
    def texts(self) -> list[str]:
        return sorted(map(str, self.items))

    @property
    def tenants(self) -> set[str | None]:
        """The tenants of these roles. None stands for all."""
        return {grant.tenant for grant in self.items}

    def allow(self, action: Action, tenant: str | None) -> bool:
        """Return whether a role allows an action for a tenant, or for all tenants if it is None."""
        return any(grant.role in action.roles and grant.tenant in (None, tenant) for grant in self.items)

    def may_manage(self, other: Grants) -> bool:
        """Return whether these roles may grant, change and revoke other roles.

        A user without roles belongs to no tenant. Otherwise any admin could set its password before it gets roles.
        """
        return all(self.allow(Action.MANAGE_ACCESS, tenant) for tenant in other.tenants or {None})


def grants_of_groups(group_roles: Mapping[str, Grants], groups: Iterable[str]) -> Grants:
    """Return the roles of a member of some groups."""
    own = {EVERYBODY, *map(_comparable, groups)}
    return Grants(frozenset().union(*(roles.items for name, roles in group_roles.items() if _comparable(name) in own)))


def _comparable(group: str) -> str:
    """Letter case does not matter in e-mail addresses. Other groups that differ in it can have different members."""
    return group.lower() if "@" in group and group.isascii() else group
