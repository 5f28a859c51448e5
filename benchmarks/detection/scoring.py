"""Compare the alerts of a case with its label. Times are minutes after the time at which all cases change."""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import median

from benchmarks.detection.model import ALL, Case, Situation

INCIDENT_GAP = 5
# For so long after an outage, an alert can still be about it.
_AFTERMATH = 30


@dataclass(frozen=True)
class Alert:
    """A period in which an alert fired. ended: infinite if it still fires."""

    name: str
    labels: Mapping[str, str]
    fired: float
    ended: float = math.inf
    summary: str = ""

    @property
    def identity(self) -> tuple[object, ...]:
        return (self.name, *sorted(self.labels.items()))


@dataclass(frozen=True)
class Score:
    """What the rules made of a case.

    alerts: those about its outage. expected_alerts: those that a situation of the case expects.
    false_alerts: all others.
    delay: from the fault to its first alert; None without one.
    quiet: for how long no alert fired between the first one and the end of the outage.
    flaps: how often an alert fired again during the outage.
    """

    case: Case
    alerts: Sequence[Alert]
    false_alerts: Sequence[Alert]
    delay: float | None = None
    quiet: float = 0.0
    flaps: int = 0
    expected_alerts: Sequence[Alert] = ()

    @property
    def verdict(self) -> str:
        if self.case.deadline is None:
            return "FALSE" if self.false_alerts else "quiet"
        if self.delay is None:
            return "MISSED"
        return "found" if self.delay <= self.case.deadline else "LATE"

    @property
    def is_held(self) -> bool:
        """Whether the outage had an alert until its end. A minute is the resolution of the rollups."""
        return self.delay is not None and self.quiet <= 1 and not self.flaps

    @property
    def names_target(self) -> bool:
        """Whether the labels of an alert name the faulty service, and its operation if only that has a fault."""
        service, _, operation = self.case.changes[0].target.partition(" ")
        labels = (alert.labels.values() for alert in self.alerts)
        name = self.case.qualify("" if service == ALL else service)
        return any(name in " ".join(values) and (not operation or operation in values) for values in labels)


def case_names(labels: Mapping[str, str]) -> set[str]:
    """Return the cases whose services the labels may name. See `Case.qualify`."""
    return set(re.findall(r"([a-z0-9-]+)_", " ".join(labels.values())))


def find_situation(case: Case, alert: Alert) -> Situation | None:
    """Return the first situation of a case in which an alert began."""
    services = set(re.findall(rf"{case.qualify('')}([a-z0-9-]+)", " ".join(alert.labels.values())))
    claims_harm = alert.labels.get("type") in ("errors", "high-latency")
    for situation in case.situations:
        if (situation.expected and claims_harm) or situation.environment not in ("", *alert.labels.values()):
            continue
        is_named = not situation.services or not services.isdisjoint(situation.services)
        if is_named and 0 <= alert.fired - situation.start <= situation.minutes:
            return situation
    return None


def join_alerts(alerts: Iterable[Alert], gap: float = INCIDENT_GAP) -> list[tuple[float, float]]:
    """Return the periods of alerts that overlap or follow within `gap`. They stand for incidents in a replay."""
    periods: list[tuple[float, float]] = []
    for alert in sorted(alerts, key=lambda alert: alert.fired):
        if periods and alert.fired <= periods[-1][1] + gap:
            periods[-1] = (periods[-1][0], max(periods[-1][1], alert.ended))
        else:
            periods.append((alert.fired, alert.ended))
    return periods


def join_pieces(earlier: Sequence[Alert], later: Sequence[Alert], border: float) -> list[Alert]:
    """Join the alerts of a replay until `border` with those of one that begins before it and continues."""
    continued = {alert.identity: alert for alert in later if alert.fired <= border <= alert.ended}
    alerts = []
    for alert in earlier:
        if math.isinf(alert.ended):
            continuation = continued.pop(alert.identity, None)
            alerts.append(replace(alert, ended=continuation.ended if continuation else border))
        else:
            alerts.append(alert)
    new_alerts = (replace(alert, fired=border) for alert in continued.values())
    return [*alerts, *new_alerts, *(alert for alert in later if alert.fired > border)]


def score(case: Case, alerts: Sequence[Alert]) -> Score:
    """Judge the alerts that name a service of the case."""
    alerts = sorted(alerts, key=lambda alert: alert.fired)
    if case.deadline is None:
        expected = [alert for alert in alerts if (situation := find_situation(case, alert)) and situation.expected]
        return Score(case, [], [alert for alert in alerts if alert not in expected], expected_alerts=expected)
    start = case.changes[0].start
    end = start + case.changes[0].minutes
    true_alerts = [alert for alert in alerts if start < alert.fired <= end + _AFTERMATH]
    false_alerts = [alert for alert in alerts if alert not in true_alerts]
    timely = [alert for alert in true_alerts if alert.fired <= end]
    if not timely:
        return Score(case, true_alerts, false_alerts)
    covered = sum(min(until, end) - since for since, until in join_alerts(timely, gap=0))
    firings = {alert.identity for alert in timely}
    return Score(
        case,
        true_alerts,
        false_alerts,
        delay=timely[0].fired - start,
        quiet=end - timely[0].fired - covered,
        flaps=len(timely) - len(firings),
    )


def describe(result: Score) -> str:
    """Return the line of a case."""
    case, facts = result.case, []
    if result.delay is not None:
        facts.append(f"after {result.delay:.1f} of {case.deadline:g} min")
        facts.append(f"incidents: {len(join_alerts(result.alerts))}")
        facts.append("held" if result.is_held else f"NOT HELD ({result.quiet:.0f} min quiet, {result.flaps} flaps)")
        overhang = max(alert.ended for alert in result.alerts) - case.changes[0].start - case.changes[0].minutes
        facts.append("NEVER ENDS" if math.isinf(overhang) else f"ends at {overhang:+.0f} min")
        facts += [] if result.names_target else ["target not named"]
        facts.append(_count_names(result.alerts))
    if result.false_alerts:
        first = result.false_alerts[0].fired
        facts.append(f"false alerts from {first:+.0f} min: {_count_names(result.false_alerts)}")
    if result.expected_alerts:
        facts.append(f"expected alerts: {_count_names(result.expected_alerts)}")
    return f"{result.verdict:7}{case.name:38}{'; '.join(facts)}".rstrip()


def summarize(results: Sequence[Score]) -> Iterable[str]:
    """Yield the lines with the totals."""
    verdicts = Counter(result.verdict for result in results)
    if outages := sum(result.case.deadline is not None for result in results):
        share = verdicts["found"] / outages
        others = f"{verdicts['LATE']} late, {verdicts['MISSED']} missed"
        yield f"outages: {verdicts['found']} of {outages} found in time ({share:.0%}), {others}"
    if alerted := [result for result in results if result.delay is not None]:
        incidents = [len(join_alerts(result.alerts)) for result in alerted]
        yield f"minutes to the first alert: {median(result.delay or 0 for result in alerted):.1f} in the median"
        yield f"incidents for each outage with an alert: {sum(incidents) / len(alerted):.2f}, at most {max(incidents)}"
        yield f"held until the end without flapping: {sum(result.is_held for result in alerted)} of {len(alerted)}"
        yield f"faulty service or route named: {sum(result.names_target for result in alerted)} of {len(alerted)}"
    yield f"harmless cases with an alert: {verdicts['FALSE']} of {len(results) - outages}"
    false_alerts = [alert for result in results for alert in result.false_alerts]
    false_incidents = sum(len(join_alerts(result.false_alerts)) for result in results)
    yield f"false alerts: {len(false_alerts)} in {false_incidents} incidents {_count_names(false_alerts)}".rstrip()
    yield from _summarize_situations(results)
    yield f"A replay forms no incidents. Alerts of a system count as one if at most {INCIDENT_GAP} minutes lie between."


def describe_difference(results: Sequence[Score], others: Sequence[Score]) -> Iterable[str]:
    """Yield the lines of the other results that differ, and then how their totals differ."""
    yield from (line for own, other in zip(results, others, strict=True) if (line := describe(other)) != describe(own))
    before, after = _count_totals(results), _count_totals(others)
    yield ", ".join(f"{after[name] - before[name]:+} {name}" for name in before)


def _count_totals(results: Sequence[Score]) -> dict[str, int]:
    return {
        "outages found in time": sum(result.verdict == "found" for result in results),
        "false incidents": sum(len(join_alerts(result.false_alerts)) for result in results),
        "false alerts": sum(len(result.false_alerts) for result in results),
    }


def _summarize_situations(results: Sequence[Score]) -> Iterable[str]:
    """Yield a line for the false alerts of each situation, and then for the expected ones."""
    groups: dict[tuple[bool, str], dict[str, list[Alert]]] = {}
    for result in results:
        for alert in (*result.false_alerts, *result.expected_alerts):
            if situation := find_situation(result.case, alert):
                title = f"expected ({situation.expected})" if situation.expected else "false"
                key = (bool(situation.expected), f"{title}, {situation.name}")
                groups.setdefault(key, {}).setdefault(result.case.name, []).append(alert)
    for (_, title), by_case in sorted(groups.items()):
        alerts = [alert for group in by_case.values() for alert in group]
        incidents = sum(len(join_alerts(group)) for group in by_case.values())
        yield f"  {title}: {len(alerts)} in {incidents} incidents {_count_names(alerts)}"


def _count_names(alerts: Iterable[Alert]) -> str:
    counts = Counter(alert.name for alert in alerts)
    return ", ".join(name if count == 1 else f"{count} {name}" for name, count in counts.items())
