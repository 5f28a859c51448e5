"""A check with all its defaults, as the other parts of the server and the agents use it."""

from dataclasses import dataclass, field
from typing import Any, Literal

import orjson
import xxhash
from spanhouse_alerting.records.alert import Labels

from spanhouse_monitors.checks.agent_keys import keys_for_agent
from spanhouse_monitors.checks.definition import CheckType, Defaults, Definition
from spanhouse_monitors.checks.masking import has_secrets, mask_url
from spanhouse_monitors.checks.revision import Revision
from spanhouse_monitors.checks.schedule import Schedule
from spanhouse_monitors.checks.values import DownWhen

type Source = Literal["file", "api"]

SECRETS = "secrets"
"""The capability of an agent that may get secrets. Its claim only counts for the plan: its token decides the answer."""

_NO_DEFAULTS = Defaults()


def offset_of(name: str, interval: int) -> int:
    """Return an offset that is equal in all processes, and spreads the runs of different checks over the interval."""
    return xxhash.xxh3_64_intdigest(name.encode()) % interval


def _fingerprint(*values: object) -> int:
    return xxhash.xxh32_intdigest(orjson.dumps(values, option=orjson.OPT_SORT_KEYS))


@dataclass(frozen=True, slots=True, kw_only=True)
class Check:
    """A valid check. Durations are milliseconds.

    target: without secrets, so it can be shown. offset: a run is due when the unix time modulo `interval` equals it.
    locations: empty for all. down_when: `majority` is the default rule. certificate: the time before the expiry at
    which to warn; 0 for never. labels: for its alerts. definition: as it was written. effective: with the defaults.
    needs: the capabilities with which an agent gets the check. schedule: only of a heartbeat, which no agent runs.
    history_from: earlier results are those of a deleted check with this name.
    """

    name: str
    type: CheckType
    target: str
    interval: int
    timeout: int
    offset: int
    locations: tuple[str, ...]
    service: str
    reference: bool
    paused: bool
    down_when: DownWhen
    certificate: int
    labels: Labels
    source: Source
    revision: Revision
    needs: frozenset[str]
    definition: Definition = field(repr=False)
    effective: Definition = field(repr=False)
    schedule: Schedule | None = None
    history_from: int = 0

    @classmethod
    def define(
        cls, name: str, definition: Definition, source: Source = "file", defaults: Defaults = _NO_DEFAULTS
    ) -> Check:
        effective = definition.inherit(defaults)
        schedule = None
        if effective.heartbeat:
            schedule = Schedule.define(
                effective.heartbeat, effective.time_zone, effective.grace, effective.alert_after_failures
            )
        return cls(
            name=name,
            type=effective.type,
            target=mask_url(effective.target),
            interval=schedule.period if schedule else effective.interval,
            timeout=effective.timeout,
            offset=offset_of(name, effective.interval),
            locations=tuple(dict.fromkeys(effective.locations)),
            service=effective.service,
            reference=effective.reference,
            paused=effective.paused,
            down_when=effective.down_when,
            certificate=effective.expect.certificate,
            labels=effective.labels,
            source=source,
            revision=Revision(_fingerprint(effective.type, effective.target, keys_for_agent(effective))),
            needs=frozenset([effective.type, SECRETS] if has_secrets(effective) else [effective.type]),
            definition=definition,
            effective=effective,
            schedule=schedule,
        )

    def for_agent(self) -> dict[str, Any]:
        """Return the JSON object that tells an agent how to run the check. It contains the secrets."""
        return {
            "name": self.name,
            "type": self.type,
            "target": self.effective.target,
            "interval_ms": self.interval,
            "timeout_ms": self.timeout,
            "offset_ms": self.offset,
            "service": self.service,
            "reference": self.reference,
            "peer": "",
            **keys_for_agent(self.effective),
        }
