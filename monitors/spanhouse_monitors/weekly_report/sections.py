"""The sections of a weekly report, from the same sources as the pages that they link to."""

import logging
import math
from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import quote, urlencode

from spanhouse_alerting.analysis.slo import Slo, read_totals
from spanhouse_alerting.evaluation.promql import QUERY_ERRORS
from spanhouse_alerting.evaluation.status import GroupStatus
from spanhouse_alerting.incidents.incident import Incident
from spanhouse_alerting.records.alert import SEVERITIES
from spanhouse_alerting.records.report import EntryState, ReportEntry, ReportSection
from spanhouse_alerting.service import Alerting
from spanhouse_query.interface.services import (
    FAILING_RATIO,
    MIN_REQUESTS,
    WORSE_FACTOR,
    ReleasesParameters,
    Service,
    ServicesParameters,
    has_versions,
    read_recount_time,
    releases,
    services,
)
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.config_file import format_duration_ms
from spanhouse_runtime.type_aliases import literals
from spanhouse_runtime.units import DAY_MS, MILLISECOND_NS, MINUTE_MS, humanize_duration, humanize_measure

from spanhouse_monitors.agreement import history
from spanhouse_monitors.checks.check import Check
from spanhouse_monitors.insights.search import find_insights
from spanhouse_monitors.weekly_report.week import Week

logger = logging.getLogger("spanhouse")

_MAX_INCIDENT_VERSIONS = 20_000
_MAX_NAMES = 3
_WEEKEND = 3 * DAY_MS  # a service may be idle for so long
_MIN_COVERAGE = 0.99  # of the week, for a check to count as up


class NoData(Exception):
    """Raised for a section that has no evidence, with the reason."""


class Content(NamedTuple):
    """What a section has found. omitted: the number of entries that their source has left out."""

    summary: str
    entries: list[ReportEntry]
    omitted: int = 0


class Limits(NamedTuple):
    entries: int  # of each section
    insight_seconds: float


@dataclass(frozen=True, slots=True)
class SectionReader:
    """Reads one week of a tenant."""

    alerting: Alerting
    tenant: str
    week: Week
    checks: Collection[Check]
    limits: Limits

    async def read(self) -> list[ReportSection]:
        """Return all sections. One that fails is unknown, and does not hold up the others."""
        readers = {
            "SLOs": self._read_slos,
            "Incidents": self._read_incidents,
            "Uptime": self._read_uptime,
            "Regressions": self._read_regressions,
            "Releases": self._read_releases,
            "Insights": self._read_insights,
        }
        sections = []
        for title, read in readers.items():
            section = ReportSection(title=title, summary="", known=False, entries=[], total=0)
            try:
                with self.alerting.queries(self.tenant).context(self.alerting.clock()) as context:
                    summary, entries, omitted = await read(context)
            except NoData as reason:
                section.summary = f"Unknown: {reason}."
            except Exception as error:  # of any kind: otherwise one section could stop the reports of all tenants
                is_bug = not isinstance(error, QUERY_ERRORS)
                logger.warning("the section %s of a weekly report is unknown: %r", title, error, exc_info=is_bug)
                section.summary = "Unknown: the query failed. The log of Spanhouse has the reason."
            else:
                shown, total = entries[: self.limits.entries], len(entries) + omitted
                section = ReportSection(title=title, summary=summary, known=True, entries=shown, total=total)
            sections.append(section)
        return sections

    async def _read_slos(self, context: RequestContext) -> Content:
        stored = (record.slo for record in self.alerting.stored_slos(self.tenant))
        slos = [*self.alerting.config(self.tenant).settings.slos, *stored]
        if not slos:
            raise NoData("no SLOs are defined")
        return _tally([await self._read_slo(slo) for slo in slos], {"failing": "missed", "ok": "met"})

    async def _read_slo(self, slo: Slo) -> ReportEntry:
        queries, now, end = self.alerting.queries(self.tenant), self.alerting.clock(), self.week.end
        path = f"/slos/{quote(slo.name, safe='')}"
        weekly_slo = slo.model_copy(update={"window": end - self.week.start})
        total, errors, weekly_budget = await read_totals(queries, weekly_slo, end, now)
        if not total:
            return ReportEntry(title=slo.name, text="no requests", state="unknown", path=path)
        *_, remaining = await read_totals(queries, slo, end, now)
        text = f"{_percent(1 - errors / total)} of {total:,.0f} requests were good (objective {slo.objective:g}%)"
        text += f"; {max(0, remaining):.0%} of the budget for {slo.window / DAY_MS:g}d is left"
        return ReportEntry(title=slo.name, text=text, state="failing" if weekly_budget < 0 else "ok", path=path)

    async def _read_incidents(self, context: RequestContext) -> Content:
        start, end, read_history = self.week.start, self.week.end, self.alerting.journal.history
        versions = await read_history(self.tenant, Incident, start, end - 1, limit=_MAX_INCIDENT_VERSIONS)
        if not versions and not await read_history(self.tenant, GroupStatus, start, end - 1, limit=1):
            has_expired = context.reader.note_expiry("alerts", start * MILLISECOND_NS)
            raise NoData("those of this week have expired" if has_expired else "no alert rules ran in this week")
        latest = {incident.id: incident for _, incident in versions}.values()
        incidents = [item for item in latest if not item.merged_into and (item.ended_at or end) >= start]
        incidents.sort(key=lambda item: (-SEVERITIES.index(item.severity), item.harm_start - (item.harm_end or end)))
        summary = f"{len(incidents) or 'None'} recorded."
        if len(versions) >= _MAX_INCIDENT_VERSIONS:
            summary += " Earlier ones are missing, because the history is too long."
        return Content(summary, [self._describe_incident(incident) for incident in incidents])

    def _describe_incident(self, incident: Incident) -> ReportEntry:
        duration = "still open" if self.week.cut_at else "still open at the end of the week"
        if incident.harm_end is not None:
            duration = f"lasted {_format_minutes((incident.harm_end - incident.harm_start) / MINUTE_MS)}"
        return ReportEntry(
            title=incident.title,
            text=f"{incident.severity}, began {self.week.format_time(incident.harm_start)}, {duration}.",
            cause=incident.cause.summary if incident.cause else "The cause is unknown.",
            incident=incident.id,
            state="failing" if incident.severity in ("error", "critical") else "warning",
            path=f"/incidents/{incident.id}",
        )

    async def _read_uptime(self, context: RequestContext) -> Content:
        start, end = self.week.start, self.week.end
        minutes = await history.read_minutes(context.reader, start, end, end - start, history.list_starts(self.checks))
        if not minutes:
            raise NoData("no checks ran in this week")
        running = (check.name for check in self.checks if not check.paused)
        names = sorted({*minutes, *running}, key=lambda name: (history.uptime(minutes.get(name)) or 0, name))
        entries = [self._describe_check(name, minutes.get(name)) for name in names]
        return _tally(entries, {"failing": "with downtime", "ok": "without downtime"})

    def _describe_check(self, name: str, minutes: history.Values | None) -> ReportEntry:
        entry = ReportEntry(title=name, text="no results", state="unknown", path=self._path("/checks", check=name))
        if minutes is None or (uptime := history.uptime(minutes)) is None:
            return entry
        up, partial, down, _ = minutes.sum(axis=1).tolist()
        coverage = (up + partial + down) * MINUTE_MS / (self.week.end - self.week.start)
        entry.text = f"{_percent(uptime)} up"
        if down:
            entry.state = "failing"
            entry.text += f", down for {_format_minutes(down)}"
        if coverage < _MIN_COVERAGE:
            entry.text += f"; no results for {1 - coverage:.1%} of the week"
        elif not down:
            entry.state = "ok"
        return entry

    async def _read_regressions(self, context: RequestContext) -> Content:
        values = self.week.range | {"compare": "true"}
        parameters = ServicesParameters.model_validate(values, context={"now": context.reader.now})
        start, end = parameters.range.start, parameters.range.end
        if await read_recount_time(context.reader, end) > max(0, start - (end - start)):
            raise NoData("an upgrade has changed how the requests are counted")
        answer = await services(context, parameters)
        active = [service for service in answer.services if service.previous or service.requests]
        entries = []
        for service in active:  # the worst is first
            if text := "; ".join(_describe_regressions(service, self.week.end)):
                path = self._path(f"/services/{quote(service.service, safe='')}")
                entries.append(ReportEntry(title=service.service, text=text, state="warning", path=path))
        listed = {entry.title for entry in entries}
        unknown = [item.service for item in active if not (item.service in listed or (item.previous and item.requests))]
        if len(unknown) == len(active):
            raise NoData("no service has requests in both this week and the week before")
        summary = f"{len(entries)} of {len(active) - len(unknown)} services did worse than in the week before"
        has_new_failures = any(item.service in listed and not item.previous for item in active)
        summary += ", or are new and failing." if has_new_failures else "."
        if unknown:
            summary += f" Not compared, for lack of requests in one week: {_name_some(unknown, len(unknown))}."
        return Content(summary, entries)

    async def _read_releases(self, context: RequestContext) -> Content:
        parameters = ReleasesParameters.model_validate(self.week.range, context={"now": context.reader.now})
        answer = await releases(context, parameters)
        if not answer.releases and not await has_versions(context.reader, parameters.range):
            raise NoData("no service reported service.version in this week")
        entries = []
        for release in reversed(answer.releases):
            time = self.week.format_time(int(release.t) // MILLISECOND_NS)
            text = ", ".join(filter(None, [f"{release.previous} → {release.version}", release.environment, time]))
            path = self._path(f"/services/{quote(release.service, safe='')}")
            entries.append(ReportEntry(title=release.service, text=text, state="info", path=path))
        return Content(f"{len(entries) or 'None'} recorded.", entries)

    async def _read_insights(self, context: RequestContext) -> Content:
        seconds = self.limits.insight_seconds
        # The search stops itself between its steps. The last one gets the usual time of a query.
        deadline = seconds + context.reader.store.queries.limits.seconds
        with self.alerting.queries(self.tenant).context(self.alerting.clock(), seconds=deadline) as search:
            answer = await find_insights(search.reader, self.week.start, self.week.end, seconds=seconds)
        summary = f"{answer.total or 'None'} in {answer.examined:,} series."
        for group in answer.unexamined:
            summary += f" Not examined, with {group.reason}: {_name_some(group.examples, group.count)}."
        if answer.progress < 1:
            summary += f" The search ran out of time at {answer.progress:.0%}; reload the full report to continue it."
        elif not (answer.examined or answer.total):
            reasons = " or ".join(group.reason for group in answer.unexamined)
            raise NoData(f"all series have {reasons}" if reasons else "no series has enough history")
        path = f"/insights?at={self.week.range['to']}"
        entries = [
            ReportEntry(title=item.title, text=f"{item.summary} {item.recommendation}", state="warning", path=path)
            for item in answer.entries
        ]
        return Content(summary, entries, answer.total - len(entries))

    def _path(self, page: str, **parameters: str) -> str:
        return f"{page}?{urlencode(parameters | self.week.range)}"


def _describe_regressions(service: Service, end: int) -> Iterator[str]:
    """Yield what is marked as worse. A mark can stem from the last minutes alone, so the whole week must confirm it."""
    previous, failure = service.previous, service.failure
    if previous and not service.requests and previous.requests >= MIN_REQUESTS:
        yield f"no requests, after {previous.requests:,} in the week before"
    elif (
        service.requests
        and "silent" in (service.marks or ())
        and end - int(service.last_seen) // MILLISECOND_NS > _WEEKEND
    ):
        yield "its requests have stopped"
    if previous is None:
        if failure and service.error_ratio >= FAILING_RATIO:
            yield f"errors {humanize_measure(service.error_ratio, 'ratio')}, and no requests in the week before"
        return
    # Above two thirds, a ratio cannot rise by the factor.
    worse_ratio = min(WORSE_FACTOR * previous.error_ratio, (1 + previous.error_ratio) / 2)
    if failure and not failure.usual and service.error_ratio > worse_ratio:
        ratios = (humanize_measure(period.error_ratio, "ratio") for period in (previous, service))
        yield f"errors {' → '.join(ratios)}"
    before, after = previous.latency_ns.p95, service.latency_ns.p95
    if service.slowdown and before and after and after >= WORSE_FACTOR * before:
        yield f"p95 {humanize_duration(before)} → {humanize_duration(after)}"


def _name_some(names: list[str], count: int) -> str:
    text = ", ".join(names[:_MAX_NAMES])
    return f"{text} and {count - _MAX_NAMES:,} more" if count > _MAX_NAMES else text


def _tally(entries: list[ReportEntry], words: dict[EntryState, str]) -> Content:
    """Sort the worst entries first, and count those in each state. words: the names of the states."""
    entries.sort(key=lambda entry: literals(EntryState).index(entry.state))
    counts = Counter(words.get(entry.state, entry.state) for entry in entries)
    return Content(", ".join(f"{count} {word}" for word, count in counts.items()) + ".", entries)


def _percent(ratio: float) -> str:
    """Round down, so that a week with failures never has 100%."""
    return f"{math.floor(round(ratio * 100_000, 6)) / 1000:g}%"


def _format_minutes(minutes: float) -> str:
    return format_duration_ms(max(1, round(minutes)) * MINUTE_MS)
