"""The settings profile of the user on a ClickHouse server, which must not change any result.

Suppose that the profile has `join_use_nulls = 1`, `final = 1`, and a constraint of at most 60 for `max_execution_time`.
Then each request overrides the first two with 0, and a rollup that would ask for 300 seconds asks for 60. If a
constraint fixes `join_use_nulls`, the start fails. If one fixes `final`, which changes little, there is a warning.
"""

import logging
import math
from collections.abc import Iterable
from dataclasses import dataclass

from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import ClickHouseError

from spanhouse_storage.config import ServerConfig
from spanhouse_storage.engine.client_settings import (
    GROUP_LIMIT,
    HINTS,
    LIMITS,
    OVERFLOW_MODES,
    PREFERRED_SETTINGS,
    REQUIRED_SETTINGS,
    RESET_SETTINGS,
    SPILL_THRESHOLDS,
    UNLOGGED,
    UTC,
)
from spanhouse_storage.engine.interface import Settings
from spanhouse_storage.errors import StoreError, is_unsupported
from spanhouse_storage.sql import identifier, literal

logger = logging.getLogger(__name__)

WHOLE_RESULTS: Settings = {"limit": 0, "offset": 0, "max_result_rows": 0, "max_result_bytes": 0}
"""Settings with which the driver can connect to a server whose profile is not known yet."""

# As one row, which the profile's limits do not shorten.
_READ = """
SELECT groupArray((name, value, `default`, min, max, readonly)) FROM system.settings
SETTINGS offset = 0
"""


@dataclass(frozen=True, slots=True)
class _Setting:
    """A row of `system.settings`. minimum, maximum: of a constraint. is_fixed: whether the user may not change it."""

    value: str
    default: str
    minimum: str | None
    maximum: str | None
    is_fixed: bool

    @property
    def is_constrained(self) -> bool:
        return self.is_fixed or self.minimum is not None or self.maximum is not None


class UserProfile:
    """The values and constraints of a user's settings, as they were when it was created. Raises ClickHouseError."""

    def __init__(self, client: Client, config: ServerConfig) -> None:
        self._owner = f"the profile of the ClickHouse user {config.user!r} at {config.url}"
        self._settings = {name: _Setting(*columns) for name, *columns in client.query(_READ).result_rows[0][0]}
        adjustable = self._select({*LIMITS, *HINTS, "readonly"})  # a user who only reads cannot change that mode
        self._constraints = {name: setting for name, setting in adjustable.items() if setting.is_constrained}
        self._restricts_groups = any(setting.is_constrained for setting in self._select(GROUP_LIMIT).values())
        self._reported_limits: set[str] = set()

    def choose_overrides(self, client: Client, workarounds: Settings) -> Settings:
        """Return the settings for all requests. Raises StoreError if a required one is forbidden."""
        modes = dict.fromkeys(OVERFLOW_MODES, "throw")
        required = self._known({**REQUIRED_SETTINGS, **workarounds})
        required |= {mode: value for mode, value in modes.items() if self._has_limit(mode)}
        self.require(client, required)

        to_reset = self._select(RESET_SETTINGS)
        resets = {name: setting.default for name, setting in to_reset.items() if setting.value != setting.default}
        optional = self.fit(self._known({**resets, **modes, **PREFERRED_SETTINGS, **UTC, **UNLOGGED}))
        forbidden = _find_forbidden(client, optional)
        if harmful := {name: value for name, value in forbidden.items() if name not in {*UTC, *UNLOGGED}}:
            logger.warning("%s forbids %s; continuing, but results may differ", self._owner, _describe(harmful))
        return {name: value for name, value in optional.items() if name not in forbidden} | required

    def require(self, client: Client, settings: Settings) -> None:
        """Raise StoreError unless the server allows all settings, apart from limits and hints."""
        if forbidden := _find_forbidden(client, self.fit(settings)):
            is_frozen = self._settings["readonly"].value == "1"
            remedy = "set `readonly` to 2 or 0" if is_frozen else "remove the constraint"
            raise StoreError(
                f"{self._owner} forbids {_describe(forbidden)}, which Spanhouse needs; {remedy}, or use another "
                "`store_user`"
            )

    def fit(self, settings: Settings) -> Settings:
        """Return the settings with each limit and hint at the nearest allowed value."""
        if self._restricts_groups and settings.keys() >= GROUP_LIMIT:
            settings = {name: value for name, value in settings.items() if name not in GROUP_LIMIT}
        if self._constraints.keys().isdisjoint(settings):
            return settings
        allowed = dict(settings)
        if "max_memory_usage" in settings and (memory := int(self._nearest("max_memory_usage", settings))):
            allowed |= {name: min(int(settings[name]), memory // 2) for name in SPILL_THRESHOLDS if name in settings}
        for name in self._constraints.keys() & settings.keys():
            allowed[name] = self._nearest(name, allowed)
            if name in LIMITS and allowed[name] != settings[name]:
                self._report_limit(name, allowed[name])
        # The value of a fixed setting may not be valid input, such as `auto(8)`.
        return {name: value for name, value in allowed.items() if not self._is_fixed(name)}

    def _nearest(self, name: str, settings: Settings) -> str | int | float:
        value, setting = settings[name], self._constraints.get(name)
        if setting is None or setting.value == str(value):
            return value
        if setting.is_fixed:
            return setting.value
        if isinstance(value, str):
            return value
        # ClickHouse takes 0 as less than any maximum, although it removes the limit.
        amount = math.inf if name in LIMITS and not value else value
        if setting.maximum is not None and 0 < float(setting.maximum) < amount:
            return setting.maximum
        if setting.minimum is not None and value < float(setting.minimum):
            return setting.minimum if amount != math.inf else setting.value
        return value

    def _is_fixed(self, name: str) -> bool:
        return name in self._constraints and self._constraints[name].is_fixed

    def _has_limit(self, mode: str) -> bool:
        """Return whether the profile has a limit to which an overflow mode applies."""
        return any(self._settings[limit].value != "0" for limit in OVERFLOW_MODES[mode])

    def _select(self, names: Iterable[str]) -> dict[str, _Setting]:
        return {name: self._settings[name] for name in names if name in self._settings}

    def _known(self, settings: Settings) -> dict[str, str | int | float]:
        """Return the settings that the server's version has."""
        return {name: value for name, value in settings.items() if name in self._settings}

    def _report_limit(self, name: str, value: str | int | float) -> None:
        if name not in self._reported_limits:
            self._reported_limits.add(name)
            logger.info("%s restricts %s; statements that need another value get %s", self._owner, name, value)


def _find_forbidden(client: Client, settings: Settings) -> Settings:
    """Ask the server, because constraints are not its only reason: it can also forbid all beta settings."""
    if not settings or _is_allowed(client, settings):
        return {}
    return {name: value for name, value in settings.items() if not _is_allowed(client, {name: value})}


def _is_allowed(client: Client, settings: Settings) -> bool:
    # On 26.3, `limit` and `offset` accept no number in quotes.
    values = {name: literal(value) if isinstance(value, str) else value for name, value in settings.items()}
    assignments = ", ".join(f"{identifier(name)} = {value}" for name, value in values.items())
    try:
        client.raw_query(f"SELECT 1 SETTINGS {assignments}", fmt="Null")
    except ClickHouseError as error:
        if not is_unsupported(error):
            raise
        return False
    return True


def _describe(settings: Settings) -> str:
    return ", ".join(f"{name} = {value!r}" for name, value in settings.items())
