"""When the harm of an incident began and ended. Its alerts fire minutes after the one, and resolve after the other.

The requests and calls of its origins are read by minute. Say that 1 % of them usually fail, and a rule fires at 12:03:

    minute     12:00   12:01   12:02   12:03   12:04   12:05
    failures   1 %     21 %    81 %    81 %    41 %    2 %

The harm near the alert is 80 % above the usual level. A minute is harmed if it has a fifth of that. 12:01 has a quarter
of the harm of its neighbour and 12:04 half of it, so the harm lasted from 12:01:45 to 12:04:30.
"""

import json
import re
from collections.abc import Collection, Sequence

import numpy as np
from spanhouse_query.interface.series import Floats, Steps
from spanhouse_query.interface.services import MIN_REQUESTS
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_MS, MINUTE_MS

from spanhouse_alerting.evaluation.promql import evaluate_in_context
from spanhouse_alerting.incidents.call_graph import Symptom, call_of, harm_of
from spanhouse_alerting.incidents.case import Case, HarmTime
from spanhouse_alerting.incidents.incident import nodes_of
from spanhouse_alerting.records.alert import Alert

_HISTORY = 45 * MINUTE_MS
_MAX_NODES = 20
_BEFORE_ALERT, _AFTER_ALERT = 6, 1  # minutes in which the harm that raised an alert is sought
_MIN_USUAL_MINUTES = 3  # a job with fewer runs is broken until its next success, not only while it fails
_MAX_PAUSE = 2  # minutes without harm, before which it is another fault
_REQUESTS, _CALLS = "spanhouse_service_request", "spanhouse_service_calls"
_WAITS, _CALL_TIMES = "spanhouse_service_message_wait_seconds", "traces_service_graph_request_client_seconds"


async def measure_harm(context: RequestContext, case: Case, now: int) -> HarmTime | None:
    """Return the time from the first to the last harm, or None if requests and calls show none."""
    incident, times = case.incident, []
    # Callers may suffer from other faults too, so only the origins count if they are known.
    nodes = (incident.origins or incident.services)[:_MAX_NODES]
    alerts = list(filter(harm_of, case.alerts))
    alerts = [alert for alert in alerts if not set(nodes_of(alert.labels)).isdisjoint(nodes)] or alerts
    for harm in set(filter(None, map(harm_of, alerts))):
        reports = [alert for alert in alerts if harm_of(alert) == harm]
        # An alert that came from another incident is older than this harm.
        alerted_at = max(min(alert.active_at for alert in reports), min(incident.noticed_at, incident.started_at))
        start = (alerted_at - _HISTORY) // MINUTE_MS * MINUTE_MS
        if not start < now <= start + DAY_MS:
            return None
        steps, findings = Steps(start + MINUTE_MS, now, MINUTE_MS), []
        for amount, count in _list_counters(harm, reports, nodes, incident.environments):
            counts = await _read_minutes(context, count, steps)
            amounts = await _read_minutes(context, amount, steps) if amount != count and counts.any() else counts
            findings.append(find_harm(harm, amounts, counts, start))
        if largest := max(filter(None, findings), key=lambda time: time.amount, default=None):
            times.append(largest)
    if not times:
        return None
    last = max(times, key=lambda time: time.end or now + 1)
    return last._replace(start=min(time.start for time in times))


def _list_counters(
    harm: Symptom, alerts: Sequence[Alert], nodes: Collection[str], environments: Collection[str]
) -> list[tuple[str, str]]:
    """Return pairs of selectors: for the failures or seconds that may show some harm, and for their requests."""
    labels = [alert.labels for alert in alerts]
    routes = {own["request"] for own in labels if "request" in own and own.get("service") in nodes}
    requests = _match("service", nodes) + _match("request", routes) + _match("environment", environments)
    calls = _match("server", nodes) + _match("environment", environments)
    all_requests = f"{_REQUESTS}s_total{{{requests}}}"
    if harm == "quieter":
        return [(all_requests, all_requests)]
    if harm == "slower":
        histograms = {f"{_REQUESTS}_seconds": requests, _CALL_TIMES: _match("server", nodes)}
        histograms |= {_WAITS: calls} if any(map(call_of, alerts)) else {}
        return [(f"{name}_sum{{{own}}}", f"{name}_count{{{own}}}") for name, own in histograms.items()]
    if all("code" in own for own in labels):
        return [(f"{_REQUESTS}_client_errors_total{{{requests}}}", all_requests)]
    failed_requests = f'{_REQUESTS}s_total{{{requests}status_code="STATUS_CODE_ERROR"}}'
    return [(failed_requests, all_requests), (f"{_CALLS}_failed_total{{{calls}}}", f"{_CALLS}_total{{{calls}}}")]


def _match(label: str, values: Collection[str]) -> str:
    """Return a matcher of PromQL with its comma, or nothing without values."""
    pattern = "|".join(re.sub(r"[][\\.+*?()|{}^$]", r"\\\g<0>", value) for value in sorted(values))
    return f"{label}=~{json.dumps(pattern, ensure_ascii=False)}," if values else ""


async def _read_minutes(context: RequestContext, selector: str, steps: Steps) -> Floats:
    matrix = await evaluate_in_context(context, f"sum(increase({selector}[1m])) or vector(0)", steps)
    return np.nan_to_num(matrix.values.sum(axis=0))


def find_harm(harm: Symptom, amounts: Floats, counts: Floats, start: int) -> HarmTime | None:
    """Find the harm in the failures or seconds, and the requests, of each minute. The history begins at `start`."""
    alert, minutes = _HISTORY // MINUTE_MS, np.arange(len(counts))
    has_data = counts > 0
    if harm == "quieter":  # a minute without requests counts too, and each missing request is an excess
        has_data = minutes >= has_data.argmax()
    is_history = has_data & (minutes < alert - _AFTER_ALERT)
    if is_history.sum() < _MIN_USUAL_MINUTES:
        return None
    values = 2 * np.median(counts[is_history]) - counts if harm == "quieter" else amounts / np.maximum(counts, 1e-9)
    usual = np.median(values[is_history])
    excess = np.maximum(values - usual, 0) * has_data
    is_near = (alert - _BEFORE_ALERT <= minutes) & (minutes <= alert + _AFTER_ALERT)
    level = excess[is_near].max(initial=0)
    if level <= 0.75 * usual:
        return None
    is_harmed = excess > max(level / 5, usual / 2)
    first, last = minutes[is_harmed & is_near][-1], minutes[is_harmed][-1]
    for minute in minutes[:first][is_harmed[:first]][::-1]:
        if has_data[minute + 1 : first].sum() > _MAX_PAUSE:
            break
        first = minute
    totals = excess if harm == "quieter" else excess * counts

    def share(minute: int, neighbour: int) -> float:
        return float(totals[minute] / totals[[minute, np.clip(neighbour, first, last)]].max())

    began_at = start + round((first + 1 - share(first, first + 1)) * MINUTE_MS)
    amount = float(totals[first : last + 1].sum())
    # What remains of a large harm can be too small for a harmed minute, and still be more than usual.
    before, after = values[is_history & ~is_harmed], values[has_data & (minutes > last + 1)]
    if last == minutes[-1] or (after.size and after.mean() > 1.5 * before.mean() + level / 25):
        return HarmTime(began_at, amount)
    ended_at = start + round((last + share(last, last - 1)) * MINUTE_MS)
    return HarmTime(began_at, amount, ended_at, is_over=bool(counts[last + 1 :].sum() >= MIN_REQUESTS))
