"""Endpoints for the states and the history of checks."""

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field

import numpy as np
from pydantic import Field
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import (
    Endpoint,
    Instant,
    Limit,
    Parameters,
    RangeParameters,
    align_to_step,
    not_found,
)
from spanhouse_query.interface.series import Steps
from spanhouse_query.interface.services import closest_names
from spanhouse_query.interface.tenant_data import Reader, RequestContext, finest_tier
from spanhouse_runtime.config_file import suggest
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import MILLISECOND_NS, unix_milliseconds

from spanhouse_monitors.agreement import history
from spanhouse_monitors.agreement.agreement import Agreement
from spanhouse_monitors.agreement.answers import (
    CheckAnswer,
    CheckDetails,
    ChecksAnswer,
    ChecksMeta,
    LocationSeries,
    StateShares,
    Uptime,
)
from spanhouse_monitors.agreement.details import read_failures
from spanhouse_monitors.agreement.minutes import RECORDED_STATES
from spanhouse_monitors.agreement.rules import assigned_until
from spanhouse_monitors.agreement.summaries import describe_vote, summarize, worst_first
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.checks.state import CheckState, State, Vote

type Primary = Callable[[], tuple[str, int] | None]
"""Function that returns the name and the epoch of the primary, if there is one."""

_SUCCESS, _DURATION, _PHASES = _PROBE_METRICS = ["probe.success", "probe.duration", "probe.http.duration"]


class ChecksParameters(Parameters):
    state: State | None = Field(None, description="Only checks in this state.")
    type: str | None = Field(None, description="Only checks of this type.")
    service: str | None = Field(None, description="Only the checks of this service.")
    location: str | None = Field(None, description="Only the checks that are assigned to this location.")
    search: str = Field("", description="Only checks whose name or target contains this text, in any case.")
    limit: Limit = 1000

    def includes(self, check: Check, state: CheckState) -> bool:
        return (
            self.state in (None, state.state)
            and self.type in (None, check.type)
            and self.service in (None, check.service)
            and self.location in (None, *check.locations, *state.locations)
            and self.search.casefold() in f"{check.name}\n{check.target}".casefold()
        )


class CheckParameters(RangeParameters):
    name: str = Field(description="Name of the check.")
    from_: Instant = Field("now-24h", alias="from", validate_default=True, description="Start of the time range.")
    limit: Limit = Field(50, description="Maximum number of failures.")


@dataclass(slots=True)
class ChecksApi:
    agreement: Agreement
    primary: Primary
    clock: Callable[[], int] = unix_milliseconds
    overviews: dict[str, history.Overview] = field(default_factory=dict)

    async def list_checks(self, context: RequestContext, parameters: ChecksParameters) -> ChecksAnswer:
        tenant, now = context.reader.tenant, self.clock()
        states = await self.agreement.states(tenant, now)
        checks = worst_first(self.agreement.catalogue.of(tenant).values(), states)
        selected = [check for check in checks if parameters.includes(check, states[check.name])]
        return await self._describe(context, selected, states, now, parameters.limit)

    async def show_check(self, context: RequestContext, parameters: CheckParameters) -> CheckDetails:
        reader, name, now = context.reader, parameters.name, self.clock()
        states = await self.agreement.states(reader.tenant, now)
        check = self.agreement.catalogue.of(reader.tenant).get(name)
        if check is None or name not in states:
            raise not_found(f"there is no check {name!r}", allowed=closest_names(name, states))
        current = await self._describe(context, [check], states, now, 1)
        stored_step = finest_tier(parameters.from_, context.settings.retention, reader.now).unit
        run_step = 0 if check.schedule else check.interval * MILLISECOND_NS
        window, step_ns = align_to_step(parameters.range, None, min_step=max(stored_step, run_step))
        after, until, step = window.start // MILLISECOND_NS, window.end // MILLISECOND_NS, step_ns // MILLISECOND_NS
        times = list(range(after, until, step))
        recorded = await history.read_minutes(reader, after, until, step, history.list_starts([check]), name=name)
        minutes = recorded.get(name, np.zeros((len(RECORDED_STATES), len(times))))
        shares = {state: _divide(row, minutes.sum(axis=0)) for state, row in zip(RECORDED_STATES, minutes, strict=True)}
        start, end = parameters.range.start // MILLISECOND_NS, (parameters.range.end - 1) // MILLISECOND_NS
        reader.note_expiry("points", parameters.range.start)
        failures = await read_failures(reader, check, max(start, check.history_from), end, parameters.limit)
        newest_first = sorted(failures, key=lambda run: (-run.at, run))
        return CheckDetails(
            check=current.checks[0],
            times=times,
            step_ns=step_ns,
            history=StateShares.model_validate(shares),
            uptime=history.uptime(minutes),
            series=await _read_series(reader, check, Steps(after + step, until, step)),
            failures=[describe_vote(run.location, Vote("down", run), failures) for run in newest_first],
            meta=current.meta,
        )

    async def _describe(
        self, context: RequestContext, checks: list[Check], states: Mapping[str, CheckState], now: int, limit: int
    ) -> ChecksAnswer:
        reader, catalogue = context.reader, self.agreement.catalogue
        tenant = reader.tenant
        overview = await history.read_overview(reader, now, self.overviews.get(tenant), catalogue.of(tenant).values())
        if states:
            self.overviews[tenant] = overview
        certificates = await self.agreement.certificates(tenant, now)
        agents = await self.agreement.registry.agents(tenant)
        named = {location for check in catalogue.of(tenant).values() for location in check.locations}
        notes = _explain_missing_locations(named, {agent.location for agent in agents})
        answers = []
        for summary in await summarize(reader, checks[:limit], states, notes):
            day, earlier = overview.day.get(summary.name), overview.earlier.get(summary.name)
            answers.append(
                CheckAnswer(
                    **vars(summary),
                    uptime=Uptime(day=history.uptime(day), month=history.uptime(day, earlier)),
                    certificate_expires=certificates.get(summary.name),
                    timeline=overview.timeline(summary.name),
                )
            )
        assigned = assigned_until(agents, now)
        primary, epoch = self.primary() or (None, None)
        counts = Counter(state.state for state in states.values())
        meta = ChecksMeta(
            total=len(checks),
            truncated=len(checks) > limit,
            counts={state: counts[state] for state in literals(State)},
            locations=sorted(named | {location for location, end in assigned.items() if now < end}),
            error=catalogue.error_for(tenant),
            may_write=context.may(Action.CHANGE_CHECKS),
            may_pause=context.may(Action.PAUSE_CHECKS),
            primary=primary,
            epoch=epoch,
            timeline_from=overview.day_start,
            timeline_step_ns=history.TIMELINE_STEP * MILLISECOND_NS,
        )
        return ChecksAnswer(checks=answers, meta=meta)


def _explain_missing_locations(named: Collection[str], with_agents: Collection[str]) -> dict[str, str]:
    missing = (location for location in named if location not in with_agents)
    return {location: f"no agent has this location{suggest(location, with_agents)}" for location in missing}


async def _read_series(reader: Reader, check: Check, steps: Steps) -> list[LocationSeries]:
    keys = ["check.location", "phase"]
    totals = await history.read_totals(
        reader, _PROBE_METRICS, keys, steps, history.list_starts([check]), name=check.name
    )
    nothing = np.zeros(steps.count)

    def nanoseconds(*key: str) -> list[int | None]:
        return [None if mean is None else round(mean * 1e9) for mean in _divide(*totals.get(key, (nothing, nothing)))]

    return [
        LocationSeries(
            location=location,
            success=_divide(*totals.get((_SUCCESS, location, ""), (nothing, nothing))),
            duration_ns=nanoseconds(_DURATION, location, ""),
            phases_ns={key[2]: nanoseconds(*key) for key in sorted(totals) if key[:2] == (_PHASES, location)},
        )
        for location in sorted({location for _, location, _ in totals})
    ]


def _divide(sums: history.Values, counts: history.Values) -> list[float | None]:
    return [total / count if count else None for total, count in zip(sums.tolist(), counts.tolist(), strict=True)]


ENDPOINTS = [
    Endpoint(
        "GET /checks",
        ChecksApi.list_checks,
        "Checks with their state in each location, worst first",
        Action.READ,
        has_environments=False,
    ),
    Endpoint(
        "GET /checks/{name}",
        ChecksApi.show_check,
        "A check with its history, durations and failures",
        Action.READ,
        has_environments=False,
    ),
]
