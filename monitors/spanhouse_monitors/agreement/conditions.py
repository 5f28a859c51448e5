"""The conditions of checks that become alerts."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from itertools import islice
from urllib.parse import urlencode

from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS

from spanhouse_monitors.agreement.details import read_details
from spanhouse_monitors.agreement.state import CheckState, Details, Run
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.condition import Condition
from spanhouse_monitors.heartbeats.reports import EXIT_CODE, LOCATION
from spanhouse_monitors.heartbeats.rules import FAILED, Alert

DOWN_ALERT = "CheckDown"
PARTIAL_ALERT = "CheckPartial"
UNKNOWN_ALERT = "CheckUnknown"

# The pause before a retry, the delivery of a result, and its insertion.
_RESULT_DELAY = 10_000
_MAX_NAMED_LOCATIONS = 10
# These last until somebody changes the check or the agent.
_PERMANENT_ERRORS = frozenset({"unsupported", "file", "not_allowed", "invalid", "permission"})
# Shorter than the validity of an alert, so that a new leader renews it in time.
_MAX_UNKNOWN_TIME = 5 * MINUTE_MS


class Failures:
    """Turns the states of failing checks into conditions, which change only if the failing locations do."""

    def __init__(self) -> None:
        self._reported: dict[str, tuple[object, Condition]] = {}

    async def conditions(
        self, reader: Reader, checks: Mapping[str, Check], states: Mapping[str, CheckState], now: int
    ) -> list[Condition]:
        """Return the conditions for the states of all checks that are down, partial or outdated."""
        reported, changed = {}, {}
        for name, state in states.items():
            runs = [vote.run for vote in state.locations.values() if vote.run and vote.state == "down"]
            cause = (checks[name], state.state, state.since, [run.location for run in runs], len(state.locations))
            previous = self._reported.get(name)
            is_undecided = state.is_outdated or _is_settling(checks[name], state, now)
            if is_undecided or (previous and previous[0] == cause):
                if previous:
                    reported[name] = previous
            else:
                changed[name] = cause, runs
        details = await read_details(reader, [run for _, runs in changed.values() for run in runs])
        for name, (cause, runs) in changed.items():
            # The duration of a run may be stored after its outcome. The next evaluation then adds its error.
            is_complete = all(run in details for run in runs)
            reported[name] = cause if is_complete else None, _failure(checks[name], states[name], runs, details, now)
        self._reported = reported
        return [condition for _, condition in reported.values()]


class UnknownChecks:
    """Turns checks that stay unknown into conditions. Only time under this leader counts, and not an outage before."""

    def __init__(self) -> None:
        self._noticed_at: dict[str, int] = {}
        self._details: dict[Run, Details] = {}

    async def conditions(
        self, reader: Reader, checks: Mapping[str, Check], states: Mapping[str, CheckState], now: int
    ) -> list[Condition]:
        """Return the conditions for the states of all checks that are unknown."""
        self._noticed_at = {name: self._noticed_at.get(name, now) for name in states}
        states = {name: state for name, state in states.items() if now >= self._noticed_at[name] + MINUTE_MS}
        runs = {vote.run for state in states.values() for vote in state.locations.values() if vote.run}
        details = self._details | await read_details(reader, runs - self._details.keys())
        self._details = {run: details[run] for run in runs if run in details}
        conditions = []
        for name, state in states.items():
            check, noticed_at = checks[name], self._noticed_at[name]
            causes = {place: details.get(vote.run, Details()) for place, vote in state.locations.items() if vote.run}
            causes |= {place: vote.details for place, vote in state.locations.items() if vote.details}
            is_new = state.is_outdated or not (causes or state.since)
            first_run = check.interval + 2 * check.timeout if is_new else 0
            is_permanent = any(cause.error in _PERMANENT_ERRORS for cause in causes.values())
            if is_permanent or now >= noticed_at + first_run + _MAX_UNKNOWN_TIME:
                conditions.append(_unknown(check, state, causes, state.since or noticed_at))
        return conditions


def _unknown(check: Check, state: CheckState, causes: Mapping[str, Details], since: int) -> Condition:
    errors = {place: _describe(cause) for place, cause in causes.items()}
    errors |= {place: "no agent reports a result" for place in state.locations if place not in causes}
    annotations = {
        "summary": f"The state of check {check.name} is unknown",
        "description": f"{check.target} cannot be checked in {_join(errors) or 'any location: there is no agent'}",
    }
    return _condition(check, UNKNOWN_ALERT, "warning", annotations, since)


def _is_settling(check: Check, state: CheckState, now: int) -> bool:
    """Return whether a check may be partial only on its way between up and down.

    The results of one run arrive at different times, and some locations notice a change only with their next run.
    """
    settling_time = min(check.interval, MINUTE_MS) + 2 * check.timeout + _RESULT_DELAY
    return state.state == "partial" and now < (state.since or 0) + settling_time


def _failure(check: Check, state: CheckState, runs: list[Run], details: Mapping[Run, Details], now: int) -> Condition:
    causes = [details.get(run, Details()) for run in runs]
    errors = {run.location: _describe(cause) for run, cause in zip(runs, causes, strict=True)}
    is_down, total = state.state == "down", len(state.locations)
    where = f"{len(runs)} of {total} locations" if total > 1 else runs[0].location
    annotations = {
        "summary": f"Check {check.name} {'is down' if is_down else 'fails'} in {where}",
        "description": f"{check.target} fails in {_join(errors)}",
    }
    if trace_id := next((cause.trace_id for cause in causes if cause.trace_id), None):
        annotations["trace_id"] = trace_id
    name, severity = (DOWN_ALERT, "critical") if is_down else (PARTIAL_ALERT, "warning")
    return _condition(check, name, severity, annotations, state.since or now)


def _join(errors: Mapping[str, str]) -> str:
    """Name the errors of locations, and each different one only once."""
    locations_by_error: dict[str, list[str]] = {}
    for location, error in islice(errors.items(), _MAX_NAMED_LOCATIONS):
        locations_by_error.setdefault(error, []).append(location)
    groups = [f"{', '.join(locations)}: {error}" for error, locations in locations_by_error.items()]
    more = len(errors) - _MAX_NAMED_LOCATIONS
    return "; ".join(groups) + (f"; and {more} more" if more > 0 else "")


def _describe(cause: Details) -> str:
    return (cause.message or cause.error or "failed") + (f" ({cause.phase})" if cause.phase else "")


async def heartbeat_conditions(
    reader: Reader, checks: Mapping[str, Check], alerts: Mapping[str, Alert], now: int
) -> list[Condition]:
    failed = [Run(name, LOCATION, 0, a.cause.at) for name, a in alerts.items() if a.cause.details.error == FAILED]
    details = await read_details(reader, failed, EXIT_CODE)
    with_output = {(run.check, run.at): cause for run, cause in details.items() if cause.message}
    conditions = []
    for name, (since, result, *_) in alerts.items():
        cause = with_output.get((name, result.at), result.details)
        # A report that has arrived just in time may not be stored yet.
        if result.details.error == FAILED or now >= since + _RESULT_DELAY:
            annotations = {
                "summary": f"Heartbeat {name} is down",
                "description": f"Job {name} ({checks[name].target}): {_describe(cause)}",
            }
            conditions.append(_condition(checks[name], DOWN_ALERT, "critical", annotations, since))
    return conditions


def certificate_conditions(checks: Mapping[str, Check], expiries: Mapping[str, int], now: int) -> list[Condition]:
    conditions = []
    for name, expiry in expiries.items():
        check = checks[name]
        if check.certificate and (since := max(0, expiry - check.certificate)) <= now:
            date = f"{datetime.fromtimestamp(expiry / 1000, UTC):%Y-%m-%d %H:%M} UTC"
            verb = "expires" if now < expiry else "expired"
            annotations = {
                "summary": f"The certificate of check {name} {verb} on {date}",
                "description": f"A certificate of {check.target} {verb} on {date}.",
            }
            conditions.append(_condition(check, "CertificateExpiring", "warning", annotations, since))
    return conditions


def alert_labels(check: Check, name: str, severity: str) -> dict[str, str]:
    identity = {"alertname": name, "check_name": check.name, "check_type": check.type}
    service = {"service": check.service} if check.service else {}
    return {"severity": severity, **service, **check.labels, **identity}


def _condition(check: Check, name: str, severity: str, annotations: Mapping[str, str], since: int) -> Condition:
    path = "/checks?" + urlencode({"check": check.name})
    return Condition(labels=alert_labels(check, name, severity), annotations=annotations, since=since, path=path)
