"""Turns the states of checks into conditions: the labels and texts of the alerts that should fire now.

A check runs in several locations. Each location has a vote, and the votes give the state of the check.

- `Failures` reports CheckDown for a check that is down, and CheckPartial for one that keeps failing in some locations.
- `UnknownChecks` reports CheckUnknown for a check that stays without usable results.
- `heartbeat_conditions` reports CheckDown for a job that is late or has failed.
- `certificate_conditions` reports CertificateExpiring.

Each call returns all conditions that hold. A state has only the outcomes of runs. Their error messages, the details,
need a query, so the two classes remember them from call to call. Times are in milliseconds.

Most checks are briefly partial on their way down or up, so CheckPartial has a delay, during which a firing CheckDown
continues.
"""

from collections.abc import Mapping
from datetime import UTC, datetime
from itertools import islice
from typing import NamedTuple
from urllib.parse import urlencode

from spanhouse_query.interface.tenant_data import Reader
from spanhouse_runtime.units import MINUTE_MS, SECOND_MS

from spanhouse_monitors.agreement.details import read_details
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import CheckState, Details, Run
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
_MIN_UNKNOWN_TIME = MINUTE_MS
_ATTEMPTS_PER_RUN = 2  # the first one and a retry


class _Situation(NamedTuple):
    """The facts about a failing check whose change gives it a new condition. A new error message alone does not."""

    check: Check
    state: str
    since: int | None
    failing_locations: list[str]
    location_count: int


class _ReportedFailure(NamedTuple):
    """A condition and what it describes. is_complete: whether it has the details of all failed runs."""

    condition: Condition
    situation: _Situation
    is_complete: bool


class Failures:
    """Turns the states of failing checks into conditions, which change only if the failing locations do."""

    def __init__(self) -> None:
        self._reported: dict[str, _ReportedFailure] = {}

    async def conditions(
        self, reader: Reader, checks: Mapping[str, Check], states: Mapping[str, CheckState], now: int
    ) -> list[Condition]:
        """Return the conditions for the states of all checks that are down, partial or outdated."""
        reported: dict[str, _ReportedFailure] = {}
        changed: dict[str, _Situation] = {}
        failed_runs: dict[str, list[Run]] = {}
        for name, state in states.items():
            check, previous = checks[name], self._reported.get(name)
            if state.is_outdated or _is_settling(check, state, now):
                # Until the state is decided, an alert continues, and none begins.
                if previous:
                    reported[name] = previous
                continue
            runs = [vote.run for vote in state.locations.values() if vote.run and vote.state == "down"]
            failing_locations = [run.location for run in runs]
            situation = _Situation(check, state.state, state.since, failing_locations, len(state.locations))
            if previous and previous.is_complete and previous.situation == situation:
                reported[name] = previous
            else:
                changed[name] = situation
                failed_runs[name] = runs

        details = await read_details(reader, [run for runs in failed_runs.values() for run in runs])
        for name, runs in failed_runs.items():
            condition = _failure(checks[name], states[name], runs, details, now)
            # The duration of a run may be stored after its outcome. The next evaluation then adds its error.
            is_complete = all(run in details for run in runs)
            reported[name] = _ReportedFailure(condition, changed[name], is_complete)
        self._reported = reported
        return [failure.condition for failure in reported.values()]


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
        lasting = {name: state for name, state in states.items() if now >= self._noticed_at[name] + _MIN_UNKNOWN_TIME}
        await self._update_details(reader, lasting)
        conditions = []
        for name, state in lasting.items():
            check, noticed_at = checks[name], self._noticed_at[name]
            causes = self._causes_by_location(state)
            deadline = noticed_at + _MAX_UNKNOWN_TIME
            has_never_run = not causes and not state.since
            if has_never_run or state.is_outdated:  # A new or edited check also gets the time for its first run.
                deadline += check.interval + _ATTEMPTS_PER_RUN * check.timeout
            is_permanent = any(cause.error in _PERMANENT_ERRORS for cause in causes.values())
            if is_permanent or now >= deadline:
                conditions.append(_unknown(check, state, causes, state.since or noticed_at))
        return conditions

    async def _update_details(self, reader: Reader, states: Mapping[str, CheckState]) -> None:
        """Read the missing details of the runs behind these states, and forget those of other runs."""
        runs = {vote.run for state in states.values() for vote in state.locations.values() if vote.run}
        details = self._details | await read_details(reader, runs - self._details.keys())
        self._details = {run: details[run] for run in runs if run in details}

    def _causes_by_location(self, state: CheckState) -> dict[str, Details]:
        votes = state.locations.items()
        from_store = {location: self._details.get(vote.run, Details()) for location, vote in votes if vote.run}
        from_votes = {location: vote.details for location, vote in votes if vote.details}
        return from_store | from_votes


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
    settling_time = min(check.interval, MINUTE_MS) + _ATTEMPTS_PER_RUN * check.timeout + _RESULT_DELAY
    return state.state == "partial" and now < (state.since or 0) + settling_time


def _failure(check: Check, state: CheckState, runs: list[Run], details: Mapping[Run, Details], now: int) -> Condition:
    causes = [details.get(run, Details()) for run in runs]
    errors = {run.location: _describe(cause) for run, cause in zip(runs, causes, strict=True)}
    if state.state == "down":
        name, severity, verb = DOWN_ALERT, "critical", "is down"
    else:
        name, severity, verb = PARTIAL_ALERT, "warning", "fails"
    total = len(state.locations)
    where = f"{len(runs)} of {total} locations" if total > 1 else runs[0].location
    annotations = {
        "summary": f"Check {check.name} {verb} in {where}",
        "description": f"{check.target} fails in {_join(errors)}",
    }
    trace_ids = [cause.trace_id for cause in causes if cause.trace_id]
    if trace_ids:
        annotations["trace_id"] = trace_ids[0]
    return _condition(check, name, severity, annotations, state.since or now)


def _join(errors: Mapping[str, str]) -> str:
    """Name each different error once, after its locations: `paris, tokyo: timeout; ohio: refused`."""
    locations_by_error: dict[str, list[str]] = {}
    for location, error in islice(errors.items(), _MAX_NAMED_LOCATIONS):
        locations_by_error.setdefault(error, []).append(location)
    groups = [f"{', '.join(locations)}: {error}" for error, locations in locations_by_error.items()]
    more = len(errors) - _MAX_NAMED_LOCATIONS
    if more > 0:
        groups.append(f"and {more} more")
    return "; ".join(groups)


def _describe(cause: Details) -> str:
    text = cause.message or cause.error or "failed"
    if cause.phase:
        text += f" ({cause.phase})"
    return text


async def heartbeat_conditions(
    reader: Reader, checks: Mapping[str, Check], alerts: Mapping[str, Alert], now: int
) -> list[Condition]:
    """Return the conditions for jobs that are down, with the output of those that reported their failure."""
    failed_runs = [
        Run(check=name, location=LOCATION, agent=0, at=alert.cause.at)
        for name, alert in alerts.items()
        if alert.cause.details.error == FAILED
    ]
    details = await read_details(reader, failed_runs, EXIT_CODE)
    with_output = {(run.check, run.at): cause for run, cause in details.items() if cause.message}
    conditions = []
    for name, alert in alerts.items():
        since, result = alert.since, alert.cause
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
    """Return the conditions for certificates with at most the time left that their check names in `certificate`."""
    conditions = []
    for name, expiry in expiries.items():
        check = checks[name]
        if not check.certificate:
            continue
        since = max(0, expiry - check.certificate)
        if since <= now:
            date = f"{datetime.fromtimestamp(expiry / SECOND_MS, UTC):%Y-%m-%d %H:%M} UTC"
            verb = "expires" if now < expiry else "expired"
            annotations = {
                "summary": f"The certificate of check {name} {verb} on {date}",
                "description": f"A certificate of {check.target} {verb} on {date}.",
            }
            conditions.append(_condition(check, "CertificateExpiring", "warning", annotations, since))
    return conditions


def alert_labels(check: Check, name: str, severity: str) -> dict[str, str]:
    """Return the labels of an alert. Those of the check can replace the severity and the service, but no others."""
    identity = {"alertname": name, "check_name": check.name, "check_type": check.type}
    service = {"service": check.service} if check.service else {}
    return {"severity": severity, **service, **check.labels, **identity}


def _condition(check: Check, name: str, severity: str, annotations: Mapping[str, str], since: int) -> Condition:
    path = "/checks?" + urlencode({"check": check.name})
    return Condition(labels=alert_labels(check, name, severity), annotations=annotations, since=since, path=path)
